import Consensus
import SansIO

/// The channels between this member and the others. Belongs to the event loop of the cell.
///
/// Each member dials each other one. Questions go on the channel that this member has dialled, answers on the one on which the
/// question came. Messages may be lost: whoever sends them repeats them.
package final class CellChannels {
    package static let path = "/cell/v1/log"

    /// Hears of each message, with the id of the member that sent it.
    var onMessage: ((_ message: [UInt8], _ member: UInt64) -> Void)?
    /// Hears that the channel which this member dials was opened or lost.
    var onConnection: ((_ member: UInt64, _ isUp: Bool) -> Void)?

    /// The members that are dialled at other hosts than the log has.
    var moves: MemberMoves = MemberMoves()

    /// A channel that this member dials.
    private final class Line {
        let member: CellMember
        var channel: (any PeerChannel)?
        /// The id that the other side has told.
        var id: UInt64?
        var isOver = false

        init(_ member: CellMember) { self.member = member }
    }

    private let greeting: [UInt8]
    private let identities: CellIdentities
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private let log: CellLogger
    /// The dialled channels by the names of the members.
    private var lines: [String: Line] = [:]
    /// The latest channel on which each member asks.
    private var callers: [UInt64: any CellCaller] = [:]

    /// A message that would wait behind more bytes than this is dropped.
    package static let maximumUnsentBytes = 128 << 20
    private static let pause = Duration.milliseconds(200)

    init(
        _ greeting: CellGreeting,
        identities: CellIdentities,
        links: any PeerLinkPort,
        clock: any ClockPort,
        log: CellLogger
    ) {
        self.greeting = greeting.encoded
        self.identities = identities
        self.links = links
        self.clock = clock
        self.log = log
    }

    /// Keeps channels to these members, and ends those to others.
    func connect(to known: [CellMember]) {
        let members: [CellMember] = known.map(moves.relocate)
        let wanted = Dictionary(members.map { ($0.name, $0) }) { first, _ in first }
        // Sorted, so that simulated runs are reproducible.
        for (name, line) in lines.sorted(by: { $0.key < $1.key })
        where wanted[name].map({ $0.endpoint != line.member.endpoint }) ?? true {
            lines[name] = nil
            line.isOver = true
            line.channel?.close()
        }
        for member in members where lines[member.name] == nil { connect(to: member) }
    }

    private func connect(to member: CellMember) {
        let line = Line(member)
        lines[member.name] = line
        dial(line)
    }

    func isConnected(to member: CellMember) -> Bool { lines[member.name]?.id == member.id }

    /// Sends a message on the channel that a member has dialled.
    func respond(_ message: [UInt8], to member: UInt64) { callers[member]?.send(message) }

    /// Sends a message if there is a channel that has room for it.
    func send(_ message: [UInt8], to member: CellMember, isReply: Bool) {
        if isReply {
            respond(message, to: member.id)
        } else if let line = lines[member.name] {
            guard line.id == member.id, let channel = line.channel,
                channel.unsentBytes + message.count <= Self.maximumUnsentBytes
            else { return }
            channel.send(message)
        } else {
            connect(to: moves.relocate(member))
        }
    }

    func close() {
        connect(to: [])
        onMessage = nil
    }

    private func dial(_ line: Line) {
        guard !line.isOver else { return }
        guard let peer = identities.address(of: line.member.name, at: line.member.endpoint) else { return }
        links.openChannel(path: Self.path, with: peer) { [weak self] result in
            switch result {
            case .success(let channel):
                guard let self, !line.isOver else { return channel.close() }
                opened(channel, line)
            case .failure(let error): self?.lost(line, error)
            }
        }
    }

    private func opened(_ channel: any PeerChannel, _ line: Line) {
        line.channel = channel
        channel.onClose = { [weak self] error in self?.lost(line, error) }
        channel.onMessage = { [weak self, weak channel] message in
            if let id = line.id {
                self?.onMessage?(message, id)
            } else if let greeting = CellGreeting(message), greeting.name == line.member.name {
                line.id = greeting.id
                self?.log.info("connected with a member", metadata: ["member": "\(greeting.name)"])
                self?.onConnection?(greeting.id, true)
            } else {
                channel?.close()
            }
        }
        channel.send(greeting)
    }

    private func lost(_ line: Line, _ error: PeerLinkError?) {
        if line.id != nil, !line.isOver {
            let reason = error?.description ?? "it closed the channel"
            log.warning("lost a member", metadata: ["member": "\(line.member.name)", "reason": "\(reason)"])
        }
        let id = line.id
        line.channel = nil
        line.id = nil
        if let id, !line.isOver { onConnection?(id, false) }
        _ = clock.schedule(after: Self.pause, for: .node) { [weak self] in self?.dial(line) }
    }

    /// Handles an event of a channel that another member has dialled. The member gets its responses on the latest one.
    package func handle(_ event: CallerEvent, from caller: any CellCaller) {
        switch event {
        case .began: callers[caller.member] = caller
        case .moved(let move): moves.note(move)
        case .received(let message):
            callers[caller.member] = caller
            onMessage?(message, caller.member)
        case .ended: if callers[caller.member] === caller { callers[caller.member] = nil }
        }
    }
}
