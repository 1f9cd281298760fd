/// Finds the condition keys and variables of one statement that never have a value.
struct ConditionKeyAdvisor {
    private typealias Name = PolicyVocabulary.Name

    private let statement: PolicyStatement
    private let vocabulary: PolicyVocabulary
    /// The keys that a request with one of the statement's actions may have.
    private let available: [Name]
    /// The services of the statement's actions, in lower case and with their wildcards.
    private let services: Set<String>
    /// The issuers of the statement's OpenID Connect providers; nil unless it names only such principals.
    private let issuers: [String]?
    /// Whether the statement can be an ``EventLimit``.
    private let mayLimitEvents: Bool

    init(statement: PolicyStatement, vocabulary: PolicyVocabulary, matchesAction: (String) -> Bool) {
        self.statement = statement
        self.vocabulary = vocabulary
        let actions: [PolicyVocabulary.Action] = statement.conditions.isEmpty ? [] : vocabulary.actions
        let keys = Set(
            actions.filter { !$0.keys.isEmpty && matchesAction($0.name.text) }.flatMap { $0.keys.map(\.text) }
        )
        available = vocabulary.globalKeys + keys.map(Name.init)
        services = Set(statement.actions.values.map { Name($0).service })
        mayLimitEvents =
            statement.effect == .deny && statement.principals != nil && matchesAction(EventLimit.action.name)
        let names = statement.principals?.names ?? []
        let providers = names.compactMap { name -> String? in
            guard case .federated(let text) = name else { return nil }
            return (text.hasPrefix("arn:") ? String(text.drop { $0 != "/" }.dropFirst()) : text).lowercased()
        }
        issuers = !names.isEmpty && providers.count == names.count ? providers : nil
    }

    func warnings(hasVariables: Bool) -> [PolicyAdvice.Warning] {
        var warnings = statement.conditions.compactMap(warning)
        guard hasVariables else { return warnings }
        let texts =
            statement.resources.values + statement.conditions.filter(\.comparison.takesVariables).flatMap(\.values)
        for text in texts {
            for key in TextTemplate(text.utf8, wildcards: false, variables: true).variables
            where isNeverSupplied(Name(key.description)) {
                warnings.append(.unknownVariable(key.description))
            }
        }
        return warnings
    }

    private func warning(_ condition: PolicyStatement.Condition) -> PolicyAdvice.Warning? {
        if mayLimitEvents, ConditionKey(condition.key).limitsEvents { return nil }
        let key = Name(condition.key)
        if isNeverSupplied(key) {
            return .unknownConditionKey(
                condition.key,
                holds: condition.holdsWithoutKey,
                effect: statement.effect,
                meant: nil
            )
        }
        if let needed = condition.neededOperator { return .unsuitableOperator(condition.key, needed: needed) }
        guard vocabulary.supplies(key), !available.contains(where: { $0.covers(key) }) else { return nil }
        // The keys of other services' actions are unknown.
        let isElsewhere = key.service == "aws" && !services.allSatisfy(vocabulary.serves)
        return isElsewhere ? nil : .conditionKeyWithoutAction(condition.key)
    }

    private func isNeverSupplied(_ key: Name) -> Bool {
        if vocabulary.supplies(key) { return false }
        // A session keeps some claims, so any policy may test them.
        if let issuer = vocabulary.issuer(of: key), issuers?.contains(issuer) ?? issuer.contains(where: ".:".contains) {
            return false
        }
        let service = key.service
        if service == "aws" || vocabulary.serves(service) || service.contains(".") || !key.text.contains(":") {
            return true
        }
        // The key of another service is not judged together with the actions of that service.
        let isUsed = services.contains(service) || services.contains { $0.contains(where: "*?".contains) }
        return !isUsed && !statement.actions.isNegated
    }
}

extension PolicyStatement.Condition {
    /// The operators that the key needs, if this one cannot compare its values.
    fileprivate var neededOperator: String? {
        switch (ConditionKey(key).known, comparison.comparison) {
        case (.currentTime, _), (.tokenIssueTime, _): "\(comparison)".contains("Numeric") ? "a Date operator" : nil
        case (.sourceIP, .stringEquals), (.sourceIP, .stringLike):
            values.contains { $0.contains("/") } ? "IpAddress or NotIpAddress" : nil
        default: nil
        }
    }

    /// Whether the condition holds for a request that lacks the key.
    var holdsWithoutKey: Bool {
        guard comparison.comparison != .null else {
            return values.contains { value in
                let text = ConditionValue.trimmed(value)
                return Bytes.bool(text.span) == true
            }
        }
        return comparison.ifExists || comparison.quantifier == .forAllValues
            || (comparison.isNegated && comparison.quantifier == .none)
    }
}
