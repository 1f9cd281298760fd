import EventModel
import StackCalls
import StackResources
import Testing

/// The life of a resource of each type of Events, Scheduler, Pipes and SQS.
@Suite struct EventTypeLifeCycleTests {
    struct Life: CustomTestStringConvertible {
        var type: String
        /// With every property that can be removed.
        var full: String
        var plain: String
        /// Or the attribute that has it.
        var reference: String
        /// A change by hand, with `$REF` for the reference, and the property in which it shows.
        var service: StackService
        var operation: String
        var input: String
        var drift: String
        /// Whether it has a mark although its template has no tags.
        var isMarkedOtherwise = false

        var testDescription: String { type }
    }

    @Test(arguments: lives) func aResourceFollowsItsProperties(_ life: Life) throws {
        try Self.follow(life, on: TypeBench(life.type))
    }

    @Test(arguments: lives) func eachStepContinuesAfterAnyCall(_ life: Life) throws {
        try Self.interruptEachCall(from: life.full, to: life.plain, on: TypeBench(life.type))
    }

    static func follow(_ life: Life, on bench: TypeBench) throws {
        let (full, plain, recorded) = (
            try bench.spec(life.full), try bench.spec(life.plain), try bench.recorded(life.full)
        )
        #expect(try bench.read(full) == nil)
        let identity = try bench.create(full)
        let live = try bench.live(recorded)
        let reference = identity.attributes[life.reference]?.string ?? life.reference
        #expect(identity == live.identity && identity.reference == reference)
        let attributes = identity.attributes.members.map(\.key).filter { $0 != "InlinePolicies" }
        #expect(attributes.sorted() == bench.type.schema.attributes.sorted())
        let isMarked = bench.type.schema["Tags"] != nil || life.isMarkedOtherwise
        #expect(live.mark == (isMarked ? .owner(full.owner) : .impossible))
        #expect(try bench.drift(full) + bench.drift(recorded) == [])
        #expect(!"\(recorded)".contains("hush"))

        bench.scene.advance(by: .seconds(2))
        try bench.call(life.service, life.operation, life.input.replacing("$REF", with: reference))
        #expect(try bench.drift(recorded) == [life.drift])
        try bench.update(recorded, to: recorded)
        #expect(try bench.drift(full) == [], "a repair from the record keeps the secrets")

        try bench.update(recorded, to: plain)
        let updated = try bench.live(plain)
        #expect(try bench.drift(plain) == [] && updated.identity.fingerprint == identity.fingerprint)
        try bench.delete(plain)
        #expect(try bench.read(plain) == nil)
        try bench.create(plain)
        #expect(
            bench.type.schema.differences(of: updated.properties, from: try bench.live(plain).properties) == []
                && updated.tags.isEmpty,
            "removed properties have their defaults"
        )
        try bench.update(plain, to: full)
        #expect(try bench.drift(full) == [])
    }

    /// The longest step has at least `calls` calls.
    static func interruptEachCall(from first: String, to second: String, on bench: TypeBench, calls: Int = 2) throws {
        let (full, plain) = (try bench.spec(first), try bench.spec(second))
        var call = 0
        var isInterrupted = true
        func interrupt(_ step: () throws -> Void) {
            bench.scene.inject(.diesAfter, atCall: call)
            let failure = bench.failure(of: step)
            #expect(failure.isEmpty == bench.scene.hasPendingFault, "\(failure)")
            isInterrupted = isInterrupted || !failure.isEmpty
            bench.scene.clearFaults()
        }
        while isInterrupted {
            (call, isInterrupted) = (call + 1, false)
            interrupt { try bench.create(full) }
            if let live = try bench.read(full) {
                #expect(live.mark != .absent)
                try bench.update(full, to: full)
            } else {
                try bench.create(full)
            }
            var live = try bench.live(full)
            #expect(bench.type.drift(of: live, from: full) == [])
            interrupt { _ = try bench.type.update(live, from: full, to: plain, at: bench.site()) }
            try bench.update(full, to: plain)
            live = try bench.live(plain)
            #expect(bench.type.drift(of: live, from: plain) == [])
            interrupt { try bench.type.delete(live, plain, at: bench.site()) }
            if try bench.read(plain) != nil { try bench.delete(plain) }
            #expect(try bench.read(plain) == nil && bench.read(full) == nil)
        }
        #expect(call > calls)
    }

    @Test func everyTypeHasALife() {
        let services = ["Events", "Scheduler", "Pipes", "SQS"].map { "AWS::\($0)::" }
        let types = ResourceTypes.all.map(\.schema.type).filter { services.contains(where: $0.hasPrefix) }
        #expect(Set(types) == Set(Self.lives.map { "AWS::" + $0.type }))
    }

    private static let send =
        #""Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"sqs:SendMessage","Resource":"*""#
    private static let put = #""Effect":"Allow","Principal":{"AWS":444455556666},"Resource":"$EVENTS:event-bus/"#

    static let lives: [Life] = events + endpoints + schedules + queues

    private static let events: [Life] = [
        Life(
            type: "Events::EventBus",
            full: """
                {"Name":"x","Description":"!hush","KmsKeyIdentifier":"alias/aws/events","LogConfig":{"Level":"INFO"},
                 "DeadLetterConfig":{"Arn":"$QUEUE:dlq"},"Tags":[{"Key":"a","Value":"!hush"},{"Key":"b","Value":1}],
                 "Policy":{"Version":"2012-10-17","Statement":{"Sid":"s",\(put)x","Action":"events:PutEvents"}}}
                """,
            plain: #"{"Name":"x"}"#,
            reference: "x",
            service: .events,
            operation: "RemovePermission",
            input: #"{"EventBusName":"x","StatementId":"s"}"#,
            drift: "Policy"
        ),
        Life(
            type: "Events::Rule",
            full: """
                {"Name":"x","EventBusName":"$EVENTS:event-bus/bus","Description":"d","State":"DISABLED","RoleArn":"$ROLE",
                 "EventPattern":{"source":["s"],"detail":{"a":[null,1]}},"Tags":[{"Key":"a","Value":"b"}],
                 "Targets":[{"Id":"z","Arn":"$QUEUE:q","Input":"!\\"hush\\"","RetryPolicy":{"MaximumRetryAttempts":"3"}},
                  {"Id":"a","Arn":"$QUEUE:q2","DeadLetterConfig":{"Arn":"$QUEUE:dlq"},
                   "InputTransformer":{"InputPathsMap":{"s":"$.source"},"InputTemplate":"<s>"}}]}
                """,
            plain:
                #"{"Name":"x","EventBusName":"bus","EventPattern":"{\"source\":[\"t\"]}","Targets":[{"Id":"z","Arn":"$QUEUE:q"}]}"#,
            reference: "bus|x",
            service: .events,
            operation: "RemoveTargets",
            input: #"{"Rule":"x","EventBusName":"bus","Ids":["a"]}"#,
            drift: "Targets"
        ),
        Life(
            type: "Events::EventBusPolicy",
            full: """
                {"StatementId":"s","EventBusName":"bus","Action":"events:PutEvents","Principal":"*",
                 "Condition":{"Key":"aws:PrincipalOrgID","Type":"StringEquals","Value":"o-1234567890"}}
                """,
            plain:
                #"{"StatementId":"s","EventBusName":"bus","Statement":{"Sid":"other",\#(put)bus","Action":["events:PutRule"]}}"#,
            reference: "s",
            service: .events,
            operation: "PutPermission",
            input: #"{"StatementId":"s","EventBusName":"bus","Action":"events:PutEvents","Principal":"*"}"#,
            drift: "Condition"
        ),
        Life(
            type: "Events::Archive",
            full: """
                {"ArchiveName":"x","SourceArn":"$EVENTS:event-bus/bus","Description":"d","RetentionDays":"3",
                 "EventPattern":{"source":["!hush"]},"KmsKeyIdentifier":"alias/aws/events"}
                """,
            plain: #"{"ArchiveName":"x","SourceArn":"$EVENTS:event-bus/bus","KmsKeyIdentifier":""}"#,
            reference: "x",
            service: .events,
            operation: "UpdateArchive",
            input: #"{"ArchiveName":"x","RetentionDays":0}"#,
            drift: "RetentionDays"
        ),
    ]

    private static let endpoints: [Life] = [
        Life(
            type: "Events::Connection",
            full: """
                {"Name":"x","Description":"d","AuthorizationType":"API_KEY","KmsKeyIdentifier":"alias/aws/events","AuthParameters":{
                 "ApiKeyAuthParameters":{"ApiKeyName":"k","ApiKeyValue":"hush"},"InvocationHttpParameters":{
                  "HeaderParameters":[{"Key":"a","Value":"hush"},{"Key":"b","Value":"v","IsValueSecret":"false"}]}}}
                """,
            plain: """
                {"Name":"x","AuthorizationType":"BASIC","AuthParameters":{"BasicAuthParameters":{"Username":"u","Password":"p"}}}
                """,
            reference: "x",
            service: .events,
            operation: "UpdateConnection",
            input: #"{"Name":"x","AuthParameters":{"ApiKeyAuthParameters":{"ApiKeyName":"other"}}}"#,
            drift: "AuthParameters"
        ),
        Life(
            type: "Events::ApiDestination",
            full: """
                {"Name":"x","ConnectionArn":"$CONNECTION","InvocationEndpoint":"!https://example.com/hush","HttpMethod":"PUT",
                 "Description":"d","InvocationRateLimitPerSecond":5}
                """,
            plain:
                #"{"Name":"x","ConnectionArn":"$CONNECTION","InvocationEndpoint":"https://example.com","HttpMethod":"POST"}"#,
            reference: "x",
            service: .events,
            operation: "UpdateApiDestination",
            input: #"{"Name":"x","HttpMethod":"GET"}"#,
            drift: "HttpMethod"
        ),
    ]

    private static let schedules: [Life] = [
        Life(
            type: "Scheduler::Schedule",
            full: """
                {"Name":"x","GroupName":"default","Description":"d","State":"DISABLED","ScheduleExpression":"rate(1 day)",
                 "StartDate":"2090-01-01T01:00:00.25+01:00","EndDate":"2091-01-01T00:00:00",
                 "FlexibleTimeWindow":{"Mode":"FLEXIBLE","MaximumWindowInMinutes":"15"},
                 "Target":{"Arn":"$QUEUE:q","RoleArn":"$ROLE","Input":"!hush","SqsParameters":{},
                  "RetryPolicy":{"MaximumRetryAttempts":0},"DeadLetterConfig":{"Arn":"$QUEUE:dlq"}}}
                """,
            plain: """
                {"Name":"x","ScheduleExpression":"at(2090-01-01T00:00:00)","FlexibleTimeWindow":{"Mode":"OFF"},
                 "Target":{"Arn":"$QUEUE:q2","RoleArn":"$ROLE"}}
                """,
            reference: "x",
            service: .scheduler,
            operation: "UpdateSchedule",
            input: """
                {"Name":"x","Description":"d","State":"DISABLED","ScheduleExpression":"rate(1 day)","StartDate":3786912000.25,
                 "FlexibleTimeWindow":{"Mode":"FLEXIBLE","MaximumWindowInMinutes":15},
                 "Target":{"Arn":"$QUEUE:q","RoleArn":"$ROLE","Input":"hush",
                  "RetryPolicy":{"MaximumRetryAttempts":0},"DeadLetterConfig":{"Arn":"$QUEUE:dlq"}}}
                """,
            drift: "EndDate"
        ),
        Life(
            type: "Scheduler::ScheduleGroup",
            full: #"{"Name":"x","Tags":[{"Key":"a","Value":"b"}]}"#,
            plain: #"{"Name":"x"}"#,
            reference: "x",
            service: .scheduler,
            operation: "UntagResource",
            input: #"{"ResourceArn":"arn:aws:scheduler:us-east-1:111122223333:schedule-group/x","TagKeys":["a"]}"#,
            drift: "Tags"
        ),
        Life(
            type: "Pipes::Pipe",
            full: """
                {"Name":"x","RoleArn":"$ROLE","Source":"$QUEUE:q","Target":"$QUEUE:q2","Description":"d","Tags":{"a":"b"},
                 "Enrichment":"arn:aws:lambda:us-east-1:111122223333:function:f","EnrichmentParameters":{"InputTemplate":"<$.body>"},
                 "SourceParameters":{"FilterCriteria":{"Filters":[{"Pattern":"{\\"body\\":[\\"a\\"]}"}]},
                  "SqsQueueParameters":{"BatchSize":"2","MaximumBatchingWindowInSeconds":1}},
                 "TargetParameters":{"InputTemplate":"!hush","SqsQueueParameters":{"MessageGroupId":"g"}},
                 "LogConfiguration":{"IncludeExecutionData":["ALL"]},"KmsKeyIdentifier":"alias/aws/events","DesiredState":"STOPPED"}
                """,
            plain: #"{"Name":"x","RoleArn":"$ROLE","Source":"$QUEUE:q","Target":"$QUEUE:q2"}"#,
            reference: "x",
            service: .pipes,
            operation: "UpdatePipe",
            input: #"{"Name":"x","RoleArn":"$ROLE","SourceParameters":{"SqsQueueParameters":{}}}"#,
            drift: "SourceParameters"
        ),
    ]

    private static let queues: [Life] = [
        Life(
            type: "SQS::Queue",
            full: """
                {"QueueName":"x","FifoQueue":"false","DelaySeconds":"1","MaximumMessageSize":2048,"MessageRetentionPeriod":60,
                 "ReceiveMessageWaitTimeSeconds":2,"VisibilityTimeout":0,"KmsMasterKeyId":"alias/aws/sqs",
                 "KmsDataKeyReusePeriodSeconds":600,"RedrivePolicy":{"maxReceiveCount":"3","deadLetterTargetArn":"$QUEUE:dlq"},
                 "RedriveAllowPolicy":{"redrivePermission":"denyAll"},"Tags":[{"Key":"a","Value":"b"}]}
                """,
            plain: #"{"QueueName":"x"}"#,
            reference: "\(StackScene.endpoint)/111122223333/x",
            service: .sqs,
            operation: "SetQueueAttributes",
            input: #"{"QueueUrl":"$URL/x","Attributes":{"RedrivePolicy":""}}"#,
            drift: "RedrivePolicy"
        ),
        Life(
            type: "SQS::QueuePolicy",
            full: """
                {"Queues":["$URL/q","q2"],"PolicyDocument":{"Version":"2012-10-17","Statement":[{\(send)},
                 {"Sid":"s",\(send),"Condition":{"StringEquals":{"aws:SourceAccount":"!hush"}}}]}}
                """,
            plain: #"{"Queues":["$URL/q2"],"PolicyDocument":{"Statement":{"Sid":"t",\#(send)}}}"#,
            reference: "stack/Id",
            service: .sqs,
            operation: "SetQueueAttributes",
            input: #"{"QueueUrl":"$URL/q","Attributes":{"Policy":""}}"#,
            drift: "Queues"
        ),
        Life(
            type: "SQS::QueueInlinePolicy",
            full: #"{"Queue":"$URL/q","PolicyDocument":{"Statement":[{"Sid":"s",\#(send)},{"Sid":"t",\#(send)}]}}"#,
            plain: #"{"Queue":"$URL/q","PolicyDocument":{"Statement":[{\#(send)}]}}"#,
            reference: "stack/Id",
            service: .sqs,
            operation: "RemovePermission",
            input: #"{"QueueUrl":"$URL/q","Label":"t"}"#,
            drift: "PolicyDocument"
        ),
    ]
}
