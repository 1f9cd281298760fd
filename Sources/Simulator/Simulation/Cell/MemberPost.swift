import Consensus
import SansIO

/// The channels between a member and the others: each member dials each other one, and answers on the channel of the question.
final class MemberPost: PeerChannelAcceptor, HTTPRequestHandler {
    static let path = "/cell/v1/log"
    static let checkpointPath = "/cell/v1/checkpoint"
    /// A message is dropped when this many bytes wait before it.
    private static let maximumWaiting = 4 << 20

    /// Hears of each message, with the member that sent it.
    var onMessage: ([UInt8], UInt64) -> Void = { _, _ in }
    /// Hears of requests for a checkpoint.
    var onRequest: (any HTTPReply) -> Void = { $0.send(HTTPResponse(status: 503)) }

    private let machine: Machine
    private let id: UInt64
    private var dialled: [UInt64: any PeerChannel] = [:]
    private var accepted: [UInt64: any PeerChannel] = [:]
    private var dialling: Set<UInt64> = []
    /// Channels of others, whether or not they have said who they are.
    private var incoming: [ObjectIdentifier: any PeerChannel] = [:]

    init(_ site: CellSite) {
        machine = site.machine
        id = site.id
        machine.channelAcceptor = self
        machine.requestHandler = self
    }

    func send(_ message: [UInt8], to member: Consensus.CellMember, isReply: Bool) {
        machine.world.note(UInt64(message.count))
        guard let channel = isReply ? accepted[member.id] : dialled[member.id] else {
            if !isReply { dial(member) }
            return
        }
        if channel.unsentBytes < Self.maximumWaiting { channel.send(message) }
    }

    private func dial(_ member: Consensus.CellMember) {
        guard dialling.insert(member.id).inserted else { return }
        machine.links.openChannel(path: Self.path, with: PeerAddress(endpoint: member.endpoint, uri: nil)) {
            [weak self] result in
            guard let self else { return }
            guard case .success(let channel) = result else {
                return machine.later(200_000) { [weak self] in _ = self?.dialling.remove(member.id) }
            }
            dialling.remove(member.id)
            dialled[member.id] = channel
            var greeting: [UInt8] = []
            greeting.appendInteger(id)
            greeting.appendInteger(member.id)
            channel.send(greeting)
            channel.onMessage = { [weak self] message in self?.onMessage(message, member.id) }
            channel.onClose = { [weak self, weak channel] _ in
                if self?.dialled[member.id] === channel { self?.dialled[member.id] = nil }
            }
        }
    }

    func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? {
        path == Self.path ? nil : HTTPResponse(status: 404)
    }

    func accepted(_ channel: any PeerChannel, path: String) {
        var sender: UInt64?
        let key = ObjectIdentifier(channel)
        incoming[key] = channel
        channel.onMessage = { [weak self, weak channel] message in
            guard let self, let channel else { return }
            if let sender { return onMessage(message, sender) }
            var reader = ByteReader(message)
            // A machine that lost its data is another member, and must not take messages for the one that it was.
            guard let other = reader.integer(UInt64.self), reader.integer(UInt64.self) == id else {
                return channel.close()
            }
            sender = other
            accepted[other] = channel
        }
        channel.onClose = { [weak self] _ in
            guard let self, let channel = incoming.removeValue(forKey: key) else { return }
            if let sender, accepted[sender] === channel { accepted[sender] = nil }
        }
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        request.target == Self.checkpointPath ? onRequest(reply) : reply.send(HTTPResponse(status: 404))
    }
}
