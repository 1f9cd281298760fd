import Accounting
import Delivery
import EventModel
import Functions
import MemoryPorts
import Queues
import SansIO
import Scheduler
import Testing

@testable import Router

/// The targets of EventBridge Scheduler (spec: patterns §8.6-§8.8).
@Suite struct ScheduleTargetTests {
    private let scene = RouterScene()
    private let attributes =
        #"{"arn":"<aws.scheduler.schedule-arn>","time":"<aws.scheduler.scheduled-time>","#
        + #""id":"<aws.scheduler.execution-id>","try":<aws.scheduler.attempt-number>,"#
        + #""late":<busbar.scheduler.late-by-seconds>,"other":"<aws.scheduler>"}"#

    @Test func aQueueGetsTheInputWithItsAttributes() throws {
        let queue = scene.createQueue("q")
        scene.createSchedule("s", queue, ["Input": .string(attributes)])
        scene.shard.advance(by: RouterScene.untilOne)
        let messages = try scene.objects("q")
        let message = try #require(messages.first)
        #expect(messages.count == 1)
        #expect(message["arn"]?.string == "arn:aws:scheduler:us-east-1:111122223333:schedule/default/s")
        #expect(message["time"]?.string == "2026-01-15T13:00:00Z")
        #expect(message["id"]?.string?.utf8.count == 16)
        #expect(message["try"]?.integer == 1)
        #expect(message["late"]?.integer == 0)
        #expect(message["other"]?.string == "<aws.scheduler>")
        // It counts in the book of the default bus, which no event has entered.
        let book = scene.book(scene.bus())
        #expect(book.accepted == 0 && book.created == 1 && book.delivered == 1)
        #expect(scene.router.ledger[RouterScene.a].unwrittenBytes == 0)
    }

    @Test func withoutInputThereIsADocument() throws {
        let queue = scene.createQueue("q")
        scene.createSchedule("s", queue)
        scene.shard.advance(by: RouterScene.untilOne)
        let message = try #require(try scene.objects("q").first)
        #expect(message["source"]?.string == "aws.scheduler")
        #expect(message["detail-type"]?.string == "Scheduled Event")
        #expect(message["detail"]?.string == "{}")
        #expect(message["resources"]?.array?.first?.string == scene.schedule("s").arn)
    }

    @Test func schedulesWithTheSameTargetShareARevisionForAWhile() {
        let queue = scene.createQueue("q")
        for name in ["a", "b", "c"] { scene.createSchedule(name, queue, ["Input": .string(#""\#(name)""#)]) }
        scene.createSchedule("d", queue, ["RetryPolicy": .object(["MaximumRetryAttempts": 1])])
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.bodies("q").count == 4)
        #expect(scene.router.catalog.state.schedules.revisions.count == 2)
        scene.shard.advance(by: .seconds(600))
        #expect(scene.router.catalog.state.schedules.revisions.isEmpty)
    }

    @Test func aFunctionSeesTheNumberOfTheAttempt() throws {
        let function = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "f")
        scene.createSchedule("s", function.arn, ["Input": "<aws.scheduler.attempt-number>"])
        scene.shard.advance(by: RouterScene.untilOne)
        var payloads: [String] = []
        for outcome in [InvocationOutcome.failed(Array("{}".utf8)), .succeeded([])] {
            var found: Invocation?
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(5), wait: .seconds(20))
            _ = scene.router.functions.next(request) { found = $0 }
            scene.shard.advance(by: .seconds(4))
            let invocation = try #require(found)
            payloads.append(String(decoding: invocation.payload, as: UTF8.self))
            _ = scene.router.functions.report(outcome, of: invocation.requestID, by: "w", function: function)
            scene.shard.run()
        }
        #expect(payloads == ["1", "2"])
        #expect(scene.book(scene.bus()).waiting == 0)
    }

    @Test func aBusGetsANewEvent() throws {
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["clock"]}"#, on: scene.bus(), targets: [(queue, [:])])
        let parameters: JSONObject = ["DetailType": "Tick", "Source": "clock"]
        let members: JSONObject = ["EventBridgeParameters": .object(parameters), "Input": #"{"n": 1}"#]
        scene.createSchedule("s", scene.bus().arn, members)
        scene.shard.advance(by: RouterScene.untilOne)
        let event = try #require(try scene.objects("q").first)
        #expect(event["detail-type"]?.string == "Tick")
        #expect(event["detail"]?.object?["n"]?.integer == 1)
        #expect(event["resources"]?.array?.first?.string == scene.schedule("s").arn)
        let book = scene.book(scene.bus())
        #expect(book.accepted == 1 && book.created == 2 && book.delivered == 2)
    }

    @Test func aMissingTargetLeadsToADeadLetter() throws {
        let dead = scene.createQueue("dead")
        let missing = "arn:aws:sqs:us-east-1:111122223333:none"
        let letters: JSONObject = ["Arn": .string(dead)]
        scene.createSchedule("s", missing, ["Input": #"{"a":1}"#, "DeadLetterConfig": .object(letters)])
        scene.shard.advance(by: RouterScene.untilOne)
        let letter = try #require(scene.drain("dead").first)
        #expect(String(decoding: letter.content.body, as: UTF8.self) == #"{"a":1}"#)
        #expect(letter.attribute("ERROR_CODE") == "NO_RESOURCE")
        #expect(letter.attribute("SCHEDULE_ARN") == scene.schedule("s").arn)
        #expect(letter.attribute("TARGET_ARN") == missing)
        #expect(letter.attribute("SCHEDULED_TIME") == "2026-01-15T13:00:00Z")
        #expect(letter.attribute("EXECUTION_ID")?.utf8.count == 16)
        #expect(letter.attribute("IS_PAYLOAD_TRUNCATED") == "false")
        #expect(letter.attribute("LATE_BY_SECONDS") == "0")
        #expect(letter.attribute("RULE_ARN") == nil)
        #expect(scene.book(scene.bus()).deadLettered == 1)
    }

    @Test func aServiceElsewhereGetsTheParameters() throws {
        let services = ServiceScene()
        let stream = ServiceScene.arn("kinesis", "stream/s")
        let key: JSONObject = ["PartitionKey": "k"]
        services.scene.createSchedule("s", stream, ["KinesisParameters": .object(key), "Input": "hello"])
        services.scene.shard.advance(by: RouterScene.untilOne)
        let request = try #require(services.requests.first)
        let members = try JSONValue(parsing: request.body).object
        #expect(members?["PartitionKey"]?.string == "k")
        #expect(members?["Data"]?.string == "aGVsbG8=")
    }

    @Test func theRoleMustTrustTheScheduler() throws {
        let queue = scene.createQueue("q")
        let dead = scene.createQueue("dead")
        let letters: JSONObject = ["Arn": .string(dead)]
        let role = "arn:aws:iam::\(RouterScene.a):role/bus/sender"
        let group = scene.schedule("s").groupARN
        let trust = Declared.trust(sourceARN: group)
        let members: JSONObject = ["RoleArn": .string(role), "DeadLetterConfig": .object(letters)]
        scene.declare([Declared.role("sender", trust: trust, Declared.allow("sqs:SendMessage"))])
        #expect(fault(queue, members)?.contains("must allow AWS EventBridge Scheduler to assume the role") == true)
        let right = trust.replacing("events.amazonaws.com", with: "scheduler.amazonaws.com")
        scene.declare([Declared.role("sender", trust: right, Declared.allow("sqs:SendMessage", dead))])
        #expect(fault(queue, members) == nil)
        scene.createSchedule("s", queue, members)
        scene.shard.advance(by: RouterScene.untilOne)
        // The role may send to the dead-letter queue only.
        #expect(scene.drain("dead").first?.attribute("ERROR_CODE") == "NO_PERMISSIONS")
    }

    private func fault(_ arn: String, _ members: JSONObject = [:]) -> String? {
        do throws(TargetFault) {
            try scene.router.checkScheduleTarget(RouterScene.target(arn, members), of: scene.schedule("s"))
            return nil
        } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): return text
            }
        }
    }

    @Test func targetsAreChecked() {
        let bus = scene.bus().arn
        #expect(fault("nonsense") == "Provided Arn is not in correct format.")
        #expect(fault("arn:aws:lambda:us-east-1:111122223333:function:f") == nil)
        #expect(fault(bus)?.contains("EventBridgeParameters.DetailType") == true)
        let forged: JSONObject = ["DetailType": "T", "Source": "aws.s3"]
        #expect(fault(bus, ["EventBridgeParameters": .object(forged)])?.contains("aws.") == true)
        let own: JSONObject = ["DetailType": "T", "Source": "shop"]
        #expect(fault(bus, ["EventBridgeParameters": .object(own)]) == nil)
        // An Input is checked with examples of its attributes, because these are no JSON before they are replaced.
        let function = "arn:aws:lambda:us-east-1:111122223333:function:f"
        #expect(fault(function, ["Input": "hello"])?.contains("JSON syntax error in input for the target") == true)
        #expect(fault(function, ["Input": .string(attributes)]) == nil)
        let list: JSONObject = ["EventBridgeParameters": .object(own), "Input": "[1]"]
        #expect(fault(bus, list)?.contains("must be a JSON object") == true)
        #expect(fault(scene.createQueue("q"), ["Input": "hello"]) == nil)
        let fifo: JSONObject = ["Arn": "arn:aws:sqs:us-east-1:111122223333:q.fifo"]
        #expect(fault(bus, ["EventBridgeParameters": .object(own), "DeadLetterConfig": .object(fifo)]) != nil)
    }
}
