import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let retained: [any ResourceType] = [RetainedBusType(), SubscriberType(), RetainedPolicyType()]

    /// What to use instead of a type that stacks lack; nil if there is no advice.
    package static func alternative(to type: String) -> String? {
        switch type {
        case "AWS::EventsV2::EventSource": "give an AWS::Events::Rule the retained bus as its target"
        case "AWS::RAM::ResourceShare": "share a retained bus with an AWS::EventsV2::ResourcePolicy"
        default: nil
        }
    }
}

/// Retained buses or subscribers. Their operations take an ARN that ends with a random id, so a list leads from a name to it.
struct RetainedKind {
    static let bus: RetainedKind = RetainedKind(noun: "EventBus", plural: "EventBuses")
    static let subscriber: RetainedKind = RetainedKind(noun: "Subscriber", plural: "Subscribers")
    private static let tags: TagCalls = TagCalls(.eventsV2, resourceField: "ResourceArn", form: .map)

    let noun: String
    let plural: String

    private var arnField: String { noun + "Arn" }

    /// `adjust` completes the description, before the properties and attributes are taken from it.
    func read(
        _ spec: ResourceSpec,
        identity known: ResourceIdentity?,
        as schema: ResourceSchema,
        at site: ResourceSite,
        adjust: (inout JSONObject) -> Void
    ) throws(CallFailure) -> LiveResource? {
        var found: JSONObject?
        if let known { found = try describe(known.reference, at: site) }
        if found == nil, let arn = try arn(named: try spec.text("Name"), at: site) {
            found = try describe(arn, at: site)
        }
        guard var output = found else { return nil }
        adjust(&output)
        var identity: ResourceIdentity = try identity(in: output, as: schema)
        if let known, known.reference == identity.reference {
            // The policy of a bus changes its `LastModifiedTime` too, and the next plan would not be empty.
            identity.attributes = known.attributes
        }
        let tags: [Tag] = try Self.tags.read(identity.reference, at: site)
        var properties: JSONObject = schema.showing(tags, in: schema.templateForm(of: output))
        properties[LiveResource.revokedField] = output[LiveResource.revokedField]
        return LiveResource(identity: identity, mark: OwnerTag.mark(in: tags), properties: properties)
    }

    func create(_ fields: JSONObject, for spec: ResourceSpec, as schema: ResourceSchema, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        var input: JSONObject = fields
        input["Tags"] = TagForm.map.json(spec.markedTags)
        return try identity(in: try site.caller.call(.eventsV2, "Create" + noun, input), as: schema)
    }

    /// Sends the changed `fields`, if there are any, and then the tags.
    func update(
        _ live: LiveResource,
        with fields: JSONObject,
        from former: ResourceSpec,
        to spec: ResourceSpec,
        as schema: ResourceSchema,
        at site: ResourceSite
    ) throws(CallFailure) -> ResourceIdentity {
        let arn: String = live.identity.reference
        if !fields.members.isEmpty {
            var input: JSONObject = fields
            input[arnField] = .string(arn)
            try site.caller.perform(.eventsV2, "Update" + noun, input)
        }
        try Self.tags.update(arn, live: live, from: former, to: spec, at: site)
        guard let output = try describe(arn, at: site) else {
            throw CallFailure(.missing, "The resource was deleted meanwhile.")
        }
        return try identity(in: output, as: schema)
    }

    func delete(_ live: LiveResource, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(.eventsV2, "Delete" + noun, [arnField: .string(live.identity.reference)])
    }

    func describe(_ arn: String, at site: ResourceSite) throws(CallFailure) -> JSONObject? {
        try site.caller.callIfPresent(.eventsV2, "Describe" + noun, [arnField: .string(arn)])
    }

    private func arn(named name: String, at site: ResourceSite) throws(CallFailure) -> String? {
        let input: JSONObject = ["NamePrefix": .string(name)]
        return try site.caller.list(.eventsV2, "List" + plural, input, items: plural).compactMap(\.object)
            .first { $0["Name"] == .string(name) }?[arnField]?.string
    }

    private func identity(in description: JSONObject, as schema: ResourceSchema) throws(CallFailure)
        -> ResourceIdentity
    {
        var output: JSONObject = description
        output.spellTimes(in: "CreationTime", "LastModifiedTime")
        output["BusName"] = output["EventBusArn"]?.string.flatMap { ARN($0) }?.retainedBusName.map(JSONValue.string)
        var attributes: JSONObject = JSONObject()
        for name in schema.attributes { attributes[name] = .string(output[name]?.spelling ?? "") }
        return ResourceIdentity(reference: try output.requiredText(arnField), attributes: attributes)
    }

    /// Refuses what the schema lets pass in `Name` and `Description`.
    static func errors(inLabelsOf properties: StackValue) -> [TemplateError] {
        var errors: [TemplateError] = []
        if let name = properties["Name"], let first = name.publicText?.first, !first.isLetter, !first.isNumber {
            errors.append(name.error("Name must begin with a letter or a digit"))
        }
        if let description = properties["Description"], let text = description.publicText,
            text.unicodeScalars.count > 512 || text.contains(where: { $0.isNewline || $0 == "\t" })
        {
            errors.append(description.error("Description must be one line of at most 512 characters"))
        }
        return errors
    }

    static func errors(inBusARN value: StackValue?) -> [TemplateError] {
        guard let value, value.publicText != nil, TargetChecks.arn(value)?.retainedBusName == nil else { return [] }
        return [value.error("EventBusArn must be the ARN of a retained bus, which ends with event-busv2/NAME/ID")]
    }
}

extension ARN {
    /// Nil unless it names a retained bus.
    package var retainedBusName: String? {
        let parts: [Substring] = resource.split(separator: "/")
        return service == "events" && parts.count == 3 && parts[0] == "event-busv2" ? String(parts[1]) : nil
    }
}

extension LiveResource {
    /// Among the properties of a subscriber, although no template has it.
    package static let revokedField: String = "Revoked"

    package var isRevoked: Bool { properties[Self.revokedField] == true }
}

extension ResourceSite {
    /// The response of an operation of the inspection API; nil if the caller may not call it.
    func inspectIfAllowed(_ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject? {
        do throws(CallFailure) {
            return try caller.call(.inspect, operation, input)
        } catch {
            guard error.code == "AccessDeniedException" else { throw error }
            return nil
        }
    }
}
