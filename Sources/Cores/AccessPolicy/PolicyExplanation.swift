import EventModel

/// Explains to people why a request was allowed or refused (`explain`).
public struct PolicyExplanation: Sendable, Hashable {
    /// A reference to a statement that people can read.
    public struct Statement: Sendable, Hashable, CustomStringConvertible {
        /// The position of the statement.
        public var reference: StatementReference
        /// Its statement id, if it has one.
        public var sid: String?

        /// E.g. `statement 2 ("partners") of the resource-based policy`; counted from one.
        public var description: String {
            let name = sid.map { $0.isEmpty ? "" : " (\"\($0)\")" } ?? ""
            let number = reference.policy == .identity ? " \(reference.policyIndex + 1)" : ""
            return
                "statement \(reference.statementIndex + 1)\(name) of the \(reference.policy.adjectiveAndNoun)\(number)"
        }
    }

    /// An element of a statement that does not fit the request.
    public enum Mismatch: Sendable, Hashable, CustomStringConvertible {
        /// The caller is not among those listed, or is among those excepted.
        case principal(listed: [String], isNegated: Bool, caller: String)
        /// The action is not among those listed, or is among those excepted.
        case action(listed: [String], isNegated: Bool, requested: String)
        /// The resource is not among those listed, or is among those excepted.
        case resource(listed: [String], isNegated: Bool, requested: String)
        /// A condition does not hold. `seen` is empty when the request does not have the key.
        case condition(name: String, key: String, listed: [String], seen: [String])
        /// A condition does not hold because one of its values cannot be read.
        case unreadableValue(UnreadableValue)
        /// The service acts for another account, which no condition names.
        case unnamedSource(AccountID)

        /// The mismatch in words.
        public var description: String {
            switch self {
            case .principal(let listed, let isNegated, let caller):
                let element: String = isNegated ? "NotPrincipal" : "Principal"
                let misspelt: String? = listed.prefix(50).first {
                    ServicePrincipalName.meant(by: $0)?.utf8.elementsEqual(caller.utf8) == true
                }
                return Self.sentence("principal", caller, element, listed, isNegated)
                    + (misspelt.map { "; \"\($0)\" is probably misspelt" } ?? "")
            case .action(let listed, let isNegated, let requested):
                return Self.sentence("action", requested, isNegated ? "NotAction" : "Action", listed, isNegated)
            case .resource(let listed, let isNegated, let requested):
                return Self.sentence("resource", requested, isNegated ? "NotResource" : "Resource", listed, isNegated)
            case .condition(let name, let key, let listed, let seen):
                let value = seen.isEmpty ? "is absent" : "is " + Self.list(seen)
                return "condition \(name) on \(key) wants \(Self.list(listed)), the key \(value)"
            case .unreadableValue(let value): return "condition \(value)"
            case .unnamedSource(let account):
                return "a statement for a service admits only the resource's own account, unless a condition on "
                    + "aws:SourceAccount, aws:SourceArn or aws:SourceOrgID names another. Name account \(account), "
                    + "or use a role"
            }
        }

        private static func sentence(
            _ noun: String,
            _ value: String,
            _ element: String,
            _ listed: [String],
            _ isNegated: Bool
        ) -> String {
            "\(noun) \(value) \(isNegated ? "matches" : "does not match") \(element) \(list(listed))"
        }

        private static func list(_ values: [String]) -> String {
            values.map { "\"\($0)\"" }.joined(separator: ", ")
        }
    }

    /// The `Allow` that came closest to granting a refused request.
    public struct NearMiss: Sendable, Hashable {
        /// The statement.
        public var statement: Statement
        /// What does not fit. Empty when the statement matches but names only the caller's account or role, which grants
        /// nothing by itself within the account.
        public var mismatches: [Mismatch]
    }

    /// The answer.
    public var decision: PolicyDecision
    /// The statement that decided, if one did.
    public var deciding: Statement?
    /// For an implicit refusal: the closest `Allow` in the policies of the kind that did not allow the request.
    public var nearest: NearMiss?
    /// For an explicit refusal: the values of the `Deny` whose conditions hold because they cannot be read.
    public var unreadableValues: [UnreadableValue] = []

    /// The explanation in lines.
    public var lines: [String] {
        var lines: [String] = []
        switch decision {
        case .allow(by: .accountRoot): lines.append("allowed: the caller is the root of the owning account")
        case .allow(by: .unrestrictedIdentity): lines.append("allowed: the caller's side is not limited by policies")
        case .allow(by: .statement): lines.append("allowed by " + (deciding?.description ?? "a statement"))
        case .deny(.explicit): lines.append("explicitly denied by " + (deciding?.description ?? "a statement"))
        case .deny(.implicit(let missing)): lines.append("refused: no \(missing.adjectiveAndNoun) allows it")
        }
        lines += unreadableValues.map(\.description)
        guard let nearest else { return lines }
        lines.append("closest: \(nearest.statement)")
        if nearest.mismatches.isEmpty {
            lines.append(
                "  it matches, but names only the caller's account or role, which delegates to its own policies"
            )
        }
        for mismatch in nearest.mismatches {
            lines.append("  \(mismatch)")
        }
        return lines
    }
}

extension PolicyEvaluator {
    /// Decides a request and explains the decision. Not for the hot path.
    ///
    /// - Parameters:
    ///   - request: who wants to do what to what.
    ///   - policies: the policies that apply.
    /// - Returns: the answer of ``decide(_:under:)`` and the statement that decided. For an implicit refusal, the closest
    ///   statement, with all its elements that did not fit.
    public static func explain(
        _ request: AuthorizationRequest,
        under policies: ApplicablePolicies
    ) -> PolicyExplanation {
        let decision = decide(request, under: policies)
        var explanation = PolicyExplanation(decision: decision)
        switch decision {
        case .allow(by: .statement(let reference)), .deny(.explicit(let reference)):
            explanation.deciding = describe(reference, policies)
            guard let policy = policies.policy(reference) else { break }
            let index = reference.statementIndex
            explanation.unreadableValues = policy.document.statements[index].conditions.indices.compactMap {
                policy.closingValue(statement: index, condition: $0, request)
            }
        case .deny(.implicit(let missing)):
            explanation.nearest = nearest(request, missing, policies)
        case .allow: break
        }
        return explanation
    }

    private static func describe(
        _ reference: StatementReference,
        _ policies: ApplicablePolicies
    ) -> PolicyExplanation.Statement {
        PolicyExplanation.Statement(reference: reference, sid: policies.statement(reference)?.sid)
    }

    private static func nearest(
        _ request: AuthorizationRequest,
        _ kind: PolicyKind,
        _ policies: ApplicablePolicies
    ) -> PolicyExplanation.NearMiss? {
        // If the caller has no policies with an `Allow`, the closest one may be in the resource's policy, which can
        // delegate to them.
        let kinds = kind == .identity ? [PolicyKind.identity, .resource] : [kind]
        for kind in kinds {
            var best: (distance: Int, miss: PolicyExplanation.NearMiss)?
            for (policyIndex, policy) in candidates(kind, policies) {
                for (index, statement) in policy.document.statements.enumerated() where statement.effect == .allow {
                    let mismatches = policy.mismatches(index, statement, request)
                    let distance = mismatches.map(weight).reduce(0, +)
                    if let best, best.distance <= distance { continue }
                    let reference = StatementReference(policy: kind, policyIndex: policyIndex, statementIndex: index)
                    best = (distance, .init(statement: describe(reference, policies), mismatches: mismatches))
                }
            }
            if let best { return best.miss }
        }
        return nil
    }

    private static func candidates(
        _ kind: PolicyKind,
        _ policies: ApplicablePolicies
    ) -> [(index: Int, policy: CompiledPolicy)] {
        if kind == .identity {
            guard case .policies(let list) = policies.identity else { return [] }
            return list.enumerated().map { ($0.offset, $0.element) }
        }
        let reference = StatementReference(policy: kind, statementIndex: 0)
        return policies.policy(reference).map { [(0, $0)] } ?? []
    }

    /// A statement for another action is less close than a statement with any number of failed conditions.
    private static func weight(_ mismatch: PolicyExplanation.Mismatch) -> Int {
        switch mismatch {
        case .action: 1_000_000
        case .resource: 300_000
        case .principal: 100_000
        case .condition, .unreadableValue, .unnamedSource: 1
        }
    }
}

extension CompiledPolicy {
    /// The unreadable value that decides a condition against the caller, if there is one.
    fileprivate func closingValue(statement index: Int, condition offset: Int, _ request: AuthorizationRequest)
        -> UnreadableValue?
    {
        let position = tables.statements[index].conditions.range.lowerBound + offset
        guard tables.isClosed(tables.conditions[position], request) else { return nil }
        let (effect, condition) = (document.statements[index].effect, document.statements[index].conditions[offset])
        return condition.unreadableValues(in: effect, version: document.version).first
            ?? UnreadableValue(effect: effect, comparison: condition.comparison, key: condition.key, value: nil)
    }

    /// Every element of a statement that does not fit the request, in the order of the statement.
    func mismatches(
        _ index: Int,
        _ source: PolicyStatement,
        _ request: AuthorizationRequest
    ) -> [PolicyExplanation.Mismatch] {
        let statement = tables.statements[index]
        var found: [PolicyExplanation.Mismatch] = []
        if let principals = source.principals, tables.principalMatch(statement, request.principal.storage) == .none {
            let listed = principals.names.map(\.text)
            found.append(
                .principal(listed: listed, isNegated: principals.isNegated, caller: request.principal.arn)
            )
        }
        if !tables.actionMatches(statement, request) {
            let actions = source.actions
            found.append(
                .action(listed: actions.values, isNegated: actions.isNegated, requested: request.action.name)
            )
        }
        if !tables.resourceMatches(statement, request) {
            let resources = source.resources
            found.append(
                .resource(listed: resources.values, isNegated: resources.isNegated, requested: request.resource)
            )
        }
        for (offset, condition) in source.conditions.enumerated() {
            let position = statement.conditions.range.lowerBound + offset
            guard !tables.conditionHolds(position, request, isDeny: statement.isDeny) else { continue }
            if let value = closingValue(statement: index, condition: offset, request) {
                found.append(.unreadableValue(value))
                continue
            }
            found.append(
                .condition(
                    name: condition.comparison.description,
                    key: condition.key,
                    listed: condition.values,
                    seen: request.values(of: ConditionKey(condition.key))
                )
            )
        }
        if found.isEmpty, statement.admitsOnlyOwnServices, let account = request.foreignSource {
            found.append(.unnamedSource(account))
        }
        return found
    }
}
