/// What a decision costs. Wildcards and variables make it the product of the policy and the values of the request.
extension ApplicablePolicies {
    /// The limit for one policy and one request. A step is about the comparison of one byte.
    fileprivate static let maximumSteps: Int = 50_000_000

    /// Whether deciding a request could take so long that it should be denied without asking the policies.
    public func exceedWorkLimit(for request: AuthorizationRequest) -> Bool {
        let bytes =
            request.context.pool.count + request.principal.storage.context.pool.count + request.resource.utf8.count
            + (request.contextAliases?.pool.count ?? 0)
        var exceeds = false
        visit { policy in
            // Nearly all requests are too small to reach the limit with any policy of this size.
            if policy.tables.templates.isEmpty, policy.document.text.utf8.count * bytes <= Self.maximumSteps / 8 {
                return
            }
            if policy.tables.steps(for: request) > Self.maximumSteps { exceeds = true }
        }
        return exceeds
    }

    /// The bytes of all policies, if a condition or a variable in one of them uses a key; nil if decisions do not depend on it.
    public func size(ifUsing key: ConditionKey) -> Int? {
        var (bytes, isUsed) = (0, false)
        visit { policy in
            // Texts with variables are compiled anew for each decision.
            bytes += policy.document.text.utf8.count + PolicyTables.segmentSteps * policy.tables.templates.count
            if policy.tables.templates.contains(where: { $0.variables.contains(key) }) { isUsed = true }
            if policy.document.statements.flatMap(\.conditions).contains(where: { ConditionKey($0.key) == key }) {
                isUsed = true
            }
        }
        return isUsed ? bytes : nil
    }

    private func visit(_ body: (CompiledPolicy) -> Void) {
        if let resource { body(resource) }
        if let permissionsBoundary { body(permissionsBoundary) }
        if let session { body(session) }
        for policy in otherSessionPolicies { body(policy) }
        if let serviceControl { body(serviceControl) }
        if case .policies(let policies) = identity { for policy in policies { body(policy) } }
    }
}

extension PolicyTables {
    /// How many values a key has, and their bytes.
    private typealias Extent = (count: Int, bytes: Int)

    /// The steps for each byte that is lower-cased, or copied into a pattern.
    private static let conversionSteps: Int = 16
    /// The steps for compiling the text between two wildcards.
    fileprivate static let segmentSteps: Int = 1_000

    /// Estimates the steps of a decision in which every pattern is compared. It stops above the limit, because the estimate
    /// itself scans the request for each condition and variable.
    fileprivate func steps(for request: AuthorizationRequest) -> Int {
        var total = 0
        let names: Extent = (
            1 + request.resourceAliases.count,
            request.resourceAliases.reduce(request.resource.utf8.count) { $0 + $1.utf8.count }
        )
        for statement in statements where actionMatches(statement, request) {
            for index in statement.resources.range {
                total += steps(patterns[index], names, request)
                if total > ApplicablePolicies.maximumSteps { return total }
            }
            for condition in conditions[statement.conditions.range] {
                let values = Self.extent(code: condition.keyCode, name: pool[condition.keyName.range], in: request)
                total += Self.scanSteps(nameBytes: Int(condition.keyName.count), in: request)
                switch condition.comparison {
                case .stringEqualsIgnoreCase:
                    total += Int(condition.values.count) * values.bytes * Self.conversionSteps
                    fallthrough
                case .stringEquals, .stringLike, .arnEquals, .arnLike, .binaryEquals, .bool:
                    for index in condition.values.range where total <= ApplicablePolicies.maximumSteps {
                        total += steps(patterns[index], values, request)
                    }
                default: total += Int(condition.values.count) * values.count
                }
                total += values.bytes
                if total > ApplicablePolicies.maximumSteps { return total }
            }
        }
        return total
    }

    private func steps(_ pattern: PatternReference, _ values: Extent, _ request: AuthorizationRequest) -> Int {
        switch pattern.kind {
        case .anything, .exact, .prefix: return values.count + min(values.bytes, values.count * Int(pattern.text.count))
        case .program: return values.count + values.bytes * (1 + programs[Int(pattern.index)].searchWords)
        case .template:
            var (length, stars, scans) = (0, 0, 0)
            for part in templates[Int(pattern.index)].parts {
                switch part {
                case .token(.anyRun): stars += 1
                case .token: length += 1
                case .variable(let key, let fallback):
                    length += Self.extent(code: key.code, name: key.custom[...], in: request).bytes
                    length += request.context.entries.count + (fallback?.count ?? 0)
                    scans += Self.scanSteps(nameBytes: key.custom.count, in: request)
                    if scans > ApplicablePolicies.maximumSteps { return scans }
                }
            }
            let compiling = length * Self.conversionSteps + (stars + 1) * Self.segmentSteps + scans
            // Variables are also looked up if the condition's key has no value.
            return max(1, values.count) * compiling + (stars > 1 ? values.bytes * (length / 64 + 1) : 0)
        }
    }

    /// The steps to find the values of one key among all entries.
    private static func scanSteps(nameBytes: Int, in request: AuthorizationRequest) -> Int {
        func steps(_ context: RequestContext) -> Int {
            context.entries.count + min(context.pool.count, context.entries.count * nameBytes)
        }
        return steps(request.principal.storage.context) + steps(request.context)
            + (request.contextAliases.map(steps) ?? 0)
    }

    private static func extent(code: UInt8, name: ArraySlice<UInt8>, in request: AuthorizationRequest) -> Extent {
        var extent: Extent = (0, 0)
        func add(_ context: RequestContext) {
            for entry in context.entries
            where entry.code == code && (code != 0 || context.pool[entry.name.range] == name) {
                extent = (extent.count + 1, extent.bytes + Int(entry.value.count))
            }
        }
        add(request.principal.storage.context)
        add(request.context)
        if let aliases = request.contextAliases { add(aliases) }
        return extent
    }
}
