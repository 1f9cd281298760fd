import AccessPolicy
import EventModel

extension PolicyStatement {
    /// The keys, in lower case, whose values name who calls or from where.
    private static let callerKeys: [String] = [
        "aws:principalaccount", "aws:principalarn", "aws:principalorgid", "aws:principalorgpaths", "aws:userid",
        "aws:principalservicename", "aws:sourceaccount", "aws:sourcearn", "aws:sourceorgid", "aws:sourceorgpaths",
        "aws:sourceip", "aws:sourcevpc", "aws:sourcevpce",
    ]

    /// Whether it allows something to anybody (spec: retained-buses §7).
    var isPublic: Bool {
        guard effect == .allow, let principals, principals.isNegated || principals.names.contains(where: Self.isAnybody)
        else { return false }
        return !conditions.contains(where: Self.namesCaller)
    }

    private static func isAnybody(_ name: Principals.Name) -> Bool { name.text == "*" }

    /// A condition that also holds without its key, or for any value, names nobody.
    private static func namesCaller(_ condition: Condition) -> Bool {
        let test: ConditionOperator = condition.comparison
        guard callerKeys.contains(condition.key.lowercased()), !test.isNegated, !test.ifExists,
            test.quantifier != .forAllValues
        else { return false }
        switch test.comparison {
        case .stringEquals, .stringEqualsIgnoreCase: return !condition.values.contains(where: echoesCaller)
        case .stringLike, .arnEquals, .arnLike: return condition.values.allSatisfy(fixesOwner)
        case .ipAddress: return !condition.values.contains { $0.utf8.suffix(2).elementsEqual("/0".utf8) }
        default: return false
        }
    }

    /// Variables about the resource are the same for every caller.
    private static func echoesCaller(_ value: String) -> Bool {
        value.lowercased().replacing("${aws:resource", with: "").contains("${")
    }

    /// Whether a pattern has no wildcard in its account, or in its first part if it is no ARN.
    private static func fixesOwner(_ pattern: String) -> Bool {
        let parts: [Substring] = pattern.split(separator: ":", omittingEmptySubsequences: false)
        let isARN: Bool = parts[0] == "arn" && parts.count > 4
        let owner: Substring = isARN ? parts[4] : parts[0] == "arn" ? "*" : parts[0].prefix { $0 != "/" }
        return !echoesCaller(pattern) && !owner.contains { $0 == "*" || $0 == "?" }
    }
}
