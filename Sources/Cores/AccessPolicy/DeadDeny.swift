/// Finds the parts of a guardrail's Deny that can never match, so that it would let through what its author wants stopped.
///
/// A mistake in a negated element only denies more, and stays a warning.
struct DeadDeny {
    /// The keys whose values are always ASCII.
    private static let asciiKeys: [KnownConditionKey] = [
        .requestedRegion, .principalARN, .sourceARN, .targetARN, .eventBusARN, .principalType, .username, .userID,
        .principalServiceName, .principalOrganizationPaths, .resourceOrganizationPaths, .passedToService,
        .associatedResourceARN,
    ]

    private let original: PolicyStatement
    /// Without its negated resources, principals and conditions.
    private var statement: PolicyStatement
    private let version: PolicyDocument.Version
    private let vocabulary: PolicyVocabulary

    init(_ given: PolicyStatement, version: PolicyDocument.Version, vocabulary: PolicyVocabulary) {
        original = given
        statement = given
        self.version = version
        self.vocabulary = vocabulary
        if given.resources.isNegated { statement.resources = .init(isNegated: false, values: ["*"]) }
        if given.principals?.isNegated == true { statement.principals = nil }
        statement.conditions.removeAll(where: \.comparison.isNegated)
    }

    /// The first such part, in words.
    var fault: String? {
        if let text = fieldFault ?? spellingFault { return text }
        let warnings: [PolicyAdvice.Warning] = StatementAdvisor(statement: statement, version: version)
            .warnings(with: vocabulary)
        return warnings.lazy.map(vocabulary.suggesting).first(where: isFatal)?.description
    }

    private var fieldFault: String? {
        guard original.conditions.contains(where: { ConditionKey($0.key) == .field }), !original.actions.isNegated,
            let action = original.actions.values.first(where: { PolicyVocabulary.service(of: $0) == "events" })
        else { return nil }
        return "busbar:Member has no value with \(action), and hides nothing from deliveries. It hides fields from "
            + "callers with busbar:TailEvents. To stop deliveries, deny events:PutEvents by events:source or "
            + "events:detail-type"
    }

    /// A character that only resembles the one that was meant, or a text that no region has.
    private var spellingFault: String? {
        var names: [String] = statement.actions.isNegated ? [] : statement.actions.values
        names += statement.resources.values.filter { !$0.contains(":log-stream:") }
        names += statement.principals?.names.map(\.text) ?? []
        for condition in statement.conditions {
            guard let key = ConditionKey(condition.key).known, Self.asciiKeys.contains(key) else { continue }
            names += condition.values
        }
        for name in names {
            guard let scalar = name.unicodeScalars.first(where: { !$0.isASCII }) else { continue }
            let code: String = String(scalar.value, radix: 16, uppercase: true)
            let padding: String = String(repeating: "0", count: max(0, 4 - code.count))
            return "\"\(name)\" has the character U+\(padding)\(code), which no such name has. Type it again in ASCII"
        }
        return regions.first { !Self.mayBeRegion($0) }.map { "\"\($0)\" is no region: write it like us-east-1" }
    }

    private var regions: [String] {
        var found: [String] = []
        for condition in statement.conditions where ConditionKey(condition.key).known == .requestedRegion {
            switch condition.comparison.comparison {
            case .stringEquals, .stringLike: found += condition.values
            case .stringEqualsIgnoreCase: found += condition.values.map { $0.lowercased() }
            default: break
            }
        }
        for resource in statement.resources.values {
            guard let parts = PolicyARN.parts(of: Array(resource.utf8), variables: version == .v2012),
                !parts[0...2].contains(where: { $0.contains(UInt8(ascii: "*")) && $0.count > 1 })
            else { continue }
            found.append(String(decoding: parts[3], as: UTF8.self))
        }
        return found
    }

    private static func mayBeRegion(_ text: String) -> Bool {
        text.utf8.contains(UInt8(ascii: "$"))
            || text.utf8.allSatisfy { Bytes.isDigit($0) || (0x61...0x7A).contains($0) || "-*?".utf8.contains($0) }
    }

    private func isFatal(_ warning: PolicyAdvice.Warning) -> Bool {
        switch warning {
        case .unknownAction(_, let meant):
            // A list that was written for AWS may have actions that Busbar lacks.
            return !statement.actions.isNegated && !vocabulary.excuses(warning)
                && (meant != nil || statement.actions.values.allSatisfy { vocabulary.warning(aboutAction: $0) != nil })
        case .strayWhiteSpace(let text): return !statement.actions.isNegated || !statement.actions.values.contains(text)
        case .unknownConditionKey(_, let holds, _, _): return !holds
        case .conditionKeyWithoutAction(let key):
            return statement.conditions.contains { $0.key == key && !$0.holdsWithoutKey }
        case .unknownVariable:
            // A default is in single quotes.
            return !(statement.resources.values + statement.conditions.flatMap(\.values)).contains { $0.contains("'") }
        // It fails closed.
        case .unreadableValue: return false
        case .unsuitableOperator, .impossibleARN, .accountIDLength, .malformedAccount, .malformedOrganization,
            .whiteSpaceInValue, .wildcardIsLiteral, .wildcardInPrincipal, .unknownService, .variableIsLiteral,
            .noActionForResource, .conditionNeverHolds:
            return true
        }
    }
}

extension PolicyDocument {
    /// Why a Deny of a guardrail, or a value that it lists, can never match; nil if all can.
    package func deadDeny(with vocabulary: PolicyVocabulary) -> String? {
        for (index, statement) in statements.enumerated() where statement.effect == .deny {
            guard let fault = DeadDeny(statement, version: version, vocabulary: vocabulary).fault else { continue }
            return "statement \(index + 1) has a part that can never match: \(fault)"
        }
        return nil
    }
}

extension Guardrail {
    /// See ``PolicyDocument/deadDeny(with:)``. A new guardrail is refused for it, and a stored one stays in force.
    package func deadDeny(with vocabulary: PolicyVocabulary) -> String? { policy?.document.deadDeny(with: vocabulary) }
}
