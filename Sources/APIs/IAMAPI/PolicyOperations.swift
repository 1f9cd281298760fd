import AWSWire
import EventModel
import IAM

/// Managed policies and their versions.
enum PolicyOperations {
    static var all: [String: IAMOperation] {
        var all = TagOperations.all("Policy") { request throws(IAMError) in
            try request.policy()
        } save: { policy, change throws(IAMError) in
            try change.save(policy)
        }
        all["CreatePolicy"] = .create(create)
        all["GetPolicy"] = .read { request throws(IAMError) in
            ["Policy": request.show(try request.policy(), withDetails: true)]
        }
        all["DeletePolicy"] = .change { request, change throws(IAMError) in try change.delete(request.policy()) }
        all["ListPolicies"] = .read(list)
        all["ListEntitiesForPolicy"] = .read(listEntities)
        all["CreatePolicyVersion"] = .create(createVersion)
        all["DeletePolicyVersion"] = .change(deleteVersion)
        all["GetPolicyVersion"] = .read { request throws(IAMError) in
            let policy = try request.policy()
            let version = try version(of: policy, request)
            var object = show(version, of: policy)
            object["Document"] = .document(version.text)
            return ["PolicyVersion": .object(object)]
        }
        all["ListPolicyVersions"] = .read { request throws(IAMError) in
            let policy = try request.policy()
            let newestFirst = { (version: ManagedPolicy.Version) in String(Int.max - version.number) }
            return try request.page().list("Versions", policy.versions, by: newestFirst) {
                .object(show($0, of: policy))
            }
        }
        all["SetDefaultPolicyVersion"] = .change { request, change throws(IAMError) in
            var policy = try request.policy()
            policy.defaultVersion = try version(of: policy, request).number
            try change.save(policy)
        }
        return all
    }

    private static func create(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        var policy = change.newPolicy(name: try request.name("PolicyName"), path: try request.path() ?? "/")
        try request.authorize(on: policy.arn)
        policy.tags = try request.initialTags(of: policy.arn)
        policy.description = try request.description()
        policy.addVersion(try PolicyText.validated(request.text("PolicyDocument")), at: policy.created)
        try change.save(policy)
        return ["Policy": request.show(policy, withDetails: true)]
    }

    private static func createVersion(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) -> JSONObject? {
        var policy = try request.policy()
        let version = policy.addVersion(try PolicyText.validated(request.text("PolicyDocument")), at: request.store.now)
        if try request.read({ $0.bool("SetAsDefault") }) == true { policy.defaultVersion = version.number }
        try change.save(policy)
        return ["PolicyVersion": .object(show(version, of: policy))]
    }

    private static func deleteVersion(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var policy = try request.policy()
        let number = try version(of: policy, request).number
        guard number != policy.defaultVersion else {
            throw IAMError(.deleteConflict, "Cannot delete the default version of a policy.")
        }
        policy.versions.removeAll { $0.number == number }
        try change.save(policy)
    }

    private static func list(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        try request.authorize()
        let (scope, onlyAttached) = try request.read {
            ($0.string("Scope", oneOf: ["All", "AWS", "Local"]), $0.bool("OnlyAttached"))
        }
        let (prefix, users) = (try request.pathPrefix(), try usage(request))
        let mustBeUsed = onlyAttached == true || request.has("PolicyUsageFilter")
        var policies = scope == "AWS" ? [] : request.store.policies(of: request.account)
        if scope != "Local" { policies += ManagedPolicy.aws.values }
        policies.removeAll { !$0.path.hasPrefix(prefix) || (mustBeUsed && users($0).isEmpty) }
        return try request.page().list("Policies", policies, by: \.arn) { request.show($0) }
    }

    private static func listEntities(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let (policy, prefix) = (try request.policy(), try request.pathPrefix())
        let filter = try request.read {
            $0.string("EntityFilter", oneOf: ["User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy"])
        }
        let identities = try usage(request)(policy).compactMap { request.store.identity(id: $0, in: request.account) }
        var page = try request.page().cut(
            identities.filter { $0.path.hasPrefix(prefix) && (filter == nil || filter == $0.kind.title) },
            by: \.id
        )
        for noun in IAMIdentity.Kind.allCases.map(\.title) {
            let shown: [JSONValue] = page.items.filter { $0.kind.title == noun }.map {
                .object(["\(noun)Name": .string($0.name), "\(noun)Id": .string($0.id)])
            }
            page.response["Policy\(noun)s"] = .array(shown)
        }
        return page.response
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
