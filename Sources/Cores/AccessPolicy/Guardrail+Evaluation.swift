import EventModel
import SansIO

/// A statement of a guardrail that refuses a request, or may refuse it.
package struct GuardrailMatch: Equatable {
    package enum Outcome: Equatable {
        case denies
        /// The statement depends on the organization of the resource's account, which is unknown.
        case needsResourceOrganization
        /// The statement depends on the organization of the principal's account, which is unknown.
        case needsPrincipalOrganization
        /// This release cannot read the guardrail.
        case unreadable
    }

    package let name: String
    package let kind: Guardrail.Kind
    package let outcome: Outcome
    /// The position of the statement, from zero.
    package var index: Int = 0
    package var sid: String?
    /// The classic action and resource that the statement denies, if it does not name the request itself.
    package var counterpart: String?

    /// The match as a decision of a service control policy.
    package var refusal: PolicyDecision.Refusal {
        guard outcome == .denies else { return .implicit(missing: .serviceControl) }
        return .explicit(StatementReference(policy: .serviceControl, statementIndex: index))
    }
}

/// The guardrails that bind one request.
package struct BindingGuardrails {
    /// Those of the principal's account. Their statements without principals apply.
    package var ofPrincipal: [Guardrail] = []
    /// Those of the resource's account. Their statements with principals apply.
    package var ofResource: [Guardrail] = []

    package init() {}

    package var isEmpty: Bool { ofPrincipal.isEmpty && ofResource.isEmpty }

    /// Whether a condition or a variable uses a key. A guardrail that cannot be read may use any.
    package func uses(_ key: ConditionKey, of account: AccountID) -> Bool {
        (ofPrincipal + ofResource).contains { $0.policy == nil } || policies(of: account).uses(key)
    }

    /// All their documents, to find their cost and their keys. They decide nothing in this form.
    package func policies(of account: AccountID) -> ApplicablePolicies {
        let all: [CompiledPolicy] = (ofPrincipal + ofResource).compactMap(\.policy)
        return ApplicablePolicies(resource: nil, resourceAccount: account, identity: .policies(all))
    }

    /// Those that have ``Guardrail/bindsOwnWorkAsRoot``.
    package var bindingOwnWorkAsRoot: BindingGuardrails {
        var part: BindingGuardrails = BindingGuardrails()
        part.ofPrincipal = ofPrincipal.filter(\.bindsOwnWorkAsRoot)
        part.ofResource = ofResource.filter(\.bindsOwnWorkAsRoot)
        return part
    }

    /// The first statement that denies a request, or else the first that may. Nil if none does.
    package func match(_ request: AuthorizationRequest, or counterparts: [ClassicCounterpart]) -> GuardrailMatch? {
        var open: GuardrailMatch?
        for kind in Guardrail.Kind.allCases {
            for guardrail in kind == .serviceControl ? ofPrincipal : ofResource {
                guard let found = guardrail.match(request, or: counterparts, as: kind) else { continue }
                if found.outcome == .denies { return found }
                open = open ?? found
            }
        }
        return open
    }
}

extension Guardrail {
    fileprivate func match(_ request: AuthorizationRequest, or counterparts: [ClassicCounterpart], as kind: Kind)
        -> GuardrailMatch?
    {
        guard let policy else { return GuardrailMatch(name: name, kind: kind, outcome: .unreadable) }
        var open: GuardrailMatch?
        for index in policy.tables.statements.indices {
            let statement: CompiledStatement = policy.tables.statements[index]
            guard statement.isDeny, statement.hasPrincipals == (kind == .resourceControl) else { continue }
            var classic: AuthorizationRequest?
            if !policy.tables.matches(deny: statement, request) {
                classic = counterparts.first { denies($0, by: index, in: policy.tables) }?.request
                guard classic != nil else { continue }
            }
            let written: PolicyStatement = policy.document.statements[index]
            let found: GuardrailMatch = GuardrailMatch(
                name: name,
                kind: kind,
                outcome: written.outcome(with: request.unknownKeys),
                index: index,
                sid: written.sid,
                counterpart: classic.map { "\($0.action) on \($0.resource)" }
            )
            if found.outcome == .denies { return found }
            open = open ?? found
        }
        return open
    }

    private func denies(_ counterpart: ClassicCounterpart, by index: Int, in tables: PolicyTables) -> Bool {
        let statement: CompiledStatement = tables.statements[index]
        return classicFacts[index]?.isDisjoint(with: counterpart.lacking) == true
            && counterpart.isNamed(by: statement, in: tables)
            && tables.principalMatch(statement, counterpart.request.principal.storage) != PrincipalMatch.none
            && tables.conditionsHold(statement, counterpart.request)
    }
}

extension PolicyTables {
    fileprivate func matches(deny statement: CompiledStatement, _ request: AuthorizationRequest) -> Bool {
        actionMatches(statement, request) && resourceMatches(statement, request)
            && principalMatch(statement, request.principal.storage) != PrincipalMatch.none
            && conditionsHold(statement, request)
    }
}

extension PolicyStatement {
    /// Whether a condition or a variable depends on what is unknown about the organization of the resource's account.
    package func needsResourceOrganization(_ unknown: UnknownConditionKeys) -> Bool {
        unknown.contains(.resourceOrganizationID) && uses(.resourceOrganizationID)
            || unknown.contains(.resourceOrganizationPaths) && uses(.resourceOrganizationPaths)
    }

    /// An unknown key satisfies every condition of a Deny, so a match that needs one is not final.
    fileprivate func outcome(with unknown: UnknownConditionKeys) -> GuardrailMatch.Outcome {
        if needsResourceOrganization(unknown) { return .needsResourceOrganization }
        let needsID: Bool = unknown.contains(.organizationID) && uses(.principalOrganizationID)
        let needsPaths: Bool = unknown.contains(.organizationPaths) && uses(.principalOrganizationPaths)
        return needsID || needsPaths ? .needsPrincipalOrganization : .denies
    }
}
