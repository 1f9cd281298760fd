import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Lambda::Permission`: one statement of a function's policy. Its generated `Id` is the statement's `Sid`.
struct FunctionPermissionType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Lambda::Permission",
        naming: ResourceSchema.Naming("Id", maximumLength: 100),
        properties: [
            PropertyRule("Id"), PropertyRule("FunctionName", isRequired: true, replaces: true),
            PropertyRule("Action", isRequired: true, replaces: true),
            PropertyRule("Principal", isRequired: true, replaces: true), PropertyRule("SourceArn", replaces: true),
            PropertyRule("SourceAccount", replaces: true), PropertyRule("PrincipalOrgID", replaces: true),
            PropertyRule("EventSourceToken", .unsupported("no source of Busbar sends a token")),
            PropertyRule("FunctionUrlAuthType", .unsupported("Busbar has no function URLs")),
            PropertyRule("InvokedViaFunctionUrl", .unsupported("Busbar has no function URLs"), default: false),
        ],
        attributes: ["Id"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let named: StackValue = try site.namingFunction(in: properties)
        guard var principal = named["Principal"], let text = principal.text else { return named }
        principal.content = .scalar(.string(Self.shortName(ofPrincipal: text)))
        return named.setting("Principal", to: principal)
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let id: String = try spec.text("Id")
        let function: JSONObject = spec.properties.selecting(["FunctionName"])
        guard !function.members.isEmpty, let output = try site.caller.callIfPresent(.lambda, "GetPolicy", function)
        else { return nil }
        guard let policy = JSONObject(untrusted: Array(try output.requiredText("Policy").utf8)) else {
            throw CallFailure(.uncertain, "The policy of the function is not JSON.")
        }
        let statements: [JSONObject] = policy["Statement"]?.array?.compactMap(\.object) ?? []
        guard let statement = statements.first(where: { $0["Sid"] == .string(id) }) else { return nil }
        let principal: JSONValue? = statement["Principal"]?.object?.members.first?.value ?? statement["Principal"]
        let condition: JSONObject = statement["Condition"]?.object ?? [:]
        var properties: JSONObject = spec.properties.selecting(["Id", "FunctionName"])
        properties["Action"] = statement["Action"]
        properties["Principal"] = principal?.string.map { .string(Self.shortName(ofPrincipal: $0)) }
        properties["SourceArn"] = condition["ArnLike"]?.object?["AWS:SourceArn"]
        properties["SourceAccount"] = condition["StringEquals"]?.object?["AWS:SourceAccount"]
        properties["PrincipalOrgID"] = condition["StringEquals"]?.object?["aws:PrincipalOrgID"]
        return LiveResource(identity: Self.identity(id), mark: .impossible, properties: properties)
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        // AddPermission would create a missing function, without code, and no stack would ever delete that.
        try site.caller.perform(.lambda, "GetFunctionConfiguration", wanted.selecting(["FunctionName"]))
        try Self.add(wanted, at: site)
        return Self.identity(try spec.text("Id"))
    }

    /// Only drift comes here, such as a principal that was deleted and created again.
    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        guard !drift(of: live, from: spec).isEmpty else { return live.identity }
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        try delete(live, spec, at: site)
        try Self.add(wanted, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = spec.properties.selecting(["FunctionName"])
        input["StatementId"] = spec.properties["Id"]
        try site.caller.callIfPresent(.lambda, "RemovePermission", input)
    }

    private static func add(_ wanted: JSONObject, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = wanted.withoutBlanks
        input["StatementId"] = wanted["Id"]
        input["Id"] = nil
        try site.caller.perform(.lambda, "AddPermission", input)
    }

    private static func identity(_ id: String) -> ResourceIdentity {
        ResourceIdentity(reference: id, attributes: ["Id": .string(id)])
    }

    /// A policy shows an account as the ARN of its root.
    private static func shortName(ofPrincipal text: String) -> String {
        guard let arn = ARN(text), arn.service == "iam", arn.resource == "root" else { return text }
        return arn.account
    }
}
