import AccessPolicy
import EventModel
import SansIO

/// The organizations of accounts, and the condition keys that describe the owner of a resource.
extension PolicyDecider {
    static let resourceAccountKey: String = "aws:ResourceAccount"
    static let resourceOrganizationKey: String = "aws:ResourceOrgID"
    static let resourcePathsKey: String = "aws:ResourceOrgPaths"

    /// The organization of an account: as this cell's configuration declares it, as the registry has it, or as it was before the account's removal.
    public func place(of account: AccountID) -> AccountPlace {
        if let declared = organization(of: account) { return .member(declared) }
        let registered: AccountPlace = places?.place(of: account) ?? .outside
        if registered.organization == nil, let former = formerOrganization(of: account) { return .member(former) }
        return registered == .unknown && directory.declares(account) ? .outside : registered
    }

    /// Adds the keys that describe the owner of the resource, if the policies use them. No value that a request brings can
    /// replace them, except in an explanation.
    func addOwnerKeys(
        of request: AccessRequest,
        to question: inout AuthorizationRequest,
        for policies: ApplicablePolicies
    ) {
        guard policies.asksForOwner else { return }
        let owner: AccountID = request.owner
        func set(_ name: String, _ values: [String]?, orElse unknown: UnknownConditionKeys) {
            guard !request.assumedKeys.contains(where: { $0.key.isSameConditionKey(as: name) }) else { return }
            let key: ConditionKey = conditionKey(name)
            question.context.remove(key)
            for value in values ?? [] { question.context.add(key, value) }
            if values == nil { question.unknownKeys.insert(unknown) }
        }
        set(Self.resourceAccountKey, [owner.description], orElse: .none)
        // An edge fetches the organizations that it is asked about.
        guard policies.asksForOwnersOrganization else { return }
        var id: [String]? = []
        var paths: [String]? = []
        switch place(of: owner) {
        case .member(let member):
            id = [member.id]
            paths = member.hasUnprovenPaths ? nil : member.paths
        case .unknown:
            id = nil
            paths = nil
        case .outside: break
        }
        set(Self.resourceOrganizationKey, id, orElse: .resourceOrganizationID)
        set(Self.resourcePathsKey, paths, orElse: .resourceOrganizationPaths)
    }

    /// Completes the keys of the principal for guardrails. A service or a web identity gets those of the account for which it acts.
    func addActingAccountKeys(
        of request: AccessRequest,
        to question: inout AuthorizationRequest,
        for policies: ApplicablePolicies
    ) {
        var keys: ConditionValues = []
        if question.principal.account == nil {
            keys.append(("aws:PrincipalAccount", [request.subject.account.description]))
        }
        if policies.asksForCallersOrganization {
            question.unknownKeys.subtract([.organizationID, .organizationPaths])
            switch actingPlace(of: request) {
            case .member(let member):
                keys += [("aws:PrincipalOrgID", [member.id]), ("aws:PrincipalOrgPaths", member.paths)]
                if member.hasUnprovenPaths { question.unknownKeys.insert(.organizationPaths) }
            case .unknown: question.unknownKeys.formUnion([.organizationID, .organizationPaths])
            case .outside: break
            }
        }
        if !keys.isEmpty { question.principal = question.principal.adding(keys) }
    }

    /// The organization of the subject's account. What its cell states counts where this cell knows less.
    private func actingPlace(of request: AccessRequest) -> AccountPlace {
        let account: AccountID = request.subject.account
        let known: AccountPlace = place(of: account)
        if known.organization?.hasUnprovenPaths == false || directory.declares(account) { return known }
        let stated: RemoteOrganization
        switch request.subject {
        case .remote(_, _, _, let organization): stated = organization
        case .service: stated = request.sourceOrganization
        case .principal, .role, .session: return known
        }
        if case .proven(let proven) = stated { return .member(proven) }
        return stated == .unstated && known == .unknown ? .outside : known
    }

    /// The refusal of a request that a tenant's policy cannot decide yet; nil if the decision is final.
    func undecidedText(
        of request: AccessRequest,
        _ question: AuthorizationRequest,
        _ decision: PolicyDecision,
        under policies: ApplicablePolicies
    ) -> String? {
        let unknown: UnknownConditionKeys = question.unknownKeys
        guard unknown.contains(.resourceOrganizationID) || unknown.contains(.resourceOrganizationPaths),
            case .deny(let refusal) = decision,
            policies.statements(behind: refusal).contains(where: { $0.needsResourceOrganization(unknown) })
        else { return nil }
        return Self.undecidedText(needing: request.owner, for: "a policy")
    }

    static func undecidedText(needing account: AccountID, for policy: String) -> String {
        GuardrailRefusal.undecidedText(
            because: "\(policy) depends on the organization of account \(account), which this cell has not learned."
        )
    }
}

extension AccessRequest {
    /// The account in the ARN of the resource. ``resourceAccount`` is the caller's where only its own policies are asked.
    var owner: AccountID {
        let parts: [String.UTF8View.SubSequence] = resource.utf8.split(
            separator: UInt8(ascii: ":"),
            maxSplits: 5,
            omittingEmptySubsequences: false
        )
        guard parts.count == 6 else { return resourceAccount }
        return AccountID(String(decoding: parts[4], as: UTF8.self)) ?? resourceAccount
    }
}
