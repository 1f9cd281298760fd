import AWSWire

extension AuditRule {
    /// Addresses of webhooks often contain a token.
    private static let destination: AuditMembers =
        "Name Description ConnectionArn -InvocationEndpoint HttpMethod InvocationRateLimitPerSecond"
    private static let connection: AuditMembers = "Name Description AuthorizationType KmsKeyIdentifier -AuthParameters"
    private static let archive: AuditMembers =
        "ArchiveName EventSourceArn Description EventPattern RetentionDays KmsKeyIdentifier"
    private static let named = AuditRule(.change, "Name")
    private static let state = AuditRule(.change, "Name EventBusName")

    static let events: [String: AuditRule] = [
        "PutEvents": data,
        "TailEvents": data,
        "PutPartnerEvents": data,
        "CreatePartnerEventSource": AuditRule(.change, "Name Account"),
        "DeletePartnerEventSource": AuditRule(.change, "Name Account"),
        "ActivateEventSource": named,
        "DeactivateEventSource": named,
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
}
