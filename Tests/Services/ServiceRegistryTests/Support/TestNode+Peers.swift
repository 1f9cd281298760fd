import AccountMigration
import Assembly
import Cluster
import EventModel
import MemoryNode
import MemoryPorts
import PeerProtocol
import Router
import SansIO
import ServiceKit
import Testing

extension TestNode: IdentityKeeper {
    func connectPeers(_ environment: inout MemoryEnvironment) {
        environment.network = MemoryNetwork(of: Self.uri(cell), links: Links(self))
        environment.identities = self
        environment.cells = { cell in
            NodeIdentity(uri: Self.uri(cell)).map {
                PeerNode(identity: $0, endpoint: NodeEndpoint(host: cell, port: 1))
            }
        }
    }

    func move(_ account: AccountID, to other: TestNode) throws -> AccountMoves.Status {
        try parts.moves.move(account, to: other.cell)
        try cluster.advance { parts.moves.status(of: account)?.isOver == true }
        return try #require(parts.moves.status(of: account))
    }

    func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) { completion(nil) }

    func read(_ account: AccountID, completion: @escaping MoveCompletion<[UInt8]>) { completion(.success([])) }

    func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
        accounts.insert(account)
        completion(nil)
    }

    func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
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
            var connection = HTTPConnectionInfo(remoteAddress: node.cell, isSecure: true, majorVersion: 2)
            connection.clientIdentity = node.certificate
            let request = HTTPRequest(method: "POST", target: path, headers: [], body: body, connection: connection)
            other.parts.peers?.receiver.handle(request, reply)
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
