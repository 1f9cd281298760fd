import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// One statement in the policy of a bus: either a whole `Statement`, or a grant of PutEvents to a `Principal`.
struct EventBusPolicyType: ResourceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Events::EventBusPolicy",
        properties: [
            PropertyRule("StatementId", isRequired: true, replaces: true),
            PropertyRule("EventBusName", replaces: true, default: "default"),
            PropertyRule("Statement", .document),
            PropertyRule("Action", allowed: .oneOf(["events:PutEvents"])),
            PropertyRule("Principal"),
            PropertyRule(
                "Condition",
                .object([
                    PropertyRule("Key", isRequired: true, allowed: .oneOf(["aws:PrincipalOrgID"])),
                    PropertyRule("Type", isRequired: true, allowed: .oneOf(["StringEquals"])),
                    PropertyRule("Value", isRequired: true),
                ])
            ),
        ]
    )

    private static let grantProperties: [String] = ["Action", "Principal", "Condition"]

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let result: StackValue = properties.withPlainBusName(at: site)
        var errors: [TemplateError] = result.secrecyErrors(in: ["StatementId", "EventBusName"])
        if let bus = result["EventBusName"], TargetChecks.arn(bus) != nil {
            errors.append(bus.error("EventBusName must be a bus of the stack's account and region"))
        }
        if let id = result["StatementId"], let text = id.publicText, !Self.isStatementID(text) {
            errors.append(id.error("StatementId must have 1 to 64 letters, digits, hyphens and underscores"))
        }
        if result["Statement"] != nil {
            errors += Self.grantProperties.compactMap { result[$0]?.error("\($0) has no effect beside Statement") }
        } else if result["Action"] == nil || result["Principal"] == nil {
            errors.append(result.error("\(schema.type) needs either Statement, or Action and Principal"))
        }
        try TemplateErrors.throwIfAny(errors)
        return result
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let id: String = try spec.text("StatementId")
        let policy: BusPolicy = policy(of: spec, at: site)
        guard var statement = try policy.read().statements.first(where: { $0.object?["Sid"] == .string(id) })?.object
        else { return nil }
        statement["Sid"] = nil
        let grant: JSONObject? = spec.properties["Principal"] == nil ? nil : Self.grant(in: statement, on: policy)
        var properties: JSONObject = grant ?? ["Statement": .object(statement)]
        properties["StatementId"] = .string(id)
        properties["EventBusName"] = spec.properties["EventBusName"]
        return LiveResource(identity: ResourceIdentity(reference: id), mark: .impossible, properties: properties)
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try put(spec, over: nil, from: spec, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try put(spec, over: live, from: former, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let bus: String = policy(of: spec, at: site).bus
        let id: String = try spec.text("StatementId")
        guard !site.keptParts.statements(of: bus).contains(where: { PolicyStatements.sid(of: $0) == id }) else {
            return
        }
        let input: JSONObject = ["EventBusName": .string(bus), "StatementId": .string(id)]
        try site.caller.callIfPresent(.events, "RemovePermission", input)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? { nil }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: Self.withoutSid(spec.properties))
    }

    private func policy(of spec: ResourceSpec, at site: ResourceSite) -> BusPolicy {
        BusPolicy(bus: spec.properties["EventBusName"]?.string ?? "default", site: site)
    }

    private func put(_ spec: ResourceSpec, over live: LiveResource?, from former: ResourceSpec, at site: ResourceSite)
        throws(CallFailure)
        -> ResourceIdentity
    {
        let id: String = try spec.text("StatementId")
        let wanted: JSONObject = try schema.restoringSecrets(
            in: Self.withoutSid(spec.properties),
            from: live?.properties ?? [:]
        )
        guard var statement = wanted["Statement"]?.object else {
            // The service merges this form itself, so no concurrent change of the policy is lost.
            try policy(of: spec, at: site).perform("PutPermission", wanted)
            return ResourceIdentity(reference: id)
        }
        statement.members.insert(JSONObject.Member(key: "Sid", value: .string(id)), at: 0)
        let own: PolicyStatements = PolicyStatements(
            .object(["Version": "2012-10-17", "Statement": .object(statement)])
        )
        // The statement may have had the other effect.
        let effect: JSONValue = former.properties["Statement"]?.object?["Effect"] ?? "Allow"
        let earlier: JSONValue = .object(["Sid": .string(id), "Effect": effect])
        let replaced: PolicyStatements = PolicyStatements(
            .object(["Statement": .array([.object(statement), earlier])])
        )
        try policy(of: spec, at: site).replace(live == nil ? PolicyStatements() : replaced, with: own)
        return ResourceIdentity(reference: id)
    }

    /// `StatementId` takes the place of a `Sid` in the statement.
    private static func withoutSid(_ properties: JSONObject) -> JSONObject {
        guard var statement = properties["Statement"]?.object else { return properties }
        var result: JSONObject = properties
        statement["Sid"] = nil
        result["Statement"] = .object(statement)
        return result
    }

    /// The properties from which PutPermission makes exactly this statement; nil if there are none.
    private static func grant(in statement: JSONObject, on policy: BusPolicy) -> JSONObject? {
        let account: String? = statement["Principal"]?.object?["AWS"]?.string.flatMap { ARN($0) }?.account
        let root: JSONValue? = account.map { .object(["AWS": .string("arn:\(policy.site.partition):iam::\($0):root")]) }
        var grant: JSONObject = ["Action": "events:PutEvents", "Principal": .string(account ?? "*")]
        var made: JSONObject = ["Effect": "Allow", "Action": "events:PutEvents", "Principal": root ?? "*"]
        made["Resource"] = .string(policy.site.busARN(policy.bus))
        if let organization = statement["Condition"]?.object?["StringEquals"]?.object?["aws:PrincipalOrgID"] {
            grant["Condition"] = .object(["Key": "aws:PrincipalOrgID", "Type": "StringEquals", "Value": organization])
            made["Condition"] = .object(["StringEquals": .object(["aws:PrincipalOrgID": organization])])
        }
        return PropertyShape.document.matches(.object(statement), .object(made)) ? grant : nil
    }

    private static func isStatementID(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }
}
