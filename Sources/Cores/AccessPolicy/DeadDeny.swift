import EventModel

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

    /// The services whose actions have only resources of the same service. ``StatementAdvisor`` judges those of `events`.
    private static let selfContained: Set<String> = ["lambda", "sqs"]

    private let original: PolicyStatement
    /// Without its negated resources, principals and conditions.
    private var statement: PolicyStatement
    private let version: PolicyDocument.Version
    private let vocabulary: PolicyVocabulary
    private let knownRegions: Set<String>?

    init(_ given: PolicyStatement, version: PolicyDocument.Version, vocabulary: PolicyVocabulary, regions: Set<String>?)
    {
        knownRegions = regions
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
            ?? serviceFault ?? regionFault
    }

    /// All resources are of other services than the actions.
    private var serviceFault: String? {
        let services: Set<String> = Set(statement.actions.values.map(PolicyVocabulary.service(of:)))
        guard !statement.actions.isNegated, !statement.resources.values.isEmpty,
            services.isSubset(of: Self.selfContained)
        else { return nil }
        for resource in statement.resources.values {
            guard let parts = PolicyARN.parts(of: Array(resource.utf8), variables: version == .v2012),
                !parts[2].contains(where: { "*?$".utf8.contains($0) }),
                !services.contains(String(decoding: parts[2], as: UTF8.self))
            else { return nil }
        }
        return PolicyAdvice.Warning.noActionForResource.description
    }

    /// A region that is well formed, but does not exist. Of a pattern, only the text before the first wildcard is judged.
    private var regionFault: String? {
        guard let knownRegions else { return nil }
        var arns: [String] = statement.resources.values
        for condition in statement.conditions where [.arnEquals, .arnLike].contains(condition.comparison.comparison) {
            arns += condition.values
        }
        for region in requestedRegions + arns.compactMap(region(in:)) {
            let start: String = String(region.prefix { !"*?$".contains($0) })
            // AWS does not publish all regions of its isolated partitions.
            if start.isEmpty || ARN.partition(of: start).hasPrefix("aws-iso") { continue }
            if knownRegions.contains(where: { start == region ? $0 == region : $0.hasPrefix(start) }) { continue }
            return "\"\(region)\" is no region of AWS or of this cell. Correct it, or add it to the setting `regions`"
        }
        return nil
    }

    /// An earlier wildcard can match colons, so after one, only a part that looks like a region is taken for it.
    private func region(in arn: String) -> String? {
        guard let parts = PolicyARN.parts(of: Array(arn.utf8), variables: version == .v2012) else { return nil }
        let mayBeShifted: Bool = parts[0...2].contains { $0.contains(UInt8(ascii: "*")) }
        let looksLikeRegion: Bool = parts[3].contains(UInt8(ascii: "-")) && parts[3].last.map(Bytes.isDigit) == true
        return mayBeShifted && !looksLikeRegion ? nil : String(decoding: parts[3], as: UTF8.self)
    }

    private var fieldFault: String? {
        if original.conditions.contains(where: { ConditionKey($0.key) == .eventPattern }) {
            return "busbar:EventPattern has an effect only in the policy of a retained bus"
        }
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

    private var requestedRegions: [String] {
        var found: [String] = []
        for condition in statement.conditions where ConditionKey(condition.key).known == .requestedRegion {
            switch condition.comparison.comparison {
            case .stringEquals, .stringLike: found += condition.values
            case .stringEqualsIgnoreCase: found += condition.values.map { $0.lowercased() }
            default: break
            }
        }
        return found
    }

    private var regions: [String] {
        var found: [String] = requestedRegions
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
    ///
    /// `regions` are all that exist; nil if any may.
    package func deadDeny(with vocabulary: PolicyVocabulary, regions: Set<String>?) -> String? {
        for (index, statement) in statements.enumerated() where statement.effect == .deny {
            let deny = DeadDeny(statement, version: version, vocabulary: vocabulary, regions: regions)
            guard let fault = deny.fault else { continue }
            return "statement \(index + 1) has a part that can never match: \(fault)"
        }
        return nil
    }
}

extension Guardrail {
    /// See ``PolicyDocument/deadDeny(with:regions:)``. A new guardrail is refused for it, and a stored one stays in force.
    package func deadDeny(with vocabulary: PolicyVocabulary, regions: Set<String>?) -> String? {
        policy?.document.deadDeny(with: vocabulary, regions: regions)
    }
}
