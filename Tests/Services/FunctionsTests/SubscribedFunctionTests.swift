import Assembly
import EventModel
import MemoryPorts
import Queues
import Testing

@testable import Functions
@testable import Router
@testable import RouterTestSupport

/// Functions as the targets of subscribers.
struct SubscribedFunctionTests {
    private let function = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "f")
    private let scene = RouterScene()

    /// Lets a worker wait for an invocation while `action` runs.
    private func next(during action: () -> Void = {}) -> Invocation? {
        var found: Invocation?
        let request = WorkerRequest(function, worker: "w", timeout: .seconds(600), wait: .seconds(15))
        _ = scene.parts.functions.workers.next(request) { found = $0 }
        action()
        for _ in 0..<15 where found == nil { scene.shard.advance(by: .seconds(1)) }
        return found
    }

    private func payload(_ invocation: Invocation?) -> String {
        String(decoding: invocation?.payload ?? [], as: UTF8.self)
    }

    @Test(arguments: [(1, "1"), (10, "[1,2]")]) func aFunctionGetsAnArrayUnlessTheSizeIsOne(size: Int, expected: String)
    {
        let bus = SubscribedBus(scene)
        bus.subscribe(function.arn, "{}", #"{"BatchConfiguration":{"MaxBatchSize":\#(size)}}"#)
        #expect(payload(next { bus.publish(["1", "2"]) }) == expected)
    }

    @Test func anExpressionChoosesTheQualifier() {
        let bus = SubscribedBus(scene)
        bus.subscribe(function.arn, #"{"LambdaParameters":{"Qualifier":"{% $events[0].Data.alias %}"}}"#)
        #expect(next { bus.publish([#"{"alias":"blue"}"#]) }?.function.qualifier == "blue")
    }

    @Test func aSynchronousInvocationEndsAtItsTimeLimit() {
        let bus = SubscribedBus(scene)
        bus.subscribe(
            function.arn,
            #"{"LambdaParameters":{"InvocationType":"REQUEST_RESPONSE","InvocationTimeoutSeconds":"5"}}"#,
            #"{"RetryPolicy":{"MaxRetryAttempts":0},"OnFailureConfiguration":{"Arn":"\#(scene.createQueue("dead"))"}}"#
        )
        #expect(payload(next { bus.publish(["1"]) }) == "[1]")
        scene.shard.advance(by: .seconds(10))
        #expect(scene.drain("dead").map { $0.attribute("ERROR_CODE") } == ["EXECUTION_TIMEOUT"])
    }
}
