import AdminAPI
import EventModel
import HTTP2
import NIOCore
import NodeSettings
import NodeSupport
import Replication
import SansIO
import Transport

/// Connects the ``CellStateService`` to the admin API and to the other members. Belongs to the shard.
final class CellStateEndpoints {
    /// Nil for a moment after the listeners have opened.
    var service: CellStateService?
    /// The report of this member's last reload.
    var lastReport: ReloadReport?
    /// Hands over to the fittest member, or begins anew if there is none.
    var restartRole: () -> Void = {}
    let setup: CellSetup
    private let relay: CellRelay
    let links: PeerLinks
    private var nextBroadcast: ContinuousClock.Instant = .now

    init(_ setup: CellSetup, relay: CellRelay) throws {
        (self.setup, self.relay) = (setup, relay)
        var settings = PeerLinkSettings.cell
        // The first response has all identities of the cell.
        (settings.http2.maximumBodyBytes, settings.http2.maximumBufferedBytes) = (512 << 20, 1 << 30)
        links = try setup.makeLinks(on: setup.shard, settings)
    }

    func sendToLeader(_ body: [UInt8], path: String = StateRequest.path) -> EventLoopFuture<PeerReply> {
        guard let leader = relay.active else {
            return setup.shard.makeFailedFuture(StateFailure.unavailable("the cell has no leader"))
        }
        let reply = setup.shard.makePromise(of: PeerReply.self)
        links.exchange(body, path: path, with: leader, timeout: .seconds(60)) {
            reply.completeWith($0.mapError { $0 })
        }
        return reply.futureResult
    }

    /// Sends revocation lists to the other members, at most once in two seconds. The caller repeats them until the cell has them.
    func broadcast(_ lists: [UInt8]) {
        guard nextBroadcast <= .now else { return }
        nextBroadcast = .now + .seconds(2)
        for other in setup.others {
            links.exchange(lists, path: StateRequest.listsPath, with: other.address, timeout: .seconds(2)) { _ in }
        }
    }

    func acceptLists(_ request: HTTPRequest, _ reply: any HTTPReply) {
        withState { [body = request.body] in
            try $0.relay(CanonicalJSON.decode(body))
        } then: { result in
            reply.send(HTTPResponse(status: (try? result.get()) == nil ? 400 : 204))
        }
    }

    /// Responds to a ``StateRequest``. The caller has checked the member's certificate.
    func answer(_ request: HTTPRequest, from member: String, _ reply: any HTTPReply) {
        guard request.fault == nil else {
            return reply.send(AdminResponse.text(413, "the change is too large for a standby: make it on the leader"))
        }
        // A deposed leader must not take a standby back to an earlier state.
        guard Uptime.system().milliseconds < setup.board.leaseEnd else {
            return reply.send(AdminResponse.text(503, "the cell has no leader"))
        }
        withState { [body = request.body] state in
            Array(try CanonicalJSON.encode(state.respond(to: CanonicalJSON.decode(body), from: member)).utf8)
        } then: { result in
            switch result {
            case .success(let body): reply.send(HTTPResponse(status: 200, body: body))
            case .failure(let error): reply.send(AdminResponse.text(503, "\(error)"))
            }
        }
    }

    /// Makes the endpoints of a new leader change the cell instead of its files.
    func connect(_ admin: AdminEndpoints) {
        admin.reloads.last = lastReport
        serveSettings(admin)
        admin.tenants.keeper = self
        admin.reloads.run = { [weak self] in self?.reload(overwrites: false, with: $0, completion: $1) ?? false }
        admin.clusterEndpoints?.changeSharedRing = { [weak self] change, completion in
            self?.withState({ try $0.changeRing(change) }, then: completion)
        }
    }

    /// Adds the admin routes that are about this member's files.
    func serve(_ routes: AdminDispatcher, isLeader: @escaping () -> Bool) {
        routes.serve(\.cellState, describe)
        routes.serve(\.process) { [setup] in $1.send(try ProcessView(setup.configuration)) }
        routes.serve(\.previewSettings, if: { $0 != nil && $0?.name == nil }) { [self] input, reply in
            let node: String = setup.configuration.node
            guard try input.command() == nil, input.overwriteFrom ?? node == node else {
                return reply.refuse("overwriteFrom must name the member that responds, \(node)")
            }
            previewReload(overwrites: input.overwriteFrom != nil, isLeader: isLeader(), reply)
        }
        routes.serve(\.reload, if: { $0 != nil && ($0?.overwriteFrom != nil || !isLeader()) }) { [self] input, reply in
            let (named, node) = (input.overwriteFrom, setup.configuration.node)
            guard named == nil || named?.string == node else {
                return reply.refuse("overwriteFrom must name the member that responds, \(node)")
            }
            if isLeader() { return reload(input, after: nil, reply) }
            // The leader goes first: it authorizes the caller too, and reads its own files.
            let next = LeaderReply { [self] in reload(input, after: $0, reply) }
            var request: HTTPRequest = reply.head
            var consent: JSONObject = [:]
            if input.confirmed == true { consent["confirmed"] = true }
            if input.disown == true { consent["disown"] = true }
            if !consent.members.isEmpty { request.body = JSONValue.object(consent).bytes }
            relay.pass(request, from: .admin, next)
        }
    }

    private func reload(_ input: ReloadInput, after leader: HTTPResponse?, _ reply: AdminReply<ReloadView>) {
        if let leader, leader.status != 200 {
            // Users and certificates can be revoked on a standby whose leader is away or has other users.
            withState({ $0.reloadOwnSettings() }, then: { _ in reply.relay(leader) })
            return
        }
        let side = SideWork(eventLoop: setup.shard)
        let isQueued = reload(overwrites: input.overwriteFrom != nil, with: input.consent) { report in
            if let text = report.unconfirmed { return reply.refuse(text, status: TrustRefusal.unconfirmedStatus) }
            reply.send(on: side) { report.adding(leader: leader).view }
        }
        if !isQueued { reply.refuse(ReloadEndpoint.busy) }
    }

    private func reload(overwrites: Bool, with consent: ReloadConsent, completion: @escaping (ReloadReport) -> Void)
        -> Bool
    {
        let completion = NIOLoopBound(completion, eventLoop: setup.shard)
        return service?.reload(overwrites: overwrites, with: consent) { [shard = setup.shard] report in
            shard.execute { completion.value(report) }
        } ?? false
    }

    private func describe(_: NoInput, _ reply: AdminReply<CellStateView>) {
        withState { state -> CellStateView in
            let (node, revision) = (state.files.configuration.node, state.version.map { Int($0.revision) })
            return CellStateView(node: node, revision: revision, differences: state.differences + state.writeFailures)
        } then: { result in
            switch result {
            case .success(let view): reply.send(view)
            case .failure(let error): reply.refuse("\(error)", status: 503)
            }
        }
    }

    func withState<Value: Sendable>(
        _ work: @escaping @Sendable (MemberState) throws -> Value,
        then completion: @escaping (Result<Value, any Error>) -> Void
    ) {
        guard let service else { return completion(.failure(StateFailure.unavailable("the member is starting"))) }
        setup.shard.makeFutureWithTask { try await service.withState(work) }.assumeIsolated().whenComplete(completion)
    }
}

/// Receives the leader's response to a relayed request.
private final class LeaderReply: HTTPReply {
    var onCancel: (() -> Void)?
    private var completion: ((HTTPResponse) -> Void)?

    init(_ completion: @escaping (HTTPResponse) -> Void) { self.completion = completion }

    func send(_ response: HTTPResponse) { completion.take()?(response) }
}
