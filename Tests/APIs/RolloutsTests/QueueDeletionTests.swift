import AWSWire
import Assembly
import EventModel
import MemoryPorts
import Queues
import Rollouts
import Router
import SansIO
import StorePorts
import Testing

/// No state deletes a message that was acknowledged.
@Suite struct QueueDeletionTests {
    static let queue = #""queues": [{"QueueName": "work"}]"#
    static let kept = Reconciliation(kept: ["queue work: it has messages"])

    private func count(_ site: SiteScene, _ queue: String = "work") throws -> Int {
        guard site.queue(queue) != nil else { return 0 }
        let attributes = try site.call("GetQueueAttributes", queue: queue, #""AttributeNames": ["All"]"#)["Attributes"]
        return (attributes?.object?.members ?? []).filter { $0.key.hasPrefix("ApproximateNumberOfMessages") }
            .reduce(0) { $0 + (Int($1.value.string ?? "") ?? 0) }
    }

    /// Removes the queue again and again, and lets `interfere` act one turn later each time. It returns the check of that round.
    private func atEachTurn(of former: String, _ interfere: (SiteScene) throws -> () throws -> Void) throws {
        var (turns, isLate) = (0, false)
        while !isLate {
            try #require(turns < 500)
            let site = try SiteScene()
            try site.converge(former)
            var outcome: Reconciliation?
            site.begin(try site.state("")) { outcome = $0 }
            for _ in 0..<turns where !site.shard.step() { site.shard.advance(by: .milliseconds(100)) }
            (turns, isLate) = (turns + 1, outcome != nil)
            let check = try interfere(site)
            site.shard.advance(by: .seconds(5))
            #expect(outcome != nil && outcome?.failure == nil)
            try check()
        }
    }

    @Test(arguments: ["visible", "delayed", "in flight"]) func aQueueStaysUntilItsMessageIsGone(kind: String) throws {
        let site = try SiteScene()
        try site.converge(Self.queue)
        try site.call(
            "SendMessage",
            queue: "work",
            #""MessageBody": "m", "DelaySeconds": \#(kind == "delayed" ? 60 : 0)"#
        )
        if kind == "in flight" { try site.call("ReceiveMessage", queue: "work") }
        #expect(try site.apply("") == Self.kept)
        site.shard.advance(by: .seconds(60))
        let message = try site.call("ReceiveMessage", queue: "work")["Messages"]?.array?.first?.object
        let handle = try #require(message?["ReceiptHandle"])
        try site.call("DeleteMessage", queue: "work", #""ReceiptHandle": \#(handle.text)"#)
        try site.converge("")
        #expect(site.inventory == [])
    }

    @Test(arguments: [0, 60]) func aMessageThatRacesWithTheDeletionIsKeptOrRefused(delay: Int) throws {
        var outcomes: Set<Bool> = []
        try atEachTurn(of: Self.queue) { site in
            var result: APIResult?
            let input = #"{"QueueUrl": "/111122223333/work", "MessageBody": "m", "DelaySeconds": \#(delay)}"#
            try site.begin("sqs:SendMessage", input) { result = $0 }
            return {
                let isTaken = if case .success = try #require(result) { true } else { false }
                outcomes.insert(isTaken)
                #expect(try count(site) == (isTaken ? 1 : 0))
            }
        }
        #expect(outcomes == [true, false])
    }

    @Test func anEventThatRacesWithTheRemovalOfItsRuleReachesTheQueue() throws {
        var outcomes: Set<Bool> = []
        try atEachTurn(of: Self.queue + "," + ReconcilerTests.rule(targets: ["work"])) { site in
            let isMatched = site.inventory.contains("target work")
            let entry = #"{"Entries": [{"Source": "till", "DetailType": "Sale", "Detail": "{}"}]}"#
            try site.begin("events:PutEvents", entry) { _ in }
            outcomes.insert(isMatched)
            return {
                let held = try count(site)
                #expect(held == (isMatched ? 1 : 0))
            }
        }
        #expect(outcomes == [true, false])
    }

    @Test func aDeliveryFromAnotherCellIsKeptOrRefused() throws {
        var outcomes: Set<Bool> = []
        try atEachTurn(of: Self.queue) { site in
            var isTaken: Bool?
            let ref = DeliveryRef(event: site.store.nextSequence(), target: 1)
            site.node.router.queues.deliver(
                [QueueDelivery(ref: ref, payload: Array("m".utf8)[...], acceptedAt: site.shard.now)],
                to: try #require(ARN(SiteScene.queueARN + "work")),
                settling: [],
                finishing: [],
                mayRepeat: false,
                isDurable: true
            ) { isTaken = (try? $0.get()) != nil }
            return {
                outcomes.insert(try #require(isTaken as Bool?))
                #expect(try count(site) == (isTaken == true ? 1 : 0))
            }
        }
        #expect(outcomes == [true, false])
    }

    /// Gives the site a queue `source` with one message, whose dead letters go to `letters`.
    private func makeSource(_ site: SiteScene, letters: String) throws {
        let redrive = #"{"deadLetterTargetArn": "\#(SiteScene.queueARN)\#(letters)", "maxReceiveCount": 1}"#
        let attributes = #"{"VisibilityTimeout": "0", "RedrivePolicy": \#(JSONValue.string(redrive).text)}"#
        try site.call("sqs:CreateQueue", #"{"QueueName": "source", "Attributes": \#(attributes)}"#)
        try site.call("SendMessage", queue: "source", #""MessageBody": "m""#)
        try site.call("ReceiveMessage", queue: "source")
    }

    private func hold(_ site: SiteScene) throws -> QueueDriver.Release {
        var release: QueueDriver.Release?
        site.node.router.queues.holdIfEmpty(try #require(site.queue("work")).key) { release = try? $0.get() }
        site.shard.run()
        guard let release else { throw QueueFault.busy }
        return release
    }

    @Test func noRedriveEntersAQueueThatIsHeld() throws {
        let site = try SiteScene()
        try site.converge(Self.queue)
        try makeSource(site, letters: "work")
        let release = try hold(site)
        try site.call("ReceiveMessage", queue: "source")
        #expect(try [count(site), count(site, "source")] == [0, 1])
        release()
        try site.call("ReceiveMessage", queue: "source")
        #expect(try count(site) == 1)
    }

    @Test func aQueueIsNotHeldWhileARedriveMayBeOnItsWay() throws {
        let site = try SiteScene()
        try site.converge(Self.queue)
        try makeSource(site, letters: "work")
        try site.begin("sqs:ReceiveMessage", #"{"QueueUrl": "/111122223333/source"}"#) { _ in }
        // The refusal comes at once, because a count could overtake the receive.
        var isRefused = false
        site.node.router.queues.holdIfEmpty(try #require(site.queue("work")).key) {
            if case .success(nil) = $0 { isRefused = true }
        }
        #expect(isRefused)
    }

    @Test(arguments: [true, false]) func aMoveTaskWaitsForTheHoldAndLosesNothing(deletes: Bool) throws {
        let site = try SiteScene()
        try site.converge(Self.queue)
        try site.call("sqs:CreateQueue", #"{"QueueName": "letters"}"#)
        try makeSource(site, letters: "letters")
        try site.call("ReceiveMessage", queue: "source")
        let release = try hold(site)
        let arn = SiteScene.queueARN
        try site.call("sqs:StartMessageMoveTask", #"{"SourceArn": "\#(arn)letters", "DestinationArn": "\#(arn)work"}"#)
        #expect(try count(site) == 0)
        if deletes { try site.call("DeleteQueue", queue: "work") }
        release()
        site.shard.advance(by: .seconds(1))
        #expect(try [count(site, "letters"), count(site)] == (deletes ? [1, 0] : [0, 1]))
    }

    @Test func aBusStaysWhileDeliveriesOfItsRulesWait() throws {
        let site = try SiteScene()
        try site.converge(
            """
            "buses": [{"Name": "sales"}], "queues": [{"QueueName": "work"}], "rules": [{"Name": "up", "EventBusName": "sales",
            "EventPattern": {"source": ["till"]}, "Targets": [{"Id": "w", "Arn": "\(SiteScene.queueARN)work"}]}]
            """
        )
        // Deliveries wait while their queue is held.
        let release = try hold(site)
        let entry = #"{"EventBusName": "sales", "Source": "till", "DetailType": "Sale", "Detail": "{}"}"#
        try site.call("events:PutEvents", #"{"Entries": [\#(entry)]}"#)
        #expect(try site.apply("").kept == ["bus sales: deliveries still wait", "queue work: deliveries still wait"])
        release()
        #expect(try site.apply("") == Self.kept)
        #expect(site.inventory == ["queue work"])
        #expect(try count(site) == 1)
    }

    @Test func theRetentionIsShortenedOnlyWithoutMessages() throws {
        let site = try SiteScene()
        try site.converge(#""queues": [{"QueueName": "work", "Attributes": {"MessageRetentionPeriod": 1209600}}]"#)
        try site.call("SendMessage", queue: "work", #""MessageBody": "m""#)
        #expect(try site.apply(Self.queue).kept == ["queue work: it keeps its retention while it has messages"])
        #expect(site.queue("work")?.attributes.retention == .seconds(1_209_600))
        try site.call("PurgeQueue", queue: "work")
        try site.converge(Self.queue)
        #expect(site.queue("work")?.attributes.retention == .seconds(345_600))
    }
}
