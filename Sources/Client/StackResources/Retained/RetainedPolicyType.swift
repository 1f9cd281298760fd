import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// The whole policy of a retained bus. Each write names the revision that was read, so it drops no change of another writer.
struct RetainedPolicyType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::EventsV2::ResourcePolicy",
        properties: [
            PropertyRule("EventBusArn", isRequired: true, replaces: true),
            PropertyRule("PolicyDocument", .document, isRequired: true),
        ],
        attributes: ["RevisionId"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var errors: [TemplateError] = RetainedKind.errors(inBusARN: properties["EventBusArn"])
        if let bus = properties["EventBusArn"], let arn = TargetChecks.arn(bus),
            arn.account != site.account || arn.region != site.region
        {
            errors.append(bus.error("EventBusArn must be a bus of the stack's account and region"))
        }
        let statements: [StackValue] = properties["PolicyDocument"]?["Statement"].map { $0.list ?? [$0] } ?? []
        errors += statements.filter(Self.isPublic).map {
            $0.error("an Allow for everybody needs a condition on the caller, such as aws:PrincipalOrgID")
        }
        try TemplateErrors.throwIfAny(errors)
        return properties
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let bus: String = try spec.text("EventBusArn")
        guard var output = try site.caller.callIfPresent(.eventsV2, "GetResourcePolicy", ["ResourceArn": .string(bus)])
        else { return nil }
        output["EventBusArn"] = .string(bus)
        return LiveResource(
            identity: ResourceIdentity(reference: bus, attributes: output.selecting(schema.attributes)),
            mark: .impossible,
            properties: schema.templateForm(of: output)
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try put(spec, over: nil, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        try put(spec, over: live, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = ["ResourceArn": .string(live.identity.reference)]
        input["ExpectedRevisionId"] = live.identity.attributes["RevisionId"]
        try site.caller.callIfPresent(.eventsV2, "DeleteResourcePolicy", input)
    }

    private func put(_ spec: ResourceSpec, over live: LiveResource?, at site: ResourceSite) throws(CallFailure)
        -> ResourceIdentity
    {
        let bus: String = try spec.text("EventBusArn")
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live?.properties ?? [:])
        var input: JSONObject = ["ResourceArn": .string(bus)]
        input["PolicyDocument"] = wanted["PolicyDocument"]?.documentText
        input["ExpectedRevisionId"] = live?.identity.attributes["RevisionId"] ?? "NO_POLICY"
        let output: JSONObject = try site.caller.call(.eventsV2, "PutResourcePolicy", input)
        return ResourceIdentity(reference: bus, attributes: output.selecting(schema.attributes))
    }

    /// Only the plain case. The service judges conditions.
    private static func isPublic(_ statement: StackValue) -> Bool {
        guard statement["Effect"]?.publicText == "Allow", statement["Condition"] == nil,
            let principal = statement["Principal"]?["AWS"] ?? statement["Principal"]
        else { return false }
        return (principal.list ?? [principal]).contains { $0.publicText == "*" }
    }
}
