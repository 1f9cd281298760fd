import AccountMigration
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// Expired messages under a tenant's key, in a real store, through a restart and a move.
@Suite struct ExpiredMessageLifeTests {
    @Test func theyAreRedrivenInTheirOrderAfterAMove() throws {
        try TestCluster.run { cluster in
            cluster.isEncrypted = true
            cluster.isEncrypted = true
            var node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            var client: TestClient { TestClient(cluster.accounts[0], at: node) }
            let key = try #require(
                try client.call("kms", "CreateKey").split(separator: "'").first { $0.hasPrefix("arn:") }
            )
            let attributes = "'FifoQueue':'true','ContentBasedDeduplication':'true','KmsMasterKeyId':'\(key)'"
            try client.call("sqs", "CreateQueue", "'QueueName':'q.fifo','Attributes':{\(attributes)}")
            for body in ["first", "second"] {
                try client.call(
                    "sqs",
                    "SendMessage",
                    "'QueueUrl':'q.fifo','MessageBody':'\(body)','MessageGroupId':'g'"
                )
            }
            try node.stop()
            try cluster.advance(by: .seconds(5 * 86_400))
            node = try node.restarted()
            for _ in 0..<3 { try cluster.advance(by: .seconds(30)) }
            try cluster.advance { try client.keptLetters().count == 2 }

            let west = try TestNode("west", hosting: [], in: cluster)
            let status = try node.move(client.account, to: west)
            try #require(status.isMoved, "\(status.text)")
            #expect(client.keptQueues.isEmpty)
            try node.stop()
            node = west
            #expect(try client.keptPages(.redrive).map(\.done) == [2])
            let text = try client.call("sqs", "ReceiveMessage", "'QueueUrl':'q.fifo','MaxNumberOfMessages':10")
            #expect(text.split(separator: "'").filter { ["first", "second"].contains($0) } == ["first", "second"])
            #expect(try client.keptLetters().isEmpty)
        }
    }
}
