import AWSWire
import Assembly
import Cluster
import Encryption
import EventModel
import ExampleService
import Functions
import MemoryNode
import NodeSettings
import Partners
import Router
import SansIO
import ServiceHosting
import ServiceKit
import Simulation
import TLS
import TestSupport
import Testing

/// Every registered service has data on a simulated machine, and keeps it through crashes and faults of the disk.
@Suite struct ServiceSimulationTests {
    private final class Host: ServiceHost {
        let world: World
        let machine: Machine
        let accounts = (0..<ServiceFixture.all.count).compactMap { AccountID("\(100_000_000_000 + $0)") }
        var parts: AssembledNode {
            guard let node = machine.node as? ForwardingNode else { preconditionFailure("the machine is down") }
            return node.parts
        }

        init(seed: UInt64) {
            world = World(seed: seed)
            let identity = CertificateIdentity(uris: ["spiffe://example.com/cell/c/node/n"], dnsNames: [])
            machine = world.addMachine(
                name: "n",
                endpoint: NodeEndpoint(host: "192.0.2.1", port: 7443),
                certificate: world.network.certificates.issue(identity)
            )
            machine.boot = { [unowned self] _ in boot() }
            machine.start()
            world.run(for: .seconds(1))
        }

        private func boot() -> ForwardingNode {
            var plan = ForwardingNode.Plan(hosting: Set(accounts), trustDomain: "example.com")
            plan.prepare = {
                $0.digest = OpenSSLDigest()
                $0.codeInspector = CodeInspector(side: InlineWork(), digest: OpenSSLDigest()) { _ in nil }
            }
            let node = ForwardingNode(machine, plan, directory: StaticDirectory())
            node.parts.front.serve([NoteService(node.router)], of: node.router)
            node.router.sealer = TestNode.Sealer(key: "c")
            for account in accounts { node.parts.partners.registry.owners["aws.partner/\(account)"] = account }
            return node
        }

        func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value {
            var result: Value?
            operation { result = $0 }
            for _ in 0..<10_000 where result == nil { world.run(for: .milliseconds(1)) }
            return try #require(result)
        }

        func advance(by duration: Duration) { world.run(for: duration) }
    }

    @Test func aCrashedNodeIsReleased() {
        let host = Host(seed: 1)
        defer { host.world.end() }
        weak let context = host.router.context
        host.machine.crash()
        host.machine.start()
        host.advance(by: .seconds(120))
        #expect(context == nil)
    }

    @Test(arguments: TestScale.isLong ? Array(UInt64(1)...20) : [1])
    func dataSurvivesFaults(seed: UInt64) throws {
        let host = Host(seed: seed)
        defer { host.world.end() }
        #expect(host.router.encryption.status.phase != .off)
        let services = Array(zip(host.router.durableServices.all.map(\.name), host.accounts))
        #expect(services.count == host.router.durableServices.all.count, "add a fixture to ServiceFixture.all")
        // Data that expires by itself comes last.
        let fixtures = try services.map { (name: $0, account: $1, fixture: try #require(ServiceFixture.all[$0])) }
            .sorted { !$0.fixture.outlivesPurge && $1.fixture.outlivesPurge }
        for (_, account, fixture) in fixtures {
            let client = TestClient(account, at: host)
            try fixture.fill(client)
            try host.advance { try fixture.read(client).contains(fixture.evidence) }
        }
        host.advance(by: .seconds(1))

        let injector = FaultInjector(world: host.world, kinds: [.crash, .leave, .disk, .pause])
        (injector.meanInterval, injector.maximumDuration) = (.seconds(6), .seconds(4))
        injector.begin()
        injector.inject(.crash)
        host.advance(by: .seconds(60))
        injector.healAll()
        host.advance(by: .seconds(1))
        // As a supervisor would, if the last start met a failing disk.
        host.machine.crash()
        host.machine.start()
        host.advance(by: .seconds(5))
        for (name, account, fixture) in fixtures {
            let found = try fixture.read(TestClient(account, at: host))
            #expect(found.contains(fixture.evidence), "seed \(seed), \(name): \(found)")
        }
    }
}
