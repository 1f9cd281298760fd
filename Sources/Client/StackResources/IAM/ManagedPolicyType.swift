import EventModel
import StackCalls
import StackTemplates
import TemplateTree

/// `AWS::IAM::ManagedPolicy`. A template cannot give it tags, but IAM can, so it has a mark.
struct ManagedPolicyType: CallSequenceType {
    private static let maximumVersions: Int = 5
    /// Others change these attributes, as does a role of the same stack. They keep the values of the policy's last deployment.
    private static let counts: [String] = ["AttachmentCount", "PermissionsBoundaryUsageCount"]
    private static let lists: [String] = PolicyHolder.Kind.allCases.map(\.listProperty)

    let schema: ResourceSchema = ResourceSchema(
        "AWS::IAM::ManagedPolicy",
        naming: ResourceSchema.Naming("ManagedPolicyName", maximumLength: 128),
        properties: [
            PropertyRule("ManagedPolicyName"), PropertyRule("Path", replaces: true, default: "/"),
            PropertyRule("Description", replaces: true, default: ""),
            PropertyRule("PolicyDocument", .document, isRequired: true), PropertyRule("Roles", .list(.text)),
            PropertyRule("Users", .list(.text)), PropertyRule("Groups", .list(.text)),
        ],
        attributes: [
            "PolicyArn", "PolicyId", "AttachmentCount", "CreateDate", "DefaultVersionId", "IsAttachable",
            "PermissionsBoundaryUsageCount", "UpdateDate",
        ]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        try TemplateErrors.throwIfAny(properties.secrecyErrors(in: ["Path"] + Self.lists))
        return schema.omittingDefault(of: "Description", in: schema.omittingDefault(of: "Path", in: properties))
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let path: String = spec.properties["Path"]?.string ?? "/"
        let name: String = try spec.text("ManagedPolicyName")
        let key: JSONObject = ["PolicyArn": .string("arn:\(site.partition):iam::\(site.account):policy\(path)\(name)")]
        guard let output = try site.caller.callIfPresent(.iam, "GetPolicy", key) else { return nil }
        var fields: JSONObject = try output.requiredObject("Policy")
        fields["ManagedPolicyName"] = fields["PolicyName"]
        var version: JSONObject = key
        version["VersionId"] = fields["DefaultVersionId"]
        let shown: JSONObject = try site.caller.call(.iam, "GetPolicyVersion", version)
        fields["PolicyDocument"] = shown["PolicyVersion"]?.object?["Document"]
        for kind in PolicyHolder.Kind.allCases {
            var input: JSONObject = key
            input["EntityFilter"] = .string(kind.rawValue)
            input["PolicyUsageFilter"] = "PermissionsPolicy"
            let items: String = "Policy\(kind.listProperty)"
            let holders: [JSONValue] =
                fields["AttachmentCount"] == "0"
                ? [] : try site.caller.list(.iam, "ListEntitiesForPolicy", input, items: items, paging: .marker)
            fields[kind.listProperty] = .array(holders.compactMap { $0.object?[kind.nameField] })
        }
        var found: ResourceIdentity = try self.identity(of: fields)
        for index in found.attributes.members.indices {
            let key: String = found.attributes.members[index].key
            guard Self.counts.contains(key), let recorded = identity?.attributes[key] else { continue }
            found.attributes.members[index].value = recorded
        }
        return LiveResource(
            identity: found,
            mark: OwnerTag.mark(in: TagForm.list.tags(in: fields["Tags"])),
            properties: schema.templateForm(of: fields)
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        var input: JSONObject = wanted.selecting(["Path", "Description"])
        input["PolicyName"] = wanted["ManagedPolicyName"]
        input["PolicyDocument"] = wanted["PolicyDocument"]?.documentText
        input["Tags"] = TagForm.list.json(spec.markedTags)
        let output: JSONObject = try site.caller.call(.iam, "CreatePolicy", input)
        let arn: String = try output.requiredObject("Policy").requiredText("Arn")
        for holder in PolicyHolder.listed(in: wanted) { try holder.attach(arn, at: site) }
        return try currentIdentity(of: arn, at: site)
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let arn: String = live.identity.reference
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let present: [PolicyHolder] = PolicyHolder.listed(in: live.properties)
        let holders: [PolicyHolder] = PolicyHolder.listed(in: wanted)
        // Whoever loses the policy never gets its new version.
        for holder in PolicyHolder.listed(in: former.properties) where !holders.contains(where: holder.isSame) {
            try holder.detach(arn, at: site)
        }
        if drift(of: live, from: spec).contains("PolicyDocument") {
            try deleteOldVersions(of: arn, keeping: Self.maximumVersions - 2, at: site)
            var input: JSONObject = ["PolicyArn": .string(arn), "SetAsDefault": true]
            input["PolicyDocument"] = wanted["PolicyDocument"]?.documentText
            try site.caller.perform(.iam, "CreatePolicyVersion", input)
        }
        for holder in holders where !present.contains(where: holder.isSame) { try holder.attach(arn, at: site) }
        return try currentIdentity(of: arn, at: site)
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let arn: String = live.identity.reference
        let own: [PolicyHolder] = PolicyHolder.listed(in: spec.properties)
        let present: [PolicyHolder] = PolicyHolder.listed(in: live.properties)
        var additions: [String] = present.filter { !own.contains(where: $0.isSame) }.map {
            "an attachment to the \($0.title)"
        }
        let current: JSONObject = try currentIdentity(of: arn, at: site).attributes
        if let count = current["PermissionsBoundaryUsageCount"]?.string, Int(count) ?? 0 > 0 {
            additions.append("a use as permissions boundary")
        }
        guard additions.isEmpty else { throw CallFailure.additions(additions, to: "policy \(arn)") }
        for holder in present { try holder.detach(arn, at: site) }
        try deleteOldVersions(of: arn, keeping: 0, at: site)
        try site.caller.callIfPresent(.iam, "DeletePolicy", ["PolicyArn": .string(arn)])
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties.restricting(Self.lists, to: spec.properties), from: spec.properties)
    }

    /// Keeps the default version, and the newest `count` of the others.
    private func deleteOldVersions(of arn: String, keeping count: Int, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = ["PolicyArn": .string(arn)]
        let all: [JSONValue] = try site.caller.list(
            .iam,
            "ListPolicyVersions",
            input,
            items: "Versions",
            paging: .marker
        )
        let others: [JSONObject] = all.compactMap(\.object).filter { $0["IsDefaultVersion"] != "true" }
        let numbers: [Int] = others.compactMap { Int(($0["VersionId"]?.string ?? "").dropFirst()) }
        for number in numbers.sorted().dropLast(count) {
            input["VersionId"] = .string("v\(number)")
            try site.caller.callIfPresent(.iam, "DeletePolicyVersion", input)
        }
    }

    private func currentIdentity(of arn: String, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        try identity(of: try site.caller.call(.iam, "GetPolicy", ["PolicyArn": .string(arn)]).requiredObject("Policy"))
    }

    private func identity(of policy: JSONObject) throws(CallFailure) -> ResourceIdentity {
        let arn: String = try policy.requiredText("Arn")
        var attributes: JSONObject = policy.selecting(schema.attributes)
        attributes["PolicyArn"] = .string(arn)
        return ResourceIdentity(reference: arn, attributes: attributes)
    }
}
