import EventModel
import EventPattern
import SansIO

/// The events that a pattern matches, as far as its branches tell without evaluating operators. What cannot be proved is false.
package struct MatchedEvents {
    /// The alternatives by path.
    private typealias Branch = [[UInt8]: Set<ValueMatcher>]

    package static var all: MatchedEvents { MatchedEvents(source: .object(JSONObject()), branches: [[:]]) }

    private static let maximumPairs: Int = 10_000

    private let source: JSONValue
    /// Nil if the pattern is secret, unknown or invalid.
    private let branches: [Branch]?

    private init(source: JSONValue, branches: [Branch]?) {
        self.source = source
        self.branches = branches
    }

    package init(pattern: JSONValue) {
        source = pattern
        do throws(PatternError) {
            let parsed: Pattern = try Pattern.parse(pattern.string ?? pattern.text, mode: .stored, work: .ownerless)
            let alternatives: [Set<ValueMatcher>] = parsed.conditions.map { Set($0.alternatives) }
            branches = parsed.branches.map { (branch: Pattern.Branch) -> Branch in
                var fields: Branch = [:]
                for index in branch.conditions.map(Int.init) {
                    fields[parsed.paths[parsed.conditions[index].path]] = alternatives[index]
                }
                return fields
            }
        } catch {
            branches = nil
        }
    }

    /// Whether all events of the other are among these.
    package func covers(_ other: MatchedEvents) -> Bool {
        if source == other.source || other.branches == [] || branches == [[:]] { return true }
        guard let wide = branches, let narrow = other.branches, wide.count * narrow.count <= Self.maximumPairs else {
            return false
        }
        return narrow.allSatisfy { (fields: Branch) -> Bool in
            wide.contains { Self.covers($0, fields) }
        }
    }

    /// For patterns that differ at most in the order of their members. It counts if a field is named twice, as beside and within `$or`.
    package static func orderMatters(_ one: JSONValue?, _ other: JSONValue?) -> Bool {
        guard let one, let other, one != other else { return false }
        let first: MatchedEvents = MatchedEvents(pattern: one)
        let second: MatchedEvents = MatchedEvents(pattern: other)
        return !first.covers(second) || !second.covers(first)
    }

    /// Whether it may have events in common with the other, beyond those that one of `kept` is known to match.
    /// False if one of the two patterns is secret, unknown or invalid.
    package func meets(_ other: MatchedEvents, outside kept: [MatchedEvents]) -> Bool {
        guard let own = branches, let others = other.branches else { return false }
        guard own.count * others.count <= Self.maximumPairs else { return true }
        let keptBranches: [Branch] = kept.flatMap { $0.branches ?? [] }
        return own.contains { (one: Branch) -> Bool in
            others.contains { (another: Branch) -> Bool in
                guard let left = Self.part(of: one, within: another), let right = Self.part(of: another, within: one)
                else { return false }
                return !keptBranches.contains { Self.covers($0, left) || Self.covers($0, right) }
            }
        }
    }

    private static func covers(_ wide: Branch, _ narrow: Branch) -> Bool {
        wide.allSatisfy { narrow[$0.key]?.isSubset(of: $0.value) == true }
    }

    /// The alternatives that may meet the other branch, with the fields that only the other tests. Nil if the two exclude each other.
    private static func part(of branch: Branch, within other: Branch) -> Branch? {
        var result: Branch = other
        for (path, alternatives) in branch {
            let left: Set<ValueMatcher> = alternatives.filter { (matcher: ValueMatcher) -> Bool in
                other[path]?.contains { !excludes(matcher, $0) && !excludes($0, matcher) } ?? true
            }
            guard !left.isEmpty else { return nil }
            result[path] = left
        }
        return result
    }

    /// Whether no value satisfies both. It knows each kind of pair in one order only.
    private static func excludes(_ one: ValueMatcher, _ other: ValueMatcher) -> Bool {
        switch (one, other) {
        case (.string, .string), (.number, .number), (.bool, .bool), (.address, .address): one != other
        case (.exists(false), _): !other.isAbsence
        case (.string(let text), .prefix(let start)): !text.starts(with: start)
        case (.string(let text), .suffix(let end)): !text.reversed().starts(with: end.reversed())
        case (.string(let text), .anythingBut(.strings(let texts))): texts.contains(text)
        case (.prefix(let first), .prefix(let second)): !first.starts(with: second) && !second.starts(with: first)
        case (.suffix(let first), .suffix(let second)):
            !zip(first.reversed(), second.reversed()).allSatisfy { $0 == $1 }
        case (.number(.comparable(let value)), .numeric(let range)): !range.contains(value)
        case (.numeric(let low), .numeric(let high)): ends(low, before: high)
        default: false
        }
    }

    private static func ends(_ low: NumericRange, before high: NumericRange) -> Bool {
        guard let end = low.upper, let start = high.lower else { return false }
        return end.value < start.value || (end.value == start.value && !(end.isInclusive && start.isInclusive))
    }
}
