extension ConditionKey {
    /// The path of a field of an event.
    static let field: ConditionKey = ConditionKey("busbar:Member")
}

extension ApplicablePolicies {
    /// Whether the policies may hide a field of events from the caller. It takes two passes through them.
    ///
    /// Any use of the key in the caller's own policies counts, because events move from bus to bus. Of the resource's policy, only
    /// the statements that apply to the caller count.
    package func hidesFields(from request: AuthorizationRequest) -> Bool {
        var own: ApplicablePolicies = self
        own.resource = nil
        if own.uses(.field) { return true }
        guard let tables = resource?.tables, !tables.statements(aboutFieldsOf: request).isEmpty else { return false }
        // An Allow of some fields hides nothing from a caller who is allowed all of them in another way.
        var anyField: AuthorizationRequest = request
        anyField.unknownKeys.insert(.field)
        return !PolicyEvaluator.decide(anyField, under: self).isAllowed
    }
}

extension BindingGuardrails {
    /// Whether a statement that applies to the caller and to the bus hides a field. A guardrail that cannot be read may hide any.
    package func hidesFields(from request: AuthorizationRequest, or counterparts: [ClassicCounterpart]) -> Bool {
        func hides(_ guardrail: Guardrail, hasPrincipals: Bool) -> Bool {
            guard let tables = guardrail.policy?.tables else { return true }
            let classic: [CompiledStatement] = counterparts.flatMap { counterpart in
                tables.statements(aboutFieldsOf: counterpart.request) { guardrail.classicFacts[$0] != nil }
            }
            return (tables.statements(aboutFieldsOf: request) + classic).contains { $0.hasPrincipals == hasPrincipals }
        }
        return ofPrincipal.contains { hides($0, hasPrincipals: false) }
            || ofResource.contains { hides($0, hasPrincipals: true) }
    }
}

extension PolicyTables {
    /// The statements whose effect on a request may depend on the field.
    fileprivate func statements(
        aboutFieldsOf request: AuthorizationRequest,
        at isIncluded: (Int) -> Bool = { _ in true }
    ) -> [CompiledStatement] {
        let isVariable: Bool = templates.contains { $0.variables.contains(.field) }
        return statements.indices.filter(isIncluded).map { statements[$0] }.filter { statement in
            actionMatches(statement, request)
                && principalMatch(statement, request.principal.storage) != PrincipalMatch.none
                && (isVariable || dependsOnlyOnField(statement, request))
        }
    }

    /// Whether a statement has a condition on the field, and its resource and its other conditions match.
    fileprivate func dependsOnlyOnField(_ statement: CompiledStatement, _ request: AuthorizationRequest) -> Bool {
        var usesField: Bool = false
        for index in statement.conditions.range {
            let condition: CompiledCondition = conditions[index]
            if condition.keyCode == 0, pool[condition.keyName.range] == ConditionKey.field.custom[...] {
                usesField = true
            } else if !conditionHolds(index, request, isDeny: statement.isDeny) {
                return false
            }
        }
        return usesField && resourceMatches(statement, request)
    }
}
