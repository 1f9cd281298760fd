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
        guard let tables = resource?.tables else { return false }
        let isVariable: Bool = tables.templates.contains { $0.variables.contains(.field) }
        let statements: [CompiledStatement] = tables.statements.filter { statement in
            tables.actionMatches(statement, request)
                && tables.principalMatch(statement, request.principal.storage) != PrincipalMatch.none
                && (isVariable || tables.dependsOnlyOnField(statement, request))
        }
        if statements.isEmpty { return false }
        // An Allow of some fields hides nothing from a caller who is allowed all of them in another way.
        var anyField: AuthorizationRequest = request
        anyField.unknownKeys.insert(.field)
        return !PolicyEvaluator.decide(anyField, under: self).isAllowed
    }
}

extension PolicyTables {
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
