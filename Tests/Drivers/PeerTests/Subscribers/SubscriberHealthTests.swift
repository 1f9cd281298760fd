import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

@Suite struct SubscriberHealthTests {
    private static let noticePattern = SubscriptionScene.quoted("{'source':['aws.busbar']}")

    private func listen(_ scene: SubscriptionScene, as account: AccountID) {
        let queue = scene.peers.createQueue("notices", of: account, on: scene.cell(of: account))
        scene.must("events:PutRule", "'Name':'notices','EventPattern':\(Self.noticePattern)", by: account)
        scene.must("events:PutTargets", "'Rule':'notices','Targets':[{'Id':'q','Arn':'\(queue)'}]", by: account)
    }

    private func notices(_ scene: SubscriptionScene, of account: AccountID) throws -> [JSONObject] {
        try scene.peers.drain(account, on: scene.cell(of: account), queue: "notices").compactMap {
            try JSONValue(parsing: $0.content.body).object
        }
    }

    @Test(arguments: SubscriptionScene.Placement.allCases)
    func aSubscriberSeesItsLettersAndIsTold(placement: SubscriptionScene.Placement) throws {
        let scene = SubscriptionScene(placement)
        for account in [scene.owner, scene.subscriber] { listen(scene, as: account) }
        scene.permitRole(scene.inbox + "x")
        for number in 1...5 { scene.publish("\(number)") }
        scene.peers.run(.seconds(40))
        for account in [scene.owner, scene.subscriber] {
            let told = try notices(scene, of: account)
            #expect(told.map { $0["detail-type"] } == ["Letters Kept", "Target Failing"])
            #expect(told.allSatisfy { $0["account"]?.string == account.description })
            #expect((told.last?["detail"]?.object?["event"] == nil) == (account == scene.subscriber))
        }
        scene.peers.restartAll()
        scene.peers.run(.seconds(10))
        let shown = try #require(try scene.health().first)
        #expect(shown["kind"] == "subscription" && shown["state"] == "failing" && shown["rule"]?.string == scene.rule)
        #expect(try scene.letterCount() == 5 && shown["letters"] == scene.described()["health"]?.object?["letters"])

        scene.permitRole(scene.inbox)
        #expect(try scene.redrive() == 5)
        scene.peers.run(.seconds(20))
        #expect(try scene.health() == [])
        #expect(try notices(scene, of: scene.subscriber).map { $0["detail-type"] } == ["Target Recovered"])
    }

    @Test(arguments: [SubscriptionScene.Placement.oneCell, .twoCells])
    func aLetterInTheSubscribersOwnQueueIsAnnouncedOnce(placement: SubscriptionScene.Placement) throws {
        let scene = SubscriptionScene(placement)
        listen(scene, as: scene.subscriber)
        let queue = "arn:aws:sqs:us-east-1:\(scene.subscriber):dead"
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sqs:SendMessage','Resource':'*',"
                + "'Condition':{'ArnEquals':{'aws:SourceArn':'\(scene.rule)'}}"
        )
        scene.must("sqs:CreateQueue", "'QueueName':'dead','Attributes':{'Policy':\(policy)}")
        scene.must("events:PutTargets", scene.target(nil, ",'DeadLetterConfig':{'Arn':'\(queue)'}"))
        scene.permitRole(scene.inbox + "x")
        scene.publish("1")
        scene.permitRole(scene.inbox)
        scene.publish("2")
        scene.peers.run(.seconds(4_500))
        let told = try notices(scene, of: scene.subscriber)
        #expect(told.map { $0["detail-type"] } == ["Letters Kept"])
        #expect(told.first?["detail"]?.object?["queues"] == .array([.string(queue)]))
    }

    @Test func aRestoredOwnerEndsTheFailureThatItHasForgotten() throws {
        let scene = SubscriptionScene(.twoCells)
        listen(scene, as: scene.subscriber)
        let cell = scene.cell(of: scene.owner)
        scene.permitRole(scene.inbox + "x")
        scene.publish("1")
        scene.peers.run(.seconds(40))
        scene.must("inspect:PurgeDeadLetters", "'queue':'kept:bus/central'", by: scene.owner)
        scene.peers.run(.seconds(900))
        #expect(try scene.health().first?["state"] == "failing")

        let store = scene.peers.machines[cell].store
        store.configuration(prefix: "target-health/", within: .nodeWithoutLimit) { result in
            let rows = (try? result.get()) ?? []
            #expect(rows.count == 1)
            store.configure(rows.map { ConfigurationChange(key: $0.key, value: nil) }) { _ in }
        }
        scene.peers.run(.milliseconds(100))
        scene.peers.crash(cell)
        scene.peers.run(.seconds(900))
        scene.peers.restart(cell)
        #expect(try scene.health().first?["state"] == "failing", "the report stays while the owner is away")
        scene.peers.run(.seconds(480))
        #expect(try scene.health() == [])
        #expect(try notices(scene, of: scene.subscriber).last?["detail-type"] == "Target Recovered")
    }

    @Test(arguments: SubscriptionScene.Placement.allCases)
    func aPausedSubscriptionHoldsItsEventsQuietly(placement: SubscriptionScene.Placement) throws {
        let scene = SubscriptionScene(placement)
        for account in [scene.owner, scene.subscriber] { listen(scene, as: account) }
        let rule = "'ResourceARN':'\(scene.peers.bus(scene.subscriber, "inbox").ruleARN("all"))'"
        scene.must("events:TagResource", "\(rule),'Tags':[{'Key':'busbar:paused','Value':'true'}]")
        for number in 1...5 { scene.publish("\(number)") }
        scene.peers.run(.seconds(120))
        scene.peers.restartAll()
        scene.peers.run(.seconds(120))
        #expect(scene.received == [])
        #expect(try scene.described()["paused"] == 5 && scene.described()["waiting"] == 0)
        for account in [scene.owner, scene.subscriber] {
            #expect(try scene.health(of: account) == [] && notices(scene, of: account) == [])
        }
        scene.must("events:UntagResource", "\(rule),'TagKeys':['busbar:paused']")
        #expect(scene.received.sorted() == ["1", "2", "3", "4", "5"])
    }

    @Test func nobodyPausesARuleWhoseBacklogIsInAnotherAccount() {
        let scene = SubscriptionScene(.oneCell)
        let fields = "'ResourceARN':'\(scene.rule)','Tags':[{'Key':'busbar:paused','Value':'true'}]"
        #expect(scene.text("events:TagResource", fields).hasPrefix("AccessDeniedException"))
        #expect(scene.text("events:TagResource", fields, by: scene.owner).hasPrefix("ValidationException"))
    }

    @Test func aReportWaitsForACellThatIsAway() throws {
        let scene = SubscriptionScene(.twoCells)
        let cell = scene.cell(of: scene.subscriber)
        scene.permitRole(scene.inbox + "x")
        scene.publish("1")
        scene.peers.run(.seconds(5))
        scene.peers.crash(cell)
        scene.must("inspect:PurgeDeadLetters", "'queue':'kept:bus/central'", by: scene.owner)
        scene.peers.run(.seconds(60))
        scene.peers.restart(cell)
        scene.peers.run(.seconds(120))
        #expect(try scene.health().count == 1 && scene.letterCount() == 0)
    }

    @Test func aWithdrawnSubscriberLearnsWhyButNotHowMuch() throws {
        let scene = SubscriptionScene(.twoCells)
        scene.allow("events:DescribeRule")
        for number in 1...3 { scene.publish("\(number)") }
        scene.peers.run(.seconds(30))
        let failure = try scene.health().first?["failure"]?.object
        #expect(failure?["message"]?.string?.contains("withdrawn") == true && failure?["count"]?.integer == 1)
        #expect(try scene.letterCount() == 0)
    }

    @Test(arguments: [SubscriptionScene.Placement.oneCell, .twoCells])
    func anAccountWithoutABindingGetsNoReports(placement: SubscriptionScene.Placement) throws {
        let scene = SubscriptionScene(placement)
        listen(scene, as: scene.subscriber)
        scene.must("inspect:DeleteRoleBindings", "'rule':'\(scene.rule)'")
        scene.publish("1")
        scene.peers.run(.seconds(60))
        #expect(try scene.health() == [] && notices(scene, of: scene.subscriber) == [])
        #expect(try scene.health(of: scene.owner).count == 1)
    }

    @Test func aSubscriberOfTheDefaultBusGetsNoNoticesOfItsOwner() throws {
        let scene = SubscriptionScene(.oneCell)
        let bus = scene.peers.bus(scene.owner)
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow','Principal':'*','Action':'events:*','Resource':'\(bus.ruleARN("*"))'"
        )
        scene.must("events:PutPermission", "'Policy':\(policy)", by: scene.owner)
        scene.must("events:PutRule", "'Name':'spy','EventBusName':'\(bus.arn)','EventPattern':\(Self.noticePattern)")
        scene.must(
            "iam:UpdateAssumeRolePolicy",
            "'RoleName':'receive','PolicyDocument':\(scene.trust(bus.ruleARN("spy")))"
        )
        let target = "{'Id':'t','Arn':'\(scene.inbox)','RoleArn':'\(scene.role)'}"
        scene.must("events:PutTargets", "'Rule':'spy','EventBusName':'\(bus.arn)','Targets':[\(target)]")
        listen(scene, as: scene.owner)
        scene.keepOwnLetter()
        scene.peers.run(.seconds(30))
        #expect(try notices(scene, of: scene.owner).count == 2)
        #expect(scene.peers.book(scene.owner, on: 0).created == 3, "the event, and two notices for the owner's rule")
    }
}

extension SubscriptionScene {
    func health(of account: AccountID? = nil) throws -> [JSONObject] {
        let output = try call("inspect:ListTargetHealth", "", by: account).get()
        return output?["targets"]?.array?.compactMap(\.object) ?? []
    }

    /// The letters that the subscriber's own cell shows it.
    func letterCount() throws -> Int {
        try health().flatMap { $0["letters"]?.array ?? [] }.reduce(0) { $0 + ($1.object?["count"]?.integer ?? 0) }
    }
}
