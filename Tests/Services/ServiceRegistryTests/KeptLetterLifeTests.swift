import AccountMigration
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

/// A kept letter under a tenant's key, through a move, the deletion of its origin, and the deletion of the key.
@Suite struct KeptLetterLifeTests {
    enum Origin: CaseIterable { case bus, schedule }
    enum Change: CaseIterable { case nothing, deleted, deletedAndMoved, recreatedWithoutKey }

    private final class Scene {
        private let cluster: TestCluster
        private let origin: Origin
        private(set) var node: TestNode
        private var key = ""
        var client: TestClient { TestClient(cluster.accounts[0], at: node) }

        init(_ origin: Origin, in cluster: TestCluster) throws {
            (self.cluster, self.origin) = (cluster, origin)
            cluster.isEncrypted = true
            node = try TestNode("east", hosting: Set(cluster.accounts), in: cluster)
            let texts = try client.call("kms", "CreateKey").split(separator: "'")
            key = String(try #require(texts.first { $0.hasPrefix("arn:") }))
            try create(isKeyed: true)
            if origin == .bus { try putEvent() }
            try cluster.advance { try !client.keptLetters().isEmpty }
        }

        func putEvent() throws {
            let entry = "{'Source':'s','DetailType':'secret','Detail':'{}','EventBusName':'b'}"
            try client.call("events", "PutEvents", "'Entries':[\(entry)]")
        }

        func create(isKeyed: Bool) throws {
            let queue = "'Arn':'\(client.arn("sqs", "late"))'"
            guard origin == .bus else {
                let target = "'Target':{\(queue),'RoleArn':'arn:aws:iam::\(client.account):role/r','Input':'secret'}"
                let timing = "'ScheduleExpression':'rate(100 days)','FlexibleTimeWindow':{'Mode':'OFF'}"
                let rest = isKeyed ? "'KmsKeyArn':'\(key)'" : "'State':'DISABLED'"
                try client.call("scheduler", "POST /schedules/s", "\(timing),\(target),\(rest)")
                return
            }
            try client.call("events", "CreateEventBus", "'Name':'b'" + (isKeyed ? ",'KmsKeyIdentifier':'\(key)'" : ""))
            try client.call(
                "events",
                "PutRule",
                #"'Name':'r','EventBusName':'b','EventPattern':'{\'source\':[\'s\']}'"#
            )
            try client.call("events", "PutTargets", "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t',\(queue)}]")
        }

        func delete() throws {
            if origin == .schedule {
                try client.call("scheduler", "DELETE /schedules/s")
            } else {
                try client.call("events", "RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['t']")
                try client.call("events", "DeleteRule", "'Name':'r','EventBusName':'b'")
                try client.call("events", "DeleteEventBus", "'Name':'b'")
            }
        }

        func move() throws {
            let west = try TestNode("west", hosting: [], in: cluster)
            let status = try node.move(client.account, to: west)
            try #require(status.isMoved, "\(status.text)")
            #expect(client.keptQueues.isEmpty)
            try node.stop()
            node = west
        }

        /// The node is off for some days, and then runs until its periodic work is done.
        func pass(days: Int) throws {
            try node.stop()
            try cluster.advance(by: .seconds(days * 86_400))
            node = try node.restarted()
            for _ in 0..<10 { try cluster.advance(by: .seconds(30)) }
        }

        func kms(_ operation: String, _ fields: String = "") throws {
            try client.call("kms", operation, "'KeyId':'\(key)'\(fields)")
        }

        /// Lets the key be deleted now.
        func endWaitingPeriod() throws {
            let (keys, now) = (node.router.keys.keys, node.router.now)
            let address = keys.key(String(key.suffix(36)), of: client.account, region: "us-east-1")
            var changed = try #require(keys[address])
            changed.state = .pendingDeletion(now)
            _ = try cluster.wait { keys.put(address, { _ throws(ResourceError) in changed }, completion: $0) }.get()
            for _ in 0..<6 { try cluster.advance(by: .seconds(30)) }
        }

        /// Reads below the check of the key's state, so only erasure hides a letter.
        func decryptableLetters() throws -> Int {
            try node.router.queues.keptQueues(of: client.account).flatMap { queue in
                try cluster.wait {
                    node.router.encryption.messages(
                        queue: queue.number,
                        after: nil,
                        limit: 9,
                        within: .node(bytes: 1 << 20),
                        completion: $0
                    )
                }.get()
            }.count { String(decoding: $0.content, as: UTF8.self).contains("secret") }
        }
    }

    @Test(arguments: Origin.allCases, Change.allCases) func theKeyGuardsAndErasesALetter(origin: Origin, change: Change)
        throws
    {
        try TestCluster.run { cluster in
            let scene = try Scene(origin, in: cluster)
            if change != .nothing { try scene.delete() }
            if change == .deletedAndMoved { try scene.move() }
            if change == .recreatedWithoutKey { try scene.create(isKeyed: false) }
            try scene.kms("DisableKey")
            #expect(throws: LetterFault.self) { try scene.client.keptLetters().count }
            try scene.kms("EnableKey")
            #expect(try scene.client.keptLetters().count == 1)
            #expect(try scene.decryptableLetters() == 1)
            try scene.kms("ScheduleKeyDeletion", ",'PendingWindowInDays':7")
            try scene.endWaitingPeriod()
            try cluster.advance { try scene.decryptableLetters() == 0 }
        }
    }

    @Test(arguments: Origin.allCases) func aLetterIsRedrivenAfterAMove(origin: Origin) throws {
        try TestCluster.run { cluster in
            let scene = try Scene(origin, in: cluster)
            try scene.move()
            try scene.client.call("sqs", "CreateQueue", "'QueueName':'late'")
            #expect(try scene.client.keptPages(.redrive).map(\.done) == [1])
            try cluster.advance {
                try scene.client.call("sqs", "ReceiveMessage", "'QueueUrl':'late'").contains("secret")
            }
            #expect(try scene.client.keptLetters().isEmpty)
        }
    }

    @Test func aBusIsCreatedAgainWhileItsFormerKeyAwaitsDeletion() throws {
        try TestCluster.run { cluster in
            let scene = try Scene(.bus, in: cluster)
            try scene.delete()
            try scene.kms("ScheduleKeyDeletion", ",'PendingWindowInDays':7")
            try scene.pass(days: 1)
            try scene.create(isKeyed: false)
            try scene.putEvent()
            try cluster.advance { try scene.decryptableLetters() == 2 }
            try scene.move()
            try scene.endWaitingPeriod()
            try cluster.advance { scene.client.keptQueues.map(\.name) == ["kept:bus/b"] }
            #expect(try scene.decryptableLetters() == 1)
        }
    }

    @Test func aMoveDoesNotRestartTheRetention() throws {
        try TestCluster.run { cluster in
            let scene = try Scene(.bus, in: cluster)
            let letters = scene.node.router.keptLetters
            try scene.node.wait { letters.setRetention(seconds: 14 * 86_400, of: scene.client.account, completion: $0) }
                .get()
            try scene.pass(days: 10)
            try scene.move()
            try scene.pass(days: 3)
            #expect(try scene.client.keptLetters().count == 1)
            try scene.pass(days: 1)
            try cluster.advance { try scene.client.keptLetters().isEmpty }
        }
    }
}
