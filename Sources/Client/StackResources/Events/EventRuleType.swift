import EventModel
import Schedules
import StackCalls
import StackTemplates
import TemplateTree

struct EventRuleType: TableDrivenType {
    private static let allManagementEvents: String = "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"

    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::Rule",
        naming: ResourceSchema.Naming("Name", maximumLength: 64),
        properties: [
            PropertyRule("Name"),
            PropertyRule("EventBusName", replaces: true, default: "default"),
            PropertyRule("Description"),
            PropertyRule("EventPattern", .pattern),
            PropertyRule("ScheduleExpression"),
            PropertyRule(
                "State",
                default: "ENABLED",
                allowed: .oneOf(["ENABLED", "DISABLED", allManagementEvents]),
                ignored: "the rule matches the same events as an ENABLED one",
                ignoredValue: allManagementEvents
            ),
            PropertyRule("Targets", .list(RuleTargets.shape)),
            PropertyRule("Tags", .tags),
            PropertyRule("RoleArn", ignored: "deliveries use only the RoleArn of their target"),
        ],
        attributes: ["Arn", "RuleName"]
    )

    let row: OperationRow = OperationRow(.events, "Rule").with { $0.keys = ["Name", "EventBusName"] }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let result: StackValue = properties.withPlainBusName(at: site)
        var errors: [TemplateError] = result.secrecyErrors(in: ["EventBusName"])
        let bus: String? = result["EventBusName"]?.text
        let mayBeDefault: Bool = bus == nil || TargetChecks.arn(result["EventBusName"])?.resource == "event-bus/default"
        errors += TargetChecks.errors(inPattern: result["EventPattern"])
        errors += TargetChecks.errors(
            inSchedule: result["ScheduleExpression"],
            dialect: .rule,
            onDefaultBus: mayBeDefault
        )
        if result["EventPattern"] == nil,
            result["ScheduleExpression"] == nil || result["ScheduleExpression"]?.text == ""
        {
            errors.append(result.error("\(schema.type) needs EventPattern or ScheduleExpression"))
        }
        try TemplateErrors.throwIfAny(errors + RuleTargets.errors(in: result["Targets"]?.list ?? []))
        return result
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        guard var output = try description(of: spec.properties, at: site) else { return nil }
        output["EventBusName"] = spec.properties["EventBusName"]
        let isMarked: Bool = Self.canMark(spec, at: site)
        let targets: [JSONValue]? = try RuleTargets(of: spec, at: site).read(mayBeDenied: !isMarked)
        output["Targets"] = targets.map(JSONValue.array) ?? spec.properties["Targets"]
        let arn: String = output["Arn"]?.string ?? ""
        let tags: [Tag] = isMarked || !spec.tags.isEmpty ? try TagCalls.events.read(arn, at: site) : []
        var live: LiveResource = LiveResource(
            identity: try Self.identity(of: spec, arn: arn, creator: isMarked ? nil : output["CreatedBy"]?.string),
            mark: isMarked ? OwnerTag.mark(in: tags) : .impossible,
            properties: schema.showing(tags, in: schema.templateForm(of: output))
        )
        live.hasAssumedTargets = targets == nil
        return live
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        // A cell of version 0.3.0, whose bus may get the rule, ignores OnlyIfNew.
        let taken: CallFailure = CallFailure(.conflict, "The rule \(try spec.text("Name")) exists already.")
        guard try description(of: spec.properties, at: site) == nil else { throw taken }
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        let isMarked: Bool = Self.canMark(spec, at: site)
        let arn: String = try put(wanted, tags: isMarked ? spec.markedTags : spec.tags, isNew: true, at: site)
        try RuleTargets(of: spec, at: site).put(wanted["Targets"]?.array ?? [])
        return try Self.identity(of: spec, arn: arn, creator: isMarked ? nil : site.account)
    }

    /// New targets come before the new pattern, and old ones go after it, so that every event finds the targets of its pattern.
    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        var known: JSONObject = live.properties
        if live.hasAssumedTargets { known["Targets"] = nil }
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: known)
        let targets: RuleTargets = try RuleTargets(of: spec, at: site)
        let change: RuleTargets.Change = try RuleTargets.Change(
            of: live.properties,
            from: former.properties,
            to: wanted
        )
        let isChanged: Bool = schema.differences(of: live.properties, from: wanted).contains {
            $0 != "Targets" && $0 != "Tags"
        }
        let stops: Bool = wanted["State"] == "DISABLED"
        let starts: Bool = !stops && live.properties["State"] == "DISABLED"
        let arn: String = live.identity.attributes["Arn"]?.string ?? ""
        if isChanged, stops { try put(wanted, at: site) }
        try TagCalls.events.update(arn, live: live, from: former, to: spec, at: site)
        let obsolete: [JSONValue] = try targets.put(change)
        if isChanged, !stops, !starts { try put(wanted, at: site) }
        try targets.remove(obsolete)
        if isChanged, starts { try put(wanted, at: site) }
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let present: [JSONValue] = live.properties["Targets"]?.array ?? []
        let own: [JSONValue] = spec.properties["Targets"]?.array ?? []
        let others: [String] = present.filter { (target: JSONValue) -> Bool in
            guard let arn = RuleTargets.counterpart(of: target, in: own)?.object?["Arn"] else { return true }
            return !arn.isNull && arn != target.object?["Arn"]
        }.map(RuleTargets.id)
        guard others.isEmpty else {
            throw CallFailure(
                .conflict,
                "The rule has targets that the stack has not added: \(others.joined(separator: ", "))."
            )
        }
        // DeleteRule refuses a rule that still has targets of others.
        try RuleTargets(of: spec, at: site).remove(live.hasAssumedTargets ? own : present)
        try deleteByTable(spec, at: site)
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let present: [JSONValue] = live.properties["Targets"]?.array ?? []
        var own: JSONObject = live.properties
        // Assumed targets lack their secrets, so only their ids are compared.
        func found(_ target: JSONValue) -> JSONValue? {
            RuleTargets.counterpart(of: target, in: present).map { live.hasAssumedTargets ? target : $0 }
        }
        own["Targets"] = spec.properties["Targets"]?.array.map { .array($0.compactMap(found)) }
        return schema.differences(of: own, from: spec.properties)
    }

    /// Returns the ARN.
    @discardableResult
    private func put(_ properties: JSONObject, tags: [Tag] = [], isNew: Bool = false, at site: ResourceSite)
        throws(CallFailure) -> String
    {
        var input: JSONObject = request(for: properties.withoutBlanks)
        input["Targets"] = nil
        if isNew { input["OnlyIfNew"] = true }
        if !tags.isEmpty { input["Tags"] = TagForm.list.json(tags) }
        return try site.caller.call(.events, "PutRule", input)["RuleArn"]?.string ?? ""
    }

    /// The policy of another account's bus rarely allows tags.
    private static func canMark(_ spec: ResourceSpec, at site: ResourceSite) -> Bool {
        (spec.properties["EventBusName"]?.string.flatMap { ARN($0) }?.account ?? site.account) == site.account
    }

    private static func identity(of spec: ResourceSpec, arn: String, creator: String?) throws(CallFailure)
        -> ResourceIdentity
    {
        let name: String = try spec.text("Name")
        return ResourceIdentity(
            reference: spec.properties["EventBusName"]?.string.map { "\($0)|\(name)" } ?? name,
            attributes: ["Arn": .string(arn), "RuleName": .string(name)],
            fingerprint: creator
        )
    }
}
