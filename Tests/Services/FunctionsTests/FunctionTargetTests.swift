import Assembly
import Delivery
import EventModel
import Explain
import MemoryPorts
import Queues
import RetryControl
import Testing

@testable import Functions
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Functions as targets of rules, and invocations that callers leave to the cell.
@Suite struct FunctionTargetTests {
    private let function = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "f")

    private func scene(target: String? = nil, _ definition: JSONObject = [:]) -> RouterScene {
        let scene = RouterScene()
        let arn = target ?? function.arn
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn, definition)])
        return scene
    }

    /// Asks for an event as a worker does, and returns it if there is one within four seconds.
    private func next(_ scene: RouterScene, of function: FunctionAddress? = nil) -> Invocation? {
        var found: Invocation?
        let wait = Duration.seconds(3)
        let request = WorkerRequest(function ?? self.function, worker: "w", timeout: .seconds(5), wait: wait)
        _ = scene.parts.functions.workers.next(request) { found = $0 }
        scene.shard.advance(by: .seconds(4))
        return found
    }

    private func report(_ scene: RouterScene, _ invocation: Invocation?, error: String? = nil) {
        let outcome = error.map { InvocationOutcome.failed(Array($0.utf8)) } ?? .succeeded([])
        let id = invocation?.requestID ?? ""
        #expect(scene.parts.functions.workers.report(outcome, of: id, by: "w", function: function))
        scene.shard.run()
    }

    @Test func anEventWaitsForAWorkerAndItsSuccess() throws {
        let scene = scene()
        scene.put("shop", detail: #"{"n":1}"#)
        scene.shard.advance(by: .seconds(600))
        #expect(scene.book(scene.bus()).waiting == 1)
        // To wait costs no attempt.
        #expect(scene.book(scene.bus()).failedAttempts == 0)
        let reasons = scene.notices.compactMap { notice -> String? in
            guard case .heldBack(_, _, let failure, _) = notice else { return nil }
            return failure.message.exposed(for: .comparison)
        }
        #expect(reasons == ["No worker runs \(function.arn). Start one with `busbar function run`."])

        let first = try #require(next(scene))
        let event = try JSONValue(parsing: Array(first.payload)).object
        #expect(event?["detail"]?.object?["n"]?.integer == 1)
        #expect(first.function.arn == function.arn)
        #expect(scene.book(scene.bus()).waiting == 1)
        report(scene, first, error: #"{"errorType":"KeyError","errorMessage":"x is missing"}"#)
        #expect(scene.book(scene.bus()).failedAttempts == 1)

        // All attempts have the same id.
        let second = try #require(next(scene))
        #expect(second.requestID == first.requestID)
        report(scene, second)
        #expect(scene.book(scene.bus()).delivered == 1)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func deliveriesOfTwoCellsHaveDifferentIDs() throws {
        let ids = try ["one", "two"].map { text in
            let scene = scene()
            _ = next(scene)
            scene.put("shop", detail: #"{"n":"\#(text)"}"#)
            return try #require(next(scene)).requestID
        }
        #expect(ids[0] != ids[1])
    }

    @Test func anEventThatFailsHoldsUpNoOther() throws {
        let scene = scene()
        scene.put("shop", detail: #"{"n":"bad"}"#)
        for _ in 0..<8 {
            scene.shard.advance(by: .seconds(600))
            report(scene, next(scene), error: "{}")
        }
        var found: Invocation?
        let request = WorkerRequest(function, worker: "w", timeout: .seconds(5), wait: .seconds(20))
        _ = scene.parts.functions.workers.next(request) { found = $0 }
        scene.put("shop", detail: #"{"n":"good"}"#)
        let payload = try #require(found).payload
        #expect(String(decoding: payload, as: UTF8.self).contains("good"))
    }

    @Test func aVanishedWorkerLosesNoEvent() throws {
        let scene = scene()
        _ = next(scene)
        scene.put("shop")
        #expect(next(scene) != nil)
        scene.restart()
        #expect(scene.book(scene.bus()).recovered == 1)
        #expect(next(scene) != nil)
        // Five seconds for the function, and five for the report.
        scene.shard.advance(by: .seconds(12))
        #expect(scene.book(scene.bus()).failedAttempts == 1)
        let last = try #require(next(scene))
        report(scene, last)
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func aSuccessFromBeforeARestartCounts() throws {
        let scene = scene()
        _ = next(scene)
        scene.put("shop")
        let first = try #require(next(scene))
        scene.restart()
        // The worker reports before anybody asks for an event.
        report(scene, first)
        #expect(scene.book(scene.bus()).waiting == 1)
        #expect(next(scene) == nil)
        #expect(scene.book(scene.bus()).waiting == 0 && scene.book(scene.bus()).failedAttempts == 0)
        // Without a report, another worker gets the same request.
        scene.put("shop")
        let second = try #require(next(scene))
        scene.restart()
        #expect(next(scene)?.requestID == second.requestID && second.requestID != first.requestID)
    }

    @Test func aDeadLetterHasTheErrorOfTheFunction() throws {
        let scene = RouterScene()
        let dead = scene.createQueue("dead")
        let definition: JSONObject = [
            "RetryPolicy": .object(["MaximumRetryAttempts": 0]), "DeadLetterConfig": .object(["Arn": .string(dead)]),
            "Input": #"{"fixed":1}"#,
        ]
        let target = (function.arn + ":PROD", definition)
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [target])
        _ = next(scene)
        scene.put("shop")
        let invocation = try #require(next(scene))
        #expect(String(decoding: invocation.payload, as: UTF8.self) == #"{"fixed":1}"#)
        #expect(invocation.function.arn == function.arn + ":PROD")
        report(scene, invocation, error: #"{"errorType":"KeyError","errorMessage":"x is missing"}"#)
        let letter = try #require(scene.drain("dead").first)
        let values = letter.content.attributes.map { "\($0)" }
        #expect(values.contains { $0.contains("ERROR_FROM_TARGET") })
        #expect(values.contains { $0.contains("KeyError: x is missing") })
    }

    @Test func thePolicyDecidesWhichRulesInvoke() throws {
        let scene = scene()
        _ = next(scene)
        var permission = FunctionPermission(
            sid: "s",
            action: "lambda:InvokeFunction",
            principal: "events.amazonaws.com"
        )
        permission.sourceARN = scene.bus().ruleARN("other")
        let reference = FunctionReference(function)
        scene.parts.functions.addPermission(permission, to: reference, revision: nil) { _ in }
        scene.shard.run()
        scene.put("shop")
        #expect(scene.book(scene.bus()).dropped == 1)
        let reasons = scene.notices.compactMap { notice -> String? in
            guard case .service(let kept) = notice else { return nil }
            return kept.fields["code"]
        }
        #expect(reasons == ["NO_PERMISSIONS"])
        scene.restart()
        permission.sid = "t"
        permission.sourceARN = scene.bus().ruleARN("*")
        scene.parts.functions.addPermission(permission, to: reference, revision: nil) { _ in }
        scene.shard.run()
        _ = next(scene)
        scene.put("shop")
        #expect(next(scene) != nil)
    }

    @Test func functionsOfOtherAccountsNeedAPolicy() {
        let foreign = FunctionAddress(region: "us-east-1", account: RouterScene.b, name: "f")
        let scene = scene(target: foreign.arn)
        scene.put("shop")
        #expect(scene.book(scene.bus()).dropped == 1)
        var permission = FunctionPermission(
            sid: "s",
            action: "lambda:InvokeFunction",
            principal: "events.amazonaws.com"
        )
        permission.sourceAccount = "\(RouterScene.a)"
        scene.parts.functions.addPermission(permission, to: FunctionReference(foreign), revision: nil) { _ in }
        scene.shard.run()
        _ = next(scene, of: foreign)
        scene.put("shop")
        #expect(next(scene, of: foreign) != nil)
    }

    @Test func acceptedInvocationsSurviveARestart() throws {
        let scene = RouterScene()
        var isAccepted = false
        let reference = FunctionReference(function, qualifier: "PROD")
        scene.parts.functions.accept(Array("7".utf8), for: reference) { result in
            isAccepted = (try? result.get()) != nil
        }
        scene.shard.run()
        #expect(!isAccepted)
        scene.parts.functions.ensureFunction(function) { _ in }
        scene.shard.run()
        scene.parts.functions.accept(Array("7".utf8), for: reference) { result in
            isAccepted = (try? result.get()) != nil
        }
        scene.shard.run()
        #expect(isAccepted)
        scene.restart()
        let invocation = try #require(next(scene))
        #expect(invocation.function.arn == function.arn + ":PROD")
        #expect(Array(invocation.payload) == Array("7".utf8))
        report(scene, invocation)
        #expect(scene.book(scene.bus()).waiting == 0)
        // The target revision stays for further invocations, and goes with the function.
        let key = try #require(scene.parts.functions.function(function)?.invocations)
        #expect(scene.router.catalog.state.revision(key) != nil)
        scene.parts.functions.deleteFunction(function) { _ in }
        scene.shard.run()
        #expect(scene.parts.functions.function(function) == nil)
        #expect(scene.router.catalog.state.revision(key) == nil)
    }

    @Test func aWalkTellsWhetherAWorkerRuns() throws {
        let scene = scene()
        let event = try HypotheticalEvent(
            Array(#"{"source":"shop","detail-type":"order","detail":{}}"#.utf8),
            from: RouterScene.a,
            region: "us-east-1",
            now: scene.shard.now
        )
        let caller = "arn:aws:iam::\(RouterScene.a):root"
        let outcome = {
            let walk = scene.parts.explainer.simulate(event, by: caller, of: RouterScene.a, to: scene.bus())
            return walk.next.first?.next.first?.outcome
        }
        #expect(outcome() == .waiting)
        _ = next(scene)
        #expect(outcome() == .delivered)
    }

    @Test(
        arguments: [
            ("f", "arn:aws:lambda:r:111122223333:function:f"), ("f:1", "arn:aws:lambda:r:111122223333:function:f:1"),
            ("function:f", "arn:aws:lambda:r:111122223333:function:f"),
            ("444455556666:function:f:$LATEST", "arn:aws:lambda:r:444455556666:function:f:$LATEST"),
            ("444455556666:f", "arn:aws:lambda:r:444455556666:function:f"),
            ("arn:aws:lambda:s:444455556666:function:f", "arn:aws:lambda:s:444455556666:function:f"),
            ("arn:aws:sqs:s:444455556666:f", nil), ("a b", nil), ("", nil), ("f:", nil), ("f:1:2", nil),
            ("arn:aws:lambda:a/b:444455556666:function:f", nil),
        ] as [(String, String?)]
    )
    func namesAreRead(text: String, arn: String?) {
        #expect(FunctionReference(text, region: "r", account: RouterScene.a)?.arn == arn)
    }
}
