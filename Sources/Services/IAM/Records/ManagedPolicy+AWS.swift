import EventModel

/// The managed policies of AWS that EventBridge setups attach, reduced to the statements that can matter here.
extension ManagedPolicy {
    /// By ARN.
    package static let aws: [String: ManagedPolicy] = awsStatements.reduce(into: [:]) { policies, entry in
        let arn = "arn:aws:iam::aws:policy/\(entry.key)"
        let document: JSONObject = ["Version": "2012-10-17", "Statement": .array(entry.value.map(JSONValue.object))]
        policies[arn] = ManagedPolicy(readOnly: arn, text: JSONValue.object(document).text, owner: .aws)
    }

    private typealias Table = [String: [JSONObject]]

    private static var awsStatements: Table {
        [forFunctions, forEvents, forOtherServices, forPeople].reduce(into: [:]) { $0.merge($1) { first, _ in first } }
    }

    private static let writeLogs: JSONObject = allow("logs", "CreateLogGroup CreateLogStream PutLogEvents")
    private static let readLogs: JSONObject = allow("logs", "Describe* Get* List* FilterLogEvents")

    private static var forFunctions: Table {
        let interfaces = allow("ec2", "CreateNetworkInterface DescribeNetworkInterfaces DeleteNetworkInterface")
        let inspect = [
            allow("cloudwatch", "ListMetrics GetMetricData"), allow("logs", "DescribeLogGroups"),
            allow(
                "iam",
                "GetPolicy GetPolicyVersion GetRole GetRolePolicy ListAttachedRolePolicies ListRolePolicies ListRoles"
            ),
            allow(
                "logs",
                "DescribeLogStreams GetLogEvents FilterLogEvents",
                on: "arn:*:logs:*:*:log-group:/aws/lambda/*"
            ),
        ]
        return [
            "service-role/AWSLambdaBasicExecutionRole": [writeLogs],
            "service-role/AWSLambdaSQSQueueExecutionRole": [
                writeLogs, allow("sqs", "ReceiveMessage DeleteMessage GetQueueAttributes"),
            ],
            "service-role/AWSLambdaVPCAccessExecutionRole": [writeLogs, interfaces],
            "service-role/AWSLambdaENIManagementAccess": [interfaces],
            "service-role/AWSLambdaDynamoDBExecutionRole": [
                writeLogs, allow("dynamodb", "DescribeStream GetRecords GetShardIterator ListStreams"),
            ],
            "service-role/AWSLambdaKinesisExecutionRole": [
                writeLogs, allow("kinesis", "DescribeStream GetRecords GetShardIterator ListShards ListStreams"),
            ],
            "service-role/AWSLambdaMSKExecutionRole": [
                writeLogs, interfaces, allow("kafka", "DescribeCluster DescribeClusterV2 GetBootstrapBrokers"),
            ],
            "service-role/AWSLambdaRole": [allow("lambda", "InvokeFunction")],
            "AWSLambdaExecute": [
                allow("logs", "*", on: "arn:*:logs:*:*:*"), allow("s3", "GetObject PutObject", on: "arn:*:s3:::*"),
            ],
            "AWSLambda_FullAccess": inspect + [
                allow("lambda", "*"), allow("kms", "DescribeKey ListAliases"), pass(to: "lambda"),
            ],
            "AWSLambda_ReadOnlyAccess": inspect + [allow("lambda", "Get* List*"), allow("kms", "ListAliases")],
            "CloudWatchLambdaInsightsExecutionRolePolicy": [
                allow("logs", "CreateLogGroup"),
                allow("logs", "CreateLogStream PutLogEvents", on: "arn:*:logs:*:*:log-group:/aws/lambda-insights:*"),
            ],
        ]
    }

    private static var forEvents: Table {
        let full =
            ["events", "schemas", "scheduler", "pipes"].map { allow($0, "*") } + [
                pass(to: "scheduler"), pass(to: "pipes"),
            ]
        let read = [
            allow("events", "Describe* List* TestEventPattern"),
            allow("schemas", "Describe* Get* List* SearchSchemas"),
            allow("scheduler", "Get* List*"), allow("pipes", "Describe* List*"),
        ]
        return [
            "AmazonEventBridgeFullAccess": full + [pass(to: "events")],
            "CloudWatchEventsFullAccess": full + [pass("AWS_Events_Invoke_Targets", to: "events")],
            "AmazonEventBridgeReadOnlyAccess": read,
            "CloudWatchEventsReadOnlyAccess": read,
            "AmazonEventBridgeSchedulerFullAccess": [allow("scheduler", "*"), pass(to: "scheduler")],
            "AmazonEventBridgeSchedulerReadOnlyAccess": [allow("scheduler", "Get* List*")],
            "AmazonEventBridgePipesFullAccess": [allow("pipes", "*"), pass(to: "pipes")],
            "AmazonEventBridgePipesOperatorAccess": [allow("pipes", "Describe* List* StartPipe StopPipe")],
            "AmazonEventBridgePipesReadOnlyAccess": [allow("pipes", "Describe* List*")],
        ]
    }

    private static var forOtherServices: Table {
        let sampling = "GetSamplingRules GetSamplingTargets GetSamplingStatisticSummaries"
        let traces = allow("xray", "PutTraceSegments PutTelemetryRecords \(sampling)")
        return [
            "AWSXrayWriteOnlyAccess": [traces],
            "AWSXRayDaemonWriteAccess": [traces],
            "AWSXrayReadOnlyAccess": [allow("xray", "\(sampling) BatchGetTraces GetServiceGraph GetTraceSummaries")],
            "AWSXrayFullAccess": [allow("xray", "*")],
            "AmazonSQSFullAccess": [allow("sqs", "*")],
            "AmazonSQSReadOnlyAccess": [allow("sqs", "GetQueueAttributes GetQueueUrl List*")],
            "AmazonSNSFullAccess": [allow("sns", "*")],
            "AmazonS3FullAccess": [allow("s3", "*")],
            "AmazonS3ReadOnlyAccess": [allow("s3", "Get* List* Describe*")],
            "AmazonDynamoDBFullAccess": [allow("dynamodb", "*")],
            "AmazonDynamoDBReadOnlyAccess": [allow("dynamodb", "BatchGetItem Describe* GetItem List* Query Scan")],
            "AmazonCognitoReadOnly": [allow("cognito-idp", "Describe* Get* List*")],
            "AlexaForBusinessFullAccess": [allow("a4b", "*")],
            "CloudWatchLogsFullAccess": [allow("logs", "*")],
            "CloudWatchLogsReadOnlyAccess": [readLogs],
            "CloudWatchReadOnlyAccess": [readLogs, allow("cloudwatch", "Describe* Get* List*")],
            "AWSOrganizationsReadOnlyAccess": [allow("organizations", "Describe* List*")],
            "service-role/AmazonECSTaskExecutionRolePolicy": [allow("logs", "CreateLogStream PutLogEvents")],
        ]
    }

    private static var forPeople: Table {
        [
            "IAMFullAccess": [allow("iam", "*"), allow("organizations", "DescribeOrganization")],
            "IAMReadOnlyAccess": [allow("iam", "Get* List* SimulatePrincipalPolicy")],
            "IAMUserChangePassword": [allow("iam", "GetAccountPasswordPolicy")],
            "AdministratorAccess": [["Effect": "Allow", "Action": "*", "Resource": "*"]],
            "PowerUserAccess": [
                ["Effect": "Allow", "NotAction": .array(["iam:*", "organizations:*", "account:*"]), "Resource": "*"],
                allow("iam", "ListRoles"), allow("organizations", "DescribeOrganization"),
            ],
            "ReadOnlyAccess": [
                allow("cloudwatch", "Describe* Get* List*"), allow("events", "Describe* List* Test*"),
                allow("iam", "Get* List* Simulate*"), allow("kms", "Describe* Get* List*"),
                allow("lambda", "Get* List*"), readLogs, allow("organizations", "Describe* List*"),
                allow("pipes", "Describe* List*"), allow("scheduler", "Get* List*"),
                allow("sqs", "Get* List* Receive*"),
            ],
            "job-function/ViewOnlyAccess": [
                allow("cloudwatch", "Get* List*"), allow("events", "ListRuleNamesByTarget ListRules ListTargetsByRule"),
                allow("iam", "GetAccountSummary List*"), allow("kms", "ListKeys ListResourceTags"),
                allow("lambda", "GetPolicy List*"), allow("logs", "Describe* ListTagsForResource"),
                allow("sqs", "GetQueueAttributes GetQueueUrl List*"),
            ],
            "job-function/Billing": [allow("billing", "Get* List*")],
            "AWSSupportAccess": [allow("support", "*")],
        ]
    }

    private static func allow(_ service: String, _ actions: String, on resource: String = "*") -> JSONObject {
        [
            "Effect": "Allow", "Action": JSONValue(texts: actions.split(separator: " ").map { "\(service):\($0)" }),
            "Resource": .string(resource),
        ]
    }

    private static func pass(_ role: String = "*", to service: String) -> JSONObject {
        [
            "Effect": "Allow", "Action": "iam:PassRole", "Resource": .string("arn:*:iam::*:role/\(role)"),
            "Condition": .object(["StringEquals": .object(["iam:PassedToService": .string("\(service).amazonaws.com")])]
            ),
        ]
    }
}
