import AWSWire
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Letters go to another bus or queue as the caller's own calls, and stay unless their copy is durable.
@Suite struct LetterSendingTests {
    private let scene = LetterScene()
    private var base: DenyScene { scene.base }
    private let send = "SendDeadLetters"

    @Test(arguments: ["kept:bus/b", "dead"]) func aQueueGetsTheWholeEvent(queue: String) throws {
        let letters = queue == "dead" ? ",'DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'}" : ""
        scene.failRule(target: ",'Input':'1'\(letters)")
        let event = try #require(scene.letters(in: queue).first?["event"]?.string)
        #expect(scene.refusal("TestRedrive", scene.toQueue, on: queue) == "" && scene.bodies() == [])
        #expect(try scene.call(send, scene.toQueue, on: queue)["done"] == 1)
        #expect(scene.bodies() == [event] && scene.letters(in: queue) == [])
    }

    @Test func aBusTakesOnlyWhatTheCallerCouldPutAndARuleWants() throws {
        scene.failRule()
        #expect(scene.refusal(send, scene.toBus).contains("No rule"))
        #expect(scene.refusal(send, ",'to':'\(base.arn("events", "event-bus/typo", of: "999999999999"))'") != "")
        base.putTarget(base.arn("sqs", "K"), role: nil)
        #expect(scene.refusal(send, scene.toBus + ",'source':'aws.s3'").contains("Not authorized for the source"))
        base.deny("'Action':'events:PutEvents','Resource':'*','Condition':{'StringEquals':{'events:source':'s'}}")
        #expect(scene.refusal(send, scene.toBus).contains("explicit deny"))
        base.deny(nil)
        #expect(try scene.call(send, scene.toBus)["done"] == 1)
        let end = #""time":"1970-01-01T00:16:40Z","region":"us-east-1","resources":["x"],"detail":{"card":4111.10}}"#
        #expect(scene.bodies().map { $0.hasSuffix(end) } == [true])
    }

    @Test func thePoliciesTheKeyAndTheLimitOfAQueueHold() {
        scene.failRule(detail: #"{\'a\':\'\#(String(repeating: "x", count: 2_000))\'}"#)
        scene.keys.bindQueue(to: scene.keys.key)
        for (action, resource) in [
            ("sqs:SendMessage", "*"), ("kms:GenerateDataKey", "*"),
            ("busbar:RedriveDeadLetters", base.arn("events", "rule/b/r")),
        ] {
            base.deny("'Action':'\(action)','Resource':'\(resource)'")
            #expect(scene.refusal(send, scene.toQueue).lowercased().contains(action.lowercased()))
        }
        base.deny(nil)
        base.root("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'MaximumMessageSize':'1024'}")
        #expect(scene.refusal(send, scene.toQueue).contains("1024") && scene.letters().count == 1)
    }

    @Test func aFIFOQueueGetsThemInOrder() throws {
        scene.failRule(5)
        let events = scene.letters().compactMap { $0["event"]?.string }
        base.root("sqs:CreateQueue", "'QueueName':'q.fifo','Attributes':{'FifoQueue':'true'}")
        let fields = ",'to':'\(base.arn("sqs", "q.fifo"))'"
        #expect(scene.refusal(send, fields).contains("needs a message group"))
        #expect(try scene.call(send, fields + ",'messageGroup':'g'")["done"] == 5 && scene.bodies("q.fifo") == events)
    }

    @Test func aWrongDestinationIsAnError() {
        for (fields, text) in [
            ("", "'to'"), (",'to':'K'", "must be the ARN"),
            (",'to':'\(base.arn("sqs", "kept:bus/x"))'", "must be the ARN"),
            (",'to':'\(base.arn("sqs", "dead"))'", "another"),
            (",'to':'\(base.arn("events", "event-bus/typo"))'", "does not exist"),
            (scene.toQueue + ",'source':'s'", "takes no source"),
            (scene.toBus + ",'messageGroup':'g'", "takes no message group"),
        ] { #expect(scene.refusal(send, fields, on: "dead").contains(text)) }
    }

    @Test(arguments: [false, true]) func theInputOfADeletedScheduleIsSent(toBus: Bool) throws {
        let queue = "kept:schedule-group/default"
        scene.failSchedule("once", fields: ",'ActionAfterCompletion':'DELETE'")
        base.putTarget(base.arn("sqs", "K"), role: nil)
        #expect(scene.refusal("RedriveDeadLetters", on: queue).contains("does not exist"))
        #expect(scene.refusal(send, scene.toBus, on: queue).contains("give a source"))
        #expect(
            try scene.call(send, toBus ? scene.toBus + ",'source':'s','detailType':'t'" : scene.toQueue, on: queue)[
                "done"
            ] == 1
        )
        #expect(
            scene.bodies().map { toBus ? $0.hasSuffix(#""detail":{"of":"once"}}"#) : $0 == #"{"of":"once"}"# } == [true]
        )
    }

    @Test func aThrottledPageContinuesWithItsFirstWaitingLetter() throws {
        scene.failRule(3)
        base.putTarget(base.arn("sqs", "K"), role: nil)
        let cursor = try #require(try scene.call(send, scene.toBus + ",'limit':1")["cursor"]?.string)
        base.router.isDraining = true
        let page = try scene.call(send, scene.toBus + ",'after':'\(cursor)'")
        #expect(page["wait"] != nil && page["done"] == 0 && page["isLast"] == false && page["cursor"]?.string == cursor)
        base.router.isDraining = false
        #expect(try scene.call(send, scene.toBus + ",'after':'\(cursor)'")["done"] == 2 && scene.bodies().count == 3)
    }
}
