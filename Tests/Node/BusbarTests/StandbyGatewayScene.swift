import EventModel
import Gateway
import MemoryPorts
import SansIO

@testable import CellMember
@testable import Simulation

/// A standby of a gateway's cell with its leader, and two cells that may host a tenant.
final class StandbyGatewayScene {
    /// The way from the standby to its leader's routes.
    final class RouteLinks: PeerLinkPort {
        var publisher: RoutePublisher?
        /// The status without a publisher.
        var status = 404
        private(set) var statuses: [Int] = []
        private let shard: VirtualShard

        init(_ shard: VirtualShard) { self.shard = shard }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {
            let reply = ClientReply()
            publisher?.handle(CellRelayScene.request(target: path, body: body), reply)
            let response = reply.response ?? HTTPResponse(status: status)
            statuses.append(response.status)
            let identity = CertificateIdentity(uris: [], dnsNames: [])
            shard.post {
                completion(.success(PeerReply(status: response.status, body: response.body, identity: identity)))
            }
        }

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            shard.post { completion(.failure(PeerLinkError(.refused, "no channels"))) }
        }
    }

    static let accounts = ["111122223333", "444455556666", "777788889999"].compactMap { AccountID($0) }
    let tenant = accounts[0]
    /// An account of the gateway's own cell.
    let own = accounts[1]
    let edge = accounts[2]

    let cell = CellRelayScene()
    let world = World(seed: 1)
    /// What the leader knows.
    let directory = ScriptedDirectory()
    let links: RouteLinks
    let east: HostingCell
    let west: HostingCell
    let machine: Machine
    let gateway: StandbyGateway
    var knownAccounts = accounts
    var received: [(node: String, request: HTTPRequest, reply: any HTTPReply)] = []

    init() {
        east = HostingCell("east", members: 2, covering: [tenant], in: world)
        west = HostingCell("west", members: 1, covering: [tenant], in: world)
        machine = world.addGateway("standby", directory: ScriptedDirectory())
        links = RouteLinks(cell.shard)
        let routes = StandbyRoutes(links: links, clock: cell.shard)
        let driver = SimulatedGateway(machine, directory: routes).driver
        gateway = StandbyGateway(driver, routes: routes, front: cell.front, relay: cell.relay, seed: 1)
        east.accounts = [tenant: .serving]
        directory.routes = [tenant: east.route, edge: GatewayRoute(cell: west.identity, path: .tunnel(edge))]
        links.publisher = RoutePublisher(
            directory: directory,
            clock: cell.shard,
            accounts: { [unowned self] in knownAccounts },
            isLocal: { [own] in $0 == own }
        )
        for hosting in [east, west] {
            hosting.onRequest = { [unowned self] request, reply, machine in
                received.append((machine.name, request, reply))
                reply.carrier?.claim = machine
                if request.target != "/poll" { reply.send(HTTPResponse(status: 200, body: Array(machine.name.utf8))) }
            }
        }
        cell.first.begin()
        follow(cell.first.address)
        gateway.use(GatewaySettings())
        run(1)
    }

    deinit { world.end() }

    func follow(_ leader: PeerAddress?) {
        cell.relay.active = leader
        gateway.routes.leader = leader
    }

    func run(_ seconds: Int) {
        for _ in 0..<seconds * 20 {
            world.run(for: .milliseconds(50))
            cell.shard.advance(by: .milliseconds(50))
        }
    }

    static func key(of account: AccountID, _ kind: AccessKeyID.Kind = .longTerm) -> String {
        var generator = SeededGenerator(seed: 1)
        return AccessKeyID.make(kind, account: account, using: &generator)
    }

    static func signature(_ key: String) -> [HTTPField] {
        [HTTPField("authorization", "AWS4-HMAC-SHA256 Credential=\(key)/20260101/us-east-1/events/aws4_request")]
    }

    /// The text of the response names who ran the call: a hosting node, or `leader`.
    @discardableResult
    func call(_ target: String = "/", key: String? = nil, wait seconds: Int = 1) -> ClientReply {
        let reply = cell.send(Self.signature(key ?? Self.key(of: tenant)), target: target, body: Array("leader".utf8))
        run(seconds)
        return reply
    }
}
