import Cluster
import EventModel
import Gateway
import Membership
import SansIO

/// A gateway without accounts of its own. It reports a failure by its name in the first header field.
final class SimulatedGateway: SimulatedNode, GatewayFront {
    private final class KnownClient {
        let account: AccountID

        init(_ account: AccountID) { self.account = account }
    }

    let driver: GatewayDriver

    static let trustDomain: String = "sim.example"

    init(_ machine: Machine, directory: any GatewayDirectory, settings: GatewaySettings = GatewaySettings()) {
        let follower = CellFollower(
            own: CellIdentity(authority: Self.trustDomain, cell: machine.name),
            trustDomain: Self.trustDomain,
            links: machine.links,
            clock: machine,
            seed: machine.generator.next()
        )
        let dialer = PeerDialer(links: machine.links, follower: follower) { _, _ in
            preconditionFailure("this world has no edges")
        }
        driver = GatewayDriver(
            directory: directory,
            dialer: dialer,
            trustDomain: Self.trustDomain,
            clock: machine,
            settings: settings
        )
        driver.front = self
    }

    /// Stands for the signature of a request with this target.
    static func signature(of target: String, secret: UInt64) -> UInt64 {
        KeyedSum.of(Array(target.utf8)[...], key: secret)
    }

    static func proof(signature: UInt64, account: AccountID) -> [UInt8] {
        KeyedSum.padded(Self.signature(of: account.description, secret: signature), to: 32)
    }

    func start() { driver.start() }

    func leave() { driver.stop() }

    func hosting(of account: AccountID) -> AccountHosting { .absent }

    func account(ofKey id: String) -> AccountID? { nil }

    func keyTest(for request: HTTPRequest) -> KeyTest? {
        guard let signature = request.header("signature").flatMap({ UInt64($0) }) else { return nil }
        return KeyTest(text: request.target) { $0 == Self.proof(signature: signature, account: $1) }
    }

    func run(local request: HTTPRequest, _ reply: any HTTPReply) { preconditionFailure("this cell hosts no account") }

    func refuse(_ request: HTTPRequest, _ reply: any HTTPReply, because failure: GatewayFailure) {
        reply.send(HTTPResponse(status: 503, headers: [HTTPField("failure", failure.rawValue)]))
    }

    func account(of connection: any HTTPConnection) -> AccountID? { (connection.claim as? KnownClient)?.account }

    func assign(_ connection: any HTTPConnection, to account: AccountID) { connection.claim = KnownClient(account) }
}
