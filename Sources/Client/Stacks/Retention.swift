import EventModel
import StackCalls
import StackResources

/// How long the resources of a type keep their data. An update that shortens it destroys data, as a deletion does.
struct Retention {
    static let properties: [String] = ["MessageRetentionPeriod", "RetentionDays", "RetentionInDays", storage]
    /// The property of a retained bus, and the field in it that has the length.
    private static let storage: String = "StorageConfiguration"
    private static let storageField: String = "RetentionPeriodInDays"

    private let property: String
    /// What applies without the property; nil for no limit.
    private let standard: Int?

    /// Nil for a type whose data never expires.
    init?(_ schema: ResourceSchema) {
        guard let rule = schema.properties.first(where: { Self.properties.contains($0.name) }) else { return nil }
        property = rule.name
        standard = rule.name == Self.storage ? 1 : rule.defaultValue?.integer
    }

    /// The data that an update puts at risk; nil if there is none. A value that is not known yet may be any.
    func loss(of live: LiveResource, becoming wanted: Wanted, type: any ResourceType, at site: ResourceSite)
        throws(CallFailure) -> String?
    {
        var isShorter: Bool =
            wanted.unknown.contains(property) || length(in: wanted.known) < length(in: live.properties)
        if !isShorter, property == Self.storage, live.properties[property] == nil,
            wanted.known[property]?.isBlank == false
        {
            // By default, a retained bus also keeps older events for the subscribers that have yet to read them.
            isShorter = try site.hasSubscriber(ofBus: live.identity.reference, laggingDays: length(in: wanted.known))
        }
        guard isShorter else { return nil }
        let name: String = property == Self.storage ? Self.storageField : property
        return try type.contents(of: live, at: site).map {
            "\($0), of which a shorter \(name) deletes the older ones"
        }
    }

    /// The properties to which a rollback returns. Nobody has agreed to a shorter retention than the plan has found.
    func keeping(_ found: LiveResource, in restored: JSONObject) -> JSONObject {
        // A null secret keeps its value.
        guard restored[property]?.isNull != true, length(in: restored) < length(in: found.properties) else {
            return restored
        }
        var result: JSONObject = restored
        result[property] = found.properties[property]
        return result
    }

    /// Whether somebody else has made it longer than the plan has `seen` it, and than `wanted` has it.
    func isRaised(in live: LiveResource, of entry: Entry, since seen: LiveResource?, above wanted: JSONObject) -> Bool {
        let own: [JSONObject] = entry.attempts.map(\.properties) + [wanted]
        let present: Int = length(in: live.properties)
        // A secret is null, and may be any value.
        guard !own.contains(where: { $0[property]?.isNull == true || length(in: $0) == present }) else { return false }
        return present > max(length(in: wanted), seen.map { length(in: $0.properties) } ?? 0)
    }

    /// Zero is an archive's word for no limit.
    private func length(in properties: JSONObject) -> Int {
        let value: JSONValue? = properties[property]?.object?[Self.storageField] ?? properties[property]
        let length: Int = value?.integer ?? standard ?? 0
        return length == 0 ? Int.max : length
    }
}

extension Survey {
    /// The data that updating a resource would destroy.
    func loss(of entry: Entry, live: LiveResource, type: any ResourceType, becoming wanted: Wanted) throws(StackError)
        -> String?
    {
        if entry.type == Activity.subscriber {
            return try skippedBacklog(of: entry, live: live, type: type, becoming: wanted)
        }
        guard let retention = Retention(type.schema) else { return nil }
        return try read(entry) { () throws(CallFailure) -> String? in
            try retention.loss(of: live, becoming: wanted, type: type, at: inspector.site)
        }
    }
}

extension StackPlan {
    /// The properties that a rollback gives an entry, with a retention that is no shorter than before this command.
    func keepingRetention(of entry: Entry, in restored: JSONObject) -> JSONObject {
        // Nor does it skip the events that have arrived while this command had a subscriber stopped.
        if entry.type == Activity.subscriber {
            return JSONObject(restored.members.filter { $0.key != "ResumePosition" })
        }
        guard let schema = ResourceTypes.named(entry.type)?.schema, let retention = Retention(schema),
            let found = deployment?.steps.first(where: { $0.entry.key == entry.key })?.live
        else { return restored }
        return retention.keeping(found, in: restored)
    }
}
