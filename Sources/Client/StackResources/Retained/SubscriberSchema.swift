import EventModel

/// The properties of `AWS::EventsV2::Subscriber`.
enum SubscriberSchema {
    private static let timeout: PropertyRule = PropertyRule("InvocationTimeoutSeconds")
    private static let invocationType: PropertyRule =
        PropertyRule("InvocationType", allowed: .oneOf(["EVENT", "REQUEST_RESPONSE"]))
    private static let attributes: PropertyShape = .map(
        .object([PropertyRule("DataType", isRequired: true)] + texts("BinaryValue", "StringValue"))
    )

    private static func texts(_ names: String...) -> [PropertyRule] { names.map { PropertyRule($0) } }

    private static let bus: [PropertyRule] = [
        PropertyRule(
            "DeduplicationConfiguration",
            .object([PropertyRule("DeduplicationType", isRequired: true, allowed: .oneOf(["CONTENT_BASED"]))])
        ),
        PropertyRule("Metadata", .map(.text)),
        PropertyRule("SystemMetadata", .object(texts("DeduplicationId", "EventGroupId"))),
    ]

    private static let http: [PropertyRule] = [
        PropertyRule("HeaderParameters", .map(.text)), timeout, PropertyRule("PathParameterValues", .list(.text)),
        PropertyRule("QueryStringParameters", .map(.text)),
    ]

    private static let function: [PropertyRule] = [
        timeout, invocationType, PropertyRule("Qualifier"),
        PropertyRule("DurableExecutionName", .unsupported("Busbar has no such functions")),
        PropertyRule("TenantId", .unsupported("Busbar has no such functions")),
    ]

    private static let topic: [PropertyRule] =
        [PropertyRule("MessageAttributes", attributes)]
        + texts("MessageDeduplicationId", "MessageGroupId", "MessageStructure", "Subject")

    private static let queue: [PropertyRule] =
        texts("DelaySeconds", "MessageDeduplicationId", "MessageGroupId")
        + [PropertyRule("MessageAttributes", attributes), PropertyRule("MessageSystemAttributes", attributes)]

    private static let invocation: [PropertyRule] = [
        PropertyRule("TargetArn", isRequired: true, replaces: true),
        PropertyRule("RoleArn", isRequired: true),
        PropertyRule("EventBusV2Parameters", .object(bus)),
        PropertyRule("HttpParameters", .object(http)),
        PropertyRule("KinesisParameters", .object(texts("ExplicitHashKey", "PartitionKey"))),
        PropertyRule("LambdaParameters", .object(function)),
        PropertyRule("SnsParameters", .object(topic)),
        PropertyRule("SqsParameters", .object(queue)),
        PropertyRule("StepFunctionsParameters", .object([timeout, invocationType] + texts("Name", "TraceHeader"))),
    ]

    private static let filter: [PropertyRule] = [
        PropertyRule(
            "Filters",
            .list(
                .object([
                    PropertyRule("Scope", isRequired: true, allowed: .oneOf(["DATA", "METADATA", "SYSTEM_METADATA"])),
                    PropertyRule("Pattern", isRequired: true),
                ])
            ),
            isRequired: true
        ),
        PropertyRule("Language", default: "EVENT_BRIDGE_PATTERN", allowed: .oneOf(["EVENT_BRIDGE_PATTERN"])),
    ]

    private static let transformer: [PropertyRule] = [
        PropertyRule("Type", default: "RAW", allowed: .oneOf(["JSONATA", "RAW", "WITH_METADATA"])),
        PropertyRule("JsonataConfiguration", .object([PropertyRule("Expression", isRequired: true)])),
    ]

    private static let batch: [PropertyRule] = [
        PropertyRule("MaxBatchSize", .integer, allowed: .range(1...500)),
        PropertyRule("MaxBatchWindowInSeconds", .integer, default: 0, allowed: .range(0...300)),
    ]

    /// The limits have no defaults here, because a subscriber without both waits for its target.
    private static let retries: [PropertyRule] = [
        PropertyRule("MaxEventAgeInSeconds", .integer, allowed: .range(60...86_400)),
        PropertyRule("MaxRetryAttempts", .integer, allowed: .range(0...185)),
        PropertyRule("RetryStrategy", default: "ALL", allowed: .oneOf(["ALL"])),
    ]

    private static let point: [PropertyRule] = [
        PropertyRule("PointType", isRequired: true, allowed: .oneOf(["HORIZON", "SEQUENCE", "TIMESTAMP"])),
        PropertyRule("StartingPoint", .integer),
        PropertyRule("StartingSequence", .integer, allowed: .range(1...Int.max)),
        PropertyRule("EndPoint", .integer),
    ]

    static let schema: ResourceSchema = ResourceSchema(
        "AWS::EventsV2::Subscriber",
        naming: ResourceSchema.Naming("Name", maximumLength: 256),
        properties: [
            PropertyRule("Name"),
            PropertyRule("EventBusArn", isRequired: true, replaces: true),
            PropertyRule(
                "InvokeConfiguration",
                .object(invocation + TargetChecks.lacking("MskParameters", "UniversalTargetParameters")),
                isRequired: true
            ),
            PropertyRule("Description"),
            PropertyRule("FilterConfiguration", .object(filter)),
            PropertyRule("Transformer", .object(transformer)),
            PropertyRule("BatchConfiguration", .object(batch)),
            PropertyRule("RetryPolicy", .object(retries)),
            PropertyRule("OnFailureConfiguration", .object(texts("Arn"))),
            PropertyRule("Type", replaces: true, default: "UNORDERED", allowed: .oneOf(["FIFO", "UNORDERED"])),
            PropertyRule(
                "StartingPosition",
                replaces: true,
                default: "LATEST",
                allowed: .oneOf(["LATEST", "POINT_IN_TIME"])
            ),
            PropertyRule("PointInTimeConfiguration", .object(point), replaces: true),
            PropertyRule("State", default: "RUNNING", allowed: .oneOf(["RUNNING", "STOPPED"])),
            PropertyRule("ResumePosition", allowed: .oneOf(["LAST_PROCESSED", "LATEST"])),
            PropertyRule(
                "LogConfiguration",
                .object([
                    PropertyRule("IncludePayload", allowed: .oneOf(["FULL", "ON_ERROR_ONLY"])),
                    PropertyRule("Level", default: "OFF", allowed: .oneOf(["ERROR", "INFO", "OFF"])),
                ])
            ),
            PropertyRule("Tags", .tags),
        ],
        attributes: ["BusName", "CreationTime", "LastModifiedTime", "SubscriberArn"]
    )
}
