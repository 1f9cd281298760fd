import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::Logs::ResourcePolicy`.
struct LogPolicyType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::Logs::ResourcePolicy",
        naming: ResourceSchema.Naming("PolicyName", maximumLength: 255),
        properties: [
            PropertyRule("PolicyName", isRequired: true), PropertyRule("PolicyDocument", .document, isRequired: true),
        ]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue { properties }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let name: String = try spec.text("PolicyName")
        let all: [JSONValue] = try site.caller.list(
            .logs,
            "DescribeResourcePolicies",
            items: "resourcePolicies",
            paging: .lowercaseToken
        )
        guard let policy = all.first(where: { $0.object?["policyName"] == .string(name) })?.object else { return nil }
        var fields: JSONObject = ["PolicyName": .string(name)]
        fields["PolicyDocument"] = policy["policyDocument"]
        return LiveResource(
            identity: ResourceIdentity(reference: name),
            mark: .impossible,
            properties: schema.templateForm(of: fields)
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try put(spec, replacing: [:], at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try put(spec, replacing: live.properties, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(.logs, "DeleteResourcePolicy", ["policyName": .string(live.identity.reference)])
    }

    private func put(_ spec: ResourceSpec, replacing live: JSONObject, at site: ResourceSite) throws(CallFailure)
        -> ResourceIdentity
    {
        let name: String = try spec.text("PolicyName")
        var input: JSONObject = ["policyName": .string(name)]
        input["policyDocument"] = try schema.restoringSecrets(in: spec.properties, from: live)["PolicyDocument"]?
            .documentText
        try site.caller.perform(.logs, "PutResourcePolicy", input)
        return ResourceIdentity(reference: name)
    }
}
