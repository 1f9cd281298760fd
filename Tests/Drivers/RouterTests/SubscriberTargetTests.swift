import Assembly
import EventModel
import MemoryPorts
import Queues
import RetainedBuses
import Router
import SansIO
import Subscribers
import Testing

@testable import RouterTestSupport

/// What the subscribers of retained buses send to queues and buses, and their dead letters.
struct SubscriberTargetTests {
    private let scene = RouterScene()
    private let bus: SubscribedBus
    private let work: String

    init() {
        bus = SubscribedBus(scene)
        work = scene.createQueue("work")
    }

    private func object(_ bytes: [UInt8]) throws -> JSONObject { try #require(JSONValue(parsing: bytes).object) }

    private func redrive(_ name: String) throws -> Int {
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(LetterRequest(.redrive, of: scene.queueKey(name))) { result = $0 }
        scene.shard.advance(by: .seconds(2))
        return try #require(result).get().done
    }

    @Test func wrongSettingsAreRefused() {
        let fifo = scene.createQueue("f.fifo")
        let function = "arn:aws:lambda:us-east-1:\(RouterScene.a):function:f"
        let cases: [(String, String)] = [
            (bus.refusal("arn:aws:sqs:us-east-1:\(RouterScene.b):q"), "must match the subscriber account"),
            (bus.refusal("arn:aws:sqs:eu-west-1:\(RouterScene.a):q"), "TargetArn must be in region us-east-1"),
            (bus.refusal("\(bus.arn)"), "own event bus"),
            (bus.refusal("arn:aws:events:::aws-sdk:sqs:sendMessage"), "no universal targets"),
            (bus.refusal(work, #"{"SnsParameters":{"Subject":"x"}}"#), "Expected SqsParameters"),
            (bus.refusal(work, #"{"SqsParameters":{"DelaySeconds":"901"}}"#), "DelaySeconds"),
            (bus.refusal(fifo, #"{"SqsParameters":{"DelaySeconds":"1"}}"#), "standard queue"),
            (bus.refusal(work, #"{"SqsParameters":{"MessageDeduplicationId":"x"}}"#), "FIFO queue"),
            (bus.refusal(work, #"{"SqsParameters":{"MessageAttributes":{"a":{"StringValue":"x"}}}}"#), "DataType"),
            (bus.refusal(function, #"{"LambdaParameters":{"TenantId":"t"}}"#), "TenantId"),
            (bus.refusal(function, #"{"LambdaParameters":{"InvocationTimeoutSeconds":"31"}}"#), "1 to 30"),
            (bus.refusal(scene.bus().arn, "{}", #"{"Transformer":{"Type":"WITH_METADATA"}}"#), "must be RAW"),
            (bus.refusal(work, "{}", #"{"Transformer":{"Type":"JSONATA"}}"#), "JsonataConfiguration"),
        ]
        for (text, expected) in cases { #expect(text.contains(expected)) }
        #expect([fifo, function, scene.bus().arn].map { bus.refusal($0) } == ["", "", ""])
    }

    @Test func aQueueGetsTheDataAndBytesAsBase64() {
        bus.subscribe(work)
        bus.publish([#"{"n":9007199254740993}"#, #""text""#])
        bus.publish([#""AAEC""#], type: "application/octet-stream")
        #expect(scene.bodies("work") == [#"{"n":9007199254740993}"#, #""text""#, "AAEC"])
    }

    @Test func aMessageCanHaveMetadataAttributesAndADelay() throws {
        let attributes =
            #"{"n":{"DataType":"Number","StringValue":"7"},"b":{"DataType":"Binary","BinaryValue":"AAE="}}"#
        bus.subscribe(
            work,
            #"{"SqsParameters":{"DelaySeconds":"60","MessageAttributes":\#(attributes)}}"#,
            #"{"Transformer":{"Type":"WITH_METADATA"}}"#
        )
        bus.publish(["1"], metadata: ["tenant": "t"])
        #expect(scene.drain("work").isEmpty)
        scene.shard.advance(by: .seconds(60))
        let message = try #require(scene.drain("work").first)
        #expect(message.content.attributes.map(\.value) == [.binary([0, 1]), .text("7")])
        #expect(try object(message.content.body)["Metadata"] == .object(["tenant": "t"]))
    }

    @Test(arguments: ["{}", #"{"SqsParameters":{"MessageDeduplicationId":"same"}}"#])
    func aFIFOQueueGetsTheEventsGroupAndEachRewind(parameters: String) {
        bus.subscribe(scene.createQueue("f.fifo"), parameters, isOrdered: true)
        bus.publish(["1", "2"], group: "g")
        bus.rewind()
        bus.rewind()
        let messages = scene.drain("f.fifo")
        #expect(
            messages.map { String(decoding: $0.content.body, as: UTF8.self) }.joined()
                == (parameters == "{}" ? "121212" : "111")
        )
        #expect(messages.allSatisfy { $0.content.groupID == "g" })
    }

    @Test func twoSubscribersOfOneFIFOQueueBothDeliver() {
        let queue = scene.createQueue("f.fifo")
        for name in ["one", "two"] { bus.subscribe(queue, name: name) }
        bus.publish(["1"])
        #expect(scene.drain("f.fifo").map(\.content.groupID) == ["\(RouterScene.a)", "\(RouterScene.a)"])
    }

    private func queueByContent() -> String {
        let queue = scene.createQueue("f.fifo")
        scene.router.queues.update(scene.queueKey("f.fifo"), attributes: [("ContentBasedDeduplication", "true")]) { _ in
        }
        scene.shard.run()
        return queue
    }

    @Test(arguments: [false, true]) func equalEventsAllReachAQueueThatComparesContents(isTransformed: Bool) {
        let queue = queueByContent()
        let more = isTransformed ? settings("1") : "{}"
        bus.subscribe(queue, "{}", more, isOrdered: true)
        bus.publish(["1", "2", "1"])
        bus.rewind()
        bus.subscribe(queue, "{}", more, name: "later", isOrdered: true)
        #expect(scene.bodies("f.fifo").joined() == String(repeating: isTransformed ? "111" : "121", count: 3))
    }

    @Test func aChosenIDCountsAmongAllSubscribers() {
        let queue = queueByContent()
        let parameters = #"{"SqsParameters":{"MessageDeduplicationId":"{% $string($events.Data % 2) %}"}}"#
        for name in ["one", "two"] { bus.subscribe(queue, parameters, name: name, isOrdered: true) }
        bus.publish(["1", "2", "3"])
        #expect(scene.bodies("f.fifo") == ["1", "2"])
    }

    @Test(arguments: ["subscription-orders", "other"]) func onlyTheRuleOfAnInboxIgnoresTheContent(rule: String) {
        let inbox = scene.bus("subscription-orders")
        scene.createBus(inbox)
        let fields: JSONObject = ["InputPath": "$.detail", "SqsParameters": .object(["MessageGroupId": "g"])]
        scene.putRule(rule, pattern: #"{"source":["shop"]}"#, on: inbox, targets: [(queueByContent(), fields)])
        for _ in 0..<2 { scene.put("shop", bus: inbox.name) }
        #expect(scene.bodies("f.fifo").count == (rule == "other" ? 1 : 2))
    }

    private func transformer(_ expression: String) -> JSONObject {
        ["Type": "JSONATA", "JsonataConfiguration": .object(["Expression": .string("{% \(expression) %}")])]
    }

    private func settings(_ expression: String) -> String {
        JSONValue.object(["Transformer": .object(transformer(expression))]).text
    }

    @Test func aWrongExpressionIsRefusedWithItsPosition() {
        #expect(bus.refusal(work, "{}", settings("1 +")).contains("position"))
        #expect(bus.refusal(work, #"{"SqsParameters":{"DelaySeconds":"{% $nothing(1) %}"}}"#).contains("position"))
    }

    @Test func expressionsMakeBodyAndParameters() throws {
        let parameters =
            #"{"SqsParameters":{"MessageGroupId":"{% $events.Data.g %}","MessageAttributes":{"{% $events.Metadata.k %}":"#
            + #"{"DataType":"Number","StringValue":"{% $string($events.Data.n) %}"}}}}"#
        bus.subscribe(scene.createQueue("f.fifo"), parameters, settings(#""twice " & $events.Data.n * 2"#))
        bus.publish([#"{"n":4,"g":"left"}"#], metadata: ["k": "count"])
        let message = try #require(scene.drain("f.fifo").first)
        #expect(message.content.body == Array("twice 8".utf8))
        #expect(message.content.groupID == "left" && message.attribute("count") == "4")
    }

    @Test func aCostlyExpressionKeepsTheOrder() {
        bus.subscribe(scene.createQueue("f.fifo"), "{}", settings("$count([1..$events.Data].($ + 1))"), isOrdered: true)
        bus.publish(["1", "50000", "2"])
        bus.publish(["3"])
        scene.shard.advance(by: .seconds(10))
        #expect(scene.bodies("f.fifo") == ["1", "50000", "2", "3"])
    }

    @Test func theRedriveOfAFailedExpressionUsesTheCorrectedOne() throws {
        bus.subscribe(work, "{}", settings("$events.Data.misspelt"))
        bus.publish([#"{"n":1}"#])
        #expect(scene.drain("work").isEmpty)
        let corrected = transformer("$events.Data.n")
        scene.parts.subscribers.update(
            bus.subscriber(),
            { $0.configuration["Transformer"] = .object(corrected) },
            completion: { _ in }
        )
        scene.shard.advance(by: .seconds(2))
        #expect(try redrive("kept:subscriber/s") == 1)
        #expect(scene.bodies("work") == ["1"])
    }

    @Test(arguments: ["dead", "kept:subscriber/s"]) func aFailedExpressionHasOneCode(in queue: String) throws {
        var more: JSONObject = ["Transformer": .object(transformer("$events.Data.misspelt"))]
        if queue == "dead" { more["OnFailureConfiguration"] = .object(["Arn": .string(scene.createQueue(queue))]) }
        bus.subscribe(work, "{}", JSONValue.object(more).text)
        bus.publish([#"{"n":1}"#])
        scene.shard.advance(by: .seconds(2))
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(LetterRequest(.peek, of: scene.queueKey(queue))) { result = $0 }
        scene.shard.advance(by: .seconds(2))
        #expect(try #require(result).get().letters.map(\.code) == ["INPUT_TRANSFORMATION_FAILURE"])
    }

    @Test func theBase64OfALargeEventFitsAQueueWithoutALimitOfItsOwn() {
        bus.subscribe(work)
        bus.publish(["\"\(String(repeating: "A", count: 1_333_336))\""], type: "application/octet-stream")
        #expect(scene.drain("work").map { $0.content.body.count } == [1_333_336])
    }

    @Test func eventsWaitForAMissingQueue() {
        bus.subscribe(scene.queueKey("late").description)
        bus.publish(["1", "2", "3"])
        scene.shard.advance(by: .seconds(600))
        scene.createQueue("late")
        scene.shard.advance(by: .seconds(600))
        #expect(scene.bodies("late").sorted() == ["1", "2", "3"])
    }

    @Test(arguments: ["dead", "dead.fifo", "kept:subscriber/s"]) func aLetterIsRedriven(from queue: String) throws {
        let failure =
            queue.hasPrefix("kept") ? "" : #","OnFailureConfiguration":{"Arn":"\#(scene.createQueue(queue))"}"#
        bus.subscribe(scene.queueKey("late").description, "{}", #"{"RetryPolicy":{"MaxRetryAttempts":0}\#(failure)}"#)
        bus.publish([#"{"n":1}"#])
        scene.shard.advance(by: .seconds(120))
        scene.restart()
        scene.createQueue("late")
        #expect(try redrive(queue) == 1)
        scene.shard.advance(by: .seconds(120))
        #expect(scene.bodies("late") == [#"{"n":1}"#])
    }

    @Test func aLetterHasTheFormOfAWSAndTheEvent() throws {
        let more =
            #"{"RetryPolicy":{"MaxRetryAttempts":0},"OnFailureConfiguration":{"Arn":"\#(scene.createQueue("dead"))"}}"#
        bus.subscribe(scene.queueKey("late").description, "{}", more)
        bus.publish([#"{"n":1}"#], group: "g")
        scene.shard.advance(by: .seconds(120))
        let letter = try #require(scene.drain("dead").first)
        #expect(
            letter.attribute("BUS_ARN") == "\(bus.arn)" && letter.attribute("SUBSCRIBER_ARN") == "\(bus.subscriber())"
        )
        let body = try object(letter.content.body)
        #expect(body["errorCode"] == "RESOURCE_NOT_FOUND" && body["exhaustedRetryCondition"] == "MaximumRetryAttempts")
        let failed = try #require(body["failedMessages"]?.array?.first?.object)
        #expect(failed["eventGroupId"] == "g" && failed["event"]?.object?["Data"]?.text == #"{"n":1}"#)
    }

    @Test func aClassicEventPassesARetainedBusUnchanged() throws {
        let other = scene.bus("other")
        scene.createBus(other)
        scene.putRule(
            "in",
            pattern: #"{"source":["shop"]}"#,
            on: scene.bus(),
            targets: [("\(bus.arn)", [:]), (work, [:])]
        )
        scene.putRule("out", pattern: #"{"source":["shop"]}"#, on: other, targets: [(work, [:])])
        bus.subscribe(other.arn)
        scene.put("shop", detail: #"{"n":1}"#)
        scene.shard.advance(by: .seconds(2))
        let bodies = scene.bodies("work")
        #expect(bodies.count == 2 && Set(bodies).count == 1)
    }

    @Test(arguments: [true, false]) func aLoopEndsInALetter(isClassic: Bool) {
        let letters = #"{"OnFailureConfiguration":{"Arn":"\#(scene.createQueue("dead"))"}}"#
        scene.putRule("in", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [("\(bus.arn)", [:])])
        if isClassic {
            bus.subscribe(scene.bus().arn, "{}", letters)
        } else {
            let second = SubscribedBus(scene, "second")
            bus.subscribe("\(second.arn)")
            second.subscribe("\(bus.arn)", "{}", letters, name: "back")
        }
        scene.put("shop")
        scene.shard.advance(by: .seconds(5))
        #expect(scene.drain("dead").map { $0.attribute("ERROR_CODE") } == ["LOOP_DETECTED"])
        #expect(bus.count == 1)
    }

    @Test func aSubscriberForwardsMetadataAndGroup() throws {
        let second = SubscribedBus(scene, "second")
        bus.subscribe("\(second.arn)", #"{"EventBusV2Parameters":{"SystemMetadata":{"DeduplicationId":"same"}}}"#)
        second.subscribe(work, "{}", #"{"Transformer":{"Type":"WITH_METADATA"}}"#, name: "t")
        bus.publish(["1", "2"], group: "g", metadata: ["k": "v"])
        let event = try object(#require(scene.drain("work").first).content.body)
        #expect(event["Metadata"] == .object(["k": "v"]) && event["SystemMetadata"]?.object?["EventGroupId"] == "g")
        #expect(second.count == 1)
        bus.rewind()
        #expect(second.count == 2)
    }

    @Test func thePolicyOfARetainedBusDecidesAboutEachEvent() {
        let foreign = SubscribedBus(scene, "foreign", of: RouterScene.b)
        let policy =
            #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"\#(RouterScene.a)"},"Action":"events:PutEvents","#
            + #""Resource":"*","Condition":{"StringEquals":{"events:source":"shop"}}}}"#
        scene.parts.retainedBuses.setPolicy(policy, of: foreign.arn) { _ in }
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(work)])]
        scene.putRule(
            "r",
            pattern: #"{"source":["shop","bank"]}"#,
            on: scene.bus(),
            targets: [("\(foreign.arn)", letters)]
        )
        for source in ["shop", "bank", "shop"] { scene.put(source) }
        scene.shard.advance(by: .seconds(2))
        scene.restart()
        scene.shard.advance(by: .seconds(2))
        #expect(foreign.count == 2)
        #expect(scene.drain("work").map { $0.attribute("ERROR_CODE") } == ["NO_PERMISSIONS"])
    }

    @Test(arguments: [true, false]) func aSchedulePublishes(isRaw: Bool) throws {
        let parameters =
            isRaw
            ? #"{"Input":"[1]","EventBridgePutRawEventsParameters":{"Metadata":{"k":"v"}}}"#
            : #"{"Input":"{}","EventBridgePutEventsV2Parameters":{"Source":"clock","DetailType":"Tick"}}"#
        bus.subscribe(work, "{}", #"{"Transformer":{"Type":"WITH_METADATA"}}"#)
        scene.createSchedule("s", "\(bus.arn)", SubscribedBus.json(parameters))
        scene.shard.advance(by: RouterScene.untilOne + .seconds(2))
        let event = try object(#require(scene.drain("work").first).content.body)
        #expect(isRaw ? event["Data"]?.text == "[1]" : event["Data"]?.object?["source"] == "clock")
        #expect(event["Metadata"]?.object?["k"] == (isRaw ? "v" : nil))
    }
}
