import Assembly
import EventModel
import MemoryPorts
import Testing

@testable import Functions
@testable import Router
@testable import RouterTestSupport

/// Functions as targets of schedules.
@Suite struct ScheduledFunctionTests {
    private let scene = RouterScene()

    @Test func aFunctionSeesTheNumberOfTheAttempt() throws {
        let function = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "f")
        scene.createSchedule("s", function.arn, ["Input": "<aws.scheduler.attempt-number>"])
        scene.shard.advance(by: RouterScene.untilOne)
        var payloads: [String] = []
        for outcome in [InvocationOutcome.failed(Array("{}".utf8)), .succeeded([])] {
            var found: Invocation?
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(5), wait: .seconds(20))
            _ = scene.parts.functions.workers.next(request) { found = $0 }
            scene.shard.advance(by: .seconds(4))
            let invocation = try #require(found)
            payloads.append(String(decoding: invocation.payload, as: UTF8.self))
            _ = scene.parts.functions.workers.report(outcome, of: invocation.requestID, by: "w", function: function)
            scene.shard.run()
        }
        #expect(payloads == ["1", "2"])
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func theInputMustBeJSON() {
        let function = "arn:aws:lambda:us-east-1:111122223333:function:f"
        #expect(scene.scheduleFault(function) == nil)
        #expect(scene.scheduleFault(function, ["Input": "[<aws.scheduler.attempt-number>]"]) == nil)
        let fault = scene.scheduleFault(function, ["Input": "hello"])
        #expect(fault?.contains("JSON syntax error in input for the target") == true)
    }
}
