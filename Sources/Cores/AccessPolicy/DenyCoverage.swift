/// Tells whether the statements of one guardrail deny all that a statement of another denies. In doubt, they do not.
struct DenyCoverage {
    /// A value of an element, or a whole negated element.
    private typealias Part = PolicyStatement.Patterns

    private let former: PolicyStatement
    private let isClassic: Bool

    init(of former: PolicyStatement) {
        self.former = former
        isClassic = former.isClassic
    }

    /// Each pair of an action and a resource needs one statement that denies it.
    func isGiven(by statements: [PolicyStatement]) -> Bool {
        let actions: [Part] = Self.parts(of: Self.lowercased(former.actions))
        let resources: [Part] = Self.parts(of: former.resources)
        var covered: [Set<Int>] = actions.map { _ in [] }
        for statement in statements where coversPrincipals(statement) && coversConditions(statement) {
            let losesCounterparts: Bool = isClassic && !statement.isClassic
            if losesCounterparts, former.conditions.flatMap(\.values).contains(where: Self.isClassicName) { continue }
            let listed: Part = Self.lowercased(statement.actions)
            let denied: [Int] = resources.indices.filter { index in
                let hasCounterparts: Bool =
                    resources[index].isNegated || resources[index].values.contains(where: Self.isClassicName)
                let needed: Part = losesCounterparts && hasCounterparts ? Self.anything : resources[index]
                return Self.covers(statement.resources, needed)
            }
            for index in actions.indices where Self.covers(listed, actions[index]) {
                let retained: [Part] = losesCounterparts ? Self.retainedActions(coveredBy: actions[index]) : []
                if retained.allSatisfy({ Self.covers(listed, $0) }) { covered[index].formUnion(denied) }
            }
        }
        return covered.allSatisfy { $0.count == resources.count }
    }

    /// Whether the statement may deny a counterpart of a request that it does not name.
    var mayDenyCounterparts: Bool {
        guard isClassic else { return false }
        let actions: Part = Self.lowercased(former.actions)
        if former.conditions.flatMap(\.values).contains(where: Self.isClassicName) { return true }
        if !Self.retainedActions(coveredBy: actions).allSatisfy({ Self.covers(actions, $0) }) { return true }
        let services: [String] = ["events:*", "busbar:*"]
        guard
            actions.isNegated
                || actions.values.contains(where: { action in services.contains { Self.overlap($0, action) } })
        else { return false }
        return former.resources != Self.anything
            || former.conditions.contains { $0.key.lowercased().hasPrefix("events:") }
    }

    private func coversPrincipals(_ statement: PolicyStatement) -> Bool {
        guard let old = former.principals, let new = statement.principals else {
            return former.principals == statement.principals
        }
        if !new.isNegated, new.names.contains(.everyone) { return true }
        guard old.isNegated == new.isNegated else { return false }
        return old.isNegated ? new.names.allSatisfy(old.names.contains) : old.names.allSatisfy(new.names.contains)
    }

    /// Whether each condition of a statement holds whenever the former conditions do.
    private func coversConditions(_ statement: PolicyStatement) -> Bool {
        statement.conditions.allSatisfy { new in
            former.conditions.contains { old in
                guard old.comparison == new.comparison, ConditionKey(old.key) == ConditionKey(new.key) else {
                    return false
                }
                let fewer: [String] = old.comparison.isNegated ? new.values : old.values
                let more: [String] = old.comparison.isNegated ? old.values : new.values
                return Set(fewer.map { Array($0.utf8) }).isSubset(of: more.map { Array($0.utf8) })
            }
        }
    }

    private static let anything: Part = .init(isNegated: false, values: ["*"])

    private static func parts(of element: Part) -> [Part] {
        element.isNegated ? [element] : element.values.map { Part(isNegated: false, values: [$0]) }
    }

    private static func lowercased(_ element: Part) -> Part {
        Part(isNegated: element.isNegated, values: element.values.map { $0.lowercased() })
    }

    private static func retainedActions(coveredBy part: Part) -> [Part] {
        let single: (String) -> Part = { Part(isNegated: false, values: [$0.lowercased()]) }
        return RetainedActions.counterparts.filter { $0.classic.contains { covers(part, single($0)) } }
            .map { single($0.action) }
    }

    /// Whether a pattern may tell classic buses or rules from their counterparts.
    private static func isClassicName(_ pattern: String) -> Bool {
        ["event-bus", "rule"].contains { pattern.utf8.firstRange(of: $0.utf8) != nil }
    }

    private static func covers(_ element: Part, _ part: Part) -> Bool {
        switch (element.isNegated, part.isNegated) {
        case (false, false): part.values.allSatisfy { value in element.values.contains { includes($0, value) } }
        case (false, true): element.values.contains("*")
        case (true, false): !part.values.contains { value in element.values.contains { overlap($0, value) } }
        case (true, true): element.values.allSatisfy { value in part.values.contains { includes($0, value) } }
        }
    }

    /// Whether a pattern matches every text that another one matches.
    private static func includes(_ wide: String, _ narrow: String) -> Bool {
        if wide == "*" || wide.utf8.elementsEqual(narrow.utf8) { return true }
        guard wide.contains("*"), !wide.contains(where: "?$".contains), !narrow.contains("$") else { return false }
        return GlobProgram(tokens(wide)).matches(narrow.utf8.span)
    }

    private static func overlap(_ one: String, _ other: String) -> Bool {
        GlobToken.intersect(tokens(one), tokens(other))
    }

    /// A variable counts as any text.
    private static func tokens(_ pattern: String) -> [GlobToken] {
        TextTemplate(pattern.utf8, wildcards: true, variables: true).outline
    }
}

extension Guardrail {
    /// False if it is certain that it denies no more than ``withoutCounterparts``.
    package var mayDenyCounterparts: Bool {
        (policy?.document.statements ?? []).contains { DenyCoverage(of: $0).mayDenyCounterparts }
    }

    /// Its statements, each by its position and `Sid`, and whether another guardrail denies all that it denies.
    ///
    /// A guardrail that cannot be read has one, which no other document replaces.
    package func statements(keptBy successor: Guardrail) -> [(name: String, isKept: Bool)] {
        guard let document = policy?.document else {
            return [("the policy", self.document.utf8.elementsEqual(successor.document.utf8))]
        }
        var statements: [PolicyStatement] = successor.policy?.document.statements ?? []
        if successor.policy?.document.version != document.version {
            // The version decides whether a variable is one.
            statements.removeAll { ($0.resources.values + $0.conditions.flatMap(\.values)).joined().contains("$") }
        }
        return document.statements.enumerated().map { index, statement in
            let name: String = "statement \(index + 1)" + (statement.sid.map { " (\($0))" } ?? "")
            return (name, DenyCoverage(of: statement).isGiven(by: statements))
        }
    }
}
