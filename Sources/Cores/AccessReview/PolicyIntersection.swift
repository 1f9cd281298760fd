import EventModel

/// Combines two versions of a principal's policies into documents that allow only what both versions allow.
///
/// The result never allows more than either version. It allows less than both where two patterns or conditions only overlap.
package enum PolicyIntersection {
    /// An identity policy or a permissions boundary that refuses everything.
    package static let denial: String =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#

    private static let version: String = "2012-10-17"
    /// The operators that match if any of their values does, so that fewer values match less.
    private static let listingOperators: [String] = [
        "ArnEquals", "ArnLike", "IpAddress", "StringEquals", "StringEqualsIgnoreCase", "StringLike",
    ]

    /// The documents that both have, and one more for the rest. Nil if a document that only one of them has cannot be read.
    package static func of(_ first: [String], _ second: [String]) -> [String]? {
        func has(_ documents: [String], _ text: String) -> Bool {
            documents.contains { $0.utf8.elementsEqual(text.utf8) }
        }
        guard let left = statements(in: first.filter { !has(second, $0) }),
            let right = statements(in: second.filter { !has(first, $0) })
        else { return nil }
        var combined: [JSONObject] = []
        for var statement in (left + right).filter({ !allows($0) }) {
            statement["Sid"] = nil
            if !combined.contains(statement) { combined.append(statement) }
        }
        for one in left where allows(one) {
            for other in right where allows(other) {
                if let both = intersection(one, other), !combined.contains(both) { combined.append(both) }
            }
        }
        let shared: [String] = first.filter { has(second, $0) }
        guard !combined.isEmpty else { return shared }
        let document: JSONObject = ["Version": .string(version), "Statement": .array(combined.map(JSONValue.object))]
        return shared + [JSONValue.object(document).text]
    }

    private static func allows(_ statement: JSONObject) -> Bool { statement["Effect"] == "Allow" }

    private static func statements(in documents: [String]) -> [JSONObject]? {
        var found: [JSONObject] = []
        for text in documents {
            let document: JSONObject?
            do { document = try JSONValue(parsing: text).object } catch { return nil }
            // Earlier versions of the language take a variable as plain text.
            guard let list = document?["Statement"],
                document?["Version"]?.string == version || !text.utf8.contains(0x24)
            else { return nil }
            found += values(list).compactMap(\.object)
        }
        return found
    }

    private static func values(_ element: JSONValue) -> [JSONValue] { element.array ?? [element] }

    /// Nil if the statements allow nothing in common, as far as their texts show.
    private static func intersection(_ one: JSONObject, _ other: JSONObject) -> JSONObject? {
        var both: JSONObject = ["Effect": "Allow"]
        for name in ["Principal", "Action", "Resource"] {
            let negated: String = "Not" + name
            if let left = one[name], let right = other[name] {
                let common: JSONValue? =
                    name == "Principal" ? principals(left, right) : patterns(left, right, ignoresCase: name == "Action")
                guard let common else { return nil }
                both[name] = common
            } else if let left = one[negated], let right = other[negated], name != "Principal" {
                both[negated] = .array(values(left) + values(right).filter { !values(left).contains($0) })
            } else if let excluded = one[negated] ?? other[negated] {
                guard let included = one[name] ?? other[name], values(included).contains("*") else { return nil }
                both[negated] = excluded
            }
        }
        guard let condition = conditions(one["Condition"]?.object ?? [:], other["Condition"]?.object ?? [:]) else {
            return nil
        }
        if !condition.members.isEmpty { both["Condition"] = .object(condition) }
        return both
    }

    private static func patterns(_ one: JSONValue, _ other: JSONValue, ignoresCase: Bool) -> JSONValue? {
        func covered(_ list: JSONValue, by others: JSONValue) -> [JSONValue] {
            let texts: (JSONValue) -> [String] = { element in
                values(element).compactMap(\.string).map { ignoresCase ? $0.lowercased() : $0 }
            }
            return values(list).filter { value in
                texts(value).contains { text in texts(others).contains { covers($0, text) } }
            }
        }
        let left: [JSONValue] = covered(one, by: other)
        let all: [JSONValue] = left + covered(other, by: one).filter { !left.contains($0) }
        return all.isEmpty ? nil : .array(all)
    }

    /// Whether a pattern matches all that another matches. It knows equal segments, and a wildcard at the end of a segment.
    private static func covers(_ wide: String, _ narrow: String) -> Bool {
        let segments: (String) -> [Substring.UTF8View] = {
            $0[...].utf8.split(separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
        }
        return wide == "*"
            || segments(wide).elementsEqual(segments(narrow)) { pattern, text in
                let isPrefix: Bool = pattern.last == UInt8(ascii: "*") && text.starts(with: pattern.dropLast())
                return isPrefix || pattern.elementsEqual(text)
            }
    }

    private static func principals(_ one: JSONValue, _ other: JSONValue) -> JSONValue? {
        guard let left = one.object, let right = other.object else {
            return one == "*" ? other : other == "*" ? one : nil
        }
        var both: JSONObject = [:]
        for member in left.members {
            guard let others = right[member.key] else { continue }
            let isAll: (JSONValue) -> Bool = { values($0).contains("*") }
            both[member.key] =
                isAll(others) ? member.value : isAll(member.value) ? others : equalValues(member.value, others)
        }
        return both.members.isEmpty ? nil : .object(both)
    }

    private static func equalValues(_ one: JSONValue, _ other: JSONValue) -> JSONValue? {
        let common: [JSONValue] = values(one).filter(values(other).contains)
        return common.isEmpty ? nil : .array(common)
    }

    private static func conditions(_ one: JSONObject, _ other: JSONObject) -> JSONObject? {
        var all: JSONObject = one
        for block in other.members {
            var keys: JSONObject = all[block.key]?.object ?? [:]
            for test in block.value.object?.members ?? [] {
                let name: String = keys.members.first { $0.key.lowercased() == test.key.lowercased() }?.key ?? test.key
                guard let present = keys[name], present != test.value else {
                    keys[name] = test.value
                    continue
                }
                guard listingOperators.contains(block.key), let common = equalValues(present, test.value) else {
                    return nil
                }
                keys[name] = common
            }
            all[block.key] = .object(keys)
        }
        return all
    }
}
