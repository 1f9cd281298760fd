import AccountMigration
import Assembly
import EventModel
import Partners
import SansIO
import Testing

/// The records of calls in real stores. `SafeRetryTests` has the rules.
@Suite struct StoredCallTests {
    private func send(at node: TestNode, attempt: Int) throws -> [String] {
        var client = TestClient(node.cluster.accounts[0], at: node)
        client.unsignedHeaders = [
            HTTPField("amz-sdk-invocation-id", "call"), HTTPField("amz-sdk-request", "attempt=\(attempt)"),
        ]
        return [
            try client.call("events", "PutEvents", "'Entries':[{'Source':'s','DetailType':'t','Detail':'{}'}]"),
            try client.call("sqs", "SendMessage", "'QueueUrl':'q','MessageBody':'m'"),
        ]
    }

    private func start(in cluster: TestCluster) throws -> TestNode {
        let node = try TestNode("east", hosting: [cluster.accounts[0]], in: cluster, log: ReplicatedLog())
        let client = TestClient(cluster.accounts[0], at: node)
        try client.call("sqs", "CreateQueue", "'QueueName':'q'")
        try client.putRule(target: client.arn("sqs", "q"))
        return node
    }

    /// No time passes before the failover, so the standby has only the note and the small row.
    @Test(arguments: [true, false])
    func aStandbyKnowsEveryAcknowledgedCall(isEncrypted: Bool) throws {
        try TestCluster.run { cluster in
            cluster.isEncrypted = isEncrypted
            var node = try start(in: cluster)
            let first = try send(at: node, attempt: 1)
            node = try node.failedOver()
            #expect(try send(at: node, attempt: 2) == first)
            try cluster.advance(by: .seconds(2))
            try cluster.advance()
            #expect(try send(at: node.restarted(), attempt: 3) == first)
        }
    }
}
