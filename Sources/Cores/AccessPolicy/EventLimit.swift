/// A Deny in the policy of a retained bus that withholds some events or fields from subscribers, and refuses no request.
///
/// Such a statement covers `events:CreateSubscriber`, and has a condition on `busbar:EventPattern`, on `busbar:Member` or on both.
package struct EventLimit: Sendable, Hashable {
    /// The condition on `busbar:EventPattern`.
    package struct Events: Sendable, Hashable {
        /// The texts of event patterns.
        package let patterns: [[UInt8]]
        /// Whether the statement is about the events that match none of them, and not about those that match one.
        package let isNegated: Bool
    }

    /// The condition on `busbar:Member`.
    package struct Fields: Sendable, Hashable {
        /// Whether it lists the only fields to show, and not those to hide.
        package let isNegated: Bool
        private let names: [[GlobToken]]
        private let programs: [GlobProgram]

        fileprivate init(_ names: [[GlobToken]], isNegated: Bool) {
            (self.names, programs, self.isNegated) = (names, names.map { GlobProgram($0) }, isNegated)
        }

        /// The fields that these values of `StringLike` hide. A value with a policy variable lists nothing.
        package init(like values: [String]) {
            let names: [[GlobToken]] = values.compactMap {
                TextTemplate($0.utf8, wildcards: true, variables: true).tokens
            }
            self.init(names, isNegated: false)
        }

        package var count: Int { names.count }

        package func lists(_ path: [UInt8]) -> Bool { programs.contains { $0.matches(path.span) } }

        /// Whether a listed name begins with this path and a dot, without a wildcard.
        package func leads(through path: [UInt8]) -> Bool {
            names.contains {
                $0.count > path.count && $0[path.count] == .byte(UInt8(ascii: "."))
                    && $0.starts(with: path) { $0 == .byte($1) }
            }
        }

        package static func == (left: Fields, right: Fields) -> Bool {
            left.isNegated == right.isNegated && left.names == right.names
        }

        package func hash(into hasher: inout Hasher) { hasher.combine(names.count) }
    }

    package static let action: PolicyAction = PolicyAction("events:CreateSubscriber")
    private static let updateAction: PolicyAction = PolicyAction("events:UpdateSubscriber")

    /// Nil for all events.
    package private(set) var events: Events?
    /// Nil for whole events.
    package private(set) var fields: Fields?
    /// Why the statement cannot be applied. It then withholds every event.
    package private(set) var fault: String?
    /// The statement, if it also tests the source or the detail type. Limits on different kinds are not equal.
    private let kindStatement: PolicyStatement?

    package var dependsOnKind: Bool { kindStatement != nil }

    fileprivate init(_ statement: PolicyStatement, hasVariables: Bool) {
        kindStatement = statement.uses(.source) || statement.uses(.detailType) ? statement : nil
        for condition in statement.conditions where ConditionKey(condition.key).limitsEvents && fault == nil {
            fault = add(condition, hasVariables: hasVariables)
        }
        if statement.effect == .allow { fault = "only a Deny can limit the events or the fields of a subscriber" }
        if fault != nil { (events, fields) = (nil, nil) }
    }

    /// Whether a request asks for the permission to subscribe, about which such conditions say nothing.
    static func isSpared(_ request: AuthorizationRequest) -> Bool {
        request.action.lowered == action.lowered || request.action.lowered == updateAction.lowered
    }

    /// Returns a fault.
    private mutating func add(_ condition: PolicyStatement.Condition, hasVariables: Bool) -> String? {
        let (test, isField): (ConditionOperator, Bool) = (condition.comparison, ConditionKey(condition.key) == .field)
        guard isField ? fields == nil : events == nil else { return "it has two conditions on \(condition.key)" }
        let hasWildcards: Bool = isField && test.comparison == .stringLike
        guard test.comparison == .stringEquals || hasWildcards, test.quantifier == .none, !test.ifExists else {
            let others: String = isField ? "StringLike, StringNotLike, " : ""
            return "\(condition.key) needs \(others)StringEquals or StringNotEquals"
        }
        let values: [[GlobToken]] = condition.values.compactMap {
            TextTemplate($0.utf8, wildcards: hasWildcards, variables: hasVariables).tokens
        }
        guard values.count == condition.values.count else { return "\(condition.key) takes no policy variables" }
        if isField {
            fields = Fields(values, isNegated: test.isNegated)
        } else {
            events = Events(patterns: values.compactMap { GlobToken.literal($0) }, isNegated: test.isNegated)
        }
        return nil
    }
}

extension ConditionKey {
    /// A pattern that an event matches.
    static let eventPattern: ConditionKey = ConditionKey("busbar:EventPattern")

    var limitsEvents: Bool { self == .field || self == .eventPattern }
}

extension PolicyTables {
    /// The limits of a resource's policy, with the indexes of their statements.
    func limits(of document: PolicyDocument) -> [(index: Int, limit: EventLimit)] {
        guard conditions.contains(where: \.limitsEvents) else { return [] }
        let request: AuthorizationRequest = .init(principal: .service(""), action: EventLimit.action, resource: "")
        return statements.indices.compactMap { index in
            guard conditions[statements[index].conditions.range].contains(where: \.limitsEvents),
                actionMatches(statements[index], request)
            else { return nil }
            return (index, EventLimit(document.statements[index], hasVariables: document.version == .v2012))
        }
    }
}

extension CompiledPolicy {
    /// The limits whose principal, resource and other conditions match a request to subscribe.
    package func limits(on request: AuthorizationRequest) -> [EventLimit] {
        limits.compactMap { index, limit in
            let statement: CompiledStatement = tables.statements[index]
            guard statement.isDeny, tables.principalMatch(statement, request.principal.storage) != PrincipalMatch.none,
                tables.resourceMatches(statement, request),
                statement.conditions.range.allSatisfy({
                    tables.conditions[$0].limitsEvents || tables.conditionHolds($0, request, isDeny: true)
                })
            else { return nil }
            return limit
        }
    }
}
