import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// Unusable messages are kept, and can enter their bus later.
@Suite struct KeptMessageTests {
    private func call(_ source: BrokerSourceScene, _ name: String, on queue: String = "kept:bus/b") throws -> JSONObject
    {
        try source.call("\(name)DeadLetters", "'queue':'\(queue)'", service: "inspect")
    }

    @Test(arguments: ["none", "deleted", "present"]) func aDeniedMessageIsRedrivenOnceItIsAllowed(letterQueue: String)
        throws
    {
        let source = try BrokerSourceScene(keepsLetters: letterQueue != "none")
        if letterQueue == "deleted" { try source.call("DeleteQueue", "'QueueUrl':'dead'", service: "sqs") }
        let queue = letterQueue == "present" ? "dead" : "kept:bus/b"
        try source.denyOnBus()
        source.publish(0..<3)
        source.wait()
        #expect(source.broker.backlog == 0)
        source.crash()
        let letters = try #require(try call(source, "Peek", on: queue)["letters"]?.array).compactMap(\.object)
        #expect(letters.allSatisfy { ($0["deadLetterQueueError"] != nil) == (letterQueue == "deleted") })
        #expect(try call(source, "Redrive", on: queue)["groups"]?.text.contains("explicit deny") == true)
        var page: LetterPage?
        source.scene.router.deadLetters.page(LetterRequest(.redrive, of: source.scene.queueKey(queue))) {
            page = try? $0.get()
        }
        #expect(source.numbers() == [] && page?.done == 0, "the Deny holds for an operator too")
        try source.call("RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true", service: "events")
        #expect(try call(source, "Redrive", on: queue)["done"] == 3)
        source.wait()
        #expect(source.scene.bodies("q") == letters.compactMap { $0["event"]?.string })
    }

    @Test func aLetterStaysUntilItsEventIsDurable() throws {
        let source = try BrokerSourceScene(keepsLetters: false)
        try source.denyOnBus()
        source.publish(0..<1)
        source.wait()
        try source.call("RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true", service: "events")
        source.scene.store.faults.isUnreserved = true
        #expect(try call(source, "Redrive")["done"] == 0)
        source.scene.store.faults.isUnreserved = false
        source.scene.store.faults.isFull = true
        #expect(try call(source, "Redrive")["done"] == 1 && source.numbers() == [0])
    }

    @Test(arguments: [3, 15]) func aMessageStaysWithItsBrokerUntilItIsKept(seconds: Int) throws {
        let source = try BrokerSourceScene(keepsLetters: false)
        source.scene.store.faults.isFailing = true
        source.broker.publish("shop/+", "1")
        source.wait(seconds)
        #expect(source.broker.backlog == 1)
        source.scene.store.faults.isFailing = false
        source.publish(0..<1)
        source.wait(2)
        #expect(source.numbers() == [0] && source["Dropped"] == "1")
        #expect(source.scene.router.keptLetters.statistics.kept == 1)
    }

    @Test func nothingIsKeptAfterAnOptOut() throws {
        let source = try BrokerSourceScene(keepsLetters: false)
        try source.call("SetLetterKeeping", "'enabled':false", service: "inspect")
        source.broker.publish("shop/+", "1")
        source.wait()
        #expect(try call(source, "Peek")["letters"] == nil && source["Dropped"] == "1")
    }
}
