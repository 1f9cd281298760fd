import EventModel
import StackCalls
import StackResources
import StackTemplates
import TemplateTree
import Testing

@Suite struct SchemaCheckTests {
    private func schema(_ type: String) throws -> ResourceSchema {
        try #require(ResourceTypes.named("AWS::" + type)).schema
    }

    @Test func scalarsAreConvertedAndUnknownPartsPass() throws {
        let given =
            #"{"QueueName":7,"FifoQueue":"True","DelaySeconds":"30","RedrivePolicy":"{\"a\":1}","KmsMasterKeyId":null}"#
        let findings = try schema("SQS::Queue").check(TypeBench.value(given))
        #expect(
            findings.properties.json?.text
                == #"{"QueueName":"7","FifoQueue":true,"DelaySeconds":30,"RedrivePolicy":{"a":1}}"#
        )
        let unknown = try schema("Events::Rule").check(
            TypeBench.value(#"{"Targets":["?",{"Id":"a","Arn":"?"}],"State":"?"}"#)
        )
        #expect(try findings.errors + unknown.errors + schema("SQS::Queue").check(StackValue(.null)).errors == [])
    }

    @Test func unsupportedAndIneffectivePropertiesAreListedWithTheirLines() throws {
        var rule = try TypeBench.value(#"{"State":"ENABLED","Targets":[{"Id":"a","Arn":"?","BatchParameters":{}}]}"#)
        let target = try #require(rule["Targets"]?.list?.first).setting(
            "EcsParameters",
            to: StackValue(line: 7, .unknown)
        )
        rule = rule.setting("Targets", to: StackValue(line: 2, .list([target]))).setting(
            "RoleArn",
            to: StackValue("r", line: 9)
        )
        let findings = try schema("Events::Rule").check(rule)
        #expect(
            (findings.unsupported + findings.notes).map { "\($0.line) \($0.path)" } == [
                "7 Targets.EcsParameters", "9 RoleArn",
            ]
        )
        #expect(findings.properties["Targets"]?.list?.first?.members?.map(\.key) == ["Id", "Arn"])
    }

    @Test func aPatternOrADocumentInASecretTextIsSecretAsAWhole() throws {
        let rule = try schema("Events::Rule").check(TypeBench.value(#"{"EventPattern":{"a":["!x",null]}}"#)).properties
        let queue = try schema("SQS::Queue").check(TypeBench.value(#"{"RedrivePolicy":"!{\"x\":1}"}"#)).properties
        #expect(
            TypeBench.redacted(rule) == ["EventPattern": .null] && TypeBench.redacted(queue) == ["RedrivePolicy": .null]
        )
        #expect(queue.json?.text == #"{"RedrivePolicy":{"x":1}}"#)
    }

    @Test func patternsAreComparedStrictly() throws {
        let rule = try schema("Events::Rule")
        let patterns = [
            #"{"a":[1],"b":[null]}"#, #"{"b":[null],"a":[1]}"#, #"{"a":["1"],"b":[null]}"#, #"{"a":[1],"b":[2]}"#,
        ]
        let rules: [JSONObject] = try patterns.map { ["EventPattern": try JSONValue(parsing: $0)] }
        #expect(rules.map { rule.differences(of: $0, from: rules[0]).count } == [0, 0, 1, 1])
    }

    @Test func theTagsOfAStackYieldToThoseOfAResource() throws {
        let tags = [EventModel.Tag(key: "a", value: "stack"), EventModel.Tag(key: "b", value: "stack")]
        let pipe = try schema("Pipes::Pipe").adding(tags, to: TypeBench.value(#"{"Tags":{"a":"own"}}"#))
        let queue = try schema("SQS::Queue").adding([tags[0]], to: StackValue(.null))
        #expect(pipe.json?.text == #"{"Tags":{"a":"own","b":"stack"}}"#)
        #expect(queue.json?.text == #"{"Tags":[{"Key":"a","Value":"stack"}]}"#)
    }

    @Test func generatedNamesFitTheirTypes() throws {
        let long = String(repeating: "x", count: 255)
        for type in ResourceTypes.all {
            let name = type.generatedName(
                stack: long,
                logicalID: long,
                suffix: "ABCDEFGHIJKL",
                properties: StackValue(.null)
            )
            #expect(name?.count == type.schema.naming.map { min($0.maximumLength, 524) })
        }
        let queue = try #require(ResourceTypes.named("AWS::SQS::Queue"))
        let fifo = try TypeBench.value(#"{"FifoQueue":true}"#)
        #expect(queue.generatedName(stack: "s", logicalID: "Q", suffix: "AB", properties: fifo) == "s-Q-AB.fifo")
        #expect(queue.generatedName(stack: "s", logicalID: long, suffix: "AB", properties: fifo)?.count == 80)
    }

    @Test func pagesAreFollowedUntilOneRepeats() throws {
        final class Pages: AWSCaller {
            var tokens = ["a", "b", ""]

            func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
                -> JSONObject
            {
                ["Items": .array([input["Marker"] ?? "first"]), "NextMarker": .string(tokens.removeFirst())]
            }
        }
        let pages = Pages()
        #expect(try pages.list(.kms, "List", items: "Items", paging: .nextMarker) == ["first", "a", "b"])
        pages.tokens = ["a", "b", "a"]
        #expect(throws: CallFailure.self) { try pages.list(.kms, "List", items: "Items", paging: .nextMarker) }
    }

    @Test func mistakesAreRefusedBeforeAnyCall() throws {
        let scene = try StackScene()
        for line in Self.mistakes.split(separator: "\n") {
            let parts = line.split(separator: " | ").map(String.init)
            let type = try #require(ResourceTypes.named("AWS::" + parts[0]))
            let findings = type.schema.check(try TypeBench.value(parts[1]))
            var errors = findings.errors
            do { if errors.isEmpty { _ = try type.prepare(findings.properties, at: scene.site()) } } catch {
                errors = error.errors
            }
            #expect(
                errors.count == 1 && errors[0].message.contains(parts[2]) && !errors[0].message.contains("hush"),
                "\(line): \(errors)"
            )
        }
        #expect(scene.callCount == 0)
    }

    private static let rule = #"Events::Rule | {"ScheduleExpression":"rate(1 day)","Targets":[{"Id":"a""#
    private static let pipe = #"Pipes::Pipe | {"RoleArn":"?","Source""#
    private static let schedule = #"Scheduler::Schedule | {"ScheduleExpression":"?","FlexibleTimeWindow""#

    private static let mistakes = #"""
        SQS::Queue | [] | Properties: expected an object
        SQS::Queue | {"VisibilityTimout":1} | Did you mean VisibilityTimeout?
        SQS::Queue | {"DelaySeconds":"!hush"} | DelaySeconds: expected a whole number
        SQS::Queue | {"DelaySeconds":901} | from 0 to 900
        SQS::Queue | {"RedrivePolicy":"!{hush"} | RedrivePolicy is not JSON
        SQS::Queue | {"RedrivePolicy":{"deadLetterTargetArn":"?"}} | maxReceiveCount
        SQS::Queue | {"RedrivePolicy":{"deadLetterTarget":"","maxReceiveCount":""}} | must have exactly
        SQS::Queue | {"KmsMasterKeyId":{}} | KmsMasterKeyId: expected
        SQS::Queue | {"KmsMasterKeyId":[]} | KmsMasterKeyId: expected
        SQS::Queue | {"QueueName":"!hush"} | cannot be a secret
        SQS::Queue | {"QueueName":""} | 1 to 80 characters
        SQS::Queue | {"QueueName":"a.fifo"} | must end in .fifo
        SQS::Queue | {"ContentBasedDeduplication":true} | needs FifoQueue
        SQS::Queue | {"SqsManagedSseEnabled":true,"KmsMasterKeyId":"?"} | cannot have both
        SQS::Queue | {"Tags":[{"Key":"busbar:stack","Value":"x"}]} | set by the stack itself
        SQS::Queue | {"Tags":[{"Key":"a"},{"Key":"a"}]} | the same key
        SQS::QueuePolicy | {"Queues":["$QUEUE:q"],"PolicyDocument":"?"} | the URL of a queue
        SQS::QueuePolicy | {"Queues":["?"],"PolicyDocument":{"Statement":[]}} | needs a Statement
        SQS::QueuePolicy | {"Queues":["?"],"PolicyDocument":{"Statement":{"Principal":"!hush"}}} | needs a Sid
        Events::EventBus | {"Name":"default"} | always exists
        Events::EventBusPolicy | {"StatementId":"s"} | needs either
        Events::EventBusPolicy | {"StatementId":"s","Statement":"?","Principal":"*"} | no effect beside
        Events::EventBusPolicy | {"StatementId":"a b","Statement":"?"} | StatementId must have
        Events::Archive | {} | needs the property SourceArn
        Events::Connection | {"AuthorizationType":"BASIC","AuthParameters":{}} | needs BasicAuthParameters
        Events::Rule | {"State":"!hush"} | must be one of
        \#(rule),"Arn":"?","InputTransformer":{"InputTemplate":"{% $total(1) %}"}}]} | no function $total at position 4
        \#(rule),"Arn":"?","InputTransformer":{"InputTemplate":"{% 1 %}","InputPathsMap":{"a":"$.a"}}}]} | takes no InputPathsMap
        Events::Rule | {} | needs EventPattern or ScheduleExpression
        Events::Rule | {"EventPattern":{"source":"a"}} | Event pattern is not valid
        Events::Rule | {"ScheduleExpression":"rate(1 days)"} | ScheduleExpression is not valid
        Events::Rule | {"ScheduleExpression":"rate(1 day)","EventBusName":"b"} | ScheduleExpression is not valid
        \#(rule),"Arn":"arn:aws:ecs:us-east-1:111122223333:cluster/c"}]} | does not support ecs
        \#(rule),"Arn":"$URL/q"}]} | must be an ARN
        \#(rule),"Arn":"$QUEUE:q","KinesisParameters":{"PartitionKeyPath":"$.id"}}]} | does not apply
        \#(rule),"Arn":"?","Input":"1","InputPath":"$"}]} | only one of
        \#(rule),"Arn":"?"},{"Id":"a","Arn":"?"}]} | the same Id
        \#(pipe):"arn:aws:kinesis:us-east-1:111122223333:stream/s","Target":"?"} | does not support kinesis
        \#(pipe):"?","Target":"arn:aws:states:us-east-1:111122223333:stateMachine:m"} | FIRE_AND_FORGET
        \#(pipe):"?","Target":"?","LogConfiguration":{"Level":"INFO"}} | needs CloudwatchLogsLogDestination
        \#(schedule):{"Mode":"FLEXIBLE"},"Target":"?"} | MaximumWindowInMinutes is needed
        \#(schedule):"?","Target":"?","StartDate":"tomorrow"} | StartDate must be a time
        \#(schedule):"?","Target":{"RoleArn":"?","Arn":"arn:aws:scheduler:::aws-sdk:ec2:stopInstances"}} | does not support ec2
        """#
}
