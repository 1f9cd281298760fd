import EventModel
import StackCalls
import StackResources
import TestSupport
import Testing

/// The life of a resource of each type of IAM, Lambda, Logs and KMS.
@Suite struct IAMLambdaLogsAndKMSLifeCycleTests {
    typealias Life = EventTypeLifeCycleTests.Life

    @Test(arguments: iam + lambda + logs + kms) func aResourceFollowsItsProperties(_ life: Life) throws {
        var bench = try TypeBench.furnished(life.type)
        if life.service == .iam, life.drift == "PolicyDocument" {
            // Only its recorded identity makes a changed inline policy the stack's.
            let spec = try bench.spec(life.full)
            bench.someIdentity = try bench.create(spec)
            try bench.delete(spec)
        }
        try EventTypeLifeCycleTests.follow(Self.withKeys(life, on: bench), on: bench)
    }

    @Test(arguments: interrupted) func eachStepContinuesAfterAnyCall(_ given: Life) throws {
        let bench = try TypeBench.furnished(given.type)
        let life = try Self.withKeys(given, on: bench)
        try EventTypeLifeCycleTests.interruptEachCall(from: life.full, to: life.plain, on: bench, calls: 1)
    }

    /// Nothing about them can change.
    @Test(arguments: [
        ["Lambda::Version", #"{"FunctionName":"f","Description":"d"}"#],
        ["Logs::LogStream", #"{"LogGroupName":"g","LogStreamName":"x"}"#],
    ])
    func aFixedResourceContinuesAfterAnyCall(_ row: [String]) throws {
        let bench = try TypeBench.furnished(row[0])
        try EventTypeLifeCycleTests.interruptEachCall(from: row[1], to: row[1], on: bench, calls: 1)
    }

    /// The types with the most calls, and those that only a search finds again. A long run has all.
    private static let interrupted: [Life] = (iam + lambda + logs + kms).filter {
        TestScale.isLong
            || ["IAM::Role", "Lambda::Function", "Lambda::EventSourceMapping", "KMS::Key"].contains($0.type)
    }

    private static func withKeys(_ given: Life, on bench: TypeBench) throws -> Life {
        var life = given
        for name in ["$KEY1", "$KEY2"] where (life.full + life.plain).contains(name) {
            let arn = try bench.newKey()
            life.full = life.full.replacing(name, with: arn)
            life.plain = life.plain.replacing(name, with: arn)
            life.input = life.input.replacing(name, with: arn)
        }
        return life
    }

    private static let send = TypeBench.allowing("sqs:SendMessage")
    private static let publish = TypeBench.allowing("events:PutEvents")
    private static let guarded = """
        {"Statement":[{"Effect":"Allow","Action":"sqs:*","Resource":"*","Condition":{"StringLike":{"aws:userid":"!hush"}}}]}
        """
    private static let managed = "arn:aws:iam::aws:policy/AmazonSQSFullAccess"
    private static let tags = #""Tags":[{"Key":"a","Value":"b"}]"#
    private static let policies = """
        "Policies":[{"PolicyName":"z","PolicyDocument":\(guarded)},{"PolicyName":"a","PolicyDocument":\(send)}],
        "ManagedPolicyArns":["arn:aws:iam::aws:policy/service-role/AWSLambdaBasicExecutionRole","\(managed)"]
        """

    private static func inline(_ noun: String, of name: String) -> Life {
        Life(
            type: "IAM::\(noun)Policy",
            full: #"{"PolicyName":"x","\#(noun)Name":"\#(name)","PolicyDocument":\#(send)}"#,
            plain: #"{"PolicyName":"x","\#(noun)Name":"\#(name)","PolicyDocument":\#(publish)}"#,
            reference: "x|\(name)",
            service: .iam,
            operation: "Put\(noun)Policy",
            input: #"{"PolicyName":"x","\#(noun)Name":"\#(name)","PolicyDocument":\#(TypeBench.quoted(publish))}"#,
            drift: "PolicyDocument"
        )
    }

    private static let iam: [Life] = [
        Life(
            type: "IAM::Role",
            full: """
                {"RoleName":"x","Path":"/p/","Description":"d","MaxSessionDuration":"7200",\(policies),\(tags),
                 "PermissionsBoundary":"\(managed)","AssumeRolePolicyDocument":{"Statement":[{"Effect":"Allow",
                  "Action":"sts:AssumeRole","Principal":{"AWS":["444455556666","$ROLE"]},
                  "Condition":{"StringEquals":{"sts:ExternalId":"!hush"}}}]}}
                """,
            plain: #"{"RoleName":"x","Path":"/p/","AssumeRolePolicyDocument":\#(TypeBench.trust)}"#,
            reference: "x",
            service: .iam,
            operation: "DeleteRolePolicy",
            input: #"{"RoleName":"x","PolicyName":"a"}"#,
            drift: "Policies"
        ),
        Life(
            type: "IAM::User",
            full:
                #"{"UserName":"x","Path":"/p/","Groups":["g"],"PermissionsBoundary":"\#(managed)",\#(policies),\#(tags)}"#,
            plain: #"{"UserName":"x"}"#,
            reference: "x",
            service: .iam,
            operation: "RemoveUserFromGroup",
            input: #"{"UserName":"x","GroupName":"g"}"#,
            drift: "Groups"
        ),
        Life(
            type: "IAM::Group",
            full: #"{"GroupName":"x","Path":"/p/",\#(policies)}"#,
            plain: #"{"GroupName":"x"}"#,
            reference: "x",
            service: .iam,
            operation: "DetachGroupPolicy",
            input: #"{"GroupName":"x","PolicyArn":"\#(managed)"}"#,
            drift: "ManagedPolicyArns"
        ),
        Life(
            type: "IAM::ManagedPolicy",
            full: """
                {"ManagedPolicyName":"x","Path":"/p/","Description":"d","PolicyDocument":\(guarded),
                 "Roles":["r2","r"],"Users":["u"],"Groups":["g"]}
                """,
            plain: #"{"ManagedPolicyName":"x","Path":"/p/","Description":"d","PolicyDocument":\#(send)}"#,
            reference: "arn:aws:iam::111122223333:policy/p/x",
            service: .iam,
            operation: "DetachUserPolicy",
            input: #"{"UserName":"u","PolicyArn":"$REF"}"#,
            drift: "Users",
            isMarkedOtherwise: true
        ),
        Life(
            type: "IAM::Policy",
            full: #"{"PolicyName":"x","PolicyDocument":\#(guarded),"Roles":["r2","r"],"Users":["u"],"Groups":["g"]}"#,
            plain: #"{"PolicyName":"x","PolicyDocument":\#(send),"Roles":["r"]}"#,
            reference: "x",
            service: .iam,
            operation: "DeleteRolePolicy",
            input: #"{"RoleName":"r2","PolicyName":"x"}"#,
            drift: "Roles"
        ),
        inline("Role", of: "r"), inline("User", of: "u"), inline("Group", of: "g"),
    ]

    private static let function = "arn:aws:lambda:us-east-1:111122223333:function:f"
    private static let permission = """
        {"Id":"x","FunctionName":"\(function):live","Action":"lambda:InvokeFunction","SourceArn":"$EVENTS:rule/r",
         "Principal":"arn:aws:iam::111122223333:role/r2","SourceAccount":111122223333,"PrincipalOrgID":"o-1234567890"}
        """

    private static let lambda: [Life] = [
        Life(
            type: "Lambda::Function",
            full: """
                {"FunctionName":"x","Role":"$ROLE","Runtime":"nodejs22.x","Handler":"index.h","Code":{"ZipFile":"source"},
                 "Description":"d","Timeout":"9","MemorySize":256,"Environment":{"Variables":{"B":"!hush","A":1}},
                 "DeadLetterConfig":{"TargetArn":"$QUEUE:dlq"},"EphemeralStorage":{"Size":1024},"Architectures":["arm64"],
                 "LoggingConfig":{"LogFormat":"JSON","LogGroup":"g","SystemLogLevel":"WARN"},"PackageType":"Zip","Layers":[],
                 "TracingConfig":{"Mode":"Active"},"SnapStart":{"ApplyOn":"PublishedVersions"},
                 "ReservedConcurrentExecutions":0,\(tags)}
                """,
            plain: #"{"FunctionName":"x","Role":"$ROLE2","Runtime":"python3.12","Handler":"a.b","Code":"one"}"#,
            reference: "x",
            service: .lambda,
            operation: "UpdateFunctionCode",
            input: #"{"FunctionName":"x","ZipFile":"CCCC"}"#,
            drift: "Code"
        ),
        Life(
            type: "Lambda::Permission",
            full: permission,
            plain: permission,
            reference: "x",
            service: .iam,
            operation: "DeleteRole",
            input: #"{"RoleName":"r2"}"#,
            drift: "Principal"
        ),
        Life(
            type: "Lambda::EventSourceMapping",
            full: """
                {"EventSourceArn":"$QUEUE:q","FunctionName":"\(function):live","Enabled":"false","BatchSize":20,\(tags),
                 "MaximumBatchingWindowInSeconds":1,"FunctionResponseTypes":["ReportBatchItemFailures"],
                 "FilterCriteria":{"Filters":[{"Pattern":"{ \\"body\\": [\\"a\\"] }"}]},
                 "ScalingConfig":{"MaximumConcurrency":2},"MetricsConfig":{"Metrics":["EventCount"]}}
                """,
            plain: #"{"EventSourceArn":"$QUEUE:q","FunctionName":"f:live"}"#,
            reference: "Id",
            service: .lambda,
            operation: "UpdateEventSourceMapping",
            input: #"{"UUID":"$REF","Enabled":true}"#,
            drift: "Enabled"
        ),
        Life(
            type: "Lambda::Alias",
            full: """
                {"Name":"x","FunctionName":"\(function)","FunctionVersion":1,"Description":"d",
                 "RoutingConfig":{"AdditionalVersionWeights":[{"FunctionVersion":"2","FunctionWeight":0.250}]}}
                """,
            plain: #"{"Name":"x","FunctionName":"f","FunctionVersion":"2"}"#,
            reference: "\(function):x",
            service: .lambda,
            operation: "UpdateAlias",
            input: #"{"FunctionName":"f","Name":"x","RoutingConfig":{}}"#,
            drift: "RoutingConfig"
        ),
        Life(
            type: "Lambda::EventInvokeConfig",
            full: """
                {"FunctionName":"f","Qualifier":"$LATEST","MaximumRetryAttempts":0,"MaximumEventAgeInSeconds":60,
                 "DestinationConfig":{"OnFailure":{"Destination":"$QUEUE:dlq"}}}
                """,
            plain: #"{"FunctionName":"f","Qualifier":"$LATEST","DestinationConfig":{}}"#,
            reference: "f|$LATEST",
            service: .lambda,
            operation: "PutFunctionEventInvokeConfig",
            input: #"{"FunctionName":"f","MaximumRetryAttempts":0,"MaximumEventAgeInSeconds":60}"#,
            drift: "DestinationConfig"
        ),
    ]

    private static let logARN = "arn:aws:logs:us-east-1:111122223333"

    private static func writing(_ action: String) -> String {
        #"{"Statement":[{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"\#(action)","Resource":"*"}]}"#
    }

    private static let logs: [Life] = [
        Life(
            type: "Logs::LogGroup",
            full:
                #"{"LogGroupName":"/x","RetentionInDays":"7","KmsKeyId":"$KEY1","LogGroupClass":"STANDARD",\#(tags)}"#,
            plain: #"{"LogGroupName":"/x"}"#,
            reference: "/x",
            service: .logs,
            operation: "DeleteRetentionPolicy",
            input: #"{"logGroupName":"/x"}"#,
            drift: "RetentionInDays"
        ),
        Life(
            type: "Logs::ResourcePolicy",
            full: #"{"PolicyName":"x","PolicyDocument":\#(TypeBench.quoted(writing("logs:PutLogEvents")))}"#,
            plain: #"{"PolicyName":"x","PolicyDocument":\#(writing("logs:*"))}"#,
            reference: "x",
            service: .logs,
            operation: "PutResourcePolicy",
            input: #"{"policyName":"x","policyDocument":\#(TypeBench.quoted(writing("logs:*")))}"#,
            drift: "PolicyDocument"
        ),
        Life(
            type: "Logs::DeliverySource",
            full: #"{"Name":"x","ResourceArn":"$EVENTS:event-bus/bus","LogType":"TRACE_LOGS",\#(tags)}"#,
            plain: #"{"Name":"x","ResourceArn":"$EVENTS:event-bus/bus","LogType":"ERROR_LOGS"}"#,
            reference: "x",
            service: .logs,
            operation: "PutDeliverySource",
            input: #"{"name":"x","resourceArn":"$EVENTS:event-bus/bus","logType":"INFO_LOGS"}"#,
            drift: "LogType"
        ),
        Life(
            type: "Logs::DeliveryDestination",
            full: #"{"Name":"x","DestinationResourceArn":"\#(logARN):log-group:g:*","OutputFormat":"json",\#(tags)}"#,
            plain: #"{"Name":"x","DestinationResourceArn":"\#(logARN):log-group:g2"}"#,
            reference: "x",
            service: .logs,
            operation: "UntagResource",
            input: #"{"resourceArn":"\#(logARN):delivery-destination:x","tagKeys":["a"]}"#,
            drift: "Tags"
        ),
        Life(
            type: "Logs::Delivery",
            full: """
                {"DeliverySourceName":"s","DeliveryDestinationArn":"\(logARN):delivery-destination:d",
                 "RecordFields":["event_id","details"],\(tags)}
                """,
            plain: #"{"DeliverySourceName":"s","DeliveryDestinationArn":"\#(logARN):delivery-destination:d"}"#,
            reference: "DeliveryId",
            service: .logs,
            operation: "UpdateDeliveryConfiguration",
            input: #"{"id":"$REF","recordFields":["event_id"]}"#,
            drift: "RecordFields"
        ),
    ]

    private static let kms: [Life] = [
        Life(
            type: "KMS::Key",
            full: """
                {"Description":"d","Enabled":false,"EnableKeyRotation":"true","RotationPeriodInDays":90,"PendingWindowInDays":7,
                 "KeySpec":"SYMMETRIC_DEFAULT","MultiRegion":false,"BypassPolicyLockoutSafetyCheck":true,\(tags),
                 "KeyPolicy":{"Statement":[{"Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":"kms:*","Resource":"*"}]}}
                """,
            plain: "{}",
            reference: "KeyId",
            service: .kms,
            operation: "EnableKey",
            input: #"{"KeyId":"$REF"}"#,
            drift: "Enabled"
        ),
        Life(
            type: "KMS::Alias",
            full: #"{"AliasName":"alias/x","TargetKeyId":"$KEY1"}"#,
            plain: #"{"AliasName":"alias/x","TargetKeyId":"$KEY2"}"#,
            reference: "alias/x",
            service: .kms,
            operation: "UpdateAlias",
            input: #"{"AliasName":"alias/x","TargetKeyId":"$KEY2"}"#,
            drift: "TargetKeyId"
        ),
    ]
}
