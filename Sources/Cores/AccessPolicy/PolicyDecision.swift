import EventModel

/// The kinds of policy that take part in a decision.
public enum PolicyKind: Int, Hashable, Sendable, CaseIterable {
    /// The policy of the organization that the caller's account belongs to.
    case serviceControl
    /// The policies of the caller.
    case identity
    /// The policy of the resource.
    case resource
    /// The upper limit of the caller's permissions.
    case permissionsBoundary
    /// The limits that a session got when it began.
    case session
}

/// A statement that took part in a decision, by its position.
public struct StatementReference: Hashable, Sendable {
    /// The kind of policy that contains it.
    public var policy: PolicyKind
    /// The position of that policy among the identity or session policies; zero for other kinds.
    public var policyIndex: Int = 0
    /// The position of the statement in the policy, from zero.
    public var statementIndex: Int
}

/// The answer to an ``AuthorizationRequest``.
public enum PolicyDecision: Hashable, Sendable {
    /// What allows a request.
    public enum Grant: Hashable, Sendable {
        /// An `Allow` statement. Across accounts, it is the one in the policy of the resource.
        case statement(StatementReference)
        /// The caller is the root of the account that owns the resource.
        case accountRoot
        /// The caller has ``IdentityPolicies/allowAll``.
        case unrestrictedIdentity
    }

    /// What refuses a request.
    public enum Refusal: Hashable, Sendable {
        /// A `Deny` matches.
        case explicit(StatementReference)
        /// Nothing in a policy of this kind allows it.
        case implicit(missing: PolicyKind)
    }

    /// The request is allowed.
    case allow(by: Grant)
    /// The request is refused.
    case deny(Refusal)

    /// Whether the request is allowed.
    public var isAllowed: Bool {
        guard case .allow = self else { return false }
        return true
    }
}

/// The caller's own policies.
public enum IdentityPolicies: Sendable {
    /// No policy, so nothing is allowed. This applies to the root of an account and to services.
    case none
    /// Everything is allowed: for callers that are not limited by policies.
    case allowAll
    /// These policies.
    case policies([CompiledPolicy])
}

/// The policies that decide about a request.
public struct ApplicablePolicies: Sendable {
    /// The policy of the resource, if it has one.
    public var resource: CompiledPolicy?
    /// The account that owns the resource. For actions without a resource: the caller's.
    public var resourceAccount: AccountID
    /// The caller's own policies.
    public var identity: IdentityPolicies
    /// The upper limit of the caller's permissions, if there is one.
    public var permissionsBoundary: CompiledPolicy?
    /// The limits of the session, if there are any.
    public var session: CompiledPolicy?
    /// The session's policies after the first. It may do what any of them allows and none denies.
    public var otherSessionPolicies: [CompiledPolicy] = []
    /// The organization's limit for the caller's account, if there is one.
    public var serviceControl: CompiledPolicy?
    /// Whether the resource's policy must allow the caller even if the caller's account owns the resource, for example
    /// because a remote cell vouches for the caller.
    public var demandsResourceGrant = false

    /// Creates a set of policies.
    public init(
        resource: CompiledPolicy?,
        resourceAccount: AccountID,
        identity: IdentityPolicies,
        permissionsBoundary: CompiledPolicy? = nil,
        session: CompiledPolicy? = nil,
        serviceControl: CompiledPolicy? = nil
    ) {
        self.resource = resource
        self.resourceAccount = resourceAccount
        self.identity = identity
        self.permissionsBoundary = permissionsBoundary
        self.session = session
        self.serviceControl = serviceControl
    }

    /// A policy by its reference.
    public func policy(_ reference: StatementReference) -> CompiledPolicy? {
        switch reference.policy {
        case .serviceControl: return serviceControl
        case .resource: return resource
        case .permissionsBoundary: return permissionsBoundary
        case .session:
            return reference.policyIndex == 0
                ? session : otherSessionPolicies.dropFirst(reference.policyIndex - 1).first
        case .identity:
            guard case .policies(let list) = identity, list.indices.contains(reference.policyIndex) else { return nil }
            return list[reference.policyIndex]
        }
    }

    /// A statement by its reference.
    public func statement(_ reference: StatementReference) -> PolicyStatement? {
        guard let statements = policy(reference)?.document.statements,
            statements.indices.contains(reference.statementIndex)
        else { return nil }
        return statements[reference.statementIndex]
    }
}
