import AWSWire

extension AuditRule {
    private static let schedule = AuditRule(
        .change,
        """
        Name GroupName ScheduleExpression ScheduleExpressionTimezone StartDate EndDate Description State KmsKeyArn \
        FlexibleTimeWindow ActionAfterCompletion Target.Arn Target.RoleArn -Target.Input Target.DeadLetterConfig \
        Target.RetryPolicy Target.SqsParameters Target.EventBridgeParameters Target.KinesisParameters
        """
    )

    static let schedules: [String: AuditRule] = [
        "CreateSchedule": schedule,
        "UpdateSchedule": schedule,
        "DeleteSchedule": AuditRule(.change, "Name GroupName"),
        "CreateScheduleGroup": AuditRule(.change, "Name Tags"),
        "DeleteScheduleGroup": AuditRule(.change, "Name"),
        "TagResource": AuditRule(.change, "ResourceArn Tags"),
        "UntagResource": AuditRule(.change, "ResourceArn TagKeys"),
    ]
}
