import AccessPolicy
import EventModel
import SansIO

/// The Allow statements of some resource policies. It narrows another policy to what both allow.
struct AllowSet {
    private let statements: [JSONObject]

    /// A policy that cannot be read allows nothing.
    init(in texts: [String]) {
        let all: [JSONValue] = texts.flatMap { PolicyTree(stored: $0)?.statementsOf2012 ?? [] }
        statements = all.compactMap(\.object).filter { $0["Effect"] == "Allow" }
    }

    /// The statements of a policy without what this set does not allow; nil if it allows all of that.
    func narrowing(_ text: String) -> [JSONValue]? {
        guard let former: [JSONValue] = PolicyTree(stored: text)?.statementsOf2012 else { return nil }
        var taken: Set<TextKey> = Set(former.compactMap { $0.object?["Sid"]?.string }.map { TextKey($0) })
        var result: [JSONValue] = []
        var isNarrowed: Bool = false
        for value in former {
            guard let statement = value.object, statement["Effect"] == "Allow" else {
                result.append(value)
                continue
            }
            let parts: [JSONObject] = statements.compactMap { Self.common(statement, $0) }
            guard !parts.contains(where: { Self.meaning(of: $0) == Self.meaning(of: statement) }) else {
                result.append(value)
                continue
            }
            isNarrowed = true
            if let sid = statement["Sid"]?.string { taken.remove(TextKey(sid)) }
            for var part in parts {
                // A part has the `Sid` by which its owner last knew it.
                if let sid = part["Sid"]?.string, !taken.insert(TextKey(sid)).inserted { part["Sid"] = nil }
                result.append(.object(part))
            }
        }
        return isNarrowed ? result : nil
    }

    private static func meaning(of statement: JSONObject) -> TextKey {
        TextKey(DenySet.normalized(.object(JSONObject(statement.members.filter { $0.key != "Sid" }))).text)
    }

    /// A statement that allows only what both do; nil if none is found. It may allow less, where wildcards overlap in part.
    private static func common(_ earlier: JSONObject, _ later: JSONObject) -> JSONObject? {
        var result: JSONObject = earlier
        result["Sid"] = later["Sid"]
        for name in ["NotPrincipal", "NotAction", "NotResource"]
        where earlier[name].map(DenySet.normalized)?.text != later[name].map(DenySet.normalized)?.text {
            return nil
        }
        for name in ["Principal", "Action", "Resource"] where earlier[name] != nil || later[name] != nil {
            guard let left = earlier[name], let right = later[name],
                let shared = name == "Principal" ? principals(left, right) : values(left, right, hasWildcards: true)
            else { return nil }
            result[name] = shared
        }
        guard let conditions = conditions(earlier["Condition"]?.object ?? [:], later["Condition"]?.object ?? [:]) else {
            return nil
        }
        if !conditions.members.isEmpty { result["Condition"] = .object(conditions) }
        return result
    }

    private static func principals(_ left: JSONValue, _ right: JSONValue) -> JSONValue? {
        if left == "*" || right == "*" { return left == "*" ? right : left }
        let shared: [JSONObject.Member] = (left.object?.members ?? []).compactMap { member in
            right.object?[member.key].flatMap { values(member.value, $0, hasWildcards: true) }
                .map { JSONObject.Member(key: member.key, value: $0) }
        }
        return shared.isEmpty ? nil : .object(JSONObject(shared))
    }

    /// The conditions of both. A key that both test gets the values that satisfy both.
    private static func conditions(_ left: JSONObject, _ right: JSONObject) -> JSONObject? {
        var result: JSONObject = left
        for block in right.members {
            var tests: JSONObject = result[block.key]?.object ?? [:]
            for test in block.value.object?.members ?? [] {
                guard let own = tests.members.first(where: { $0.key.lowercased() == test.key.lowercased() }) else {
                    tests[test.key] = test.value
                    continue
                }
                let (mine, theirs) = (own.value.array ?? [own.value], test.value.array ?? [test.value])
                let shared: JSONValue? =
                    block.key.contains("Not")
                    ? .array(
                        mine + theirs.filter { other in !mine.contains { covers($0, other, hasWildcards: false) } }
                    )
                    : values(own.value, test.value, hasWildcards: block.key.contains("Like"))
                guard let shared else { return nil }
                tests[own.key] = shared
            }
            result[block.key] = .object(tests)
        }
        return result
    }

    /// The values of each list that the other one covers; nil if there are none.
    private static func values(_ left: JSONValue, _ right: JSONValue, hasWildcards: Bool) -> JSONValue? {
        let (mine, theirs) = (left.array ?? [left], right.array ?? [right])
        func isCovered(_ value: JSONValue, by list: [JSONValue]) -> Bool {
            list.contains { covers($0, value, hasWildcards: hasWildcards) }
        }
        let kept: [JSONValue] = mine.filter { isCovered($0, by: theirs) }
        let shared: [JSONValue] = kept + theirs.filter { isCovered($0, by: mine) && !isCovered($0, by: kept) }
        return shared.count == 1 ? shared[0] : shared.isEmpty ? nil : .array(shared)
    }

    private static func covers(_ pattern: JSONValue, _ value: JSONValue, hasWildcards: Bool) -> Bool {
        if TextKey(pattern.text) == TextKey(value.text) { return true }
        guard hasWildcards, let wide = pattern.string, wide.hasSuffix("*"), let text = value.string else {
            return false
        }
        return text.utf8.starts(with: wide.utf8.dropLast())
    }
}
