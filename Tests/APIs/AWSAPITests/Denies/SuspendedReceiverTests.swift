import Assembly
import Authorization
import EventModel
import Explain
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import Simulation
import Testing

/// What another account has aimed at a suspended one waits, wherever the two are hosted.
@Suite struct SuspendedReceiverTests {
    private struct Scene {
        let base: PlacementScene
        var role: String { "arn:aws:iam::\(base.caller):role/r" }
        var queue: String { base.arn("sqs", "K") }

        init(_ placement: PlacementScene.Placement) throws {
            base = try PlacementScene(placement)
            try base.open()
            let services = "{'Service':['pipes.amazonaws.com','scheduler.amazonaws.com']}"
            let trust = PlacementScene.quoted("{'Effect':'Allow','Action':'sts:AssumeRole','Principal':\(services)}")
            try call("iam:CreateRole", "'RoleName':'r','AssumeRolePolicyDocument':\(trust)")
            let all = PlacementScene.quoted("{'Effect':'Allow','Action':'*','Resource':'*'}")
            try call("iam:PutRolePolicy", "'RoleName':'r','PolicyName':'p','PolicyDocument':\(all)")
        }

        func call(_ name: String, _ fields: String) throws { try base.root(name, fields, of: base.caller) }

        func wait(_ seconds: Int) { base.world.run(for: .seconds(seconds)) }

        func suspend() {
            base.cell(of: base.owner).router.suspend(base.owner, reason: "unpaid") { #expect($0 == .success(true)) }
            wait(1)
        }

        func resume() {
            base.cell(of: base.owner).router.resume(base.owner) { #expect($0 == .success(true)) }
            wait(20)
        }

        /// The messages in the queue `K` of an account.
        func count(of account: AccountID) throws -> Int {
            let fields = "'QueueUrl':'K','MaxNumberOfMessages':10"
            return try base.root("sqs:ReceiveMessage", fields, of: account)["Messages"]?.array?.count ?? 0
        }
    }

    private static let placements: [PlacementScene.Placement] = [.oneCell, .twoCells]

    @Test(arguments: placements) func aPipeLeavesItsMessagesInTheirQueue(placement: PlacementScene.Placement) throws {
        let scene = try Scene(placement)
        let letters = scene.base.arn("sqs", "K", of: scene.base.caller)
        let redrive = #"{\'deadLetterTargetArn\':\'\#(letters)\',\'maxReceiveCount\':3}"#
        try scene.call(
            "sqs:CreateQueue",
            "'QueueName':'in','Attributes':{'VisibilityTimeout':'5','RedrivePolicy':'\(redrive)'}"
        )
        let source = scene.base.arn("sqs", "in", of: scene.base.caller)
        try scene.call(
            "pipes:CreatePipe",
            "'Name':'p','RoleArn':'\(scene.role)','Source':'\(source)','Target':'\(scene.queue)'"
        )
        scene.wait(5)
        scene.suspend()
        try scene.call("sqs:SendMessage", "'QueueUrl':'in','MessageBody':'x'")
        scene.wait(60)
        #expect(try scene.count(of: scene.base.caller) == 0)
        scene.resume()
        #expect(try scene.count(of: scene.base.owner) == 1)
    }

    @Test(arguments: placements) func aUniversalTargetUsesNoAttempt(placement: PlacementScene.Placement) throws {
        let scene = try Scene(placement)
        scene.suspend()
        let input = #"{\'QueueUrl\':\'http://busbar/\#(scene.base.owner)/K\',\'MessageBody\':\'x\'}"#
        let letters = "'DeadLetterConfig':{'Arn':'\(scene.base.arn("sqs", "K", of: scene.base.caller))'}"
        let target =
            "'Arn':'arn:aws:scheduler:::aws-sdk:sqs:sendMessage','RoleArn':'\(scene.role)','Input':'\(input)',"
            + "'RetryPolicy':{'MaximumRetryAttempts':0},\(letters)"
        let time = CivilTime(scene.base.cell(0).router.now + .seconds(5)).iso8601.prefix(19)
        let timing = "'ScheduleExpression':'at(\(time))','FlexibleTimeWindow':{'Mode':'OFF'}"
        try scene.call("scheduler:CreateSchedule", "'Name':'s',\(timing),'Target':{\(target)}")
        scene.wait(60)
        #expect(try scene.count(of: scene.base.caller) == 0)
        scene.resume()
        #expect(try scene.count(of: scene.base.owner) == 1)
    }

    @Test(arguments: placements) func aRunningMoveTaskKeepsTheRest(placement: PlacementScene.Placement) throws {
        let scene = try Scene(placement)
        for _ in 0..<8 { try scene.call("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'x'") }
        let source = "'SourceArn':'\(scene.base.arn("sqs", "K", of: scene.base.caller))'"
        try scene.call(
            "sqs:StartMessageMoveTask",
            "\(source),'DestinationArn':'\(scene.queue)','MaxNumberOfMessagesPerSecond':1"
        )
        scene.suspend()
        scene.wait(30)
        let tasks = try scene.base.root("sqs:ListMessageMoveTasks", source, of: scene.base.caller)
        let task = try #require(tasks["Results"]?.array?.first?.object)
        #expect(task["Status"] == "FAILED" && task["FailureReason"]?.string?.contains("is suspended") == true)
        let kept = try scene.count(of: scene.base.caller)
        scene.resume()
        #expect(kept >= 6)
        #expect(try kept + scene.count(of: scene.base.owner) == 8)
    }

    @Test(arguments: placements) func policyQuestionsNameTheSuspension(placement: PlacementScene.Placement) throws {
        let scene = try Scene(placement)
        let (owner, caller) = (scene.base.owner, scene.base.caller)
        func verdicts() throws -> [AccessVerdict] {
            var found: [AccessVerdict] = []
            for (principal, action, resource) in [
                (owner, "sqs:SendMessage", scene.queue), (caller, "sqs:SendMessage", scene.queue),
                (caller, "events:PutEvents", scene.base.arn("events", "event-bus/b")),
                (owner, "events:PutEvents", scene.base.arn("events", "event-bus/default", of: caller)),
            ] {
                let question = AccessQuestion(principal: "\(principal)", action: action, resource: resource)
                try scene.base.cell(of: principal).parts.explainer.explain(question) { found.append($0.verdict) }
                scene.wait(4)
            }
            return found
        }
        #expect(try verdicts() == Array(repeating: .allowed, count: 4))
        scene.suspend()
        #expect(try verdicts() == Array(repeating: .denied("Account \(owner) is suspended."), count: 4))
    }
}
