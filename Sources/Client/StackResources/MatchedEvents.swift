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
            wide.contains { $0.allSatisfy { fields[$0.key]?.isSubset(of: $0.value) == true } }
        }
    }

    /// For patterns that differ at most in the order of their members. It counts if a field is named twice, as beside and within `$or`.
    package static func orderMatters(_ one: JSONValue?, _ other: JSONValue?) -> Bool {
        guard let one, let other, one != other else { return false }
        let first: MatchedEvents = MatchedEvents(pattern: one)
        let second: MatchedEvents = MatchedEvents(pattern: other)
        return !first.covers(second) || !second.covers(first)
    }
}
