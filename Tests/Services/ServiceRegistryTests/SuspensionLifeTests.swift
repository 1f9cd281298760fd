import AccountMigration
import Assembly
import EventModel
import Partners
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// Suspensions on nodes with real stores.
@Suite struct SuspensionLifeTests {
    private func isRefused(_ client: TestClient) throws -> Bool {
        try client.send("events", "ListRules").body.contains("is suspended")
    }

    @Test func oldMessagesOutlastARestartAndAMove() throws {
        try TestCluster.run { cluster in
            let account = cluster.accounts[0]
            var east = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            var client = TestClient(account, at: east)
            try client.call("sqs", "CreateQueue", "'QueueName':'q','Attributes':{'MessageRetentionPeriod':'60'}")
            try client.call("sqs", "SendMessage", "'QueueUrl':'q','MessageBody':'hello'")
            try client.suspend()
            try cluster.advance(by: .seconds(130))
            east = try east.restarted()
            try cluster.advance(by: .seconds(61))
            let west = try TestNode("west", hosting: [], in: cluster)
            try #require(try east.move(account, to: west).isMoved)
            try cluster.advance(by: .seconds(61))
            client = TestClient(account, at: west)
            #expect(try isRefused(client) && east.router.suspension(of: account) == nil)
            try client.resume()
            client = TestClient(account, at: try west.restarted())
            #expect(try client.call("sqs", "ReceiveMessage", "'QueueUrl':'q'").contains("hello"))
        }
    }

    @Test func anUnreadableRowLiftsNoSuspension() throws {
        try TestCluster.run { cluster in
            let account = cluster.accounts[0]
            var node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            try node.write("{", at: "suspension/global/\(account)/account")
            node = try node.restarted()
            #expect(try isRefused(TestClient(account, at: node)))
            #expect(try !isRefused(TestClient(cluster.accounts[1], at: node)))
            try TestClient(account, at: node).resume()
            #expect(try !isRefused(TestClient(account, at: node.restarted())))
        }
    }

    @Test func aSuspensionOutlastsTheRemovalOfItsAccount() throws {
        try TestCluster.run { cluster in
            let node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            let client = TestClient(cluster.accounts[0], at: node)
            try client.suspend()
            node.accounts.remove(client.account)
            // Another cell may host the account now, and calls for it must get there.
            #expect(node.router.catalog.state.paused.isEmpty)
            let refusal = try node.wait { node.router.resume(client.account, completion: $0) }
            #expect(refusal == .failure(.notHosted(client.account)))
            node.accounts.insert(client.account)
            #expect(try isRefused(client))
        }
    }

    @Test func webhooksAreToldToComeBackWithoutTheReason() throws {
        try TestCluster.run { cluster in
            let client = TestClient(
                cluster.accounts[0],
                at: try TestNode("e", hosting: [cluster.accounts[0]], in: cluster)
            )
            try ServiceFixture.webhookSources.fill(client)
            try client.suspend()
            let refusal = try ServiceFixture.webhookSources.read(client)
            #expect(refusal.contains("is suspended.") && !refusal.contains("unpaid"), "\(refusal)")
            try client.resume()
            #expect(try !ServiceFixture.webhookSources.read(client).contains("duplicate"))
            #expect(try ServiceFixture.webhookSources.read(client).contains("duplicate"))
        }
    }
}
