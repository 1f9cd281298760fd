import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let events: [any ResourceType] = [
        EventBusType(), EventRuleType(), EventBusPolicyType(), EventArchiveType(), ConnectionType(),
        APIDestinationType(),
    ]
}

extension TagCalls {
    static let events: TagCalls = TagCalls(.events, resourceField: "ResourceARN", form: .list)
}

struct EventBusType: TableDrivenType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::EventBus",
        naming: ResourceSchema.Naming("Name", maximumLength: 256),
        properties: [
            PropertyRule("Name"),
            PropertyRule("Description"),
            PropertyRule("EventSourceName", replaces: true),
            PropertyRule("KmsKeyIdentifier"),
            PropertyRule(
                "LogConfig",
                .object([
                    PropertyRule("IncludeDetail", default: "NONE", allowed: .oneOf(["FULL", "NONE"])),
                    PropertyRule("Level", default: "OFF", allowed: .oneOf(["ERROR", "INFO", "OFF", "TRACE"])),
                ])
            ),
            PropertyRule("Policy", .document),
            PropertyRule("Tags", .tags),
            PropertyRule(
                "DeadLetterConfig",
                .object([PropertyRule("Arn")]),
                ignored: "only the dead-letter queues of targets get events"
            ),
        ],
        attributes: ["Arn", "Name"]
    )

    let row: OperationRow = OperationRow(.events, "EventBus").with { $0.tags = .events }

    func adjust(request: inout JSONObject, live: JSONObject?) { request["Policy"] = nil }

    func adjust(output: inout JSONObject) {
        // Only the bus of a partner's source has a slash in its name, which is that of the source.
        if output["Name"]?.string?.utf8.contains(UInt8(ascii: "/")) == true {
            output["EventSourceName"] = output["Name"]
        }
        if let policy = output["Policy"]?.string.flatMap({ JSONObject(untrusted: Array($0.utf8)) }) {
            output["Policy"] = PolicyStatements(.object(policy)).document
        }
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var result: StackValue = properties
        var errors: [TemplateError] = PolicyStatements.prepare("Policy", in: &result)
        if let name = properties["Name"], name.text == "default" {
            errors.append(
                name.error("the bus default always exists. Give it statements with AWS::Events::EventBusPolicy")
            )
        }
        try TemplateErrors.throwIfAny(errors)
        return result
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let identity: ResourceIdentity = try createByTable(spec, at: site)
        let policy: PolicyStatements = PolicyStatements(spec.properties["Policy"])
        try BusPolicy(bus: identity.reference, site: site).replace(PolicyStatements(), with: policy)
        return identity
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let policy: BusPolicy = BusPolicy(bus: live.identity.reference, site: site)
        let before: PolicyStatements = PolicyStatements(former.properties["Policy"])
        if live.properties["Policy"]?.denyStatements.contains(where: \.isPendingDeny) == true {
            try policy.removePendingDenies()
        }
        try policy.replace(before, with: PolicyStatements(wanted["Policy"]))
        return try updateByTable(live, from: former, to: spec, at: site)
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let hasPolicy: Bool = PolicyStatements(live.properties["Policy"]).includes(
            PolicyStatements(spec.properties["Policy"])
        )
        return schema.differences(of: live.properties, from: spec.properties).filter { $0 != "Policy" || !hasPolicy }
    }
}

extension StackValue {
    /// With one spelling of `EventBusName` for each bus, so that another spelling replaces nothing.
    func withPlainBusName(at site: ResourceSite) -> StackValue {
        guard let given = self["EventBusName"], let text = given.publicText else { return self }
        let own: String = site.busARN("")
        let name: String =
            text.hasBytePrefix(own) ? String(decoding: text.utf8.dropFirst(own.utf8.count), as: UTF8.self) : text
        let isDefault: Bool = name == "default" || text.isEmpty
        return setting("EventBusName", to: isDefault ? nil : StackValue(.string(name), line: given.line))
    }
}

extension ResourceSite {
    func busARN(_ name: String) -> String { "arn:\(partition):events:\(region):\(account):event-bus/\(name)" }

    /// Nil if the caller may not list them.
    package func ruleNames(onBus name: String) throws(CallFailure) -> [String]? {
        do throws(CallFailure) {
            let rules: [JSONValue] = try caller.list(
                .events,
                "ListRules",
                ["EventBusName": .string(name)],
                items: "Rules"
            )
            return rules.compactMap { $0.object?["Name"]?.string }
        } catch {
            guard error.code == "AccessDeniedException" else { throw error }
            return nil
        }
    }
}
