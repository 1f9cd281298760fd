import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let queues: [any ResourceType] = [QueueType(), QueuePolicyType.ofQueues, QueuePolicyType.inline]
}

/// The properties of a queue are its attributes, which the API has as strings.
struct QueueType: ResourceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::SQS::Queue",
        naming: ResourceSchema.Naming("QueueName", maximumLength: 80),
        properties: [
            PropertyRule("QueueName"),
            PropertyRule("FifoQueue", .boolean, replaces: true, default: false),
            PropertyRule("ContentBasedDeduplication", .boolean, default: false),
            PropertyRule("DeduplicationScope", default: "queue", allowed: .oneOf(["messageGroup", "queue"])),
            PropertyRule(
                "FifoThroughputLimit",
                default: "perQueue",
                allowed: .oneOf(["perMessageGroupId", "perQueue"])
            ),
            PropertyRule("DelaySeconds", .integer, default: 0, allowed: .range(0...900)),
            PropertyRule("MaximumMessageSize", .integer, default: 1_048_576, allowed: .range(1_024...1_048_576)),
            PropertyRule("MessageRetentionPeriod", .integer, default: 345_600, allowed: .range(60...1_209_600)),
            PropertyRule("ReceiveMessageWaitTimeSeconds", .integer, default: 0, allowed: .range(0...20)),
            PropertyRule("VisibilityTimeout", .integer, default: 30, allowed: .range(0...43_200)),
            PropertyRule("RedrivePolicy", .document),
            PropertyRule("RedriveAllowPolicy", .document),
            PropertyRule("KmsMasterKeyId"),
            PropertyRule("SqsManagedSseEnabled", .boolean),
            PropertyRule("Tags", .tags),
            PropertyRule(
                "KmsDataKeyReusePeriodSeconds",
                .integer,
                default: 300,
                allowed: .range(60...86_400),
                ignored: "the key is checked at every call"
            ),
        ],
        attributes: ["Arn", "QueueName", "QueueUrl"]
    )

    private static let onlyFIFO: [String] = [
        "FifoQueue", "ContentBasedDeduplication", "DeduplicationScope", "FifoThroughputLimit",
    ]

    private static let tags: TagCalls = {
        var calls: TagCalls = TagCalls(.sqs, resourceField: "QueueUrl", form: .map)
        calls.listing = "ListQueueTags"
        calls.adding = "TagQueue"
        calls.removing = "UntagQueue"
        return calls
    }()

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var result: StackValue = properties
        var errors: [TemplateError] = properties.secrecyErrors(in: ["FifoQueue"]) + PullTag.errors(in: properties)
        let isFIFO: Bool = properties["FifoQueue"]?.text == "true"
        if properties["FifoQueue"]?.content != .unknown {
            // The API refuses these attributes for a standard queue even with their defaults.
            for name in Self.onlyFIFO where !isFIFO {
                guard let value = properties[name] else { continue }
                result = result.setting(name, to: nil)
                if value.json != schema[name]?.defaultValue {
                    errors.append(value.error("\(name) needs FifoQueue: true"))
                }
            }
            if let name = properties["QueueName"], let text = name.text, text.hasSuffix(".fifo") != isFIFO {
                errors.append(name.error("QueueName must end in .fifo for a FIFO queue, and only for it"))
            }
        }
        if let managed = properties["SqsManagedSseEnabled"], managed.text == "true",
            let key = properties["KmsMasterKeyId"],
            key.text != ""
        {
            errors.append(managed.error("a queue cannot have both KmsMasterKeyId and SqsManagedSseEnabled"))
        }
        try TemplateErrors.throwIfAny(errors + Self.errors(inRedrivePolicy: properties["RedrivePolicy"]))
        return PullTag.prepared(result)
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let name: String = try spec.text("QueueName")
        guard let url = try Self.url(of: name, recordedAs: identity, at: site),
            var attributes = try site.queueAttributes(["All"], of: url)
        else { return nil }
        attributes["QueueName"] = .string(name)
        let tags: [Tag] = try Self.tags.read(url, at: site)
        return LiveResource(
            identity: Self.identity(name: name, url: url, at: site),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: attributes)),
            otherDocuments: [try PolicyStatements(text: attributes["Policy"]?.string).document].compactMap { $0 }
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let name: String = try spec.text("QueueName")
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:]).withoutBlanks
        var input: JSONObject = ["QueueName": .string(name), "tags": TagForm.map.json(spec.markedTags)]
        input["Attributes"] = Self.attributes(wanted.members.map(\.key), of: wanted)
        let url: String = try site.caller.call(.sqs, "CreateQueue", input)["QueueUrl"]?.string ?? ""
        // The call also succeeds for a queue that exists with these attributes, and leaves its tags alone.
        guard OwnerTag.mark(in: try Self.tags.read(url, at: site)) == .owner(spec.owner) else {
            throw CallFailure(.conflict, "The queue \(name) exists already.")
        }
        if PullTag.isSet(in: spec.tags), try !site.isPullQueue(at: url) {
            throw CallFailure(.refused, "The node has no pull queues. Its operator must upgrade it first.")
        }
        return Self.identity(name: name, url: url, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let url: String = live.identity.reference
        var wanted: JSONObject = Self.completed(try schema.restoringSecrets(in: spec.properties, from: live.properties))
        var names: [String] = schema.differences(of: live.properties, from: wanted).filter { $0 != "Tags" }
        // A change of the encryption resets the period.
        let period: String = "KmsDataKeyReusePeriodSeconds"
        if !names.isEmpty, wanted[period] != nil { names.append(period) }
        for name in names { wanted[name] = wanted[name] ?? schema[name]?.defaultValue ?? "" }
        if let attributes = Self.attributes(names, of: wanted) {
            try site.caller.perform(.sqs, "SetQueueAttributes", ["QueueUrl": .string(url), "Attributes": attributes])
        }
        if live.otherDocuments.flatMap(\.denyStatements).contains(where: \.isPendingDeny) {
            try QueuePolicy(url: url, site: site).removePendingDenies()
        }
        try Self.tags.update(url, live: live, from: former, to: spec, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let input: JSONObject = ["QueueUrl": .string(live.identity.reference), "OnlyIfEmpty": .bool(spec.keepsData)]
        try site.caller.callIfPresent(.sqs, "DeleteQueue", input)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        let total: Int = try site.messageCount(at: live.identity.reference)
        return total == 0 ? nil : "\(total) \(total == 1 ? "message" : "messages")"
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let isPull: Bool = spec.properties[PullTag.path] != nil || PullTag.isSet(in: spec.tags)
        return schema.differences(of: live.properties, from: Self.completed(spec.properties))
            + (PullTag.isSet(in: live.tags) == isPull ? [] : [PullTag.path])
    }

    /// With the default that depends on another property.
    private static func completed(_ properties: JSONObject) -> JSONObject {
        var result: JSONObject = properties.withoutBlanks
        result["SqsManagedSseEnabled"] = result["SqsManagedSseEnabled"] ?? .bool(result["KmsMasterKeyId"] == nil)
        return result
    }

    /// Nil if none of the properties is an attribute.
    private static func attributes(_ names: [String], of properties: JSONObject) -> JSONValue? {
        var attributes: JSONObject = JSONObject()
        for name in names where !["QueueName", "Tags", PullTag.path].contains(name) {
            attributes[name] = properties[name].map { .string($0.spelling ?? $0.text) }
        }
        return attributes.members.isEmpty ? nil : .object(attributes)
    }

    /// A node puts the host that it was called by into the URL. The recorded host stays, so that the plans of colleagues agree. The path
    /// selects the queue, and so never comes from the record.
    private static func url(of name: String, recordedAs identity: ResourceIdentity?, at site: ResourceSite)
        throws(CallFailure) -> String?
    {
        guard let identity, let former = HTTPClientRequest(method: "GET", url: identity.reference) else {
            return try site.caller.callIfPresent(.sqs, "GetQueueUrl", ["QueueName": .string(name)])?["QueueUrl"]?.string
        }
        return "\(former.scheme.rawValue)://\(former.authority)/\(site.account)/\(name)"
    }

    private static func identity(name: String, url: String, at site: ResourceSite) -> ResourceIdentity {
        let arn: String = "arn:\(site.partition):sqs:\(site.region):\(site.account):\(name)"
        return ResourceIdentity(
            reference: url,
            attributes: ["Arn": .string(arn), "QueueName": .string(name), "QueueUrl": .string(url)]
        )
    }

    private static func errors(inRedrivePolicy policy: StackValue?) -> [TemplateError] {
        guard let policy, let members = policy.members, !members.isEmpty,
            members.map(\.key).sorted() != ["deadLetterTargetArn", "maxReceiveCount"]
        else { return [] }
        return [policy.error("RedrivePolicy must have exactly deadLetterTargetArn and maxReceiveCount")]
    }
}
