import AccountMigration
import Assembly
import Authorization
import EventModel
import ExampleService
import MemoryNode
import MemoryPorts
import Router
import ServiceHosting
import ServiceKit
import TestSupport
import Testing

@Suite struct ServiceConformanceTests {
    private static var registered: [String] {
        let clock = VirtualShard()
        let environment = MemoryEnvironment(clock: clock, store: MemoryStore(schedule: clock.post), seed: 1)
        let router = AssembledNode(hosting: [], AssemblySettings(), in: environment).router
        _ = NoteService(router)
        return router.durableServices.all.map(\.name)
    }

    @Test func everyFixtureHasAService() {
        #expect(Set(ServiceFixture.all.keys).isSubset(of: Self.registered))
    }

    @Test(arguments: TestScale.isLong ? registered : ["archives", "function-code", "retained-bus", "queues"])
    func aFullDiskTakesASuspensionAndAPurge(service: String) throws {
        let fixture = try #require(ServiceFixture.all[service])
        try TestCluster.run { cluster in
            cluster.isEncrypted = true
            let account = cluster.accounts[0]
            var node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            try fixture.fill(TestClient(account, at: node))
            try cluster.advance { try fixture.read(TestClient(account, at: node)).contains(fixture.evidence) }
            node = try node.restarted(isFull: true)
            try #require(throws: (any Error).self) { try node.write("x", at: "x") }
            try TestClient(account, at: node).suspend()
            try node.purge(account)
            // The list of hosted accounts is written again when there is space.
            let remaining = try node.rows(of: account).filter { !$0.hasPrefix("meta/hosted ") }
            #expect(remaining == [])
        }
    }

    @Test(arguments: registered + ServiceFixture.variants.keys.sorted(), TestScale.isLong ? [true, false] : [true])
    func dataLastsUntilItIsPurged(service: String, isEncrypted: Bool) throws {
        let found = ServiceFixture.all[service] ?? ServiceFixture.variants[service]
        let fixture = try #require(found, "add a fixture for \(service) to ServiceFixture.all")
        try TestCluster.run { cluster in
            // These fixtures have keys, which an unencrypted store refuses.
            cluster.isEncrypted =
                isEncrypted
                || ["kms-", "data-key", "key-pause", "log-", "retained-log"].contains(where: service.hasPrefix)
            let (mover, purged, bystander) = (cluster.accounts[0], cluster.accounts[1], cluster.accounts[2])
            var east = try TestNode("east", hosting: Set(cluster.accounts), in: cluster, log: ReplicatedLog())
            var expected: [AccountID: (data: String, inventory: [String: Int])] = [:]
            func read(_ account: AccountID, _ node: TestNode) throws -> String {
                try fixture.read(TestClient(account, at: node))
            }
            func expectIntact(_ account: AccountID, _ node: TestNode, _ step: Comment) throws {
                #expect(try read(account, node) == expected[account]?.data, step)
                #expect(node.router.durableServices.inventory(of: account) == expected[account]?.inventory, step)
            }

            for account in cluster.accounts {
                try #require(try !read(account, east).contains(fixture.evidence))
                try fixture.fill(TestClient(account, at: east))
                try cluster.advance { try read(account, east).contains(fixture.evidence) }
                expected[account] = (try read(account, east), east.router.durableServices.inventory(of: account))
            }
            try cluster.advance()
            #expect(try east.undeclaredRows() == [], "declare these rows in a StoredTable")
            let revived = try RevivedFields.find(in: east, of: mover)
            #expect(revived.isEmpty, "add these to an amendment of the restore: \(revived)")
            east = try east.failedOver()
            try expectIntact(mover, east, "failover")
            east = try east.restarted()
            try expectIntact(mover, east, "restart")
            east = try east.restoredFromBackup()
            try expectIntact(mover, east, "restore")

            let formerRows = try east.rows(of: mover) + east.rows(of: purged)
            let west = try TestNode("west", hosting: [], in: cluster)
            let status = try east.move(mover, to: west)
            try #require(status.isMoved, "\(status.text)")
            if fixture.moves {
                try expectIntact(mover, west, "move")
                try expectIntact(mover, west.restarted(), "restart after the move")
            }

            try east.purge(purged)
            #expect(east.router.durableServices.inventory(of: purged) == [:])
            try expectIntact(bystander, east, "purge")
            // Periodic work must not bring anything back.
            try cluster.advance(by: .seconds(61))
            east = try east.restarted()
            let remaining = try east.rows(of: mover) + east.rows(of: purged)
            #expect(remaining == [])
            #expect(try east.undeclaredRows() == [], "declare these rows in a StoredTable")
            #expect(try !east.hasContents(namedIn: formerRows))
            try expectIntact(bystander, east, "restart after the purge")
            east.accounts.insert(purged)
            #expect(try read(purged, east).contains(fixture.evidence) == fixture.outlivesPurge)
        }
    }
}
