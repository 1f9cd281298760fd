import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport

/// What can never become an event is dead-lettered or counted, and blocks nothing.
@Suite struct UnusableMessageTests {
    private func publishOversized(_ source: BrokerSourceScene, bytes: Int = 1_100_000, topic: String = "shop/big") {
        source.broker.publish(MQTTMessage(topic: topic, payload: Array(repeating: 0xFF, count: bytes)))
    }

    private func configureQueue(_ source: BrokerSourceScene, _ attributes: String) throws {
        try source.call("SetQueueAttributes", "'QueueUrl':'dead','Attributes':{\(attributes)}", service: "sqs")
    }

    /// The smaller payload is too large only in base64.
    @Test(arguments: [("5", 900_000), ("3.1.1", 1_100_000)])
    func anOversizedMessageIsDeadLettered(version: String, bytes: Int) throws {
        let source = try BrokerSourceScene(version)
        source.publish(0..<2)
        publishOversized(source, bytes: bytes)
        source.publish(2..<4)
        #expect(source.numbers() == [0, 1, 2, 3] && source.broker.backlog == 0 && source.broker.violations == [])
        var page: LetterPage?
        source.scene.router.deadLetters.page(LetterRequest(.redrive, of: source.scene.queueKey("dead"))) {
            page = try? $0.get()
        }
        source.wait()
        #expect(page?.groups.first?.obstacle?.contains("was truncated") == true)
        let letter = try #require(source.scene.drain("dead").first)
        #expect(letter.attribute("ERROR_CODE") == "MESSAGE_TOO_LARGE")
        #expect(letter.attribute("RULE_ARN") == BrokerSourceScene.sourceARN)
        let body = try #require(try JSONValue(parsing: letter.content.body).object)
        #expect(body["size"]?.integer == bytes && body["topic"] == "shop/big")
        #expect(body["payload"]?.string?.hasPrefix("////") == true)
        #expect(source["DeadLettered"] == "1" && source["Dropped"] == "0")
    }

    @Test(arguments: ["MESSAGE_UNREADABLE", "MESSAGE_TOO_COMPLEX"])
    func aMessageThatCannotBeReadOrMatchedIsDeadLettered(code: String) throws {
        let source = try BrokerSourceScene()
        for rule in 0..<10 {
            let ranges = (0..<150).map { #"{"numeric":[">",\#(rule * 150 + $0)]}"# }.joined(separator: ",")
            let pattern = #"{"detail":{"payload":[\#(ranges)]}}"#
            source.scene.putRule("n\(rule)", pattern: pattern, on: source.scene.bus("b"), targets: [])
        }
        source.publish(0..<1)
        if code == "MESSAGE_UNREADABLE" {
            source.broker.publish("shop/+", "1")
        } else {
            source.broker.publish("shop/1", "[\(String(repeating: "0,", count: 10_000))0]")
        }
        source.publish(1..<2)
        #expect(source.numbers() == [0, 1] && source.broker.backlog == 0 && source.broker.connects.count == 1)
        #expect(source.scene.drain("dead").map { $0.attribute("ERROR_CODE") } == [code])
    }

    @Test func theLargestJSONBecomesAnEvent() throws {
        let source = try BrokerSourceScene()
        source.broker.publish("shop/1", "\"\(String(repeating: "x", count: (1 << 20) - 2))\"")
        #expect(source.details().first?["payload"]?.string?.utf8.count == (1 << 20) - 2)
    }

    @Test func aLetterIsCutToTheLimitOfItsQueue() throws {
        let source = try BrokerSourceScene()
        try configureQueue(source, "'MaximumMessageSize':'1024'")
        try source.denyOnBus()
        publishOversized(source, bytes: 5_000, topic: "shop/" + String(repeating: "\"é", count: 9_000))
        source.wait()
        let letter = try #require(source.scene.drain("dead").first)
        #expect(try JSONValue(parsing: letter.content.body).object?["size"]?.integer == 5_000)
        #expect(source.broker.backlog == 0)
    }

    @Test func aDenyOfTheBusHolds() throws {
        let source = try BrokerSourceScene()
        try source.denyOnBus()
        #expect(source["Problems"].contains("The policy of the bus denies"))
        source.publish(0..<3)
        #expect(source.numbers() == [] && source.broker.backlog == 0)
        let letters = source.scene.drain("dead")
        #expect(letters.map { $0.attribute("ERROR_CODE") } == Array(repeating: "NO_PERMISSIONS", count: 3))
        #expect(letters.allSatisfy { String(decoding: $0.content.body, as: UTF8.self).contains(#""source":"mqtt.s""#) })
        try source.call("RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true", service: "events")
        source.publish(3..<4)
        #expect(source.numbers() == [3] && source["Problems"] == "[]")
    }

    @Test(arguments: ["", "does not exist", "denies the source"])
    func withoutAUsableQueueItIsCounted(problem: String) throws {
        let source = try BrokerSourceScene(keepsLetters: !problem.isEmpty)
        if problem == "does not exist" { try source.call("DeleteQueue", "'QueueUrl':'dead'", service: "sqs") }
        if problem == "denies the source" {
            let queue = source.scene.queueKey("dead").description
            try configureQueue(source, "'Policy':\(BrokerSourceScene.denial(of: "sqs:SendMessage", on: queue))")
        }
        try source.denyOnBus()
        source.publish(0..<2)
        source.wait()
        #expect(source.broker.backlog == 0 && source.scene.drain("dead").isEmpty)
        #expect(
            source["Dropped"] == "2" && source["DeadLettered"] == "0" && source["Refusals"].contains("NO_PERMISSIONS")
        )
        #expect(problem.isEmpty || source["Problems"].contains(problem))
    }

    @Test(arguments: ["full", "stalled", "key"]) func itIsNotAcknowledgedBeforeItsLetterIsDurable(fault: String) throws
    {
        let source = try BrokerSourceScene()
        try source.denyOnBus()
        let key = try source.createKey()
        try configureQueue(source, "'KmsMasterKeyId':'\(key)'")
        if fault == "key" { try source.call("DisableKey", "'KeyId':'\(key)'", service: "kms") }
        source.scene.store.faults.isFull = fault == "full"
        source.scene.store.faults.isStalled = fault == "stalled"
        source.publish(0..<2)
        source.wait(10)
        #expect(source.broker.backlog == 2 && source["Refused"] == "0")
        source.scene.store.faults = MemoryStoreFaults()
        try source.call("EnableKey", "'KeyId':'\(key)'", service: "kms")
        source.wait()
        #expect(source.broker.backlog == 0 && source.scene.drain("dead").count == 2)
    }
}
