import EventModel
import SansIO
import StackCalls

/// A role, a user or a group. The policies, memberships and boundary that others have given it stay.
struct IdentityType: CallSequenceType {
    let schema: ResourceSchema
    private let kind: PolicyHolder.Kind

    init(_ kind: PolicyHolder.Kind) {
        self.kind = kind
        schema = Self.schema(of: kind)
    }

    private var noun: String { kind.rawValue }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        let holder: PolicyHolder = try holder(of: spec)
        guard let output = try site.caller.callIfPresent(.iam, "Get\(noun)", holder.input()) else { return nil }
        let entity: JSONObject = try output.requiredObject(noun)
        var fields: JSONObject = entity
        fields["PermissionsBoundary"] = entity["PermissionsBoundary"]?.object?["PermissionsBoundaryArn"]
        var inline: [JSONValue] = []
        for name in try holder.names("List\(noun)Policies", items: "PolicyNames", at: site) {
            guard let document = try holder.inlineDocument(named: name, at: site) else { continue }
            inline.append(.object(["PolicyName": .string(name), "PolicyDocument": document]))
        }
        fields["Policies"] = .array(inline)
        let attached: [String] = try holder.names(
            "ListAttached\(noun)Policies",
            items: "AttachedPolicies",
            field: "PolicyArn",
            at: site
        )
        fields["ManagedPolicyArns"] = .array(attached.map(JSONValue.string))
        if kind == .user {
            let groups: [String] = try holder.names("ListGroupsForUser", items: "Groups", field: "GroupName", at: site)
            fields["Groups"] = .array(groups.map(JSONValue.string))
        }
        let tags: [Tag] = TagForm.list.tags(in: entity["Tags"])
        var found: ResourceIdentity = try self.identity(of: entity)
        let present: [InlinePolicy] = policies(of: holder, in: fields)
        let own: [InlinePolicy] = policies(of: holder, in: spec.properties).filter { (policy: InlinePolicy) -> Bool in
            present.contains { [$0.name].hasIAMName(policy.name) && policy.hasDocument($0.document) }
        }
        found.attributes[InlinePolicy.attribute] =
            identity?.attributes[InlinePolicy.attribute] ?? InlinePolicy.places(of: own)
        return LiveResource(
            identity: found,
            mark: kind == .group ? .impossible : OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: fields))
        )
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let holder: PolicyHolder = try holder(of: spec)
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        var input: JSONObject = holder.input(wanted.selecting(["Path", "Description", "MaxSessionDuration"]))
        let inline: [InlinePolicy] = policies(of: holder, in: wanted)
        let trust: JSONValue? = wanted["AssumeRolePolicyDocument"]?.documentText
        // Nobody assumes a role before it has all its own Denies.
        let opensLast: Bool = trust != nil && inline.contains(where: \.denies)
        input["AssumeRolePolicyDocument"] = opensLast ? PendingDeny.closedTrust(in: site.account) : trust
        input["PermissionsBoundary"] = boundary(in: wanted).map(JSONValue.string)
        if kind != .group { input["Tags"] = TagForm.list.json(spec.markedTags) }
        let output: JSONObject = try site.caller.call(.iam, "Create\(noun)", input)
        // A managed policy or a group may have a Deny that limits the inline policies.
        for policy in inline where policy.denies { try policy.put(at: site) }
        try link(holder, live: [:], from: [:], to: wanted, at: site)
        for policy in inline where !policy.denies { try policy.put(at: site) }
        if opensLast, let trust {
            try site.caller.perform(.iam, "UpdateAssumeRolePolicy", holder.input(["PolicyDocument": trust]))
        }
        var created: ResourceIdentity = try identity(of: try output.requiredObject(noun))
        created.attributes[InlinePolicy.attribute] = InlinePolicy.places(of: inline)
        return created
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let holder: PolicyHolder = try holder(of: spec)
        let own: JSONObject = part(of: live.properties, namedBy: spec.properties)
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: own)
        let changed: [String] = drift(of: live, from: spec)
        // The boundary comes before new rights, and goes after former ones.
        if let arn = boundary(in: wanted), changed.contains("PermissionsBoundary") {
            let input: JSONObject = holder.input(["PermissionsBoundary": .string(arn)])
            try site.caller.perform(.iam, "Put\(noun)PermissionsBoundary", input)
        }
        let inline: [InlinePolicy] = policies(of: holder, in: wanted)
        let earlier: [InlinePolicy] = policies(of: holder, in: former.properties)
        let addsDeny: Bool = inline.contains { (policy: InlinePolicy) -> Bool in
            policy.denies && !earlier.contains { $0.hasDocument(policy.document) }
        }
        // Without a new inline Deny, the new links come first, because they may have one.
        if !addsDeny { try link(holder, live: live.properties, from: [:], to: wanted, at: site) }
        try InlinePolicy.change(from: earlier, to: inline, of: live.identity, at: site)
        try link(holder, live: live.properties, from: former.properties, to: wanted, adds: addsDeny, at: site)
        if boundary(in: wanted) == nil, former.properties["PermissionsBoundary"]?.isBlank == false {
            try site.caller.callIfPresent(.iam, "Delete\(noun)PermissionsBoundary", holder.input())
        }
        if let trust = wanted["AssumeRolePolicyDocument"], changed.contains("AssumeRolePolicyDocument") {
            try site.caller.perform(
                .iam,
                "UpdateAssumeRolePolicy",
                holder.input(["PolicyDocument": trust.documentText])
            )
        }
        let settings: [String] = changed.filter { $0 == "Description" || $0 == "MaxSessionDuration" }
        if !settings.isEmpty {
            let fields: JSONObject = schema.fields(settings, of: wanted, replacing: live.properties)
            try site.caller.perform(.iam, "UpdateRole", holder.input(fields))
        }
        if kind != .group { try tagCalls.update(holder.name, live: live, from: former, to: spec, at: site) }
        var updated: ResourceIdentity = live.identity
        if kind != .role, changed.contains("Path") {
            try site.caller.perform(.iam, "Update\(noun)", holder.input(["NewPath": wanted["Path"] ?? "/"]))
            updated = try identity(of: try site.caller.call(.iam, "Get\(noun)", holder.input()).requiredObject(noun))
        }
        updated.attributes[InlinePolicy.attribute] = InlinePolicy.places(of: inline)
        return updated
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        let holder: PolicyHolder = try holder(of: spec)
        // IAM would refuse only after the entity has lost its own policies.
        let additions: [String] = try additions(to: live, of: spec, at: site)
        guard additions.isEmpty else { throw CallFailure.additions(additions, to: holder.title) }
        // Any call can be refused, so the Denies go last.
        let inline: [InlinePolicy] = policies(of: holder, in: live.properties)
        for policy in inline where !policy.denies { try policy.delete(at: site) }
        let links: JSONObject = live.properties.restricting(["ManagedPolicyArns"], to: spec.properties)
        do throws(CallFailure) {
            try link(holder, live: links, from: spec.properties, to: [:], at: site)
            for policy in inline where policy.denies { try policy.delete(at: site) }
            try site.caller.callIfPresent(.iam, "Delete\(noun)", holder.input())
        } catch {
            throw restoringDenies(of: holder, live, after: error, at: site)
        }
    }

    /// Returns the failure to report.
    private func restoringDenies(
        of holder: PolicyHolder,
        _ live: LiveResource,
        after failure: CallFailure,
        at site: ResourceSite
    ) -> CallFailure {
        do throws(CallFailure) {
            for policy in policies(of: holder, in: live.properties) where policy.denies {
                if try holder.inlineDocument(named: policy.name, at: site) == nil { try policy.put(at: site) }
            }
            let attached: [String] = try holder.names(
                "ListAttached\(noun)Policies",
                items: "AttachedPolicies",
                field: "PolicyArn",
                at: site
            )
            for arn in live.properties.strings(in: "ManagedPolicyArns") where !attached.hasIAMName(arn) {
                if try mayDeny(arn, at: site) { try holder.attach(arn, at: site) }
            }
            return failure
        } catch {
            guard error.kind != .missing else { return failure }
            var result: CallFailure = failure
            result.message += " The \(holder.title) may have lost a Deny: \(error)"
            return result
        }
    }

    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        var present: JSONObject = part(of: live.properties, namedBy: spec.properties)
        var wanted: JSONObject = spec.properties
        present["AssumeRolePolicyDocument"] = present["AssumeRolePolicyDocument"].map { Self.withoutEmptyLists($0) }
        wanted["AssumeRolePolicyDocument"] = wanted["AssumeRolePolicyDocument"].map { Self.withoutEmptyLists($0) }
        return schema.differences(of: present, from: wanted)
    }

    private var tagCalls: TagCalls {
        var calls: TagCalls = TagCalls(.iam, resourceField: kind.nameField, form: .list)
        calls.adding = "Tag\(noun)"
        calls.removing = "Untag\(noun)"
        return calls
    }

    private func holder(of spec: ResourceSpec) throws(CallFailure) -> PolicyHolder {
        PolicyHolder(kind: kind, name: try spec.text(kind.nameField))
    }

    private func identity(of entity: JSONObject) throws(CallFailure) -> ResourceIdentity {
        let id: String = try entity.requiredText("\(noun)Id")
        var attributes: JSONObject = ["Arn": .string(try entity.requiredText("Arn"))]
        if kind == .role { attributes["RoleId"] = .string(id) }
        let name: String = try entity.requiredText(kind.nameField)
        return ResourceIdentity(reference: name, attributes: attributes, fingerprint: kind == .group ? id : nil)
    }

    private func boundary(in properties: JSONObject) -> String? {
        properties["PermissionsBoundary"]?.string.flatMap { $0.isEmpty ? nil : $0 }
    }

    private func policies(of holder: PolicyHolder, in properties: JSONObject) -> [InlinePolicy] {
        (properties["Policies"]?.array ?? []).compactMap { (entry: JSONValue) -> InlinePolicy? in
            guard let name = entry.object?["PolicyName"]?.string else { return nil }
            return InlinePolicy(holder: holder, name: name, document: entry.object?["PolicyDocument"] ?? .null)
        }
    }

    /// The live properties without what others have added, and with lists in the order of `wanted`.
    private func part(of live: JSONObject, namedBy wanted: JSONObject) -> JSONObject {
        var result: JSONObject = live.restricting(["ManagedPolicyArns", "Groups"], to: wanted)
        let holder: PolicyHolder = PolicyHolder(kind: kind, name: "")
        let present: [InlinePolicy] = policies(of: holder, in: live)
        let inline: [JSONValue] = policies(of: holder, in: wanted).map { (policy: InlinePolicy) -> JSONValue in
            var entry: JSONObject = ["PolicyName": .string(policy.name)]
            entry["PolicyDocument"] = present.first { [$0.name].hasIAMName(policy.name) }?.document
            return .object(entry)
        }
        result["Policies"] = .array(inline)
        if wanted["PermissionsBoundary"]?.isBlank != false { result["PermissionsBoundary"] = nil }
        return result
    }

    /// Attaches the managed policies and joins the groups of `wanted`, and gives up those that only `former` has.
    private func link(
        _ holder: PolicyHolder,
        live: JSONObject,
        from former: JSONObject,
        to wanted: JSONObject,
        adds: Bool = true,
        at site: ResourceSite
    ) throws(CallFailure) {
        func added(_ list: String) -> [String] {
            wanted.strings(in: list).filter { adds && !live.strings(in: list).hasIAMName($0) }
        }
        func removed(_ list: String) -> [String] {
            live.strings(in: list).filter {
                former.strings(in: list).hasIAMName($0) && !wanted.strings(in: list).hasIAMName($0)
            }
        }
        // Policies with a Deny are attached first and detached last. Groups, which are not read, are in between.
        let attached: [String] = added("ManagedPolicyArns")
        let detached: [String] = removed("ManagedPolicyArns")
        let isOrdered: Bool = attached.count + added("Groups").count > 1 || detached.count + removed("Groups").count > 1
        var denying: [String] = []
        for arn in isOrdered ? attached + detached : [] where try mayDeny(arn, at: site) { denying.append(arn) }
        for arn in attached where denying.contains(arn) { try holder.attach(arn, at: site) }
        for group in added("Groups") {
            try site.caller.perform(.iam, "AddUserToGroup", holder.input(["GroupName": .string(group)]))
        }
        for arn in attached where !denying.contains(arn) { try holder.attach(arn, at: site) }
        for arn in detached where !denying.contains(arn) { try holder.detach(arn, at: site) }
        for group in removed("Groups") {
            try site.caller.callIfPresent(.iam, "RemoveUserFromGroup", holder.input(["GroupName": .string(group)]))
        }
        for arn in detached where denying.contains(arn) { try holder.detach(arn, at: site) }
    }

    /// Also true if the caller may not read the policy.
    private func mayDeny(_ arn: String, at site: ResourceSite) throws(CallFailure) -> Bool {
        try site.denies(ofManagedPolicy: arn)?.isEmpty != true
    }

    private func additions(to live: LiveResource, of spec: ResourceSpec, at site: ResourceSite) throws(CallFailure)
        -> [String]
    {
        func others(_ list: String) -> [String] {
            live.properties.strings(in: list).filter { !spec.properties.strings(in: list).hasIAMName($0) }
        }
        let holder: PolicyHolder = try holder(of: spec)
        let own: [String] = policies(of: holder, in: spec.properties).map(\.name)
        let inline: [String] = policies(of: holder, in: live.properties).map(\.name).filter { !own.hasIAMName($0) }
        var found: [String] = (inline + others("ManagedPolicyArns")).map { "the policy \($0)" }
        found += others("Groups").map { "the group \($0)" }
        if kind == .user {
            found += try holder.names("ListAccessKeys", items: "AccessKeyMetadata", field: "AccessKeyId", at: site)
                .map { "the access key \($0)" }
        }
        if kind == .group {
            found += try holder.names("GetGroup", items: "Users", field: "UserName", at: site).map { "the user \($0)" }
        }
        return found
    }

    /// IAM drops the empty lists of a trust policy.
    private static func withoutEmptyLists(_ value: JSONValue) -> JSONValue {
        if let elements = value.array { return .array(elements.map(withoutEmptyLists)) }
        guard let object = value.object else { return value }
        var result: JSONObject = JSONObject()
        for member in object.members where member.value.array?.isEmpty != true {
            result[member.key] = withoutEmptyLists(member.value)
        }
        return .object(result)
    }
}
