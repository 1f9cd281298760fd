import EventModel

/// All accounts share the services, so an Allow for a service admits another account only if a condition names that account.
extension PolicyStatement {
    /// Whether it is an Allow for services that says nothing about the accounts for which they act.
    var admitsOnlyOwnServices: Bool {
        guard effect == .allow, let principals, !conditions.contains(where: \.namesSource) else { return false }
        // What everybody may do, a service may do for everybody.
        let isPublic: Bool = principals.isNegated || principals.names.contains(.everyone)
        return !isPublic || conditions.contains(where: \.selectsServices)
    }
}

extension PolicyStatement.Condition {
    fileprivate var selectsServices: Bool {
        switch ConditionKey(key).known {
        case .principalIsAWSService?, .principalServiceName?, .principalServiceNamesList?: true
        default: false
        }
    }

    /// Whether it holds only for sources of accounts or organizations that it lists.
    fileprivate var namesSource: Bool {
        guard !comparison.isNegated else { return false }
        switch ConditionKey(key).known {
        case .sourceAccount?, .sourceARN?: break
        // An account need not have an organization.
        case .sourceOrganizationID? where !holdsWithoutKey: break
        default: return false
        }
        switch comparison.comparison {
        case .stringEquals, .stringEqualsIgnoreCase: return true
        case .stringLike, .arnEquals, .arnLike: return values.allSatisfy(Self.fixesAccount)
        default: return false
        }
    }

    private static func fixesAccount(_ pattern: String) -> Bool {
        guard pattern.utf8.contains(where: { "*?".utf8.contains($0) }) else { return true }
        if pattern.lowercased().contains(":${aws:resourceaccount}:") { return true }
        return pattern.split(separator: ":", omittingEmptySubsequences: false).dropFirst().dropLast().contains {
            AccountID(String($0)) != nil
        }
    }
}

extension AuthorizationRequest {
    /// Notes that the principal, a service, acts for `source` on a resource of `owner`.
    ///
    /// Keys and roles are exempt: a service uses them only on its way to a resource that has admitted it, or by a role binding.
    package mutating func noteService(for source: AccountID, on owner: AccountID) {
        guard source != owner, !action.lowered.starts(with: "kms:".utf8), !action.lowered.starts(with: "sts:".utf8)
        else { return }
        foreignSource = source
    }
}

extension CompiledPolicy {
    /// The way out for a refused request that a statement would allow within the account of the resource.
    package func remedy(forForeignSource request: AuthorizationRequest) -> String? {
        guard let account = request.foreignSource else { return nil }
        var own: AuthorizationRequest = request
        own.foreignSource = nil
        guard tables.verdict(own).allow != nil else { return nil }
        return PolicyExplanation.Mismatch.unnamedSource(account).description
    }

    /// The users and roles of an account that an Allow names.
    package func allowedPrincipals(of account: AccountID) -> [String] {
        document.statements.filter { $0.effect == .allow }.flatMap { $0.principals?.names ?? [] }.map(\.text).filter {
            ARN($0).flatMap { AccountID($0.account) } == account
        }
    }

    /// Whether a statement allows every action on every resource, without a condition.
    package var allowsEverything: Bool {
        document.statements.contains { statement in
            statement.effect == .allow && statement.conditions.isEmpty
                && [statement.actions, statement.resources].allSatisfy { !$0.isNegated && $0.values.contains("*") }
        }
    }

    /// Whether an Allow covers an action, for any resource and under any condition.
    package func mayAllow(_ action: PolicyAction) -> Bool {
        let request: AuthorizationRequest = AuthorizationRequest(principal: .service(""), action: action, resource: "*")
        return tables.statements.contains { !$0.isDeny && tables.actionMatches($0, request) }
    }

    package var hasDeny: Bool { tables.statements.contains { $0.isDeny } }
}
