import EventModel

/// The managed policies of AWS that EventBridge setups attach, reduced to the statements that can matter here.
extension ManagedPolicy {
    /// By ARN.
    package static let aws: [String: ManagedPolicy] = awsStatements.reduce(into: [:]) { policies, entry in
        let arn = "arn:aws:iam::aws:policy/\(entry.key)"
        let document: JSONObject = ["Version": "2012-10-17", "Statement": .array(entry.value.map(JSONValue.object))]
        policies[arn] = ManagedPolicy(readOnly: arn, text: JSONValue.object(document).text, owner: .aws)
    }

    private static var awsStatements: [String: [JSONObject]] {
        let logs = allow("logs", "CreateLogGroup CreateLogStream PutLogEvents")
        let traces = allow(
            "xray",
            "PutTraceSegments PutTelemetryRecords GetSamplingRules GetSamplingTargets GetSamplingStatisticSummaries"
        )
        let full =
            ["events", "schemas", "scheduler", "pipes"].map { allow($0, "*") } + [
                pass(to: "scheduler"), pass(to: "pipes"),
            ]
        return [
            "service-role/AWSLambdaBasicExecutionRole": [logs],
            "service-role/AWSLambdaSQSQueueExecutionRole": [
                logs, allow("sqs", "ReceiveMessage DeleteMessage GetQueueAttributes"),
            ],
            "service-role/AWSLambdaVPCAccessExecutionRole": [
                logs, allow("ec2", "CreateNetworkInterface DescribeNetworkInterfaces DeleteNetworkInterface"),
            ],
            "service-role/AWSLambdaRole": [allow("lambda", "InvokeFunction")],
            "AWSXrayWriteOnlyAccess": [traces],
            "AWSXRayDaemonWriteAccess": [traces],
            "AmazonEventBridgeFullAccess": full + [pass(to: "events")],
            "CloudWatchEventsFullAccess": full + [pass("AWS_Events_Invoke_Targets", to: "events")],
            "AmazonEventBridgeReadOnlyAccess": [
                allow("events", "Describe* List* TestEventPattern"),
                allow("schemas", "Describe* Get* List* SearchSchemas"),
                allow("scheduler", "Get* List*"), allow("pipes", "Describe* List*"),
            ],
            "AmazonEventBridgeSchedulerFullAccess": [allow("scheduler", "*"), pass(to: "scheduler")],
            "AmazonEventBridgePipesFullAccess": [allow("pipes", "*"), pass(to: "pipes")],
            "AmazonSQSFullAccess": [allow("sqs", "*")],
            "AmazonSQSReadOnlyAccess": [allow("sqs", "GetQueueAttributes GetQueueUrl List*")],
            "IAMFullAccess": [allow("iam", "*")],
            "IAMReadOnlyAccess": [allow("iam", "Get* List* SimulatePrincipalPolicy")],
            "AdministratorAccess": [["Effect": "Allow", "Action": "*", "Resource": "*"]],
            "PowerUserAccess": [
                ["Effect": "Allow", "NotAction": .array(["iam:*", "organizations:*", "account:*"]), "Resource": "*"],
                allow("iam", "ListRoles"),
            ],
        ]
    }

    private static func allow(_ service: String, _ actions: String) -> JSONObject {
        [
            "Effect": "Allow", "Action": JSONValue(texts: actions.split(separator: " ").map { "\(service):\($0)" }),
            "Resource": "*",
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
