import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

struct SubscriberType: ResourceType {
    /// Plans compare whole properties, so `prepare` repeats the only fixed field of one as a property of this name.
    private static let targetPath: String = "InvokeConfiguration.TargetArn"
    /// How long a running subscriber may take for the events that it has before it, until they count as a backlog.
    private static let patience: Duration = .seconds(3)

    let schema: ResourceSchema = SubscriberSchema.schema

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(SubscriberChecks(properties: properties, site: site).errors)
        var result: StackValue = schema.omittingDefault(of: "Type", in: properties)
        result = schema.omittingDefault(of: "StartingPosition", in: result)
        if let block = result["FilterConfiguration"], var list = block["Filters"], let filters = list.list {
            // As the service returns them.
            list.content = .list(filters.sorted { ($0["Scope"]?.text ?? "") < ($1["Scope"]?.text ?? "") })
            result = result.setting("FilterConfiguration", to: block.setting("Filters", to: list))
        }
        let invocation: StackValue? = result["InvokeConfiguration"]
        return result.setting(Self.targetPath, to: invocation?["TargetArn"] ?? invocation)
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        try RetainedKind.subscriber.read(spec, identity: identity, as: schema, at: site) { (output: inout JSONObject) in
            output = Self.normalized(output)
            guard var point = output["PointInTimeConfiguration"]?.object else { return }
            for name in ["StartingPoint", "EndPoint"] {
                point[name] = point[name]?.double.flatMap { Int(exactly: $0.rounded(.down)) }.map { .integer($0) }
            }
            output["PointInTimeConfiguration"] = .object(point)
        }
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        var wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:]).withoutBlanks
        wanted[Self.targetPath] = nil
        wanted["ResumePosition"] = nil
        return try RetainedKind.subscriber.create(wanted, for: spec, as: schema, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties).withoutBlanks
        let changed: [String] = drift(of: live, from: ResourceSpec(owner: spec.owner, properties: wanted)).filter {
            $0 != "Tags" && !schema.replaces($0)
        }
        var fields: JSONObject = schema.fields(changed, of: wanted, replacing: live.properties)
        if var invocation = fields["InvokeConfiguration"]?.object {
            invocation["TargetArn"] = nil
            fields["InvokeConfiguration"] = .object(invocation)
        }
        // The end of a pause that somebody made by hand skips nothing.
        if fields["State"] == "RUNNING", former.properties["State"] == "STOPPED" {
            fields["ResumePosition"] = wanted["ResumePosition"]
        }
        return try RetainedKind.subscriber.update(live, with: fields, from: former, to: spec, as: schema, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try RetainedKind.subscriber.delete(live, at: site)
    }

    /// On a busy bus some events are always on their way. They are no backlog if the subscriber soon passes them.
    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        let deadline: Duration = site.clock.elapsed + Self.patience
        let input: JSONObject = ["subscriber": .string(live.identity.reference)]
        var head: Int?
        while true {
            guard let status = try site.inspectIfAllowed("GetSubscriberStatus", input) else {
                return "a position whose lag only busbar:GetSubscriberStatus can tell"
            }
            let isOver: Bool =
                status["state"] == "ended" || status["state"] == "revoked" || status["wait"]?.object?["cause"] == "bus"
            var unread: Int? = isOver ? 0 : status["lagEvents"]?.integer
            if let lag = unread, let next = status["nextSequence"]?.integer {
                head = head ?? next + lag
                if next >= head ?? next { unread = 0 }
            }
            if unread == 0 || status["state"] != "running" || site.clock.elapsed >= deadline {
                guard let unread else { return "a position whose lag is unknown" }
                let count: Int = unread + (status["retrying"]?.integer ?? 0)
                return count == 0 ? nil : "a backlog of \(count == 1 ? "1 event" : "\(count) events")"
            }
            site.clock.pause(for: .milliseconds(100))
        }
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        let differences: [String] = schema.differences(of: live.properties, from: Self.normalized(spec.properties))
        let hasTarget: Bool = Self.target(in: live.properties) == Self.target(in: spec.properties)
        let isOther: Bool = !hasTarget && spec.properties[Self.targetPath] != nil
        return differences.filter { $0 != "ResumePosition" } + (isOther ? [Self.targetPath] : [])
    }

    private static func target(in properties: JSONObject) -> String? {
        properties["InvokeConfiguration"]?.object?["TargetArn"]?.string
    }

    /// With one spelling of the defaults that depend on other fields.
    private static func normalized(_ properties: JSONObject) -> JSONObject {
        var result: JSONObject = properties
        let service: String? = target(in: properties).flatMap { ARN($0) }?.service
        if var batch = result["BatchConfiguration"]?.object,
            batch["MaxBatchSize"]?.integer == (service == "kinesis" || service == "firehose" ? 500 : 10)
        {
            batch["MaxBatchSize"] = nil
            result["BatchConfiguration"] = .object(batch)
        }
        if var retries = result["RetryPolicy"]?.object,
            retries["MaxRetryAttempts"] != nil || retries["MaxEventAgeInSeconds"] != nil
        {
            retries["MaxRetryAttempts"] = retries["MaxRetryAttempts"] ?? 5
            retries["MaxEventAgeInSeconds"] = retries["MaxEventAgeInSeconds"] ?? 300
            result["RetryPolicy"] = .object(retries)
        }
        return result
    }
}
