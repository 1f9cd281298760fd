import EventModel
import SansIO
import StackResources

/// Keeps a Deny that names a resource, as its `Resource`, its `Principal` or in a condition, until that resource is deleted.
struct LingeringDenies {
    private static let sidSuffix: String = "UntilDeleted"

    /// By `stem`.
    private let arns: [TextKey: String]

    /// `leaving` are the resources that will be deleted.
    init(for leaving: [Entry]) {
        let texts: [String] = leaving.compactMap { $0.identity?.attributes["Arn"]?.string ?? $0.identity?.reference }
        let known: [String] = texts.filter { $0.hasBytePrefix("arn:") }
        arns = Dictionary(known.map { (Self.stem(of: $0), $0) }) { first, _ in first }
    }

    /// Whether a Deny of the entry names one of them.
    func isNamed(by entry: Entry) -> Bool {
        guard !arns.isEmpty, Activity.hasStatements(entry.type) else { return false }
        let denies: [JSONValue] = entry.versions.flatMap { JSONValue.object($0.properties).denyStatements }
        return denies.contains { narrowed($0, of: entry.type) != nil }
    }

    /// `wanted` with what the versions deny for the leaving resources; nil if that adds nothing.
    func keeping(from versions: [Settings], in wanted: JSONObject, of type: String) -> JSONObject? {
        guard !arns.isEmpty else { return nil }
        var result: JSONObject = wanted
        for former in versions.flatMap({ Restriction.all(in: $0.properties, of: type) }) {
            guard former.isDeny, former.property != "Statement", !former.value.hasSecret,
                wanted[former.property]?.hasSecret != true, var statement = narrowed(former.value, of: type)
            else { continue }
            let present: [Restriction] = Restriction.all(in: result, of: type)
            statement["Sid"] = nil
            let isPresent: Bool = present.contains { (other: Restriction) -> Bool in
                var known: JSONObject? = other.isDeny ? narrowed(other.value, of: type) : nil
                known?["Sid"] = nil
                return known == statement
            }
            guard !isPresent else { continue }
            // The policy of a bus needs one for each statement.
            statement["Sid"] = former.value.object?["Sid"]?.string.map {
                .string($0.hasSuffix(Self.sidSuffix) ? $0 : $0 + Self.sidSuffix)
            }
            Restriction(
                property: former.property,
                value: .object(statement),
                policyName: former.policyName,
                version: former.version
            ).add(to: &result)
        }
        return result == wanted ? nil : result
    }

    /// The part of a Deny that concerns only the leaving resources. The policy of a leaving queue or bus stays with it anyway.
    private func narrowed(_ deny: JSONValue, of type: String) -> JSONObject? {
        guard var statement = deny.object else { return nil }
        var conditions: JSONObject = statement["Condition"]?.object ?? [:]
        if type.hasBytePrefix("AWS::IAM::"), let resources = leaving(in: statement["Resource"]) {
            statement["Resource"] = resources
            // It must not prevent the deletion for which it waits.
            guard let actions = statement["Action"]?.elements else { return statement }
            let harmless: [JSONValue] = actions.filter { $0.string?.lowercased().contains("delet") != true }
            statement["Action"] = .array(harmless)
            return harmless.isEmpty ? nil : statement
        }
        if let principals = leaving(in: statement["Principal"]?.object?["AWS"]) {
            // IAM rewrites a principal when it is deleted, and the stack would no longer recognize its statement.
            var equal: JSONObject = conditions["ArnEquals"]?.object ?? [:]
            equal["aws:PrincipalArn"] = principals
            conditions["ArnEquals"] = .object(equal)
            statement["Principal"] = "*"
            statement["Condition"] = .object(conditions)
            return statement
        }
        for condition in conditions.members where !condition.key.contains("Not") {
            guard var tests = condition.value.object else { continue }
            for test in tests.members {
                guard let values = leaving(in: test.value) else { continue }
                tests[test.key] = values
                conditions[condition.key] = .object(tests)
                statement["Condition"] = .object(conditions)
                return statement
            }
        }
        return nil
    }

    private func leaving(in values: JSONValue?) -> JSONValue? {
        let found: [JSONValue] = (values?.elements ?? []).filter { names(leaving: $0.string ?? "") }
        return found.isEmpty ? nil : .array(found)
    }

    /// The partition, the region and the account may be wildcards.
    func names(leaving text: String) -> Bool {
        guard let arn = arns[Self.stem(of: text)] else { return false }
        let places: [Substring] = arn.split(separator: ":", omittingEmptySubsequences: false)
        return zip(text.split(separator: ":", omittingEmptySubsequences: false), places).prefix(5)
            .allSatisfy { $0 == "*" || $0 == $1 }
    }

    /// The service and the resource, without the wildcard for the versions of a function or for the streams of a log group.
    private static func stem(of arn: String) -> TextKey {
        let fields: [Substring] = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard fields.count == 6 else { return TextKey("") }
        var resource: Substring = fields[5]
        while resource.last == "*" || resource.last == ":" { resource.removeLast() }
        return TextKey("\(fields[2]):\(resource)")
    }
}
