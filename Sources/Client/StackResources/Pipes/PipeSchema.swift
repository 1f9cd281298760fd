import EventModel

/// The properties of `AWS::Pipes::Pipe`.
enum PipeSchema {
    private static let otherSources: [String] = [
        "ActiveMQBrokerParameters", "DynamoDBStreamParameters", "KinesisStreamParameters",
        "ManagedStreamingKafkaParameters", "RabbitMQBrokerParameters", "SelfManagedKafkaParameters",
    ]

    private static let source: [PropertyRule] = [
        PropertyRule(
            "FilterCriteria",
            .object([PropertyRule("Filters", .list(.object([PropertyRule("Pattern", isRequired: true)])))])
        ),
        PropertyRule(
            "SqsQueueParameters",
            .object([
                PropertyRule("BatchSize", .integer, allowed: .range(1...10_000)),
                PropertyRule("MaximumBatchingWindowInSeconds", .integer, default: 0, allowed: .range(0...300)),
            ])
        ),
    ]

    private static let invocation: PropertyShape = .object([
        PropertyRule("InvocationType", allowed: .oneOf(["FIRE_AND_FORGET", "REQUEST_RESPONSE"]))
    ])

    private static let target: [PropertyRule] = [
        PropertyRule("InputTemplate"),
        PropertyRule("CloudWatchLogsParameters", .object([PropertyRule("LogStreamName"), PropertyRule("Timestamp")])),
        PropertyRule(
            "EventBridgeEventBusParameters",
            .object([
                PropertyRule("DetailType"),
                PropertyRule("Resources", .list(.text)),
                PropertyRule("Source"),
                PropertyRule("Time"),
                PropertyRule("EndpointId", .unsupported("Busbar has no global endpoints")),
            ])
        ),
        TargetChecks.http,
        PropertyRule("KinesisStreamParameters", .object([PropertyRule("PartitionKey", isRequired: true)])),
        PropertyRule("LambdaFunctionParameters", invocation),
        PropertyRule(
            "SqsQueueParameters",
            .object([PropertyRule("MessageDeduplicationId"), PropertyRule("MessageGroupId")])
        ),
        PropertyRule("StepFunctionStateMachineParameters", invocation),
    ]

    private static let otherTargets: [PropertyRule] = TargetChecks.lacking(
        "BatchJobParameters",
        "EcsTaskParameters",
        "RedshiftDataParameters",
        "SageMakerPipelineParameters",
        "TimestreamParameters"
    )

    private static let logging: [PropertyRule] = [
        PropertyRule("Level", default: "OFF", allowed: .oneOf(["ERROR", "INFO", "OFF", "TRACE"])),
        PropertyRule("IncludeExecutionData", .list(.text)),
        PropertyRule("CloudwatchLogsLogDestination", .object([PropertyRule("LogGroupArn", isRequired: true)])),
        PropertyRule("FirehoseLogDestination", .unsupported("Busbar writes the logs of pipes only to log groups")),
        PropertyRule("S3LogDestination", .unsupported("Busbar writes the logs of pipes only to log groups")),
    ]

    static let schema: ResourceSchema = ResourceSchema(
        "AWS::Pipes::Pipe",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [
            PropertyRule("Name"),
            PropertyRule("RoleArn", isRequired: true),
            PropertyRule("Source", isRequired: true, replaces: true),
            PropertyRule(
                "SourceParameters",
                .object(
                    source + otherSources.map { PropertyRule($0, .unsupported("the source of a pipe must be a queue")) }
                )
            ),
            PropertyRule("Enrichment"),
            PropertyRule("EnrichmentParameters", .object([PropertyRule("InputTemplate"), TargetChecks.http])),
            PropertyRule("Target", isRequired: true),
            PropertyRule("TargetParameters", .object(target + otherTargets)),
            PropertyRule("Description"),
            PropertyRule("DesiredState", default: "RUNNING", allowed: .oneOf(["RUNNING", "STOPPED"])),
            PropertyRule("KmsKeyIdentifier"),
            PropertyRule("LogConfiguration", .object(logging)),
            PropertyRule("Tags", .map(.text)),
        ],
        attributes: ["Arn", "CreationTime", "CurrentState", "LastModifiedTime", "StateReason"]
    )
}
