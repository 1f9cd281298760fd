import AccessPolicy
import EventModel
import SansIO

/// The latest requests that the policies have allowed one identity, so that a repetition needs no decision (decision 91). Those of
/// services to assume a role belong to that role.
///
/// Nothing invalidates a grant. It belongs to the identity's entry in the ``IdentityResolver``, which every change of the identity,
/// of its policies or of the configuration replaces. All else that the decision has read is in the request, and is compared.
struct RecentGrants {
    final class Grant {
        /// Without the text of the resource's policy.
        fileprivate let request: AccessRequest
        /// The ``PolicyCache/Entry/number`` of that policy; nil if the resource has none.
        let policy: UInt64?
        /// Whether one of the policies has a condition or a variable.
        fileprivate let usesContext: Bool
        /// What the decision took from its budget. Each repetition takes the same.
        let steps: Int
        /// An estimate of the memory that it keeps alive.
        fileprivate let bytes: Int

        init(_ request: AccessRequest, policy: UInt64?, usesContext: Bool, steps: Int) {
            assert((policy == nil) == (request.policy == nil), "a grant names the policy of its request")
            var kept: AccessRequest = request
            kept.policy = nil
            self.request = kept
            self.policy = policy
            self.usesContext = usesContext
            self.steps = steps
            bytes = request.estimatedBytes
        }
    }

    private static let capacity: Int = 8
    private static let maximumGrantBytes: Int = 4 << 10

    private var grants: [Grant] = []
    private var nextSlot: Int = 0
    /// The most memory that the grants have taken at one time.
    private var mostBytes: Int = 0

    /// The grant for a request, provided that the policy of the resource is still the grant's.
    func candidate(for request: AccessRequest) -> Grant? {
        slot(for: request).map { grants[$0] }
    }

    /// Keeps a grant in place of the one for the same request, or else of the oldest. Returns by how many bytes the estimate grew.
    mutating func insert(_ grant: Grant) -> Int {
        guard grant.bytes <= Self.maximumGrantBytes else { return 0 }
        if let outdated = slot(for: grant.request) {
            grants[outdated] = grant
        } else {
            if nextSlot == grants.count { grants.append(grant) } else { grants[nextSlot] = grant }
            nextSlot = (nextSlot + 1) % Self.capacity
        }
        let growth: Int = max(0, grants.reduce(0) { $0 + $1.bytes } - mostBytes)
        mostBytes += growth
        return growth
    }

    private func slot(for request: AccessRequest) -> Int? {
        grants.firstIndex {
            $0.request.hasSameAim(as: request) && $0.request.hasSameService(as: request)
                && (!$0.usesContext || $0.request.hasSameContext(as: request))
        }
    }
}

/// Together with the subject and the resource's policy, these comparisons cover every property of a request.
extension AccessRequest {
    /// Compares what matters to policies without conditions and variables.
    @inline(__always)
    func hasSameAim(as other: AccessRequest) -> Bool {
        TextKey(action) == TextKey(other.action) && TextKey(resource) == TextKey(other.resource)
            && resourceAccount == other.resourceAccount && needsAllow == other.needsAllow
            && isInRemoteCell == other.isInRemoteCell && isForAnyEvent == other.isForAnyEvent
            && isFromPoller == other.isFromPoller && hasServiceOrigin == other.hasServiceOrigin
            && Self.areSame(resourceAliases, other.resourceAliases) && sourceOrganization == other.sourceOrganization
            && hasUnknownAliases == other.hasUnknownAliases && isForSomeEvent == other.isForSomeEvent
            && rule == other.rule
    }

    /// Compares the subjects if they are services, which have no entry of their own.
    @inline(__always)
    fileprivate func hasSameService(as other: AccessRequest) -> Bool {
        guard case .service(let name, let source, let account) = subject else { return true }
        guard case .service(let otherName, let otherSource, account) = other.subject else { return false }
        return TextKey(source) == TextKey(otherSource) && TextKey(name) == TextKey(otherName)
    }

    /// Compares what only conditions and variables can see.
    @inline(__always)
    func hasSameContext(as other: AccessRequest) -> Bool {
        Self.areSame(keys, other.keys) && Self.areSame(origin, other.origin) && resourceTags == other.resourceTags
            && Self.areSame(resourceKeys, other.resourceKeys) && Self.areSame(contextAliases, other.contextAliases)
            && Self.areSame(assumedKeys, other.assumedKeys)
            && region.map { TextKey($0) } == other.region.map { TextKey($0) }
    }

    private var hasServiceOrigin: Bool { if case .service = origin { true } else { false } }

    /// The memory of a copy without the policy.
    fileprivate var estimatedBytes: Int {
        var total: Int = 512 + subject.name.utf8.count + action.utf8.count + resource.utf8.count
        func add(_ text: String) { total += 32 + text.utf8.count }
        func add(_ list: ConditionValues) {
            for entry in list {
                add(entry.key)
                for value in entry.values { add(value) }
            }
        }
        switch origin {
        case .client(let client): total += client.userAgent.utf8.count + client.referer.utf8.count
        case .service(let arn, _): add(arn)
        case .simulation: break
        }
        for alias in resourceAliases { add(alias) }
        for tag in resourceTags { total += 64 + tag.key.utf8.count + tag.value.utf8.count }
        add(keys)
        add(assumedKeys)
        add(resourceKeys)
        add(contextAliases)
        return total
    }

    private static func areSame(_ left: [String], _ right: [String]) -> Bool {
        left.count == right.count && left.indices.allSatisfy { TextKey(left[$0]) == TextKey(right[$0]) }
    }

    private static func areSame(_ left: ConditionValues, _ right: ConditionValues) -> Bool {
        left.count == right.count
            && left.indices.allSatisfy {
                TextKey(left[$0].key) == TextKey(right[$0].key) && areSame(left[$0].values, right[$0].values)
            }
    }

    private static func areSame(_ left: RequestOrigin, _ right: RequestOrigin) -> Bool {
        switch (left, right) {
        case (.client(let one), .client(let other)):
            TextKey(one.address) == TextKey(other.address) && one.isSecure == other.isSecure
                && TextKey(one.userAgent) == TextKey(other.userAgent) && TextKey(one.referer) == TextKey(other.referer)
                && TextKey(one.region) == TextKey(other.region) && one.isOwnWork == other.isOwnWork
        case (.service(let one, let account), .service(let other, let otherAccount)):
            TextKey(one) == TextKey(other) && account == otherAccount
        case (.simulation, .simulation): true
        default: false
        }
    }
}

extension ApplicablePolicies {
    private static let outsideKeys: [ConditionKey] = [
        "aws:CurrentTime", "aws:EpochTime", PolicyDecider.resourceOrganizationKey, PolicyDecider.resourcePathsKey,
    ].map { ConditionKey($0) }

    /// Whether a decision reads the clock or the registry of organizations, which neither a request nor an identity reflects.
    var readsOutsideState: Bool { Self.outsideKeys.contains { uses($0) } }
}
