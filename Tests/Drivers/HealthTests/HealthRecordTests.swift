import AWSWire
import Delivery
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

@testable import RouterTestSupport

@Suite struct HealthRecordTests {
    private let health = HealthScene(listens: false)
    private let kept = "'queue':'kept:bus/default'"

    @Test func aTargetThatWorksHasNoRecord() throws {
        health.put(3)
        health.wait(120)
        #expect(try health.summary() == [] && health.rows() == [])
    }

    @Test func aFailureOutlastsARestartAndEndsWithTheBacklog() throws {
        health.script.always(Script.unavailable)
        health.put(40)
        let first = try #require(try health.targets().first)
        #expect(first["state"] == "failing" && first["waiting"]?.integer == 40 && first["id"] == "t0")
        #expect(first["failure"]?.object?["code"] == "ERROR_FROM_TARGET" && first["oldest"] == first["since"])
        health.wait(30)
        health.scene.restart()
        #expect(try health.summary() == ["failing 40 []"])
        #expect(try health.targets().first?["since"] == first["since"])

        health.script.always(.delivered)
        health.wait(700)
        #expect(try health.summary() == [] && health.rows() == [])
    }

    @Test func aShortFailureIsNotStored() throws {
        health.script.always(Script.unavailable)
        health.put()
        health.script.always(.delivered)
        for _ in 0..<30 {
            health.wait(1)
            #expect(health.rows() == [])
        }
        #expect(try health.summary() == [])
    }

    @Test func aRecordIsWrittenForChangesOfStateAndNotForEvents() throws {
        health.script.always(Script.refused)
        var writes: Set<UInt64> = []
        for _ in 0..<240 {
            health.put()
            health.wait(1)
            writes.formUnion(health.rows())
        }
        #expect(try health.summary() == ["failing 0 [240]"] && writes.count == 2)
        health.scene.restart()
        health.wait(1)
        #expect(try health.summary() == ["failing 0 [240]"], "the letters are counted again")
    }

    @Test func aTargetThatRefusesEveryOtherEventIsWrittenTwiceAMinute() throws {
        var writes: Set<UInt64> = []
        for number in 0..<60 {
            health.script.always(number.isMultiple(of: 2) ? Script.refused : .delivered)
            health.put()
            health.wait(2)
            writes.formUnion(health.rows())
        }
        #expect(try health.summary() == ["letters 0 [30]"] && (1...4).contains(writes.count))
    }

    @Test func theLettersOfEachTargetFollowRedrivesAndPurges() throws {
        health.route("s", #"{"source":["news"]}"#, to: HealthScene.hook)
        health.script.always(Script.refused)
        health.put(3)
        health.put(2, source: "news")
        #expect(try health.summary() == ["failing 0 [3]", "failing 0 [2]"])
        try health.call("inspect:PurgeDeadLetters", "\(kept),'rule':'r','limit':1")
        health.wait(2)
        #expect(try health.summary() == ["failing 0 [2]", "failing 0 [2]"])

        health.script.always(.delivered)
        try health.call("inspect:RedriveDeadLetters", "\(kept),'rule':'r','limit':1")
        health.wait(3)
        #expect(try health.summary() == ["failing 0 [2]", "letters 0 [1]"], "the worst comes first")
        try health.call("inspect:RedriveDeadLetters", kept)
        #expect(try health.summary() == [])
        health.wait(5)
        #expect(health.rows() == [])
    }

    @Test(arguments: [false, true]) func lettersFromBeforeAnUpgradeAreFound(hasQueue: Bool) throws {
        let queue = health.scene.createQueue("dead")
        if hasQueue { health.route("r", to: HealthScene.hook, ["DeadLetterConfig": .object(["Arn": .string(queue)])]) }
        health.scene.router.context.observer = nil
        health.script.always(Script.refused)
        health.put(250)
        #expect(try health.summary() == [])
        // This fsyncs the letters, so that no delivery is repeated.
        health.scene.createQueue("other")
        health.scene.router.stop()
        health.wait(1_000)
        health.scene.restart()
        health.wait(2)
        let found = try health.summary()
        #expect(found == ["letters 0 [250]"])
        let letters = try health.targets().first?["letters"]?.array?.first?.object
        #expect(letters?["queue"]?.string == (hasQueue ? queue : health.queue("kept:bus/default")))
        #expect(letters?["oldest"]?.integer != nil && letters?["expires"] == nil)
    }

    @Test func aCrashRightAfterALetterKeepsItsFailure() throws {
        health.script.always(Script.refused)
        health.put(7)
        health.scene.createQueue("other")
        #expect(health.rows() == [])
        health.scene.restart()
        let failure = try health.targets().first?["failure"]?.object
        #expect(try health.summary() == ["failing 0 [7]"] && failure?["code"] == "INVALID_PARAMETER")
        #expect(failure?["message"]?.string?.contains("secret") == false)
    }

    @Test func aPipeWhoseBatchHasFailedDoesNotRecoverWithItsQueue() throws {
        let source = health.scene.createQueue("source")
        let role = "'RoleArn':'arn:aws:iam::\(HealthScene.account):role/r'"
        try health.call(
            "pipes:CreatePipe",
            "'Name':'p','Source':'\(source)','Target':'\(health.queue("missing"))',\(role)"
        )
        try health.call("sqs:SendMessage", "'QueueUrl':'source','MessageBody':'m'")
        health.wait(28)
        try health.call("sqs:DeleteQueue", "'QueueUrl':'source'")
        health.scene.restart()
        health.wait(70)
        health.scene.createQueue("source")
        health.wait(70)
        #expect(try health.summary() == ["failing 0 []"])
        health.scene.createQueue("missing")
        try health.call("sqs:SendMessage", "'QueueUrl':'source','MessageBody':'m'")
        health.wait(5)
        #expect(try health.summary() == [])
    }

    @Test func aDeadLetterQueueThatItsConsumerEmptiesLeavesNoLetters() throws {
        let queue = health.scene.createQueue("dead")
        health.route("r", to: HealthScene.hook, ["DeadLetterConfig": .object(["Arn": .string(queue)])])
        health.script.always(Script.refused)
        health.put(2)
        health.script.always(.delivered)
        health.put()
        #expect(try health.summary() == ["letters 0 [2]"])
        try health.call("sqs:PurgeQueue", "'QueueUrl':'dead'")
        #expect(try health.summary() == [])
    }

    @Test func aCorrectedTargetShowsWhatWaitsForItsFormerDefinition() throws {
        // Otherwise its retries would become letters.
        try health.call("inspect:SetLetterKeeping", "'enabled':false")
        health.script.outcome = { arn, _ in arn == HealthScene.hook ? Script.unavailable : .delivered }
        health.put(5)
        health.route("r", to: HealthScene.hook + "2")
        health.put()
        for _ in 0..<2 {
            let target = try #require(try health.targets("'target':'\(HealthScene.hook)'").first)
            let problem = try health.call("inspect:GetMap")["problems"]?.array?.first?.object
            #expect(problem?["target"]?.string == HealthScene.hook)
            #expect(target["state"] == "failing" && target["target"]?.string == HealthScene.hook + "2")
            #expect(
                target["former"] == .array([.object(["target": .string(HealthScene.hook), "waiting": .integer(5)])])
            )
            health.wait(30)
            health.scene.restart()
        }
    }

    @Test func aRemovedTargetIsShownOnlyWhileItHasLetters() throws {
        health.script.always(Script.refused)
        health.put()
        try health.call("events:RemoveTargets", "'Rule':'r','Ids':['t0']")
        health.wait(61)
        #expect(try health.summary() == ["letters 0 [1]"])
        try health.call("inspect:PurgeDeadLetters", kept)
        #expect(try health.summary() == [])
    }

    @Test func aFailureWithNothingLeftIsShownForADay() throws {
        health.script.always(Script.refused)
        health.put()
        try health.call("inspect:PurgeDeadLetters", kept)
        health.wait(86_000)
        #expect(try health.summary() == ["failing 0 []"])
        health.wait(600)
        #expect(try health.summary() == [] && health.rows() == [])
    }

    @Test func aFunctionWithoutAWorkerFailsOnceThatLasts() throws {
        health.route("r", to: "arn:aws:lambda:us-east-1:\(HealthScene.account):function:f")
        health.put(2)
        health.wait(5)
        health.scene.restart()
        health.wait(30)
        #expect(try health.summary() == ["failing 2 []"])
    }

    @Test func aScheduleHasARecord() throws {
        let target = "'Arn':'\(health.queue("missing"))','RoleArn':'arn:aws:iam::\(HealthScene.account):role/r'"
        try health.call(
            "scheduler:CreateSchedule",
            "'Name':'s','ScheduleExpression':'rate(1 hour)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':{\(target)}"
        )
        health.wait(3_700)
        let letters = try health.summary()
        health.scene.restart()
        try health.call("inspect:PurgeDeadLetters", "'queue':'kept:schedule-group/default','limit':1")
        health.wait(5)
        #expect(try letters == ["failing 0 [2]"] && health.summary() == ["failing 0 [1]"])
        #expect(try health.targets().first?["kind"] == "schedule")
    }

    @Test func aScheduleWithAnotherRoleDoesNotHideOneThatFails() throws {
        let role = { (name: String) in "arn:aws:iam::\(HealthScene.account):role/\(name)" }
        func put(_ operation: String, _ name: String, as roleName: String) throws {
            let target = "'Arn':'\(health.queue("notices"))','RoleArn':'\(role(roleName))'"
            let timing = "'ScheduleExpression':'rate(1 minute)','FlexibleTimeWindow':{'Mode':'OFF'}"
            try health.call("scheduler:\(operation)", "'Name':'\(name)',\(timing),'Target':{\(target)}")
            health.wait(3)
        }
        let deny =
            "{'Statement':{'Effect':'Deny','Principal':{'AWS':'\(role("bad"))'},'Action':'sqs:SendMessage','Resource':'*'}}"
        let policy = deny.replacing("'", with: #"\'"#)
        try health.call("sqs:SetQueueAttributes", "'QueueUrl':'notices','Attributes':{'Policy':'\(policy)'}")
        try put("CreateSchedule", "broken", as: "bad")
        try put("CreateSchedule", "sound", as: "good")
        health.wait(90)
        health.scene.restart()
        health.wait(60)
        let shown = try health.targets().first
        #expect(shown?["state"] == "failing" && shown?["schedule"]?.string?.hasSuffix("/default/broken") == true)
        #expect(health.scene.drain("notices").count == 3)
        try put("UpdateSchedule", "broken", as: "good")
        health.wait(61)
        #expect(try health.targets().first?["state"] == "letters")
    }

    @Test func aPipeHasARecordUntilItIsDeleted() throws {
        let source = health.scene.createQueue("source")
        let role = "'RoleArn':'arn:aws:iam::\(HealthScene.account):role/r'"
        try health.call(
            "pipes:CreatePipe",
            "'Name':'p','Source':'\(source)','Target':'\(health.queue("missing"))',\(role)"
        )
        try health.call("sqs:SendMessage", "'QueueUrl':'source','MessageBody':'m'")
        health.wait(28)
        health.scene.restart()
        #expect(try health.summary() == ["failing 1 []"] && health.targets().first?["kind"] == "pipe")
        #expect(try health.call("inspect:ListPollers")["pollers"]?.array?.first?.object?["state"] == "failing")
        try health.call("pipes:DeletePipe", "'Name':'p'")
        health.wait(5)
        #expect(try health.summary() == [])
    }

    @Test func theLargestNamesAndErrorsMakeABoundedRecordAndNotice() throws {
        health.listen()
        let error = String(repeating: "\u{1}é\u{301}\"", count: 4_000)
        health.script.always(.failed(DeliveryFailure(code: "ERROR_FROM_TARGET", message: error, isRetryable: false)))
        let arn = HealthScene.hook + String(repeating: "x", count: 1_600 - HealthScene.hook.count)
        health.route(String(repeating: "r", count: 64), #"{"source":["big"]}"#, to: arn)
        health.put(source: "big", detail: #"{"text":"\#(String(repeating: "x", count: 240_000))"}"#)
        health.wait(30)
        let sizes = try health.notices().map { JSONValue.object($0).bytes.count }
        #expect(sizes.count == 2 && sizes.allSatisfy { $0 < 4_096 })
        try health.call("inspect:PurgeDeadLetters", kept)
        health.wait(5)
        health.scene.restart()
        let shown = try #require(try health.targets().first)
        #expect(shown["state"] == "failing" && shown["target"]?.string == arn)
        #expect(shown["failure"]?.object?["message"]?.string?.utf8.count ?? .max <= 1_024)
    }

    @Test func aStoreThatFailsDelaysTheRecord() throws {
        health.script.always(Script.unavailable)
        health.put()
        health.wait(5)
        health.scene.store.faults.isFailing = true
        health.wait(30)
        health.scene.store.faults.isFailing = false
        #expect(try health.summary() == ["failing 1 []"] && health.rows() == [])
        health.wait(61)
        #expect(health.rows().count == 1)
    }

    @Test func theListHasPagesAndRefusesBadInput() throws {
        for number in 0..<4 { health.route("r\(number)", to: HealthScene.hook) }
        health.script.always(Script.refused)
        health.put()
        let first = try health.call("inspect:ListTargetHealth", "'limit':3")
        let rest = try health.call("inspect:ListTargetHealth", "'after':'\(first["cursor"]?.string ?? "")'")
        let rules = [first, rest].flatMap { $0["targets"]?.array ?? [] }.compactMap { $0.object?["rule"]?.string }
        #expect(Set(rules).count == 5 && rules.count == 5 && first["total"]?.integer == 5 && rest["cursor"] == nil)
        #expect(try health.targets("'rule':'\(health.scene.bus().ruleARN("r2"))'").count == 1)
        for fields in ["'rule':'r2'", "'after':'-1'", "'after':'x'", "'limit':0", "'rules':'x'"] {
            #expect(throws: AWSError.self, "\(fields)") { try health.targets(fields) }
        }
    }
}
