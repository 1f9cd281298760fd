import EventModel
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let kmsTypes: [any ResourceType] = [KeyType(), KeyAliasType()]
}

/// `AWS::KMS::Key`. Until its id is recorded, only its mark finds it. A key that is scheduled for deletion counts as deleted.
struct KeyType: CallSequenceType {
    private static let symmetric: PropertyShape = .unsupported("Busbar has only symmetric keys for encryption")
    private static let rules: [PropertyRule] = [
        PropertyRule("Description"), PropertyRule("KeyPolicy", .document),
        PropertyRule("BypassPolicyLockoutSafetyCheck", .boolean, default: false),
        PropertyRule("Enabled", .boolean, default: true), PropertyRule("EnableKeyRotation", .boolean, default: false),
        PropertyRule("RotationPeriodInDays", .integer, default: 365, allowed: .range(90...2_560)),
        PropertyRule("PendingWindowInDays", .integer, default: 30, allowed: .range(7...30)),
        PropertyRule("Tags", .tags), PropertyRule("KeySpec", symmetric, default: "SYMMETRIC_DEFAULT"),
        PropertyRule("KeyUsage", symmetric, default: "ENCRYPT_DECRYPT"),
        PropertyRule("Origin", .unsupported("Busbar makes the material of every key"), default: "AWS_KMS"),
        PropertyRule("MultiRegion", .unsupported("a key belongs to one region"), default: false),
    ]
    /// They only qualify a call, and the key does not keep them.
    private static let ofCalls: [String] = ["BypassPolicyLockoutSafetyCheck", "PendingWindowInDays"]
    private static let tags: TagCalls = {
        var calls: TagCalls = TagCalls(.kms, resourceField: "KeyId", form: .pairs(key: "TagKey", value: "TagValue"))
        calls.listing = "ListResourceTags"
        calls.paging = .nextMarker
        return calls
    }()

    let schema: ResourceSchema = ResourceSchema(
        "AWS::KMS::Key",
        properties: KeyType.rules,
        attributes: ["Arn", "KeyId"]
    )

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        let plain: StackValue = schema.omittingDefault(of: "RotationPeriodInDays", in: properties)
        var errors: [TemplateError] = plain.secrecyErrors(in: Self.ofCalls)
        let rotates: StackValue? = plain["EnableKeyRotation"]
        if let period = plain["RotationPeriodInDays"], period.isKnown, rotates == nil || rotates?.text == "false" {
            errors.append(period.error("RotationPeriodInDays needs EnableKeyRotation: true"))
        }
        try TemplateErrors.throwIfAny(errors)
        return plain
    }

    func read(_ spec: ResourceSpec, identity: ResourceIdentity?, at site: ResourceSite) throws(CallFailure)
        -> LiveResource?
    {
        if let identity { return try read(key: identity.reference, at: site) }
        for entry in try site.caller.list(.kms, "ListKeys", ["Limit": 1_000], items: "Keys", paging: .nextMarker) {
            guard let id = entry.object?["KeyId"]?.string, try Self.mark(of: id, at: site) == .owner(spec.owner),
                let live = try read(key: id, at: site)
            else { continue }
            return live
        }
        return nil
    }

    func create(_ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) -> ResourceIdentity {
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: [:])
        var input: JSONObject = wanted.selecting(["Description", "BypassPolicyLockoutSafetyCheck"])
        input["Policy"] = wanted["KeyPolicy"]?.documentText
        input["Tags"] = Self.tags.form.json(spec.markedTags)
        let output: JSONObject = try site.caller.call(.kms, "CreateKey", input)
        let identity: ResourceIdentity = try Self.identity(of: try output.requiredObject("KeyMetadata"))
        let changed: [String] = schema.differences(of: [:], from: wanted)
        try Self.setState(of: identity.reference, to: wanted, changed: changed, at: site)
        return identity
    }

    func update(_ live: LiveResource, from former: ResourceSpec, to spec: ResourceSpec, at site: ResourceSite)
        throws(CallFailure) -> ResourceIdentity
    {
        let id: String = live.identity.reference
        let wanted: JSONObject = try schema.restoringSecrets(in: spec.properties, from: live.properties)
        let changed: [String] = drift(of: live, from: spec)
        if changed.contains("KeyPolicy") || (wanted["KeyPolicy"] == nil && former.properties["KeyPolicy"] != nil) {
            var input: JSONObject = wanted.selecting(["BypassPolicyLockoutSafetyCheck"])
            input["KeyId"] = .string(id)
            input["PolicyName"] = "default"
            input["Policy"] = wanted["KeyPolicy"]?.documentText ?? .string(Self.defaultPolicy(at: site))
            try site.caller.perform(.kms, "PutKeyPolicy", input)
        }
        if changed.contains("Description") {
            let input: JSONObject = ["KeyId": .string(id), "Description": wanted["Description"] ?? ""]
            try site.caller.perform(.kms, "UpdateKeyDescription", input)
        }
        try Self.setState(of: id, to: wanted, changed: changed, at: site)
        try Self.tags.update(id, live: live, from: former, to: spec, at: site)
        return live.identity
    }

    func delete(_ live: LiveResource, _ spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        var input: JSONObject = spec.properties.selecting(["PendingWindowInDays"])
        input["KeyId"] = .string(live.identity.reference)
        try site.caller.callIfPresent(.kms, "ScheduleKeyDeletion", input)
    }

    func contents(of live: LiveResource, at site: ResourceSite) throws(CallFailure) -> String? {
        "a key, without which nothing that it encrypts can be read"
    }

    func revival(of identity: ResourceIdentity, at site: ResourceSite) throws(CallFailure) -> String? {
        let id: String = identity.reference
        guard try site.caller.callIfPresent(.kms, "DescribeKey", ["KeyId": .string(id)]) != nil else { return nil }
        return "aws kms cancel-key-deletion --key-id \(id) && aws kms enable-key --key-id \(id)"
    }

    /// A policy that the template never had is another's, and stays.
    func drift(of live: LiveResource, from spec: ResourceSpec) -> [String] {
        schema.differences(of: live.properties, from: spec.properties).filter {
            !Self.ofCalls.contains($0) && ($0 != "KeyPolicy" || spec.properties[$0] != nil)
        }
    }

    private func read(key id: String, at site: ResourceSite) throws(CallFailure) -> LiveResource? {
        let key: JSONObject = ["KeyId": .string(id)]
        guard let metadata = try site.caller.callIfPresent(.kms, "DescribeKey", key)?.requiredObject("KeyMetadata"),
            metadata["KeyState"] != "PendingDeletion"
        else { return nil }
        let rotation: JSONObject = try site.caller.call(.kms, "GetKeyRotationStatus", key)
        let policy: JSONObject = try site.caller.call(
            .kms,
            "GetKeyPolicy",
            ["KeyId": .string(id), "PolicyName": "default"]
        )
        var fields: JSONObject = metadata.selecting(["Description", "Enabled"])
        fields["KeyPolicy"] = policy["Policy"]
        fields["EnableKeyRotation"] = rotation["KeyRotationEnabled"]
        fields["RotationPeriodInDays"] = rotation["RotationPeriodInDays"]
        let tags: [Tag] = try Self.tags.read(id, at: site)
        return LiveResource(
            identity: try Self.identity(of: metadata),
            mark: OwnerTag.mark(in: tags),
            properties: schema.showing(tags, in: schema.templateForm(of: fields))
        )
    }

    /// The keys of others may hide their tags.
    private static func mark(of id: String, at site: ResourceSite) throws(CallFailure) -> LiveResource.Mark {
        do throws(CallFailure) {
            return OwnerTag.mark(in: try tags.read(id, at: site))
        } catch {
            guard error.kind == .denied || error.kind == .missing else { throw error }
            return .absent
        }
    }

    /// The rotation can change only while the key is enabled.
    private static func setState(of id: String, to wanted: JSONObject, changed: [String], at site: ResourceSite)
        throws(CallFailure)
    {
        let key: JSONObject = ["KeyId": .string(id)]
        let isEnabled: Bool = wanted["Enabled"]?.bool ?? true
        if changed.contains("Enabled"), isEnabled { try site.caller.perform(.kms, "EnableKey", key) }
        if changed.contains("EnableKeyRotation") || changed.contains("RotationPeriodInDays") {
            var input: JSONObject = key
            input["RotationPeriodInDays"] = wanted["RotationPeriodInDays"]
            let rotates: Bool = wanted["EnableKeyRotation"]?.bool ?? false
            try site.caller.perform(.kms, rotates ? "EnableKeyRotation" : "DisableKeyRotation", input)
        }
        if changed.contains("Enabled"), !isEnabled { try site.caller.perform(.kms, "DisableKey", key) }
    }

    private static func defaultPolicy(at site: ResourceSite) -> String {
        """
        {"Version":"2012-10-17","Id":"key-default-1","Statement":[{"Sid":"Enable IAM User Permissions",\
        "Effect":"Allow","Principal":{"AWS":"arn:\(site.partition):iam::\(site.account):root"},\
        "Action":"kms:*","Resource":"*"}]}
        """
    }

    private static func identity(of metadata: JSONObject) throws(CallFailure) -> ResourceIdentity {
        ResourceIdentity(
            reference: try metadata.requiredText("KeyId"),
            attributes: metadata.selecting(["Arn", "KeyId"])
        )
    }
}
