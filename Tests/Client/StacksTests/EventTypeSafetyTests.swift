import EventModel
import StackCalls
import StackResources
import Testing

/// What the types of Events, Scheduler, Pipes and SQS leave alone, and what they do not lose.
@Suite struct EventTypeSafetyTests {
    private func rule(_ targets: [String], source: String = "s", bus: String = "default", tags: String = "") -> String {
        let list = targets.map { #"{"Id":"\#($0.prefix(1))","Arn":"$QUEUE:\#($0.dropFirst(2))"}"# }.joined(
            separator: ","
        )
        return
            #"{"Name":"r","EventBusName":"\#(bus)","EventPattern":{"source":["\#(source)"]},"Targets":[\#(list)],"Tags":[\#(tags)]}"#
    }

    private func targetIDs(_ bench: TypeBench) throws -> [String] {
        let targets = try bench.call(.events, "ListTargetsByRule", #"{"Rule":"r"}"#)["Targets"]?.array ?? []
        return targets.compactMap { $0.object?["Id"]?.string }
    }

    @Test func whatExistsIsNotTakenOver() throws {
        let rules = try TypeBench("Events::Rule")
        try rules.call(.events, "PutRule", #"{"Name":"r","ScheduleExpression":"rate(1 day)"}"#)
        let spec = try rules.spec(rule(["a:q"]))
        let before = try rules.live(spec)
        #expect(rules.failure { try rules.create(spec) } == "conflict: The rule r exists already.")
        #expect(try rules.live(spec) == before && before.mark == .absent)

        let queues = try TypeBench("SQS::Queue", scene: rules.scene)
        let queue = try queues.spec(#"{"QueueName":"q"}"#)
        #expect(queues.failure { try queues.create(queue) } == "conflict: The queue q exists already.")
        #expect(try queues.live(queue).mark == .absent)
    }

    @Test func targetsAndTagsOfOthersStay() throws {
        let bench = try TypeBench("Events::Rule")
        let first = try bench.spec(rule(["a:q"], tags: #"{"Key":"own","Value":"1"}"#))
        let (second, colliding) = (try bench.spec(rule(["b:q"])), try bench.spec(rule(["b:q", "x:q"])))
        try bench.create(first)
        try bench.call(.events, "PutTargets", #"{"Rule":"r","Targets":[{"Id":"x","Arn":"$QUEUE:q2"}]}"#)
        try bench.call(
            .events,
            "TagResource",
            #"{"ResourceARN":"$EVENTS:rule/r","Tags":[{"Key":"other","Value":"2"}]}"#
        )
        #expect(try bench.drift(first) == [])
        try bench.update(first, to: second)
        #expect(try bench.live(second).tags.map(\.key) == ["other"])
        #expect(
            bench.failure { try bench.update(second, to: colliding) }.hasPrefix("conflict: The rule has a target x ")
        )
        try bench.update(colliding, to: second)
        #expect(bench.failure { try bench.delete(second) }.hasSuffix("has not added: x."))
        #expect(try targetIDs(bench) == ["b", "x"])
    }

    @Test func anUpdateOfARuleLosesNoEvent() throws {
        let bench = try TypeBench("Events::Rule")
        let (old, new) = (try bench.spec(rule(["a:q"], source: "old")), try bench.spec(rule(["b:q2"], source: "new")))
        try bench.create(old)
        var states: Set<String> = []
        bench.scene.fault = { _ in
            let pattern = try? bench.call(.events, "DescribeRule", #"{"Name":"r"}"#)["EventPattern"]?.string
            states.insert(
                ((try? targetIDs(bench)) ?? []).joined() + (pattern?.contains("old") == true ? " old" : " new")
            )
            return nil
        }
        try bench.update(old, to: new)
        #expect(try bench.drift(new) == [] && states == ["a old", "ab old", "ab new", "b new"])
        bench.scene.clearFaults()
    }

    @Test func aFullRuleExchangesItsTargets() throws {
        let bench = try TypeBench("Events::Rule")
        let old = try bench.spec(rule(["a:q", "b:q2", "c:c", "d:d", "e:e"]))
        let new = try bench.spec(rule(["f:q", "g:g", "c:c", "d:d", "e:e"]))
        try bench.create(old)
        try bench.update(old, to: new, acceptsGaps: true)
        #expect(try targetIDs(bench) == ["c", "d", "e", "f", "g"])
        let excess = try bench.spec(rule(["f:q", "g:g", "c:c", "d:d", "e:e", "h:h"]))
        #expect(bench.failure { try bench.update(new, to: excess) }.contains("LimitExceededException"))
    }

    @Test func aFailedEntryFailsTheCall() throws {
        final class Failing: AWSCaller {
            let inner: any AWSCaller
            init(_ inner: any AWSCaller) { self.inner = inner }

            func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
                -> JSONObject
            {
                guard operation == "PutTargets" else { return try inner.call(service, operation, input) }
                let entry: JSONObject = ["TargetId": "a", "ErrorCode": "Code", "ErrorMessage": "why"]
                return ["FailedEntryCount": 1, "FailedEntries": .array([.object(entry)])]
            }
        }
        let bench = try TypeBench("Events::Rule")
        var site = bench.scene.site()
        site.caller = Failing(site.caller)
        let failure = bench.failure { _ = try bench.type.create(try bench.spec(rule(["a:q"])), at: site) }
        #expect(failure == "uncertain: Code: PutTargets failed for a: why")
    }

    @Test func aRuleOnTheBusOfAnotherAccountNeedsNoTags() throws {
        let bench = try TypeBench("Events::Rule")
        let bus = "arn:aws:events:us-east-1:444455556666:event-bus/default"
        let actions = ["PutRule", "DescribeRule", "DeleteRule", "PutTargets", "RemoveTargets", "ListTargetsByRule"]
        let policy = """
            {"Statement":[{"Sid":"s","Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":\(actions.map { "events:" + $0 }),
             "Resource":"arn:aws:events:us-east-1:444455556666:rule/*"}]}
            """
        try bench.scene.call(.events, "PutPermission", ["Policy": .string(policy)], as: StackScene.second)
        let (old, new) = (try bench.spec(rule([], bus: bus)), try bench.spec(rule([], source: "new", bus: bus)))
        let identity = try bench.create(old)
        try bench.update(old, to: new)
        let live = try bench.live(new)
        #expect(live.mark == .impossible && live.identity == identity && bench.type.drift(of: live, from: new) == [])
        try bench.delete(new)
        #expect(try bench.read(new) == nil)
    }

    @Test func statementsOfOthersStay() throws {
        let bench = try TypeBench("SQS::QueuePolicy")
        func policy(_ sids: String...) throws -> ResourceSpec {
            let list = sids.map {
                #"{"Sid":"\#($0)","Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}"#
            }
            return try bench.spec(
                #"{"Queues":["$URL/q"],"PolicyDocument":{"Statement":[\#(list.joined(separator: ","))]}}"#
            )
        }
        func sids() throws -> [String] {
            let live = try bench.read(ResourceSpec(owner: "", properties: ["Queues": .array(["q"])]))
            return live?.properties["PolicyDocument"]?.object?["Statement"]?.array?.compactMap {
                $0.object?["Sid"]?.string
            } ?? []
        }
        let grant = #"{"QueueUrl":"$URL/q","Label":"other","AWSAccountIds":["444455556666"],"Actions":["SendMessage"]}"#
        try bench.call(.sqs, "AddPermission", grant)
        #expect(try bench.read(policy("a")) == nil && bench.read(policy("other")) != nil)
        try bench.create(policy("a"))
        try bench.update(policy("a"), to: policy("b"))
        #expect(bench.failure { try bench.update(policy("b"), to: policy("b", "other")) }.hasPrefix("conflict"))
        try bench.update(policy("b", "other"), to: policy("b"))
        #expect(try sids() == ["other", "b"] && bench.drift(policy("b")) == [])
        try bench.delete(policy("b", "other"))
        #expect(try sids() == ["other"])
    }

    @Test func aBusKeepsTheStatementsAndRulesOfOthers() throws {
        let bench = try TypeBench("Events::EventBus")
        let statement = #"{"Sid":"own","Effect":"Allow","Principal":"*","Action":"events:PutEvents","Resource":"*"}"#
        let (first, second) = (
            try bench.spec(#"{"Name":"x","Policy":{"Statement":[\#(statement)]}}"#), try bench.spec(#"{"Name":"x"}"#)
        )
        try bench.create(first)
        let grants = try TypeBench("Events::EventBusPolicy", scene: bench.scene)
        let grant = try grants.spec(
            #"{"EventBusName":"x","StatementId":"s","Action":"events:PutEvents","Principal":444455556666}"#
        )
        try grants.create(grant)
        #expect(try bench.drift(first) == [])
        try bench.update(first, to: second)
        #expect(try bench.drift(first) + bench.drift(second) + grants.drift(grant) == ["Policy"])
        try bench.call(.events, "PutRule", #"{"Name":"r","EventBusName":"x","EventPattern":"{\"a\":[1]}"}"#)
        #expect(bench.failure { try bench.delete(second) }.contains("since it has rules"))
    }

    @Test func aGroupWithSchedulesStays() throws {
        let groups = try TypeBench("Scheduler::ScheduleGroup")
        let schedules = try TypeBench("Scheduler::Schedule", scene: groups.scene)
        let group = try groups.spec(#"{"Name":"g"}"#)
        let schedule = try schedules.spec(
            """
            {"Name":"s","GroupName":"g","ScheduleExpression":"rate(1 day)","State":"DISABLED","FlexibleTimeWindow":{"Mode":"OFF"},
             "Target":{"Arn":"$QUEUE:q","RoleArn":"$ROLE"}}
            """
        )
        try groups.create(group)
        let first = try schedules.create(schedule)
        #expect(
            groups.failure { try groups.delete(group) }.hasPrefix("conflict: The group still has schedules, such as s.")
        )
        try schedules.delete(schedule)
        groups.scene.advance(by: .seconds(1))
        #expect(try schedules.create(schedule).fingerprint != first.fingerprint)
    }

    @Test func contentsAreAllMessagesAndAnyArchive() throws {
        let bench = try TypeBench("SQS::Queue")
        let live = try bench.live(bench.spec(#"{"QueueName":"q"}"#))
        #expect(try bench.type.contents(of: live, at: bench.scene.site()) == nil)
        for delay in [0, 0, 60] {
            try bench.call(.sqs, "SendMessage", #"{"QueueUrl":"q","MessageBody":"m","DelaySeconds":\#(delay)}"#)
        }
        try bench.call(.sqs, "ReceiveMessage", #"{"QueueUrl":"q"}"#)
        #expect(try bench.type.contents(of: live, at: bench.scene.site()) == "3 messages")

        let archives = try TypeBench("Events::Archive", scene: bench.scene)
        let archive = try archives.spec(#"{"ArchiveName":"a","SourceArn":"$EVENTS:event-bus/bus"}"#)
        try archives.create(archive)
        #expect(
            try archives.type.contents(of: archives.live(archive), at: bench.scene.site())
                == "an archive of 0 or more events"
        )
    }

    @Test func aFIFOQueueReturnsToItsDefaults() throws {
        let bench = try TypeBench("SQS::Queue")
        let plain = try bench.spec(#"{"QueueName":"x.fifo","FifoQueue":true}"#)
        let full = try bench.spec(
            """
            {"QueueName":"x.fifo","FifoQueue":true,"ContentBasedDeduplication":true,"DeduplicationScope":"messageGroup",
             "FifoThroughputLimit":"perMessageGroupId","SqsManagedSseEnabled":false}
            """
        )
        try bench.create(full)
        #expect(try bench.drift(full) == [] && bench.drift(plain).count == 4)
        try bench.update(full, to: plain)
        #expect(try bench.drift(plain) == [])
    }

    @Test func aPipeThatCannotStartFails() throws {
        let bench = try TypeBench("Pipes::Pipe")
        let spec = try bench.spec(#"{"Name":"p","RoleArn":"$ROLE","Source":"$QUEUE:late","Target":"$QUEUE:q"}"#)
        #expect(bench.failure { try bench.create(spec) }.hasPrefix("conflict: CREATE_FAILED: "))
        #expect(try bench.drift(spec) == ["CurrentState"])
        try bench.call(.sqs, "CreateQueue", #"{"QueueName":"late"}"#)
        try bench.update(spec, to: spec)
        #expect(try bench.live(spec).identity.attributes["CurrentState"] == "RUNNING")
    }

    @Test func aLostSecretIsNotDroppedSilently() throws {
        let bench = try TypeBench("Events::Rule")
        let text =
            #"{"Name":"r","ScheduleExpression":"rate(1 day)","Targets":[{"Id":"a","Arn":"$QUEUE:q","Input":"!1"}]}"#
        let empty = try bench.spec(rule([]))
        try bench.create(empty)
        #expect(
            bench.failure { try bench.update(empty, to: bench.recorded(text)) }.contains("Targets had a secret value")
        )
        #expect(try bench.drift(empty) == [] && targetIDs(bench) == [])
    }
}
