import Consensus
import Replication
import SansIO

/// The peer listener of a simulated member.
final class MemberListener: PeerChannelAcceptor, HTTPRequestHandler {
    private final class Caller: CellCaller {
        let member: UInt64
        private weak var channel: (any PeerChannel)?

        init(_ member: UInt64, _ channel: any PeerChannel) { (self.member, self.channel) = (member, channel) }

        func send(_ message: [UInt8]) {
            guard let channel, channel.unsentBytes + message.count <= CellChannels.maximumUnsentBytes else { return }
            channel.send(message)
        }
    }

    private let site: CellSite
    private let setup: MemberSetup
    private let driver: CellDriver
    private let callers: CellCallers<Caller>
    /// Keeps the accepted channels alive, as the transport does.
    private var channels: [any PeerChannel] = []
    private var checkpointExpiry: TimerToken?

    init(_ site: CellSite, setup: MemberSetup, driver: CellDriver) {
        (self.site, self.setup, self.driver) = (site, setup, driver)
        callers = CellCallers(setup, makeCaller: Caller.init) { [weak driver] in driver?.channels.handle($0, from: $1) }
    }

    func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? {
        callers.refusal(path: path, connection: connection)
    }

    func accepted(_ channel: any PeerChannel, path: String) {
        channels.append(channel)
        callers.accepted(channel, path: path)
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let name = setup.identities.member(request.connection.clientIdentity),
            request.target == CellGreeting.path || setup.board.hasMember(name)
        else { return reply.send(HTTPResponse(status: 403)) }
        let respond = { (body: [UInt8]?) in reply.send(HTTPResponse(status: body == nil ? 409 : 200, body: body ?? []))
        }
        switch request.target {
        case CellGreeting.path: respond(driver.greeting?.encoded)
        case CellCheckpointEnd.path: respond(driver.checkpointEnd(for: request.body))
        case SimulatedTransfer.path: giveCheckpoint(respond)
        default: reply.send(HTTPResponse(status: 404))
        }
    }

    /// Copies the store at its latest mark, which may be an earlier one than the driver adds now.
    private func giveCheckpoint(_ respond: @escaping ([UInt8]?) -> Void) {
        guard site.process?.isServing == true else { return giveStandbyCheckpoint(respond) }
        guard !site.isCorrupt else { return respond(nil) }
        let pending: UInt64 = driver.replica?.lastIndex(of: setup.own.id) ?? 0
        driver.beginCheckpoint()
        expireCheckpointLater()
        copyStore(after: pending, respond)
    }

    /// As in the product, the copy waits behind changes that are not committed yet.
    private func copyStore(after pending: UInt64, _ respond: @escaping ([UInt8]?) -> Void) {
        let machine: Machine = site.machine
        machine.later(Int64(1000 + machine.generator.below(100_000))) { [self] in
            guard driver.replica?.commitIndex ?? 0 >= pending else { return copyStore(after: pending, respond) }
            expireCheckpointLater()
            driver.keep(after: site.store.marked.index)
            respond(SimulatedTransfer.encode(site.store.marked, endingAt: site.store.marked.index))
        }
    }

    private func giveStandbyCheckpoint(_ respond: @escaping ([UInt8]?) -> Void) {
        expireCheckpointLater()
        driver.makeStandbyCheckpoint(at: "") { [self] result in
            guard case .success(let end) = result else { return respond(nil) }
            driver.keep(after: end)
            respond(SimulatedTransfer.encode(site.store.copy(endingAt: end), endingAt: end))
        }
    }

    private func expireCheckpointLater() {
        let machine: Machine = site.machine
        if let checkpointExpiry { machine.cancel(checkpointExpiry) }
        checkpointExpiry = machine.schedule(after: .seconds(10), for: .node) { [driver] in driver.keep(after: nil) }
    }
}
