import Accounting
import Delivery
import EventModel
import MemoryPorts
import Queues
import SansIO
import Scheduler
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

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

    @Test func aMissingBusLeadsToADeadLetter() {
        let letters: JSONObject = ["Arn": .string(scene.createQueue("dead"))]
        let parameters: JSONObject = ["DetailType": "Tick", "Source": "clock"]
        let members: JSONObject = ["EventBridgeParameters": .object(parameters), "DeadLetterConfig": .object(letters)]
        scene.createSchedule("s", scene.bus("gone").arn, members)
        scene.shard.advance(by: RouterScene.untilOne)
        #expect(scene.drain("dead").map { $0.attribute("ERROR_CODE") } == ["ResourceNotFoundException"])
    }

    @Test func aMissingTargetLeadsToADeadLetter() throws {
        let dead = scene.createQueue("dead")
        let missing = "arn:aws:sqs:us-east-1:111122223333:none"
        let letters: JSONObject = ["Arn": .string(dead)]
        scene.createSchedule("s", missing, ["Input": "ping", "DeadLetterConfig": .object(letters)])
        scene.shard.advance(by: RouterScene.untilOne)
        let letter = try #require(scene.drain("dead").first)
        #expect(
            String(decoding: letter.content.body, as: UTF8.self)
                == #"{"MessageBody":"ping","QueueUrl":"/111122223333/none"}"#
        )
        #expect(letter.attribute("ERROR_CODE") == "AWS.SimpleQueueService.NonExistentQueue")
        #expect(letter.attribute("RETRY_ATTEMPTS") == "0")
        #expect(letter.attribute("SCHEDULE_ARN") == scene.schedule("s").arn)
        #expect(letter.attribute("TARGET_ARN") == "arn:aws:scheduler:::aws-sdk:sqs:sendMessage")
        #expect(letter.attribute("SCHEDULED_TIME") == "2026-01-15T13:00:00Z")
        #expect(letter.attribute("EXECUTION_ID")?.utf8.count == 16)
        #expect(letter.attribute("IS_PAYLOAD_TRUNCATED") == "false")
        #expect(letter.attribute("LATE_BY_SECONDS") == "0")
        #expect(letter.attribute("RULE_ARN") == nil)
        #expect(scene.book(scene.bus()).deadLettered == 1)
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
        #expect(
            scene.scheduleFault(queue, members)?.contains("must allow AWS EventBridge Scheduler to assume the role")
                == true
        )
        let right = trust.replacing("events.amazonaws.com", with: "scheduler.amazonaws.com")
        scene.declare([Declared.role("sender", trust: right, Declared.allow("sqs:SendMessage", dead))])
        #expect(scene.scheduleFault(queue, members) == nil)
        scene.createSchedule("s", queue, members)
        scene.shard.advance(by: RouterScene.untilOne)
        // The role may send to the dead-letter queue only.
        #expect(scene.drain("dead").first?.attribute("ERROR_CODE") == "NO_PERMISSIONS")
    }

    @Test func targetsAreChecked() {
        let bus = scene.bus().arn
        #expect(scene.scheduleFault("nonsense") == "Provided Arn is not in correct format.")
        #expect(scene.scheduleFault(bus)?.contains("EventBridgeParameters.DetailType") == true)
        let forged: JSONObject = ["DetailType": "T", "Source": "aws.s3"]
        #expect(scene.scheduleFault(bus, ["EventBridgeParameters": .object(forged)])?.contains("aws.") == true)
        let own: JSONObject = ["DetailType": "T", "Source": "shop"]
        #expect(scene.scheduleFault(bus, ["EventBridgeParameters": .object(own)]) == nil)
        // An Input is checked with examples of its attributes, because these are no JSON before they are replaced.
        #expect(scene.scheduleFault(bus, ["EventBridgeParameters": .object(own), "Input": .string(attributes)]) == nil)
        let list: JSONObject = ["EventBridgeParameters": .object(own), "Input": "[1]"]
        #expect(scene.scheduleFault(bus, list)?.contains("must be a JSON object") == true)
        #expect(scene.scheduleFault(scene.createQueue("q"), ["Input": "hello"]) == nil)
        let fifo: JSONObject = ["Arn": "arn:aws:sqs:us-east-1:111122223333:q.fifo"]
        #expect(
            scene.scheduleFault(bus, ["EventBridgeParameters": .object(own), "DeadLetterConfig": .object(fifo)]) != nil
        )
    }

    @Test(arguments: [
        ("sns", "t", "sns:publish", #"{"Message":"x","TopicArn":"@"}"#),
        ("lambda", "function:f", "lambda:invoke", #"{"FunctionName":"@","InvocationType":"Event","Payload":"x"}"#),
        ("states", "stateMachine:m", "sfn:startExecution", #"{"Input":"x","StateMachineArn":"@"}"#),
        ("kinesis", "stream/s", "kinesis:putRecord", #"{"Data":"x","StreamName":"s"}"#),
        ("firehose", "deliverystream/s", "firehose:putRecord", #"{"DeliveryStreamName":"s","Record":{"Data":"x"}}"#),
        ("events", "event-bus/b", "eventbridge:putEvents", #"{"Entries":[{"Detail":"x","EventBusName":"@"}]}"#),
    ])
    func deadLettersShowTheRequest(service: String, resource: String, operation: String, body: String) throws {
        let arn = "arn:aws:\(service):us-east-1:111122223333:\(resource)"
        let request = try #require(TemplatedRequest(Target(key: 1, id: "", arn: arn, definition: [:]), payload: [0x78]))
        #expect(request.targetARN == "arn:aws:scheduler:::aws-sdk:\(operation)")
        #expect(JSONValue.object(request.fields).text == body.replacing("@", with: arn))
    }
}
