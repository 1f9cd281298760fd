import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Lambda::EventSourceMapping`. A queue and a function have at most one mapping, so they find it until its UUID is recorded.
struct MappingType: CallSequenceType {
    /// The properties that UpdateEventSourceMapping takes.
    private static let settings: [PropertyRule] = [
        PropertyRule("FunctionName", isRequired: true), PropertyRule("Enabled", .boolean, default: true),
        PropertyRule("BatchSize", .integer, default: 10, allowed: .range(1...10_000)),
        PropertyRule("MaximumBatchingWindowInSeconds", .integer, default: 0, allowed: .range(0...300)),
        PropertyRule("FunctionResponseTypes", .list(.text)),
        PropertyRule("FilterCriteria", .object([PropertyRule("Filters", .list(.object([PropertyRule("Pattern")])))])),
        PropertyRule("ScalingConfig", .object([PropertyRule("MaximumConcurrency", .integer)])),
        PropertyRule("MetricsConfig", .object([PropertyRule("Metrics", .list(.text))])),
    ]
    private static let others: [PropertyRule] = [
        PropertyRule("Tags", .tags),
        PropertyRule("KmsKeyArn", .unsupported("the store's encryption at rest covers the filters")),
        PropertyRule("ProvisionedPollerConfig", .unsupported("the node polls the queue as needed")),
    ]
    private static let ofStreams: [PropertyRule] = [
        "AmazonManagedKafkaEventSourceConfig", "DestinationConfig", "DocumentDBEventSourceConfig", "LoggingConfig",
        "MaximumRecordAgeInSeconds", "MaximumRetryAttempts", "ParallelizationFactor", "Queues",
        "SelfManagedEventSource", "SelfManagedKafkaEventSourceConfig", "SourceAccessConfigurations", "StartingPosition",
        "StartingPositionTimestamp", "Topics", "TumblingWindowInSeconds",
    ].map { (name: String) -> PropertyRule in PropertyRule(name, onlyQueues) }
    private static let onlyQueues: PropertyShape = .unsupported("it is for streams and brokers, and Busbar maps queues")
    private static let rules: [PropertyRule] =
        [PropertyRule("EventSourceArn", isRequired: true, replaces: true)] + settings + others
        + [PropertyRule("BisectBatchOnFunctionError", onlyQueues, default: false)] + ofStreams

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::EventSourceMapping",
        properties: MappingType.rules,
        attributes: ["Id", "EventSourceMappingArn"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        if let source = properties["EventSourceArn"], let text = source.text, ARN(text)?.service != "sqs" {
            throw TemplateErrors([
                source.error("EventSourceArn must be the ARN of a queue: Busbar maps no other source")
            ])
        }
        // A deployment may write the filters only after its commit.
        let filters: [StackValue] = properties["FilterCriteria"]?["Filters"]?.list ?? []
        try TemplateErrors.throwIfAny(filters.flatMap { TargetChecks.errors(inPattern: $0["Pattern"]) })
        return try site.namingFunction(in: properties, keys: ["EventSourceArn"])
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard var fields = try find(spec, identity: identity, at: site) else { return nil }
        fields["FunctionName"] = .string(site.shortName(ofFunction: try fields.requiredText("FunctionArn")))
        fields["Enabled"] = .bool(fields["State"] != "Disabled" && fields["State"] != "Disabling")
        let tags: [Tag] = try ResourceSite.lambdaTags.read(try fields.requiredText("EventSourceMappingArn"), at: site)
        return LiveResource(
            identity: try Self.identity(of: fields),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: fields))
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        var input: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        input["Tags"] = TagForm.map.json(spec.markedTags)
        return try Self.identity(of: try site.caller.call(.lambda, "CreateEventSourceMapping", input))
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let changed: [String] = drift(of: live, from: spec).filter(Self.settings.map(\.name).contains)
        if !changed.isEmpty {
            var input: JSONObject = schema.fields(changed, of: wanted, replacing: live.properties)
            input["UUID"] = .string(live.identity.reference)
            try site.caller.perform(.lambda, "UpdateEventSourceMapping", input)
        }
        let arn: String = try live.identity.attributes.requiredText("EventSourceMappingArn")
        try ResourceSite.lambdaTags.update(arn, live: live, from: former, to: spec, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(.lambda, "DeleteEventSourceMapping", ["UUID": .string(live.identity.reference)])
    }

    private func find(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> JSONObject?
    {
        if let id = identity?.reference,
            let mapping = try site.caller.callIfPresent(.lambda, "GetEventSourceMapping", ["UUID": .string(id)])
        {
            return mapping
        }
        let ends: JSONObject = spec.properties.selecting(["EventSourceArn", "FunctionName"])
        guard ends.members.count == 2 else { return nil }
        let items: String = "EventSourceMappings"
        return try site.caller.list(.lambda, "List\(items)", ends, items: items, paging: .nextMarker).first?.object
    }

    private static func identity(of mapping: JSONObject) throws(CallFailure) -> ResourceIdentity {
        let id: String = try mapping.requiredText("UUID")
        var attributes: JSONObject = mapping.selecting(["EventSourceMappingArn"])
        attributes["Id"] = .string(id)
        return ResourceIdentity(reference: id, attributes: attributes)
    }
}
