import Authorization
import EventModel
import MemoryPorts
import Testing

/// Access to a dead-letter queue is no way around the policies of the bus and of the target.
@Suite struct DeadLetterAccessTests {
    private let scene = DenyScene()
    private var target: String { scene.arn("sqs", "late") }
    private var letters: String { "{'Effect':'Allow','Action':'*','Resource':'\(scene.arn("sqs", "dead"))'}" }
    private var sending: String { "{'Effect':'Allow','Action':'sqs:SendMessage','Resource':'\(target)'}" }

    private func policy(_ statement: String) -> String {
        "{'Version':'2012-10-17','Statement':[\(statement)]}".replacing("'", with: #"\'"#)
    }

    private func call(_ operation: String) -> JSONObject {
        var output = JSONObject()
        scene.begin("inspect:\(operation)", "'queue':'dead'", asRoot: false) {
            output = ((try? $0.get()) ?? nil) ?? [:]
        }
        scene.api.shard.advance(by: .seconds(1))
        return output
    }

    /// Makes one dead letter of a rule, and then creates its target.
    private func failRule() {
        scene.putTarget(target, role: nil)
        scene.root("events:PutEvents", #"'Entries':[{'Source':'s','DetailType':'t','Detail':'{\'card\':\'4111\'}'}]"#)
        scene.api.shard.advance(by: .seconds(1))
        scene.root("sqs:CreateQueue", "'QueueName':'late'")
    }

    private func putSchedule(_ operation: String, state: String, target: String? = nil) {
        let letters = "'DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        let target = "'Target':{\(target ?? "'Arn':'\(self.target)'"),'RoleArn':'\(scene.role)',\(letters)}"
        let timing = DenyScene.timing.replacing("1 minute", with: "1 day")
        scene.root("scheduler:\(operation)", "'Name':'s','State':'\(state)',\(timing),\(target)")
    }

    private func failSchedule(target: String? = nil) {
        putSchedule("CreateSchedule", state: "ENABLED", target: target)
        scene.api.shard.advance(by: .seconds(61))
        scene.root("sqs:CreateQueue", "'QueueName':'late'")
    }

    private func expectRefusal(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) {
        for operation in ["TestRedrive", "RedriveDeadLetters"] {
            let page = call(operation)
            let obstacle = page["groups"]?.array?.first?.object?["obstacle"]?.string ?? ""
            #expect(page["done"]?.integer == 0 && obstacle.contains(text), "\(page)", sourceLocation: sourceLocation)
        }
        #expect(scene.receive("late") == "", sourceLocation: sourceLocation)
    }

    @Test func aHiddenFieldIsInNoPartOfALetter() {
        failRule()
        #expect(JSONValue.object(call("PeekDeadLetters")).text.contains("4111"))
        let deny =
            "{'Effect':'Deny','Principal':'*','Action':'busbar:TailEvents','Resource':'\(scene.arn("events", "event-bus/default"))',"
            + "'Condition':{'StringEquals':{'busbar:Member':'detail.card'}}}"
        scene.root("events:PutPermission", "'Policy':'\(policy(deny))'")
        let letter = call("PeekDeadLetters")["letters"]?.array?.first?.object
        #expect(letter?["reason"] == "NO_RESOURCE")
        let fields = ["id", "isReceived", "message", "reason", "rule", "target", "time"]
        #expect(letter?.members.map(\.key).sorted() == fields)
    }

    @Test func aRedriveNeedsTheActionOfTheDelivery() {
        failRule()
        scene.permit(letters)
        expectRefusal("sqs:SendMessage")
        for resource in [scene.arn("events", "rule/r"), scene.arn("events", "event-bus/default"), target] {
            scene.deny("'Action':'*','Resource':'\(resource)'")
            expectRefusal("explicit deny")
        }
        scene.permit("\(letters),\(sending)")
        #expect(call("RedriveDeadLetters")["done"]?.integer == 1 && scene.receive("late").contains("4111"))
    }

    @Test func theTargetsPolicyCanDenyTheCallerButNeedNotAllowIt() {
        failRule()
        let set = { (deny: String) in
            let statements =
                "{'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sqs:SendMessage','Resource':'*'},"
                + "{'Effect':'Deny','Action':'sqs:SendMessage','Resource':'*',\(deny)}"
            scene.root("sqs:SetQueueAttributes", "'QueueUrl':'late','Attributes':{'Policy':'\(policy(statements))'}")
        }
        set("'Principal':{'AWS':'\(scene.alice)'}")
        expectRefusal("explicit deny")
        set("'Principal':'*','Condition':{'ArnNotEquals':{'aws:SourceArn':'\(scene.arn("events", "rule/r"))'}}")
        #expect(call("RedriveDeadLetters")["done"]?.integer == 1)
    }

    @Test func aRedriveDoesNotRunADisabledSchedule() {
        failSchedule()
        putSchedule("UpdateSchedule", state: "DISABLED")
        expectRefusal("the schedule is disabled")
        putSchedule("UpdateSchedule", state: "ENABLED")
        #expect(call("RedriveDeadLetters")["done"]?.integer == 1)
    }

    @Test func aUniversalTargetNeedsTheRightToPassItsRole() {
        let input = #"'Input':'{\'QueueUrl\':\'late\',\'MessageBody\':\'m\'}'"#
        failSchedule(target: "'Arn':'arn:aws:scheduler:::aws-sdk:sqs:sendMessage',\(input)")
        scene.deny("'Action':'iam:PassRole','Resource':'*'")
        expectRefusal("iam:PassRole")
        scene.deny(nil)
        #expect(call("RedriveDeadLetters")["done"]?.integer == 1)
    }
}
