import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

struct RetainedBusType: ResourceType {
    private static let encryption: String = "EncryptionConfiguration"
    private static let storage: String = "StorageConfiguration"

    let schema: ResourceSchema = ResourceSchema(
        "AWS::EventsV2::EventBus",
        naming: ResourceSchema.Naming("Name", maximumLength: 256),
        properties: [
            PropertyRule("Name"),
            PropertyRule("Description"),
            PropertyRule(encryption, .object([PropertyRule("KmsKeyIdentifier")])),
            PropertyRule(storage, .object([PropertyRule("RetentionPeriodInDays", .integer, allowed: .range(1...365))])),
            PropertyRule("Tags", .tags),
        ],
        attributes: ["CreationTime", "EventBusArn", "LastModifiedTime", "State"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(RetainedKind.errors(inLabelsOf: properties))
        return properties
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        try RetainedKind.bus.read(spec, identity: identity, as: schema, at: site) { (output: inout JSONObject) in
            // The default is shown as one day, but unlike that, it waits for the subscribers.
            let storage: JSONObject = output[Self.storage]?.object ?? [:]
            output[Self.storage] =
                storage["IsDefault"] == true ? nil : .object(storage.selecting(["RetentionPeriodInDays"]))
        }
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:]).withoutBlanks
        return try RetainedKind.bus.create(wanted, for: spec, as: schema, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties).withoutBlanks
        var changed: [String] = drift(of: live, from: ResourceSpec(owner: spec.owner, properties: wanted))
        if Self.key(in: former.properties) != Self.key(in: spec.properties) { changed.append(Self.encryption) }
        changed.removeAll { $0 == "Tags" }
        let fields: JSONObject = schema.fields(changed, of: wanted, replacing: live.properties)
        return try RetainedKind.bus.update(live, with: fields, from: former, to: spec, as: schema, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try RetainedKind.bus.delete(live, at: site)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        let input: JSONObject = ["bus": .string(live.identity.reference)]
        guard let count = try site.inspectIfAllowed("GetRetainedBus", input)?["events"]?.integer else {
            return "events that only busbar:GetRetainedBus can count"
        }
        return count == 0 ? nil : count == 1 ? "1 event" : "\(count) events"
    }

    /// The service shows a key by its ARN. An alias is resolved only when it is set, so it matches any key.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        var isSameKey: Bool = false
        if let present = Self.key(in: live.properties), let wanted = Self.key(in: spec.properties) {
            isSameKey = present.hasSuffix(":key/" + wanted) || (":" + wanted).contains(":alias/")
        }
        return schema.differences(of: live.properties, from: spec.properties).filter {
            $0 != Self.encryption || !isSameKey
        }
    }

    private static func key(in properties: JSONObject) -> String? {
        properties.withoutBlanks[encryption]?.object?["KmsKeyIdentifier"]?.string
    }
}

extension ResourceSite {
    /// The ARNs of the subscribers of all accounts that keep a retained bus from being deleted.
    package func subscribers(ofBus arn: String) throws(CallFailure) -> [String] {
        try caller.list(.eventsV2, "ListSubscribers", ["EventBusArn": .string(arn)], items: "Subscribers")
            .compactMap(\.object).filter { $0["Revoked"] != true }.compactMap { $0["SubscriberArn"]?.string }
    }

    /// Whether a subscriber of a retained bus has yet to read an event that is some days old. True if the caller may not ask.
    package func hasSubscriber(ofBus arn: String, laggingDays days: Int) throws(CallFailure) -> Bool {
        let subscribers: [JSONValue]
        do throws(CallFailure) {
            subscribers = try caller.list(
                .inspect,
                "ListBusSubscribers",
                ["bus": .string(arn)],
                items: "subscribers",
                paging: Paging(input: "after", output: "cursor")
            )
        } catch {
            guard error.code == "AccessDeniedException" else { throw error }
            return true
        }
        return subscribers.compactMap(\.object).contains {
            $0["isHolding"] != false && ($0["lagMilliseconds"]?.integer ?? 0) / 86_400_000 >= days
        }
    }
}
