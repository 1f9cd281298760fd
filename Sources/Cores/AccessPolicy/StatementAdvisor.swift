import EventModel
import TypedInput

/// Finds suspicious parts of one statement.
struct StatementAdvisor {
    private static let accountKeys: [KnownConditionKey] = [
        .principalAccount, .sourceAccount, .creatorAccount, .resourceAccount,
    ]
    private static let organizationKeys: [KnownConditionKey] = [
        .principalOrganizationID, .sourceOrganizationID, .resourceOrganizationID,
    ]

    let statement: PolicyStatement
    let version: PolicyDocument.Version
    private let actions: [GlobProgram]

    init(statement: PolicyStatement, version: PolicyDocument.Version) {
        self.statement = statement
        self.version = version
        actions = statement.actions.values.map { value in
            GlobProgram(Self.tokens(String(decoding: Bytes.lowercasedASCII(value), as: UTF8.self)))
        }
    }

    func warnings(with vocabulary: PolicyVocabulary) -> [PolicyAdvice.Warning] {
        var warnings = principalWarnings()
        warnings += statement.actions.values.compactMap {
            Self.whiteSpace(in: $0) ?? vocabulary.warning(aboutAction: $0)
        }
        for resource in statement.resources.values {
            if let warning = Self.whiteSpace(in: resource) {
                warnings.append(warning)
                continue
            }
            let canMatch = zip(resource.utf8.prefix { !Self.isWildcard($0) }, "arn:".utf8).allSatisfy { $0 == $1 }
            warnings += canMatch ? arnWarnings(resource) : [.impossibleARN(resource)]
            warnings += variableWarnings(resource)
        }
        if !hasActionForResource { warnings.append(.noActionForResource) }
        if !vocabulary.actions.isEmpty {
            warnings += ConditionKeyAdvisor(statement: statement, vocabulary: vocabulary, matchesAction: matchesAction)
                .warnings(hasVariables: version == .v2012)
        }
        return warnings + statement.conditions.flatMap(valueWarnings) + contradictions()
    }

    private func principalWarnings() -> [PolicyAdvice.Warning] {
        (statement.principals?.names ?? []).compactMap { name in
            if case .service(let text) = name { return ServicePrincipalName.warning(about: text) }
            guard case .aws(let text) = name, text.utf8.contains(where: Self.isWildcard) else { return nil }
            return .wildcardInPrincipal(text)
        }
    }

    private static func isWildcard(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: "*") || byte == UInt8(ascii: "?")
    }

    private static func whiteSpace(in text: String) -> PolicyAdvice.Warning? {
        let ends: [Unicode.Scalar?] = [text.unicodeScalars.first, text.unicodeScalars.last]
        return ends.contains { $0?.properties.isWhitespace == true } ? .strayWhiteSpace(text) : nil
    }

    /// The problems of a pattern of ARNs. A wildcard can match colons in a resource, so only patterns without a
    /// wildcard before the relevant part can be judged.
    private func arnWarnings(_ text: String) -> [PolicyAdvice.Warning] {
        let bytes = Array(text.utf8)
        if bytes.allSatisfy({ $0 == UInt8(ascii: "*") }) { return [] }
        if ARNShape.fault(in: text, variables: version == .v2012) != nil { return [.impossibleARN(text)] }
        guard let parts = PolicyARN.parts(of: bytes, variables: version == .v2012) else {
            return bytes.contains(UInt8(ascii: "*")) ? [] : [.impossibleARN(text)]
        }
        if parts[0...4].contains(where: { $0.contains(UInt8(ascii: "*")) }) { return accountWarnings(parts[4]) }
        let isImpossible =
            !parts[0].elementsEqual("arn".utf8) || parts[1].isEmpty || parts[2].isEmpty || parts[5].isEmpty
        return isImpossible ? [.impossibleARN(text)] : accountWarnings(parts[4])
    }

    private func accountWarnings(_ part: ArraySlice<UInt8>) -> [PolicyAdvice.Warning] {
        let text: String = String(decoding: part, as: UTF8.self)
        if let meant = TypedAccount.meant(by: text) { return [.malformedAccount(text, meant: meant.description)] }
        guard !part.isEmpty, part.count != 12, part.allSatisfy(Bytes.isDigit) else { return [] }
        return [.accountIDLength(text)]
    }

    /// The problems of the values of a string operator.
    private func textWarnings(_ condition: PolicyStatement.Condition) -> [PolicyAdvice.Warning] {
        let comparison: ConditionOperator.Comparison = condition.comparison.comparison
        guard [.stringEquals, .stringEqualsIgnoreCase, .stringLike].contains(comparison) else { return [] }
        var warnings: [PolicyAdvice.Warning] = []
        var values: [String] = condition.values.filter { Self.whiteSpace(in: $0) == nil }
        if values.count < condition.values.count { warnings.append(.whiteSpaceInValue(key: condition.key)) }
        values.removeAll { $0.isEmpty || $0.utf8.contains(UInt8(ascii: "$")) }
        // The principal of a function's permission can be a star itself.
        if comparison != .stringLike, !Bytes.lowercasedASCII(condition.key).elementsEqual("lambda:principal".utf8) {
            let count: Int = values.count
            values.removeAll { $0.utf8.contains(UInt8(ascii: "*")) }
            if values.count < count { warnings.append(.wildcardIsLiteral(key: condition.key)) }
        }
        guard let key = ConditionKey(condition.key).known else { return warnings }
        return warnings + values.flatMap { idWarnings($0, of: key, isPattern: comparison == .stringLike) }
    }

    /// The problems of a value that must be an account or an organization.
    private func idWarnings(_ value: String, of key: KnownConditionKey, isPattern: Bool) -> [PolicyAdvice.Warning] {
        let hasWildcard: Bool = isPattern && value.utf8.contains(where: Self.isWildcard)
        if Self.organizationKeys.contains(key) {
            let isPossible: Bool = hasWildcard || TypedOrganization(value.lowercased())?.names.count == 1
            return isPossible ? [] : [.malformedOrganization(value)]
        }
        let isPossible: Bool =
            hasWildcard ? value.utf8.allSatisfy { Bytes.isDigit($0) || Self.isWildcard($0) } : AccountID(value) != nil
        guard Self.accountKeys.contains(key), !isPossible, value != "anonymous" else { return [] }
        let warnings: [PolicyAdvice.Warning] = accountWarnings(Array(value.utf8)[...])
        return warnings.isEmpty ? [.malformedAccount(value, meant: nil)] : warnings
    }

    private func variableWarnings(_ text: String) -> [PolicyAdvice.Warning] {
        guard version == .v2008, !TextTemplate(text.utf8, wildcards: true, variables: true).variables.isEmpty else {
            return []
        }
        return [.variableIsLiteral(text)]
    }

    private func matchesAction(_ name: String) -> Bool {
        let lowered = Bytes.lowercasedASCII(name)
        return actions.contains { $0.matches(lowered.span) } != statement.actions.isNegated
    }

    /// False only if every action of the statement is known and none of them has a resource that the statement covers.
    private var hasActionForResource: Bool {
        guard !statement.actions.isNegated, !statement.resources.isNegated else { return true }
        let isForEvents = statement.actions.values.allSatisfy { action in
            Bytes.lowercasedASCII(action).starts(with: "events:".utf8)
        }
        guard isForEvents else { return true }
        let actions = KnownActions.events + (statement.effect == .deny ? KnownActions.deniableOnBus : [])
        let known = actions.filter { matchesAction($0.name) }
        // An action that is not in the table can have any resource.
        guard !known.isEmpty else { return true }
        let names: [[GlobToken]] = Set(known.flatMap(\.resources)).map { Self.tokens($0 + "*") }
        return statement.resources.values.contains { covers($0, oneOf: names) }
    }

    /// Whether a resource can have one of these names. A wildcard can match the colons of an ARN, so only patterns with all
    /// six parts are judged.
    private func covers(_ resource: String, oneOf names: [[GlobToken]]) -> Bool {
        let bytes = Array(resource.utf8)
        guard let parts = PolicyARN.parts(of: bytes, variables: version == .v2012) else {
            return !names.isEmpty || bytes.allSatisfy { $0 == UInt8(ascii: "*") }
        }
        let service = PolicyDocument.tokens(String(decoding: parts[2], as: UTF8.self), variables: false)
        guard GlobToken.intersect(service, Self.tokens("events")) else { return false }
        let name = PolicyDocument.tokens(String(decoding: parts[5], as: UTF8.self), variables: version == .v2012)
        return names.contains { GlobToken.intersect(name, $0) }
    }

    private static func tokens(_ pattern: String) -> [GlobToken] {
        PolicyDocument.tokens(pattern, variables: false)
    }

    private func valueWarnings(_ condition: PolicyStatement.Condition) -> [PolicyAdvice.Warning] {
        let unreadable = condition.unreadableValues(in: statement.effect, version: version)
        guard unreadable.isEmpty else { return unreadable.map { .unreadableValue($0) } }
        let ofValues = condition.values.flatMap { value -> [PolicyAdvice.Warning] in
            var warnings = condition.comparison.takesVariables ? variableWarnings(value) : []
            switch condition.comparison.comparison {
            case .arnEquals, .arnLike:
                guard case .arn? = ConditionValue(value, for: .arnLike, variables: version == .v2012) else { break }
                warnings += arnWarnings(String(decoding: ConditionValue.trimmed(value), as: UTF8.self))
            default: break
            }
            return warnings
        }
        return ofValues + textWarnings(condition)
    }

    /// Conditions that can never be true, alone or together with another condition on the same key.
    private func contradictions() -> [PolicyAdvice.Warning] {
        var warnings: [PolicyAdvice.Warning] = []
        var earlier: [ConditionKey: [PolicyStatement.Condition]] = [:]
        for condition in statement.conditions {
            let comparison = condition.comparison
            let key = ConditionKey(condition.key)
            let unreadable = condition.unreadableValues(in: statement.effect, version: version).count
            if unreadable > 0, comparison.failsClosed(isDeny: statement.effect == .deny) { continue }
            if needsPresence(condition), unreadable == condition.values.count {
                warnings.append(.conditionNeverHolds(key: condition.key))
            }
            defer { earlier[key, default: []].append(condition) }
            for other in earlier[key] ?? [] {
                if isContradiction(condition, other) || isContradiction(other, condition) {
                    warnings.append(.conditionNeverHolds(key: condition.key))
                }
            }
        }
        return warnings
    }

    /// Whether a condition is false if the key is missing.
    private func needsPresence(_ condition: PolicyStatement.Condition) -> Bool {
        condition.comparison.comparison != .null && !condition.holdsWithoutKey
    }

    private func isContradiction(_ one: PolicyStatement.Condition, _ other: PolicyStatement.Condition) -> Bool {
        if one.comparison.comparison == .null {
            let wantsAbsence = one.values.allSatisfy { Bytes.bool($0.utf8.span) == true }
            return wantsAbsence && needsPresence(other)
        }
        let comparisons = [one.comparison, other.comparison]
        guard comparisons.allSatisfy({ $0.comparison == .stringEquals && !$0.isNegated && !$0.ifExists }),
            comparisons.allSatisfy({ $0.quantifier == .none })
        else { return false }
        let texts = (one.values + other.values)
        guard !texts.contains(where: { $0.utf8.contains(UInt8(ascii: "$")) }) else { return false }
        return !one.values.contains { value in other.values.contains { $0.utf8.elementsEqual(value.utf8) } }
    }
}
