import AccountMigration
import Assembly
import EventModel
import IAM
import MemoryPorts
import Router
import ServiceKit
import Testing

@Suite struct PurgeTests {
    private func filledNode(_ cluster: TestCluster, log: ReplicatedLog? = nil) throws -> TestNode {
        let node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster, log: log)
        for fixture in [ServiceFixture.keptLetters, .queues, .archives, .schedules, .deliveries, .notes] {
            try fixture.fill(TestClient(cluster.accounts[0], at: node))
        }
        return node
    }

    @Test func theNextLeaderCompletesAnInterruptedPurge() throws {
        try TestCluster.run { cluster in
            let (account, log) = (cluster.accounts[0], ReplicatedLog())
            let leader = try filledNode(cluster, log: log)
            let rows = try leader.rows(of: account)
            #expect(try leader.hasContents(namedIn: rows))
            leader.accounts.remove(account)
            try leader.beginPurge(account)
            let begun = log.entries.count
            try leader.purge(account)
            for count in stride(from: begun, to: log.entries.count, by: max(1, (log.entries.count - begun) / 10)) {
                let next = try leader.failedOver(after: count)
                try cluster.advance { !next.parts.moves.purges.isPending(account) }
                #expect(try next.rows(of: account) == [])
                #expect(try !next.hasContents(namedIn: rows))
                try next.stop()
            }
        }
    }

    @Test func aTenantDeactivatesItsKeyOnAFullDisk() throws {
        try TestCluster.run { cluster in
            let (account, roomy) = (
                cluster.accounts[0], try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            )
            try ServiceFixture.iam.fill(TestClient(account, at: roomy))
            let node = try roomy.restarted(isFull: true)
            let user = try #require(node.parts.iam.identity(.user, named: "ann", in: account))
            let id = try #require(node.parts.iam.keys(of: user, in: account).first).id
            try TestClient(account, at: node)
                .call("iam", "Action=UpdateAccessKey&UserName=ann&AccessKeyId=\(id)&Status=Inactive")
            #expect(node.parts.iam.credential(id) == nil)
        }
    }

    @Test func aHostedOrMovingAccountIsNotPurged() throws {
        try TestCluster.run { cluster in
            let (account, east) = (cluster.accounts[0], try filledNode(cluster))
            #expect(throws: MoveFault.self) { try east.beginPurge(account) }
            let west = try TestNode("west", hosting: [], in: cluster)
            try east.parts.moves.move(account, to: "west")
            while true {
                for node in [east, west] { node.clock.run() }
                if west.router.catalog.state.moves[account] != nil { break }
                try cluster.inbox.runNext()
            }
            let moving = MoveFault("account \(account) is moving between cells; finish or undo the move first")
            for node in [east, west] { #expect(throws: moving) { try node.beginPurge(account) } }
            #expect(try east.move(account, to: west).isMoved)
        }
    }

    @Test func anAccountThatIsAddedAgainWaitsForTheOperator() throws {
        try TestCluster.run { cluster in
            var (account, node) = (cluster.accounts[0], try filledNode(cluster))
            node.accounts.remove(account)
            try node.beginPurge(account)
            node.accounts.insert(account)
            node = try node.restarted()
            #expect(!node.router.catalog.state.accounts.contains(account))
            #expect(node.parts.moves.purges.faults[account] != nil)
            try node.purge(account)
            #expect(try node.rows(of: account) == [])
        }
    }

    @Test func undecodableRowsArePurgedInAllRegions() throws {
        try TestCluster.run { cluster in
            var node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            for prefix in node.router.durableServices.all.flatMap(\.keyPrefixes) {
                for region in ["eu-west-1", "eu-west-10"] {
                    for account in cluster.accounts { try node.write("{", at: "\(prefix)\(region)/\(account)/x") }
                }
            }
            node = try node.restarted()
            let before = try node.rows(of: cluster.accounts[0]).count
            try node.purge(cluster.accounts[1])
            #expect(try cluster.accounts.map { try node.rows(of: $0).count } == [before, 0, before])
            #expect(node.router.durableServices.all.compactMap { $0.obstacle(toMoving: cluster.accounts[1]) } == [])
        }
    }
}
