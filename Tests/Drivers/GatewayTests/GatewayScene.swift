import EventModel
import SansIO

@testable import Gateway
@testable import Simulation

/// A gateway, two cells that may host the tenant, and one whose certificate covers only another account.
final class GatewayScene {
    final class Client: HTTPReply, HTTPConnection {
        var response: HTTPResponse?
        var onCancel: (() -> Void)?
        var onClientEnd: (() -> Void)?
        var claim: AnyObject?

        var carrier: (any HTTPConnection)? { self }
        var failure: GatewayFailure? { response?.headers.first.flatMap { GatewayFailure(rawValue: $0.value) } }

        func send(_ response: HTTPResponse) { self.response = response }
        func endSoon() {}
    }

    private static let accounts = ["111122223333", "444455556666"].compactMap { AccountID($0) }
    static let tenant = accounts[0]
    static let other = accounts[1]

    let world = World(seed: 1)
    let directory = ScriptedDirectory()
    let east: HostingCell
    let west: HostingCell
    let liar: HostingCell
    let gateway: Machine
    var received: [(node: String, request: HTTPRequest, reply: any HTTPReply)] = []

    init() {
        east = HostingCell("east", members: 2, covering: [Self.tenant], in: world)
        west = HostingCell("west", members: 1, covering: [Self.tenant], in: world)
        liar = HostingCell("liar", members: 1, covering: [Self.other], in: world)
        var settings = GatewaySettings()
        settings.memoryBytes = 64 << 20
        gateway = world.addGateway("gateway", directory: directory, settings: settings)
        east.accounts = [Self.tenant: .serving]
        east.keys["OLD"] = (Self.tenant, 1)
        liar.accounts = [Self.tenant: .serving, Self.other: .serving]
        directory.routes = [Self.tenant: east.route, Self.other: liar.route]
        directory.coreCells = [east.route, liar.route, west.route]
        for cell in [east, west, liar] {
            cell.onRequest = { [unowned self] request, reply, machine in
                received.append((machine.name, request, reply))
                reply.carrier?.claim = machine
                if request.target != "/poll" { reply.send(HTTPResponse(status: 200, body: request.body)) }
            }
        }
        run(11)
    }

    deinit { world.end() }

    var driver: GatewayDriver {
        guard let node = gateway.node as? SimulatedGateway else { preconditionFailure("the gateway is down") }
        return node.driver
    }

    func run(_ seconds: Int) { world.run(for: .seconds(seconds)) }

    @discardableResult
    func call(
        _ target: String = "/",
        as owner: RequestOwner = .account(tenant),
        secret: UInt64 = 1,
        bytes: Int = 10,
        from address: String = "192.0.2.1",
        after former: Client? = nil,
        wait seconds: Int = 1
    ) -> Client {
        let client = Client()
        client.claim = former?.claim
        let request = HTTPRequest(
            method: "POST",
            target: target,
            headers: [HTTPField("signature", "\(SimulatedGateway.signature(of: target, secret: secret))")],
            body: [UInt8](repeating: 7, count: bytes),
            connection: HTTPConnectionInfo(
                remoteAddress: address,
                isSecure: false,
                majorVersion: 1,
                clientIdentity: CertificateIdentity(uris: ["urn:user"], dnsNames: [])
            )
        )
        driver.relay(request, of: owner, client)
        if seconds > 0 { run(seconds) }
        return client
    }
}
