import AWSWire
import Authorization
import EventModel
import IAM
import Router

/// One call: finds the entity that it names, and authorizes the caller on it.
///
/// Policies see the entity's stored ARN, however the request spells it. A denied caller does not learn whether it exists.
struct IAMRequest {
    let operation: String
    let call: APICall
    let router: EventRouter
    let store: IAMStore

    var account: AccountID { call.caller.account }
    var partition: String { ARN.partition(of: call.region) }

    /// An ARN in the partition of the call, or in another one.
    func named(_ text: String, in other: String? = nil) -> String {
        var arn = ARN(text)
        arn?.partition = other ?? partition
        return arn?.description ?? text
    }

    /// Refuses unless the caller may perform the operation. `policies` are the condition keys whose values are policy ARNs.
    func authorize(on arn: String = "*", tags: [Tag] = [], policies: [String: String?] = [:]) throws(IAMError) {
        let others = router.context.partitions.union(["aws"]).subtracting([partition]).sorted()
        let resource = PolicyResource.entity(arn, of: account, tags: tags, region: call.region, otherPartitions: others)
        let keys = policies.compactMapValues { $0 }.sorted { $0.key < $1.key }
        let context: ConditionValues = try tagContext(on: tags) + keys.map { ($0.key, [named($0.value)]) }
        var request = AccessRequest(
            subject: call.caller.subject,
            action: "iam:\(operation)",
            resource: resource,
            context: context + call.conditionContext
        )
        request.contextAliases += keys.map { key in (key.key, others.map { named(key.value, in: $0) }) }
        if case .denied(let text) = router.decider.decide(request) { throw IAMError(.accessDenied, text) }
    }

    /// Tag keys are case-insensitive, so `aws:TagKeys` also has the spellings that the request replaces or removes.
    private func tagContext(on existing: [Tag]) throws(IAMError) -> ConditionValues {
        let creations = ["CreateUser", "CreateRole", "CreatePolicy", "CreateOpenIDConnectProvider"]
        let added = operation.hasPrefix("Tag") || creations.contains(operation) ? try tags() : []
        let keys = operation.hasPrefix("Untag") ? try tagKeys() : added.map(\.key)
        let lowered = Set(keys.map { $0.lowercased() })
        return added.requestContext + [
            ("aws:TagKeys", keys + existing.map(\.key).filter { lowered.contains($0.lowercased()) })
        ]
    }

    /// The identity in the field `UserName`, `GroupName` or `RoleName`, unless a name is given.
    func identity(_ kind: IAMIdentity.Kind, named given: String? = nil, policies: [String: String?] = [:])
        throws(IAMError) -> IAMIdentity
    {
        let name = if let given { given } else { try name("\(kind.title)Name") }
        let found = store.identity(kind, named: name, in: account)
        let showsBoundary =
            ["Policy", "PermissionsBoundary", "RoleDescription"].contains(where: operation.hasSuffix)
            || ["GetRole", "UpdateRole", "DeleteRole"].contains(operation)
        try authorize(
            on: found?.arn(in: account) ?? "arn:aws:iam::\(account):\(kind.rawValue)/\(name)",
            tags: found?.tags ?? [],
            policies: policies.merging([Self.boundaryKey: showsBoundary ? found?.boundary : nil]) { given, _ in given }
        )
        guard let found else { throw .missing(kind.rawValue, name) }
        return found
    }

    /// The tags of a new entity. Tags can grant access, so they need the permission of the entity's tag operation.
    func initialTags(of arn: String) throws(IAMError) -> [Tag] {
        let tags = try tags()
        let tagging = IAMRequest(
            operation: "Tag" + operation.dropFirst("Create".count),
            call: call,
            router: router,
            store: store
        )
        if !tags.isEmpty { try tagging.authorize(on: arn) }
        return tags
    }

    static let boundaryKey: String = "iam:PermissionsBoundary"

    /// The user in `UserName`, or else the caller; nil for the root.
    func userOrCaller() throws(IAMError) -> IAMIdentity? {
        guard !has("UserName") else { return try identity(.user) }
        guard case .principal = call.caller.subject else {
            throw IAMError(.validation, "Must specify userName when calling with non-User credentials")
        }
        guard let caller = PrincipalName(call.caller.arn) else { return nil }
        return try identity(.user, named: caller.name)
    }

    /// The managed policy in `PolicyArn`.
    func policy() throws(IAMError) -> ManagedPolicy {
        let arn = try arn("PolicyArn")
        let found = store.policy(arn, in: account)
        try authorize(on: arn, tags: found?.tags ?? [])
        guard let found else { throw IAMError(.noSuchEntity, "Policy \(arn) was not found.") }
        return found
    }

    /// The stored ARN of a policy that can be attached or be a boundary.
    func attachable(_ arn: String) throws(IAMError) -> String {
        guard let policy = store.policy(arn, in: account), policy.owner != .configuration else {
            throw IAMError(.noSuchEntity, "Policy \(arn) does not exist or is not attachable.")
        }
        return policy.arn
    }
}

extension IAMError {
    static func missing(_ noun: String, _ name: String) -> IAMError {
        IAMError(.noSuchEntity, "The \(noun) with name \(name) cannot be found.")
    }
}
