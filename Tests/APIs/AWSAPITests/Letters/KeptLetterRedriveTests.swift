import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

@Suite struct KeptLetterRedriveTests {
    private let scene = LetterScene()
    private var base: DenyScene { scene.base }

    @Test func aMissingDeadLetterQueueIsNamedAndIsNoObstacle() throws {
        #expect(try scene.call("RedriveDeadLetters")["isLast"] == true)
        scene.failRule(target: ",'InputPath':'$.detail','DeadLetterConfig':{'Arn':'\(base.arn("sqs", "gone"))'}")
        #expect(scene.letters().first?["deadLetterQueueError"]?.string?.hasSuffix("gone does not exist") == true)
        #expect(try scene.call("RedriveDeadLetters")["done"] == 1 && scene.letters().count == 1)
        base.root("sqs:CreateQueue", "'QueueName':'late'")
        #expect(try scene.call("RedriveDeadLetters")["done"] == 1 && scene.listed() == [])
        #expect(scene.bodies("late") == [#"{"card":4111.10}"#])
    }

    @Test func aScheduleRunsAgain() throws {
        scene.failSchedule("s")
        base.root("sqs:CreateQueue", "'QueueName':'late'")
        #expect(try scene.call("RedriveDeadLetters", on: "kept:schedule-group/default")["done"] == 1)
        #expect(scene.bodies("late") == [#"{"of":"s"}"#])
    }

    @Test func anInvocationOutlivesItsFunction() throws {
        let (queue, function) = ("kept:function/f", base.arn("lambda", "function:f"))
        base.root("lambda:Invoke", "'FunctionName':'f:live','InvocationType':'Event','Payload':'[7, 8]'")
        base.root("lambda:DeleteFunction", "'FunctionName':'f'")
        scene.keys.pass(seconds: 22_500)
        let letter = try #require(scene.letters(in: queue).first)
        #expect(letter["rule"]?.string == function && letter["payload"] == "[7, 8]" && letter["event"] == nil)
        #expect(scene.refusal("RedriveDeadLetters", on: queue).contains("does not exist"))
        base.root("lambda:ReceiveInvocation", DenyScene.worker)
        base.deny("'Action':'lambda:InvokeFunction','Resource':'\(function):live'")
        #expect(scene.refusal("RedriveDeadLetters", on: queue).contains("explicit deny"))
        base.deny(nil)
        base.root("inspect:SetLetterKeeping", "'enabled':false")
        #expect(scene.refusal("RedriveDeadLetters", on: queue).contains("not kept now"))
        base.root("inspect:SetLetterKeeping", "'enabled':true")
        #expect(try scene.call("RedriveDeadLetters", on: queue)["done"] == 1 && scene.letters(in: queue) == [])
        let invocation = try base.responseText("lambda:ReceiveInvocation", DenyScene.worker)
        #expect(invocation.contains("[7, 8]") && invocation.contains("f:live"))
    }

    @Test func aFilterTakesWholeNamesAndLists() throws {
        scene.failSchedule("one")
        scene.failSchedule("two")
        scene.failSchedule("three")
        let purge = { (rule: String) in
            base.root("inspect:PurgeDeadLetters", "'queue':'kept:schedule-group/default','rule':\(rule)")["done"]
        }
        #expect(purge("'default'") == 0 && purge("['schedule']") == 0)
        #expect(base.error("inspect:PurgeDeadLetters", "'queue':'kept:bus/default','rule':[]").contains("rule"))
        #expect(purge("['one','default/three']") == 2)
        #expect(scene.letters(in: "kept:schedule-group/default").count == 1)
    }

    @Test func anAccountSetsAndRemovesARetention() throws {
        scene.failRule()
        for wrong in [-1, 59, 3_651 * 86_400] {
            #expect(base.error("inspect:SetLetterKeeping", "'retentionSeconds':\(wrong)").contains("must be from"))
        }
        let state = base.root("inspect:SetLetterKeeping", "'retentionSeconds':600")
        #expect(state["retentionSeconds"] == 600 && state["ownRetentionSeconds"] == 600 && state["enabled"] == true)
        #expect(base.root("inspect:SetLetterKeeping", "'retentionSeconds':0")["retentionSeconds"] == nil)
        scene.keys.pass(seconds: 700)
        #expect(scene.letters().count == 1)
        base.root("inspect:SetLetterKeeping", "'retentionSeconds':600")
        scene.keys.pass(seconds: 70)
        #expect(scene.letters() == [])
    }

    @Test func anAccountOptsOutAndIn() throws {
        scene.failRule()
        #expect(base.error("inspect:SetLetterKeeping", "").contains("Give enabled"))
        let state = base.root("inspect:SetLetterKeeping", "'enabled':false")
        #expect(state["enabled"] == false && state["disabledBy"] == "account" && state["bytes"] != 0)
        #expect(state["retentionSeconds"] == nil && state == base.root("inspect:GetLetterKeeping", ""))
        scene.failRule()
        #expect(scene.refusal("RedriveDeadLetters").contains("no dead-letter queue") && scene.letters().count == 1)
        #expect(base.root("inspect:SetLetterKeeping", "'enabled':true")["enabled"] == true)
        scene.failRule()
        #expect(scene.letters().count == 2)
        #expect(
            DenyScene(isStrict: true).root("inspect:SetLetterKeeping", "'enabled':true")["disabledBy"]
                == "strictCompatibility"
        )
    }
}
