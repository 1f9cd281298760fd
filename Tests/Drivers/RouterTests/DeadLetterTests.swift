import EventModel
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What operators do with dead letters.
@Suite struct DeadLetterTests {
    private let scene = RouterScene()
    private static let template =
        #"{"InputPathsMap":{"n":"$.detail.n"},"InputTemplate":"{\"n\":<n>,\"at\":<aws.events.event.ingestion-time>}"}"#

    /// A rule whose target is the queue `work`, which does not exist, with the dead-letter queue `dead`.
    private func route(_ members: JSONObject = [:], to queue: String = "work", rule: String = "r") {
        var definition: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(arn("dead"))])]
        definition.members += members.members
        scene.putRule(rule, pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn(queue), definition)])
    }

    private func arn(_ queue: String) -> String { "arn:aws:sqs:us-east-1:\(RouterScene.a):\(queue)" }

    @discardableResult
    private func page(
        _ action: LetterRequest.Action,
        after: MessageKey? = nil,
        end: MessageKey? = nil,
        choice: LetterChoice = LetterChoice(),
        limit: Int = 100
    ) throws -> LetterPage {
        var request = LetterRequest(action, of: scene.queueKey("dead"), limit: limit)
        (request.after, request.before, request.choice) = (after, end, choice)
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(request) { result = $0 }
        scene.shard.run()
        return try #require(result).get()
    }

    private func messages(_ queue: String) -> UInt64 {
        scene.router.queues.size(of: scene.queueKey(queue))?.count ?? 0
    }

    @Test func aTargetGetsTheSameInputAfterItsCauseIsMended() throws {
        scene.createQueue("dead")
        let transformer = try #require(try JSONValue(parsing: Self.template).object)
        route(["InputTransformer": .object(transformer)])
        scene.put("shop", detail: #"{"n":7}"#)
        let letter = try #require(try page(.peek).letters.first)
        #expect(letter.code == "NO_RESOURCE" && letter.rule == scene.bus().ruleARN("r"))
        #expect(String(decoding: try #require(letter.event), as: UTF8.self).contains(#""detail":{"n":7}"#))

        scene.createQueue("work")
        scene.shard.advance(by: .seconds(3_600))
        #expect(try page(.redrive).done == 1)
        #expect(scene.bodies("work") == [String(decoding: letter.body, as: UTF8.self)])
        #expect(messages("dead") == 0)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func theTargetIsThatOfToday() throws {
        scene.createQueue("dead")
        route()
        scene.put("shop")
        scene.createQueue("other")
        route(to: "other")
        #expect(try page(.plan).groups.first?.obstacle == nil)
        try page(.redrive)
        #expect(scene.drain("other").count == 1)
    }

    @Test func aLetterThatFailsAgainComesBackOnce() throws {
        scene.createQueue("dead")
        route()
        for _ in 0..<3 { scene.put("shop") }
        let end = scene.router.deadLetters.end
        var cursor: MessageKey?
        var done = 0
        for _ in 0..<20 {
            let page = try page(.redrive, after: cursor, end: end, limit: 2)
            (cursor, done) = (page.cursor, done + page.done)
            if page.isLast { break }
        }
        #expect(done == 3)
        #expect(messages("dead") == 3)
        let letter = try #require(try page(.peek).letters.first)
        #expect(letter.event == letter.body && letter.kept?.event.hops == [])
    }

    @Test func whatCannotGoAnywhereStaysAndIsNamed() throws {
        scene.router.keptLetters.setOptOut(true, of: RouterScene.a) { _ in }
        scene.createQueue("dead")
        route(rule: "gone")
        route(rule: "bare")
        scene.put("shop")
        scene.putRule("bare", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn("work"), [:])])
        scene.router.removeTargets(["t0"], rule: "gone", on: scene.bus()) { _ in }
        scene.shard.run()
        let result = try page(.redrive)
        #expect(result.done == 0 && messages("dead") == 2)
        #expect(
            Set(result.groups.compactMap(\.obstacle)) == [
                "the rule does not have the target any more",
                "the target has no dead-letter queue now: give it one",
            ]
        )
    }

    /// Without kept letters, a second failure would lose the event.
    @Test func aLetterStaysWhileItsQueueWouldNotTakeItBack() throws {
        scene.router.keptLetters.setOptOut(true, of: RouterScene.a) { _ in }
        scene.createQueue("dead")
        route()
        scene.put("shop")
        let denial =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*"}}"#
        scene.router.queues.update(scene.queueKey("dead"), attributes: [("Policy", denial)]) { _ in }
        scene.shard.run()
        var obstacle = try #require(try page(.redrive).groups.first?.obstacle)
        #expect(obstacle.hasPrefix("its dead-letter queue would refuse the event if it failed again"))
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(arn("gone"))])]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn("work"), letters)])
        obstacle = try #require(try page(.redrive).groups.first?.obstacle)
        #expect(obstacle.contains("gone of the target does not exist"))
        #expect(messages("dead") == 1)
    }

    /// Versions before `busbar dlq` kept only the payload, which is the event itself for targets without an input form.
    @Test func aLetterWithoutItsDeliveryGoesToTheTargetWithTheSameARN() throws {
        let dead = scene.createQueue("dead")
        scene.createQueue("work")
        route()
        scene.put("shop", detail: #"{"n":1}"#)
        let event = try #require(scene.bodies("work").first)
        let attributes: [(name: String, value: String)] = [
            ("RULE_ARN", scene.bus().ruleARN("r")), ("TARGET_ARN", arn("work")), ("ERROR_CODE", "SDK_CLIENT_ERROR"),
        ]
        for (number, body) in [event, #"{"made":"by a template"}"#].enumerated() {
            let letter = QueueDelivery(
                ref: DeliveryRef(event: 1_000 + UInt64(number), target: 1),
                payload: Array(body.utf8)[...],
                attributes: attributes,
                acceptedAt: scene.shard.now
            )
            let queue = try #require(ARN(dead))
            scene.router.queues.deliver([letter], to: queue, settling: [], finishing: [], mayRepeat: false) { _ in }
        }
        scene.shard.run()
        let result = try page(.redrive)
        #expect(result.done == 1 && messages("dead") == 1)
        #expect(result.groups.compactMap(\.obstacle).first?.hasPrefix("an earlier version wrote the letter") == true)
        #expect(scene.bodies("work").last == event)
    }

    @Test func messagesOfOtherSendersStay() throws {
        for queue in ["dead", "dead.fifo"] {
            scene.createQueue(queue)
            var message = OutgoingMessage(body: Array("x".utf8), groupID: "g", sender: "me")
            message.attributes = [MessageAttribute(name: "RULE_ARN", dataType: "String", value: .text("forged"))]
            scene.router.queues.send([message], to: scene.queueKey(queue)) { _ in }
            scene.shard.run()
            for action in [LetterRequest.Action.redrive, .purge] {
                var others = 0
                scene.router.deadLetters.page(LetterRequest(action, of: scene.queueKey(queue))) { result in
                    others = (try? result.get().others) ?? 0
                }
                scene.shard.run()
                #expect(others == 1 && messages(queue) == 1)
            }
        }
    }

    @Test func aCrashBetweenTheTwoWritesRepeatsTheDelivery() throws {
        scene.createQueue("dead")
        route()
        scene.put("shop")
        scene.createQueue("work")
        scene.router.deadLetters.page(LetterRequest(.redrive, of: scene.queueKey("dead"))) { _ in }
        while scene.book(scene.bus()).created == 1, scene.shard.step() {}
        scene.restart()
        #expect(scene.drain("work").count == 1)
        try page(.redrive)
        #expect(messages("dead") == 0)
    }

    @Test func lettersAreChosenByReasonTargetAndAge() throws {
        scene.createQueue("dead")
        route()
        route(to: "elsewhere", rule: "s")
        scene.put("shop")
        scene.shard.advance(by: .seconds(100))
        var choice = LetterChoice()
        choice.targets = ["elsewhere"]
        #expect(try page(.count, choice: choice).groups.map(\.target) == [arn("elsewhere")])
        choice.reasons = ["NO_PERMISSIONS"]
        #expect(try page(.purge, choice: choice).done == 0)
        choice.reasons = ["NO_RESOURCE"]
        choice.before = scene.router.now + .seconds(-50)
        #expect(try page(.purge, choice: choice).done == 1)
        #expect(messages("dead") == 1)
    }

    @Test func aConsumerThatWorksOnALetterKeepsIt() throws {
        scene.createQueue("dead")
        route()
        scene.put("shop")
        #expect(scene.drain("dead").count == 1)
        scene.createQueue("work")
        let result = try page(.redrive)
        #expect(result.received == 1 && result.done == 0 && messages("dead") == 1)
    }

    @Test func consumersDoNotSeeWhatALetterKeeps() throws {
        scene.createQueue("dead")
        route(["Input": #"{"fixed":true}"#])
        scene.put("shop")
        let letter = try #require(scene.drain("dead").first)
        #expect(letter.content.attributes.map(\.name) == ["RULE_ARN", "TARGET_ARN", "ERROR_CODE", "ERROR_MESSAGE"])
        #expect(String(decoding: letter.content.body, as: UTF8.self) == #"{"fixed":true}"#)
    }

    @Test func aScheduleHappensAgain() throws {
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dead"))])]
        scene.createSchedule("once", arn("work"), letters)
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(messages("dead") == 1)
        scene.createQueue("work")
        let group = try #require(try page(.count).groups.first)
        #expect(group.target == arn("work") && group.reason == "NO_RESOURCE")
        #expect(try page(.redrive).done == 1)
        scene.shard.advance(by: .seconds(1))
        #expect(scene.drain("work").count == 1 && messages("dead") == 0)
    }

    @Test func theLetterOfAScheduleStaysWhileItsQueueWouldNotTakeItBack() throws {
        scene.router.keptLetters.setOptOut(true, of: RouterScene.a) { _ in }
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dead"))])]
        scene.createSchedule("once", arn("work"), letters)
        scene.shard.advance(by: RouterScene.untilOne)
        let denial =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Principal":"*","Action":"*","Resource":"*"}}"#
        scene.router.queues.update(scene.queueKey("dead"), attributes: [("Policy", denial)]) { _ in }
        scene.shard.run()
        let result = try page(.redrive)
        #expect(result.done == 0 && messages("dead") == 1)
        #expect(result.groups.first?.obstacle?.hasPrefix("its dead-letter queue would refuse the event") == true)
    }

    @Test func queuesWithLettersAreFoundWithoutTheirRules() throws {
        scene.createQueue("dead")
        scene.createQueue("plain")
        scene.createQueue("empty")
        route()
        scene.put("shop")
        scene.router.removeTargets(["t0"], rule: "r", on: scene.bus()) { _ in }
        let message = OutgoingMessage(body: Array("x".utf8), sender: "me")
        scene.router.queues.send([message], to: scene.queueKey("plain")) { _ in }
        scene.shard.run()
        var found: [String] = []
        scene.router.deadLetters.queues(of: nil) { found = $0.map(\.queue.name) }
        scene.shard.run()
        #expect(found == ["dead"])
    }

    @Test func othersRunWhileQueuesAreSearched() throws {
        for number in 0..<2_100 { scene.createQueue("queue-\(number)") }
        for queue in ["dead", "also"] {
            scene.createQueue(queue)
            let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(arn(queue))])]
            scene.putRule(queue, pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn("work"), letters)])
        }
        var found: [String]?
        var turnsBefore = 0
        var time: Int64 = 0
        scene.shard.stopwatch.extraNanoseconds = {
            time += 5_000_000
            return time
        }
        scene.router.deadLetters.queues(of: RouterScene.a) { found = $0.map(\.queue.name) }
        for _ in 0..<10 { _ = scene.shard.schedule(after: .zero, for: .node) { if found == nil { turnsBefore += 1 } } }
        scene.shard.run()
        #expect(found == ["also", "dead"])
        #expect(turnsBefore > 0)
    }
}
