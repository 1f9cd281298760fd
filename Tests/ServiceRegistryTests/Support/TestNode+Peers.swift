import AccountMigration
import Cluster
import EventModel
import MemoryPorts
import PeerProtocol
import Router
import SansIO
import ServiceKit
import Testing

extension TestNode: IdentityKeeper {
    func connectPeers() {
        router.forwarder = PeerForwarder(
            directory: StaticDirectory(),
            links: Links(self),
            clock: router.clock,
            seed: 1,
            settings: ForwarderSettings(trustDomain: Self.trustDomain)
        )
        router.moves.keeper = self
        router.moves.findCell = { cell in
            guard let identity = NodeIdentity(uri: Self.uri(cell)) else { return .failure(MoveFault("no such cell")) }
            return .success(PeerNode(identity: identity, endpoint: NodeEndpoint(host: cell, port: 1)))
        }
    }

    func move(_ account: AccountID, to other: TestNode) throws -> AccountMoves.Status {
        try router.moves.move(account, to: other.cell)
        try cluster.advance { router.moves.status(of: account)?.isOver == true }
        return try #require(router.moves.status(of: account))
    }

    func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) { completion(nil) }

    func read(_ account: AccountID, completion: @escaping MoveCompletion<[UInt8]>) { completion(.success([])) }

    func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        accounts.insert(account)
        completion(nil)
    }

    func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
        accounts.remove(account)
        completion(nil)
    }

    private static func uri(_ cell: String) -> String { "spiffe://\(trustDomain)/cell/\(cell)/node/n" }

    private var certificate: CertificateIdentity {
        CertificateIdentity(uris: [Self.uri(cell)], dnsNames: ["*.account.\(Self.trustDomain)"])
    }

    /// Carries move frames in memory.
    private final class Links: PeerLinkPort {
        private unowned let node: TestNode

        init(_ node: TestNode) { self.node = node }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            guard let other = node.cluster.running.first(where: { $0.cell == peer.endpoint.host }) else {
                Issue.record("\(peer) is down")
                return
            }
            let reply = ClosureReply { [node] response in
                node.clock.post {
                    completion(
                        .success(PeerReply(status: response.status, body: response.body, identity: other.certificate))
                    )
                }
            }
            guard MoveFrame.answerVersion(for: body) <= other.moveVersion else {
                var answer = MoveAnswer(.refused)
                answer.version = other.moveVersion
                return reply.send(HTTPResponse(status: 200, body: answer.encoded))
            }
            var connection = HTTPConnectionInfo(remoteAddress: node.cell, isSecure: true, majorVersion: 2)
            connection.clientIdentity = node.certificate
            let request = HTTPRequest(method: "POST", target: path, headers: [], body: body, connection: connection)
            other.router.moves.answer(request, reply, trustDomain: TestNode.trustDomain)
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            Issue.record("moves use no channels")
        }
    }
}
