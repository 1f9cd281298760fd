import AdminAPI
import Enrollment
import Gateway
import NIOCore
import NodeRuntime
import NodeSettings
import NodeSupport
import PeerProtocol
import Replication
import SansIO
import StorePorts
import Transport

/// Answers on the peer listener: members of the cell always, other cells while this member is active. Belongs to the shard.
final class CellPeerHandler: HTTPStreamHandler {
    /// The part of the node that other cells talk to; nil unless the member is active.
    var node: (any HTTPRequestHandler)?
    /// What this member remembers of events; nil if it has no history.
    var history: NodeHistory?
    var operations: MemberOperations?
    var state: CellStateEndpoints?
    /// Tells other nodes who the members are.
    var rosters: (any HTTPRequestHandler)?
    /// Tells standbys where accounts are; nil unless this member leads a gateway's cell.
    var routes: RoutePublisher?
    var secrets: SecretKeeper?
    var kit: MemberKit?
    var supersession: MemberSupersession?

    private let setup: CellSetup
    private let driver: NIOLoopBound<CellDriver>
    private let requests: RelayedRequests
    private let checkpoints: CheckpointSource
    private let channels: PeerChannelHandler
    /// The names in the latest certificates of members, each of which comes with every relayed call.
    private var names: [(certificate: CertificateIdentity, name: String)] = []

    init(
        _ setup: CellSetup,
        _ driver: NIOLoopBound<CellDriver>,
        _ requests: RelayedRequests,
        _ checkpoints: CheckpointSource,
        clock: any ClockPort
    ) {
        self.setup = setup
        self.driver = driver
        self.requests = requests
        self.checkpoints = checkpoints
        let callers = CellCallers(setup.member) { member, channel in
            ShardCaller(member, channel, shard: setup.shard)
        } deliver: { event, caller in
            setup.cellLoop.execute { driver.value.channels.handle(event, from: caller) }
        }
        channels = PeerChannelHandler(
            paths: [CellChannels.path],
            acceptor: callers,
            limits: .cell,
            otherwise: NoPeers(),
            clock: clock
        )
    }

    func takesInParts(method: String, target: String) -> Bool {
        method == "POST"
            && (target == CellChannels.path || target == PeerPath.uplink || target == GatewayProtocol.channelPath)
    }

    func handle(_ head: HTTPRequest, _ stream: any HTTPServerStream) {
        if head.target == CellChannels.path { return channels.handle(head, stream) }
        guard let node = node as? any HTTPStreamHandler else {
            return stream.respond(HTTPResponse(status: 503, body: Array("this member is not the leader".utf8)))
        }
        node.handle(head, stream)
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.target == PeerPath.roster, let rosters { return rosters.handle(request, reply) }
        guard request.target.hasPrefix("/cell/") else {
            guard let node else { return reply.send(Self.notServing) }
            return node.handle(request, reply)
        }
        if request.target.hasPrefix(JoinRequest.path), let operations { return operations.join(request, reply) }
        guard let name = name(in: request.connection.clientIdentity) else {
            let text = "the certificate names no other node of this cell\n"
            return reply.send(HTTPResponse(status: 403, body: Array(text.utf8)))
        }
        let path = Substring(request.target.utf8.prefix { $0 != UInt8(ascii: "?") })
        // A member that has not opened its log knows no members.
        if path == MemberDoctor.path, case let status = setup.board.status, status.members.isEmpty,
            let obstacle: String = status.obstacle
        {
            return reply.send(HTTPResponse(status: 503, body: Array(obstacle.utf8)))
        }
        // A node that was removed still has its certificate. One that waits to be added only asks who is there.
        guard path == CellGreeting.path || setup.board.hasMember(name) else {
            let text: String =
                setup.board.status.members.isEmpty
                ? "\(setup.configuration.node) knows no members yet" : "\(name) is not a member of this cell"
            return reply.send(HTTPResponse(status: 403, body: Array(text.utf8)))
        }
        switch path {
        case RelayedRequests.path: requests.answer(request, reply)
        case RoutePublisher.path:
            guard let routes else { return reply.send(HTTPResponse(status: node == nil ? 503 : 404)) }
            routes.handle(request, reply)
        case StateRequest.listsPath: state?.acceptLists(request, reply)
        case StateRequest.path: state?.answer(request, from: name, reply)
        case ReloadPreview.path: state?.planReload(request.body, reply)
        case SupersededProcess.path: supersession?.take(request.body, reply)
        case BucketTrial.path: state?.tryBucket(request.body, reply)
        case MemberDoctor.path: operations?.doctor.report(reply)
        case RootKeyVerification.path: RootKeyVerification.respond(to: request.body, reply, setup: setup)
        case MemberInquiry.path: reply.send(setup.board.status.view.response)
        case MemberKit.path: kit?.answer(request, reply)
        case SecretKeeper.path: secrets?.answer(request.body) { reply.send($0) }
        case CellGreeting.path: ask(reply) { $0.greeting?.encoded }
        case CellCheckpointEnd.path: ask(reply) { [body = request.body] in $0.checkpointEnd(for: body) }
        case MemberHistories.path:
            guard let history else { return reply.send(HTTPResponse(status: 200, body: HistoryFindings().encoded)) }
            history.answer(request, reply)
        case MemberHistories.scanPath:
            guard let history else { return reply.send(HTTPResponse(status: 200, body: HistoryPage().encoded)) }
            history.answerScan(request, reply)
        case let path where path.hasPrefix(CheckpointOffer.pathPrefix): checkpoints.answer(request, reply)
        default: reply.send(HTTPResponse(status: 404))
        }
    }

    private func name(in certificate: CertificateIdentity?) -> String? {
        if let known = names.first(where: { $0.certificate == certificate }) { return known.name }
        guard let certificate, let name = setup.identities.member(certificate) else { return nil }
        names = [(certificate, name)] + names.prefix(7)
        return name
    }

    /// Answers with what the event loop of the cell knows.
    private func ask(_ reply: any HTTPReply, _ question: @escaping @Sendable (CellDriver) -> [UInt8]?) {
        let reply = NIOLoopBound(reply, eventLoop: setup.shard)
        setup.cellLoop.execute { [driver, shard = setup.shard] in
            let answer = question(driver.value)
            shard.execute {
                let type = HTTPField("content-type", "application/json")
                reply.value.send(
                    answer.map { HTTPResponse(status: 200, headers: [type], body: $0) } ?? HTTPResponse(status: 409)
                )
            }
        }
    }

    /// Other cells then try the next node of this one.
    private static var notServing: HTTPResponse {
        let verdict = VerdictFrame(status: .notServing, message: "another node of the cell is the leader")
        let type = HTTPField("content-type", "application/octet-stream")
        return HTTPResponse(status: 503, headers: [type], body: verdict.encoded())
    }
}
