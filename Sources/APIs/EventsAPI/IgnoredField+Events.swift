import AWSWire
import EventModel

extension IgnoredField {
    static var events: [IgnoredField] {
        let buses = ["CreateEventBus", "UpdateEventBus"]
        let connections = ["CreateConnection", "UpdateConnection"]
        let targets = ["PutTargets"]
        let fields: [IgnoredField] = [
            IgnoredField("DeadLetterConfig.Arn", of: buses, "only the dead-letter queues of targets get events"),
            IgnoredField("LogConfig", of: buses, "buses write no logs; use busbar explain or busbar tail") { value, _ in
                value.object?["Level"]?.string ?? "OFF" != "OFF"
            },
            IgnoredField("AuthParameters", of: connections, "only the credentials for the AuthorizationType are kept") {
                hasUnusedCredentials($0, type: $1["AuthorizationType"]?.string)
            },
            IgnoredField("RoleArn", of: ["PutRule"], "deliveries use only the RoleArn of their target"),
            IgnoredField("State", of: ["PutRule"], "the rule matches the same events as an ENABLED one") { value, _ in
                value.string == "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"
            },
            .targetParameters("Targets.HttpParameters", of: targets) { $0.resource.hasPrefix("api-destination/") },
            .targetParameters("Targets.KinesisParameters", of: targets) { $0.service == "kinesis" },
            .targetParameters("Targets.SqsParameters", of: targets) { $0.service == "sqs" || $0.service == "sns" },
        ]
        let unsupported = ["AppSync", "Batch", "Ecs", "RedshiftData", "RunCommand", "SageMakerPipeline"]
        let statement = ["Action", "Condition", "Principal", "StatementId"].map { name in
            IgnoredField(name, of: ["PutPermission"], "only Policy applies") { $1["Policy"]?.string != nil }
        }
        return fields + statement + unsupported.map { .targetParameters("Targets.\($0)Parameters", of: targets) }
    }

    private static func hasUnusedCredentials(_ parameters: JSONValue, type: String?) -> Bool {
        let blocks = [
            "API_KEY": "ApiKeyAuthParameters", "BASIC": "BasicAuthParameters",
            "OAUTH_CLIENT_CREDENTIALS": "OAuthParameters",
        ]
        let given = blocks.filter { parameters.object?[$0.value]?.object != nil }.keys
        return given.count > 1 || given.contains { $0 != type ?? $0 }
    }
}
