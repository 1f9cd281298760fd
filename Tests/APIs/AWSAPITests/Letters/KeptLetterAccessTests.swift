import AWSWire
import EventModel
import MemoryPorts
import SansIO
import Testing

/// Kept letters are as closed as the bus, schedule or function that they come from.
@Suite struct KeptLetterAccessTests {
    private let scene = LetterScene()
    private var base: DenyScene { scene.base }

    private func expectClosed(_ text: String, on queue: String = "kept:bus/b") {
        for name in LetterScene.operations { #expect(scene.refusal(name, on: queue).contains(text), "\(name)") }
    }

    @Test func accessToQueuesDoesNotOpenThem() throws {
        scene.failRule()
        #expect(try scene.listed() == ["kept:bus/b"] && scene.listed("queues") == [])
        #expect(scene.refusal("PeekMessages").contains("Name a queue"))
        base.permit("{'Effect':'Allow','Action':['sqs:*','busbar:*Letter*','busbar:TestRedrive'],'Resource':'*'}")
        expectClosed("busbar:TailEvents")
        expectClosed("lambda:GetFunction", on: "kept:function/f")
        #expect(try scene.listed() == [] && scene.letters().count == 1)
    }

    @Test func aReaderRemovesNothing() throws {
        scene.failRule()
        base.permit("{'Effect':'Allow','Action':['busbar:*','sqs:ReceiveMessage'],'Resource':'*'}")
        #expect(try scene.call("PeekDeadLetters")["letters"]?.text.contains("4111") == true)
        for name in ["Purge", "Redrive", "Send"] {
            #expect(scene.refusal("\(name)DeadLetters").contains("sqs:DeleteMessage"))
        }
    }

    @Test func anotherAccountCannotNameThem() {
        expectClosed("your account", on: base.arn("sqs", "kept:bus/default", of: "444455556666"))
    }

    @Test func deletingABusDoesNotOpenItsLetters() throws {
        scene.failRule()
        base.deny("'Action':'events:Create*','Resource':'*'")
        base.setPolicy(ofBus: "b", "'Effect':'Deny','Principal':{'AWS':'\(base.alice)'},'Action':'busbar:TailEvents'")
        expectClosed("explicit deny")
        base.root("events:DeleteArchive", "'ArchiveName':'a'")
        base.root("events:RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['t']")
        base.root("events:DeleteRule", "'Name':'r','EventBusName':'b'")
        base.root("events:DeleteEventBus", "'Name':'b'")
        expectClosed("events:CreateEventBus")
        base.deny(nil)
        #expect(try scene.call("SendDeadLetters", scene.toQueue)["done"] == 1)
    }

    @Test(arguments: ["kept:bus/b", "dead"]) func aHiddenFieldIsNeitherExportedNorSent(queue: String) throws {
        scene.failRule(target: queue == "dead" ? ",'DeadLetterConfig':{'Arn':'\(base.arn("sqs", "dead"))'}" : "")
        let hiding = "'Action':'busbar:TailEvents','Condition':{'StringEquals':{'busbar:Member':'detail.card'}}"
        base.deny("\(hiding),'Resource':'*'")
        #expect(scene.refusal("SendDeadLetters", scene.toQueue, on: queue).contains("busbar:Member"))
        base.deny(nil)
        base.setPolicy(ofBus: "b", "'Effect':'Deny','Principal':{'AWS':'\(base.alice)'},\(hiding)")
        #expect(try scene.call("PeekDeadLetters", on: queue)["letters"]?.text.contains("card") == false)
        for (name, fields) in [("ExportDeadLetters", ""), ("SendDeadLetters", scene.toQueue)] {
            let page = try scene.call(name, fields, on: queue)
            #expect(page["withheld"] == 1 && page["letters"] == nil && scene.bodies() == [])
        }
    }

    @Test func theKeyIsUsedInTheScopeOfTheBus() {
        scene.keys.bindBus(to: scene.keys.key)
        scene.failRule()
        let scope = "'kms:EncryptionContext:aws:events:event-bus:arn':'\(base.arn("events", "event-bus/b"))'"
        base.deny("'Action':'kms:Decrypt','Resource':'*','Condition':{'StringEquals':{\(scope)}}")
        for name in ["Peek", "Export", "Redrive", "Send"] {
            #expect(scene.refusal("\(name)DeadLetters", name == "Send" ? scene.toQueue : "").contains("kms:Decrypt"))
        }
        #expect(scene.letters().count == 1)
    }

    @Test(arguments: [false, true]) func eachScheduleDecidesForItsLetters(byKey: Bool) throws {
        for name in ["open", "secret"] {
            scene.failSchedule(name, fields: byKey ? ",'KmsKeyArn':'\(scene.keys.key)'" : "")
        }
        let (queue, secret) = (try #require(try scene.listed().first), base.arn("scheduler", "schedule/default/secret"))
        let scope = "'Condition':{'StringEquals':{'kms:EncryptionContext:aws:scheduler:schedule:arn':'\(secret)'}}"
        base.deny(
            byKey
                ? "'Action':'kms:Decrypt','Resource':'*',\(scope)"
                : "'Action':'scheduler:GetSchedule','Resource':'\(secret)'"
        )
        for name in ["GetDeadLetterCauses", "PeekDeadLetters", "PurgeDeadLetters"] {
            let text = JSONValue.object(try scene.call(name, on: queue)).text
            #expect(text.contains("open") && !text.contains("secret") && text.contains(#""withheld":1"#))
        }
        #expect(scene.letters(in: queue).map { $0["rule"]?.string } == [secret])
    }
}
