import Accounting
import Assembly
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

/// What a tenant can do when its storage or the disk is full.
@Suite struct FullDiskTests {
    private let scene = SubscriptionScene(.oneCell)
    private let kept = "'queue':'kept:bus/default'"
    private var store: MemoryStore { scene.peers.machines[0].store }
    private var usage: AccountUsage { scene.ownerRouter.ledger[scene.owner] }
    private var late: String { "arn:aws:sqs:us-east-1:\(scene.owner):late" }

    private func must(_ name: String, _ fields: String) { scene.must(name, fields, by: scene.owner) }

    private func text(_ name: String, _ fields: String) -> String { scene.text(name, fields, by: scene.owner) }

    /// Puts an event of 100 KB, whose queue does not exist yet.
    @discardableResult private func put() -> String {
        let detail = SubscriptionScene.quoted("{'n':'1','p':'\(String(repeating: "x", count: 100_000))'}")
        return text("events:PutEvents", "'Entries':[{'Source':'own','DetailType':'t','Detail':\(detail)}]")
    }

    private func keepLetters(_ count: Int) {
        must("events:PutRule", "'Name':'own','EventPattern':\(SubscriptionScene.quoted("{'source':['own']}"))")
        must("events:PutTargets", "'Rule':'own','Targets':[{'Id':'q','Arn':'\(late)'}]")
        for _ in 0..<count { put() }
        #expect(scene.keptCount("default") == count)
    }

    private func fillDisk() {
        scene.ownerRouter.ledger.apply([scene.owner: [.storedMegabytes: 0, .archivedMegabytes: 0]])
        store.faults.freeBytes = 0
        store.faults.isFull = true
        #expect(text("sqs:CreateQueue", "'QueueName':'new'").contains("the store is full"))
    }

    private func messages(in queue: String) -> UInt64? {
        scene.ownerRouter.queues.size(of: QueueKey(region: "us-east-1", account: scene.owner, name: queue))?.count
    }

    @Test func lettersCountAsStoredDataAndStay() throws {
        scene.limitOwner(toMegabytes: 1)
        keepLetters(10)
        #expect(put().contains("storedMegabytes is 1. Most of it is kept letters"))
        scene.peers.run(.seconds(120))
        #expect(scene.keptCount("default") == 10)
        _ = try scene.pages("PurgeDeadLetters", kept, by: scene.owner)
        #expect(put().contains("EventId"))
    }

    @Test func aTenantHearsOfGrowingLettersBeforeItIsRefused() {
        let queue = scene.peers.createQueue("notices", of: scene.owner, on: 0)
        let pattern = SubscriptionScene.quoted("{'source':['\(NoticeSource.name)'],'detail-type':['Storage Filling']}")
        must("events:PutRule", "'Name':'notices','EventPattern':\(pattern)")
        must("events:PutTargets", "'Rule':'notices','Targets':[{'Id':'q','Arn':'\(queue)'}]")
        scene.limitOwner(toMegabytes: 1)
        keepLetters(2)
        scene.peers.run(.seconds(120))
        #expect(messages(in: "notices") == 0)
        put()
        scene.peers.run(.seconds(600))
        #expect(messages(in: "notices") == 1)
    }

    @Test func lettersOfAnEarlierReleaseCountForNoQuota() throws {
        keepLetters(12)
        let queue = try #require(scene.ownerRouter.queues.keptQueues(of: scene.owner).first)
        let entry = try #require(scene.ownerRouter.queues.entry(of: queue))
        var row = try #require(try JSONValue(parsing: entry.value).object)
        row["exemptBytes"] = nil
        scene.ownerRouter.context.store.configure([
            ConfigurationChange(key: entry.key, value: JSONValue.object(row).bytes)
        ]) {
            #expect(throws: Never.self, performing: $0.get)
        }
        scene.peers.run(.seconds(1))
        scene.peers.restartAll()
        scene.limitOwner(toMegabytes: 1)
        #expect(usage.ownBytes == 0 && usage.keptBytes > 1 << 20)
        #expect(put().contains("EventId") && (100_000..<110_000).contains(usage.ownBytes))
        scene.peers.restartAll()
        #expect((100_000..<110_000).contains(usage.ownBytes))
        _ = try scene.pages("PurgeDeadLetters", kept, by: scene.owner)
        for _ in 0..<2 { put() }
        scene.peers.restartAll()
        #expect(usage.exemptBytes == 0 && usage.ownBytes > 200_000)
    }

    @Test func lettersAreRedrivenAndPurged() throws {
        keepLetters(3)
        _ = scene.peers.createQueue("late", of: scene.owner, on: 0)
        fillDisk()
        must("inspect:RedriveDeadLetters", "\(kept),'limit':2")
        scene.peers.crash(0)
        scene.peers.restart(0)
        scene.peers.run(.seconds(5))
        #expect(messages(in: "late") == 2 && scene.keptCount("default") == 1)
        fillDisk()
        _ = try scene.pages("PurgeDeadLetters", kept, by: scene.owner)
        #expect(scene.keptCount("default") == 0)
    }

    @Test func theLetterOfAScheduleIsRedriven() throws {
        let role = "arn:aws:iam::\(scene.owner):role/any"
        must(
            "scheduler:CreateSchedule",
            "'Name':'s','ScheduleExpression':'rate(1 hour)','FlexibleTimeWindow':{'Mode':'OFF'},"
                + "'Target':{'Arn':'\(late)','RoleArn':'\(role)','Input':'x'}"
        )
        scene.peers.run(.seconds(3_700))
        _ = scene.peers.createQueue("late", of: scene.owner, on: 0)
        fillDisk()
        let pages = try scene.pages("RedriveDeadLetters", "'queue':'kept:schedule-group/default'", by: scene.owner)
        let count = try #require(pages.first?["done"]?.integer)
        #expect(count > 0 && messages(in: "late") == UInt64(count))
    }

    @Test func queuesGetARetentionAndAreMovedPurgedAndDeleted() {
        let dead = "arn:aws:sqs:us-east-1:\(scene.owner):dead"
        must("sqs:CreateQueue", "'QueueName':'dead'")
        let policy = SubscriptionScene.quoted("{'deadLetterTargetArn':'\(dead)','maxReceiveCount':1}")
        must("sqs:CreateQueue", "'QueueName':'late','Attributes':{'RedrivePolicy':\(policy)}")
        must("sqs:SendMessage", "'QueueUrl':'dead','MessageBody':'x'")
        fillDisk()
        must("sqs:SetQueueAttributes", "'QueueUrl':'late','Attributes':{'MessageRetentionPeriod':'600'}")
        must("sqs:StartMessageMoveTask", "'SourceArn':'\(dead)','DestinationArn':'\(late)'")
        scene.peers.run(.seconds(5))
        #expect(messages(in: "dead") == 0 && messages(in: "late") == 1)
        must("sqs:PurgeQueue", "'QueueUrl':'late'")
        #expect(messages(in: "late") == 0)
        must("sqs:DeleteQueue", "'QueueUrl':'late'")
        #expect(messages(in: "late") == nil)
    }

    @Test func logGroupsGetARetentionAndAreDeleted() {
        must("logs:CreateLogGroup", "'logGroupName':'g'")
        fillDisk()
        must("logs:PutRetentionPolicy", "'logGroupName':'g','retentionInDays':1")
        #expect(text("logs:DescribeLogGroups", "").contains("'retentionInDays':1"))
        must("logs:DeleteLogGroup", "'logGroupName':'g'")
    }

    @Test func theEventsOfALogGroupWaitForItsQuota() {
        let group = "arn:aws:logs:us-east-1:\(scene.owner):log-group:g"
        must("logs:CreateLogGroup", "'logGroupName':'g'")
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'logs:*','Resource':'*'"
        )
        must("logs:PutResourcePolicy", "'policyName':'p','policyDocument':\(policy)")
        keepLetters(0)
        must("events:PutTargets", "'Rule':'own','Targets':[{'Id':'q','Arn':'\(group)'}]")
        let count = { text("logs:FilterLogEvents", "'logGroupName':'g'").ranges(of: "'eventId'").count }
        store.faults.freeBytes = 8 << 20
        put()
        #expect(count() == 1)
        scene.ownerRouter.ledger.apply([scene.owner: [.archivedMegabytes: 0]])
        put()
        #expect(count() == 1)
        scene.ownerRouter.ledger.apply([:])
        scene.peers.run(.seconds(120))
        #expect(count() == 2)
    }

    @Test func aSubscriptionEnds() {
        fillDisk()
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']")
        scene.must("events:DeleteRule", "'Name':'r',\(scene.onBus)")
    }
}
