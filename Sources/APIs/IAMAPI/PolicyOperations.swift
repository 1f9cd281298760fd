import AWSWire
import EventModel
import IAM

/// Managed policies and their versions.
enum PolicyOperations {
    static func all(_ store: IAMStore) -> [DeclaredOperation] {
        let target = IAMTarget(store, ["policy"], find: find)
        return target.tagOperations("Policy") { policy, change throws(IAMError) in try change.save(policy) } + [
            IAMTarget(store, new: "policy", field: "PolicyName").tagging("Policy").create("CreatePolicy", create),
            target.read("GetPolicy") { request, policy in ["Policy": request.show(policy, withDetails: true)] },
            target.change("DeletePolicy") { _, policy, change throws(IAMError) in try change.delete(policy) },
            IAMTarget(store).read("ListPolicies", list), target.read("ListEntitiesForPolicy", listEntities),
            target.create("CreatePolicyVersion", createVersion), target.change("DeletePolicyVersion", deleteVersion),
            target.read("GetPolicyVersion") { request, policy throws(IAMError) in
                let version = try version(of: policy, request)
                var object = show(version, of: policy)
                object["Document"] = .document(version.text)
                return ["PolicyVersion": .object(object)]
            },
            target.read("ListPolicyVersions") { request, policy throws(IAMError) in
                let newestFirst = { (version: ManagedPolicy.Version) in String(Int.max - version.number) }
                return try request.page().output("Versions", policy.versions, by: newestFirst) {
                    .object(show($0, of: policy))
                }
            },
            target.change("SetDefaultPolicyVersion") { request, policy, change throws(IAMError) in
                var policy = policy
                policy.defaultVersion = try version(of: policy, request).number
                try change.save(policy)
            },
        ]
    }

    private static func find(_ request: IAMRequest) throws(IAMError) -> Found<ManagedPolicy> {
        let arn = try request.arn("PolicyArn")
        guard let policy = request.store.policy(arn, in: request.account) else {
            return request.found(.failure(IAMError(.noSuchEntity, "Policy \(arn) was not found.")), as: arn)
        }
        return request.found(.success(policy), as: arn, tags: policy.tags)
    }

    private static func create(_ request: IAMRequest, _ new: NewEntity, _ change: IAMTransaction) throws(IAMError)
        -> JSONObject?
    {
        var policy = change.newPolicy(name: new.name, path: new.path)
        policy.tags = request.fields.tags.tags
        policy.description = try request.description()
        policy.addVersion(try PolicyText.validated(request.text("PolicyDocument")), at: policy.created)
        try change.save(policy)
        return ["Policy": request.show(policy, withDetails: true)]
    }

    private static func createVersion(_ request: IAMRequest, _ policy: ManagedPolicy, _ change: IAMTransaction)
        throws(IAMError) -> JSONObject?
    {
        var policy = policy
        let version = policy.addVersion(try PolicyText.validated(request.text("PolicyDocument")), at: request.store.now)
        if try request.read({ $0.bool("SetAsDefault") }) == true { policy.defaultVersion = version.number }
        try change.save(policy)
        return ["PolicyVersion": .object(show(version, of: policy))]
    }

    private static func deleteVersion(_ request: IAMRequest, _ policy: ManagedPolicy, _ change: IAMTransaction)
        throws(IAMError)
    {
        var policy = policy
        let number = try version(of: policy, request).number
        guard number != policy.defaultVersion else {
            throw IAMError(.deleteConflict, "Cannot delete the default version of a policy.")
        }
        policy.versions.removeAll { $0.number == number }
        try change.save(policy)
    }

    private static func list(_ request: IAMRequest, _: Void) throws(IAMError) -> JSONObject {
        let (scope, onlyAttached) = try request.read {
            ($0.string("Scope", oneOf: ["All", "AWS", "Local"]), $0.bool("OnlyAttached"))
        }
        let (prefix, users) = (try request.pathPrefix(), try usage(request))
        let mustBeUsed = onlyAttached == true || request.has("PolicyUsageFilter")
        var policies = scope == "AWS" ? [] : request.store.policies(of: request.account)
        if scope != "Local" { policies += ManagedPolicy.aws.values }
        policies.removeAll { !$0.path.hasPrefix(prefix) || (mustBeUsed && users($0).isEmpty) }
        return try request.page().output("Policies", policies, by: \.arn) { request.show($0) }
    }

    private static func listEntities(_ request: IAMRequest, _ policy: ManagedPolicy) throws(IAMError) -> JSONObject {
        let prefix = try request.pathPrefix()
        let filter = try request.read {
            $0.string("EntityFilter", oneOf: ["User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy"])
        }
        let (ids, page) = (try usage(request)(policy).sorted(), try request.page())
        let (identities, last) = page.cut(ids) { id -> IAMIdentity? in
            guard let found = request.store.identity(id: id, in: request.account) else { return nil }
            return found.path.hasPrefix(prefix) && (filter == nil || filter == found.kind.title) ? found : nil
        }
        var response = page.output("PolicyUsers", [], continuingAfter: last)
        for noun in IAMIdentity.Kind.allCases.map(\.title) {
            let shown: [JSONValue] = identities.filter { $0.kind.title == noun }.map {
                .object(["\(noun)Name": .string($0.name), "\(noun)Id": .string($0.id)])
            }
            response["Policy\(noun)s"] = .array(shown)
        }
        return response
    }

    /// Finds the ids of the identities that use a policy as `PolicyUsageFilter` says.
    private static func usage(_ request: IAMRequest) throws(IAMError) -> (ManagedPolicy) -> Set<String> {
        let filter = try request.read {
            $0.string("PolicyUsageFilter", oneOf: ["PermissionsPolicy", "PermissionsBoundary"])
        }
        return { policy in
            let attached = request.store.referrers(.attachment(policyARN: policy.arn), in: request.account)
            let bounded = request.store.referrers(.boundary(policyARN: policy.arn), in: request.account)
            return filter == nil ? attached.union(bounded) : filter == "PermissionsPolicy" ? attached : bounded
        }
    }

    private static func version(of policy: ManagedPolicy, _ request: IAMRequest) throws(IAMError)
        -> ManagedPolicy.Version
    {
        let id = try request.text("VersionId", 2...32)
        guard let version = policy.versions.first(where: { $0.id == id }) else {
            throw IAMError(.noSuchEntity, "Policy \(request.named(policy.arn)) version \(id) does not exist.")
        }
        return version
    }

    private static func show(_ version: ManagedPolicy.Version, of policy: ManagedPolicy) -> JSONObject {
        [
            "VersionId": .string(version.id), "IsDefaultVersion": .bool(version.number == policy.defaultVersion),
            "CreateDate": .date(version.created),
        ]
    }
}
