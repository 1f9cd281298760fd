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
import TLS
import TestSupport
import Testing

@testable import Simulation

/// Every registered service has data on simulated machines, and keeps it through crashes, faults of the disk and failovers.
@Suite struct ServiceSimulationTests {
    private static let accounts = (0..<ServiceFixture.all.count).compactMap { AccountID("\(100_000_000_000 + $0)") }

    private static func prepare(_ environment: inout MemoryEnvironment) {
        environment.digest = OpenSSLDigest()
        environment.codeInspector = CodeInspector(side: InlineWork(), digest: OpenSSLDigest()) { _ in nil }
    }

    private static func complete(_ node: AssembledNode) {
        node.front.serve([NoteService(node.router)], of: node.router)
        node.router.sealer = TestNode.Sealer(key: "c")
        for account in accounts { node.partners.registry.owners["aws.partner/\(account)"] = account }
    }

    private struct Host: ServiceHost {
        let world: World
        let node: () -> AssembledNode?
        var parts: AssembledNode {
            guard let node = node() else { preconditionFailure("no node serves") }
            return node
        }

        func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value {
            var result: Value?
            operation { result = $0 }
            for _ in 0..<10_000 where result == nil { world.run(for: .milliseconds(1)) }
            return try #require(result)
        }

        func advance(by duration: Duration) { world.run(for: duration) }

        /// Gives every service data, and expects it after some faults.
        func keepsData(through faults: () throws -> Void) throws {
            #expect(router.encryption.status.phase != .off)
            let services = Array(zip(router.durableServices.all.map(\.name), accounts))
            #expect(services.count == router.durableServices.all.count, "add a fixture to ServiceFixture.all")
            // Data that expires by itself comes last.
            let fixtures = try services.map { (name: $0, account: $1, fixture: try #require(ServiceFixture.all[$0])) }
                .sorted { !$0.fixture.outlivesPurge && $1.fixture.outlivesPurge }
            for (_, account, fixture) in fixtures {
                let client = TestClient(account, at: self)
                try fixture.fill(client)
                try advance { try fixture.read(client).contains(fixture.evidence) }
            }
            advance(by: .seconds(1))
            try faults()
            for (name, account, fixture) in fixtures {
                let found = try fixture.read(TestClient(account, at: self))
                #expect(found.contains(fixture.evidence), "\(name): \(found)")
            }
        }
    }

    private func loneNode(seed: UInt64) -> (Host, Machine) {
        let world = World(seed: seed)
        let machine = world.addMachine("n", uri: "spiffe://example.com/cell/c/node/n", dnsNames: [])
        machine.boot = {
            var plan = ForwardingNode.Plan(hosting: Set(Self.accounts), trustDomain: "example.com")
            plan.prepare = Self.prepare
            let node = ForwardingNode($0, plan, directory: StaticDirectory())
            Self.complete(node.parts)
            return node
        }
        machine.start()
        world.run(for: .seconds(1))
        return (Host(world: world) { (machine.node as? ForwardingNode)?.parts }, machine)
    }

    @Test func aCrashedNodeIsReleased() {
        let (host, machine) = loneNode(seed: 1)
        defer { host.world.end() }
        weak let context = host.router.context
        machine.crash()
        machine.start()
        host.advance(by: .seconds(120))
        #expect(context == nil)
    }

    @Test(arguments: TestScale.isLong ? Array(UInt64(1)...20) : [1])
    func dataSurvivesFaults(seed: UInt64) throws {
        let (host, machine) = loneNode(seed: seed)
        defer { host.world.end() }
        try host.keepsData {
            let injector = FaultInjector(world: host.world, kinds: [.crash, .leave, .disk, .pause])
            (injector.meanInterval, injector.maximumDuration) = (.seconds(6), .seconds(4))
            injector.begin()
            injector.inject(.crash)
            host.advance(by: .seconds(60))
            injector.healAll()
            host.advance(by: .seconds(1))
            machine.crash()
            machine.start()
            host.advance(by: .seconds(5))
        }
    }

    @Test(arguments: TestScale.isLong ? Array(UInt64(1)...20) : [1])
    func dataSurvivesFailovers(seed: UInt64) throws {
        let (world, cell) = (World(seed: seed), CellWorkload(faults: []))
        defer { world.end() }
        cell.assemble = {
            var environment = $0
            Self.prepare(&environment)
            let node = AssembledNode(hosting: Set(Self.accounts), AssemblySettings(), in: environment)
            Self.complete(node)
            return node
        }
        cell.prepare(world, nodes: 3)
        let leader = { cell.sites.first { $0.mayAnswer && $0.process?.service?.isStarted == true } }
        let host = Host(world: world) { leader()?.process?.service?.node }
        world.run(for: .seconds(10))
        try host.advance { leader() != nil }
        try host.keepsData {
            for _ in 0..<3 {
                cell.restart(try #require(leader()), after: .seconds(5), losingCache: true)
                world.run(for: .seconds(12))
                try host.advance { leader() != nil }
            }
        }
        #expect(cell.checker.figures["takeovers", default: 0] >= 4)
        #expect(cell.checker.violations(at: world) == [])
    }
}
