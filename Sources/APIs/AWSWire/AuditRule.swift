/// What the audit log records of an operation.
final class AuditRule: Sendable {
    /// What an operation does.
    enum Kind: Sendable {
        /// It only tells something. Only refusals are recorded.
        case read
        /// It changes what exists. Each call is recorded.
        case change
        /// It carries events or messages. Only refusals are recorded.
        case data
    }

    let kind: Kind
    /// The members that records show.
    let members: AuditMembers
    /// The name in CloudTrail; nil if it is that of the operation.
    let name: String?

    init(_ kind: Kind, _ members: AuditMembers = "", name: String? = nil) {
        self.kind = kind
        self.members = members
        self.name = name
    }

    private static let read = AuditRule(.read)
    private static let data = AuditRule(.data)
    /// For an operation that nobody has declared: it counts as a change, and its members are not shown.
    static let unknown = AuditRule(.change)
    private static let readingVerbs = ["Get", "List", "Describe", "Test"]

    static func declared(_ operation: String, of service: String) -> AuditRule? {
        if readingVerbs.contains(where: operation.hasPrefix) { return read }
        return rules[service]?[operation]
    }

    private static let rules = ["events": events, "sqs": queues, "lambda": functions, "scheduler": schedules]

    /// Addresses of webhooks often contain a token.
    private static let destination: AuditMembers =
        "Name Description ConnectionArn -InvocationEndpoint HttpMethod InvocationRateLimitPerSecond"
    private static let connection: AuditMembers = "Name Description AuthorizationType KmsKeyIdentifier -AuthParameters"
    private static let archive: AuditMembers =
        "ArchiveName EventSourceArn Description EventPattern RetentionDays KmsKeyIdentifier"
    private static let named = AuditRule(.change, "Name")
    private static let state = AuditRule(.change, "Name EventBusName")

    private static let events: [String: AuditRule] = [
        "PutEvents": data,
        "TailEvents": data,
        "CreateEventBus": AuditRule(
            .change,
            "Name EventSourceName Description KmsKeyIdentifier DeadLetterConfig LogConfig Tags"
        ),
        "UpdateEventBus": AuditRule(.change, "Name Description KmsKeyIdentifier DeadLetterConfig LogConfig"),
        "DeleteEventBus": named,
        "PutRule": AuditRule(
            .change,
            "Name ScheduleExpression EventPattern State Description RoleArn Tags EventBusName"
        ),
        "DeleteRule": AuditRule(.change, "Name EventBusName Force"),
        "EnableRule": state,
        "DisableRule": state,
        "PutTargets": AuditRule(
            .change,
            """
            Rule EventBusName Targets.Id Targets.Arn Targets.RoleArn -Targets.Input Targets.InputPath \
            -Targets.InputTransformer -Targets.HttpParameters Targets.SqsParameters Targets.KinesisParameters \
            Targets.DeadLetterConfig Targets.RetryPolicy
            """
        ),
        "RemoveTargets": AuditRule(.change, "Rule EventBusName Ids Force"),
        "PutPermission": AuditRule(.change, "EventBusName Action Principal StatementId Condition{} Policy"),
        "RemovePermission": AuditRule(.change, "StatementId RemoveAllPermissions EventBusName"),
        "TagResource": AuditRule(.change, "ResourceARN Tags"),
        "UntagResource": AuditRule(.change, "ResourceARN TagKeys"),
        "CreateConnection": AuditRule(.change, connection),
        "UpdateConnection": AuditRule(.change, connection),
        "DeauthorizeConnection": named,
        "DeleteConnection": named,
        "CreateApiDestination": AuditRule(.change, destination),
        "UpdateApiDestination": AuditRule(.change, destination),
        "DeleteApiDestination": named,
        "CreateArchive": AuditRule(.change, archive),
        "UpdateArchive": AuditRule(.change, archive),
        "DeleteArchive": AuditRule(.change, "ArchiveName"),
        "StartReplay": AuditRule(
            .change,
            "ReplayName Description EventSourceArn EventStartTime EventEndTime Destination"
        ),
        "CancelReplay": AuditRule(.change, "ReplayName"),
    ]

    private static let queues: [String: AuditRule] = [
        "SendMessage": data,
        "SendMessageBatch": data,
        "ReceiveMessage": data,
        "DeleteMessage": data,
        "DeleteMessageBatch": data,
        "ChangeMessageVisibility": data,
        "ChangeMessageVisibilityBatch": data,
        "CreateQueue": AuditRule(.change, "QueueName Attributes{} tags{}"),
        "DeleteQueue": AuditRule(.change, "QueueUrl"),
        "SetQueueAttributes": AuditRule(.change, "QueueUrl Attributes{}"),
        "PurgeQueue": AuditRule(.change, "QueueUrl"),
        "AddPermission": AuditRule(.change, "QueueUrl Label AWSAccountIds Actions"),
        "RemovePermission": AuditRule(.change, "QueueUrl Label"),
        "TagQueue": AuditRule(.change, "QueueUrl Tags{}"),
        "UntagQueue": AuditRule(.change, "QueueUrl TagKeys"),
        "StartMessageMoveTask": AuditRule(
            .change,
            "SourceArn DestinationArn MaxNumberOfMessagesPerSecond -TaskHandle"
        ),
        "CancelMessageMoveTask": AuditRule(.change, "-TaskHandle"),
    ]

    private static let functions: [String: AuditRule] = [
        "Invoke": data,
        "ReceiveInvocation": data,
        "ReportInvocation": data,
        "LeaveFunction": data,
        "AddPermission": AuditRule(
            .change,
            """
            FunctionName Qualifier StatementId Action Principal SourceArn SourceAccount PrincipalOrgID RevisionId \
            -EventSourceToken
            """,
            name: "AddPermission20150331v2"
        ),
        "RemovePermission": AuditRule(
            .change,
            "FunctionName Qualifier StatementId RevisionId",
            name: "RemovePermission20150331v2"
        ),
        "DeleteFunction": AuditRule(.change, "FunctionName Qualifier", name: "DeleteFunction20150331"),
    ]

    private static let schedule = AuditRule(
        .change,
        """
        Name GroupName ScheduleExpression ScheduleExpressionTimezone StartDate EndDate Description State KmsKeyArn \
        FlexibleTimeWindow ActionAfterCompletion Target.Arn Target.RoleArn -Target.Input Target.DeadLetterConfig \
        Target.RetryPolicy Target.SqsParameters Target.EventBridgeParameters Target.KinesisParameters
        """
    )

    private static let schedules: [String: AuditRule] = [
        "CreateSchedule": schedule,
        "UpdateSchedule": schedule,
        "DeleteSchedule": AuditRule(.change, "Name GroupName"),
        "CreateScheduleGroup": AuditRule(.change, "Name Tags"),
        "DeleteScheduleGroup": named,
        "TagResource": AuditRule(.change, "ResourceArn Tags"),
        "UntagResource": AuditRule(.change, "ResourceArn TagKeys"),
    ]
}
