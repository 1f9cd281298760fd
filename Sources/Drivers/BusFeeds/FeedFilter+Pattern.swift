import EventModel
import EventPattern
import RuleCatalog
import SansIO

extension FeedFilter {
    /// The most bytes of all patterns together.
    package static let maximumBytes: Int = 4_096
    /// The most memory of the compiled filter, which the owner of the bus must keep.
    package static let maximumFootprint: Int = 1 << 20

    /// The patterns with their members in a ``RetainedDocument``.
    private var scopes: [(member: String, text: String)] {
        [("SystemMetadata", systemMetadata), ("Metadata", metadata), ("Data", data)].compactMap { member, text in
            text.map { (member, $0) }
        }
    }

    /// Whether it matches every event.
    package var isEmpty: Bool { data == nil && metadata == nil && systemMetadata == nil }

    /// The text of one classic pattern over a ``RetainedDocument``, if the filter is valid and not empty.
    package var patternText: String { "{" + scopes.map { "\"\($0.member)\":\($0.text)" }.joined(separator: ",") + "}" }

    /// Throws a refusal with the code `invalid`, and the text for the client.
    package func validate(work: WorkBudget) throws(FeedRefusal) { _ = try footprint(work: work) }

    /// Validates the filter, and estimates the memory of its compiled form.
    package func footprint(work: WorkBudget) throws(FeedRefusal) -> Int {
        guard !isEmpty else { return 0 }
        guard scopes.reduce(0, { $0 + $1.text.utf8.count }) <= Self.maximumBytes else {
            throw FeedRefusal(.invalid, "Filter patterns must not exceed \(Self.maximumBytes) bytes in total")
        }
        for scope in scopes { try Self.check(scope.text, work: work) }
        _ = try metadataValues()
        let text: String = patternText
        let bytes: Int = PatternExpansion.footprint(of: try Self.parse(text, mode: .new, work: work), text: text)
        guard bytes <= Self.maximumFootprint else {
            throw FeedRefusal(.invalid, "With $or expanded, the filter is too large. Use fewer combinations.")
        }
        return bytes
    }

    /// The pattern of a filter that was valid and is not empty.
    package func pattern() throws(FeedRefusal) -> Pattern {
        try Self.parse(patternText, mode: .stored, work: .unlimited)
    }

    /// The condition keys with which policies see the filter (spec: retained-buses §7).
    package func conditionKeys() throws(FeedRefusal) -> [(key: String, values: [String])] {
        try [("events:ContentFilterPresent", [data == nil ? "false" : "true"])]
            + metadataValues().flatMap { key, values in
                [("events:Metadata/\(key)", values), ("events:Metadata/\(key)/Matcher", ["exact"])]
            }
    }

    /// Policies rely on these values, so the scope has nothing else that could widen the filter.
    private func metadataValues() throws(FeedRefusal) -> [(key: String, values: [String])] {
        guard let metadata else { return [] }
        return try (Self.value(of: metadata).object?.members ?? []).map { member throws(FeedRefusal) in
            let values: [String] = member.value.array?.compactMap(\.string) ?? []
            guard !values.isEmpty, values.count == member.value.array?.count else {
                throw FeedRefusal(.invalid, "METADATA filter pattern must contain only lists of exact string values")
            }
            guard !member.key.utf8.contains(UInt8(ascii: "/")) else {
                throw FeedRefusal(.invalid, "METADATA filter keys must not contain '/'")
            }
            return (member.key, values)
        }
    }

    private static func check(_ text: String, work: WorkBudget) throws(FeedRefusal) {
        let alternatives: [ValueMatcher] = try parse(text, mode: .new, work: work).conditions.flatMap(\.alternatives)
        for alternative in alternatives {
            switch alternative {
            case .wildcard, .anythingBut(.wildcards):
                let kinds: String = "(wildcard, anything-but wildcard)"
                throw FeedRefusal(.invalid, "Filter pattern must not contain wildcard matchers \(kinds)")
            default: break
            }
        }
        // The parser of patterns ignores what follows the object, which would reach into the other scopes.
        _ = try value(of: text)
    }

    private static func value(of text: String) throws(FeedRefusal) -> JSONValue {
        do { return try JSONValue(parsing: text) } catch {
            throw FeedRefusal(.invalid, "Filter pattern is not valid JSON: \(error)")
        }
    }

    private static func parse(_ text: String, mode: Pattern.Mode, work: WorkBudget) throws(FeedRefusal) -> Pattern {
        do { return try Pattern.parse(text, mode: mode, work: work) } catch {
            throw FeedRefusal(.invalid, error.message)
        }
    }
}
