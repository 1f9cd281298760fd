import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::KMS::Alias`.
struct KeyAliasType: CallSequenceType {
    let schema: ResourceSchema = ResourceSchema(
        "AWS::KMS::Alias",
        naming: ResourceSchema.Naming("AliasName", maximumLength: 256),
        properties: [PropertyRule("AliasName", isRequired: true), PropertyRule("TargetKeyId", isRequired: true)]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        if let name = properties["AliasName"], let text = name.text,
            !text.hasBytePrefix("alias/") || text.hasBytePrefix("alias/aws/")
        {
            throw TemplateErrors([name.error("AliasName must begin with alias/, and not with alias/aws/")])
        }
        // KMS shows the key by its id.
        let prefix: String = "arn:\(site.partition):kms:\(site.region):\(site.account):key/"
        guard var key = properties["TargetKeyId"], let arn = key.text, arn.hasBytePrefix(prefix) else {
            return properties
        }
        key.content = .scalar(.string(String(decoding: arn.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)))
        return properties.setting("TargetKeyId", to: key)
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let name: String = try spec.text("AliasName")
        let all: [JSONValue] = try site.caller.list(
            .kms,
            "ListAliases",
            ["Limit": 100],
            items: "Aliases",
            paging: .nextMarker
        )
        guard let alias = all.first(where: { $0.object?["AliasName"] == .string(name) })?.object else { return nil }
        return LiveResource(
            identity: ResourceIdentity(reference: name, fingerprint: alias["CreationDate"]?.spelling),
            mark: .impossible,
            properties: schema.templateForm(of: alias)
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try site.caller.perform(.kms, "CreateAlias", try schema.restoringSecrets(in: spec.properties, from: [:]))
        guard let live = try read(spec, identity: nil, at: site) else {
            throw CallFailure(.missing, "The alias was deleted meanwhile.")
        }
        return live.identity
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        try site.caller.perform(.kms, "UpdateAlias", wanted)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        try site.caller.callIfPresent(.kms, "DeleteAlias", ["AliasName": .string(live.identity.reference)])
    }
}
