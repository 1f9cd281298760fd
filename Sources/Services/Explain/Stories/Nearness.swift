import EventModel
import EventPattern
import SansIO

/// How nearly a pattern matches an event that it does not match. The greater value is the nearer miss.
struct Nearness: Sendable, Comparable {
    /// The fields that the event satisfies, less those that it does not. A typing mistake counts as neither.
    var balance: Int = 0
    /// The fields that the event satisfies.
    var satisfied: Int = 0
    /// The letters that are wrong in the typing mistakes.
    var wrongLetters: Int = 0

    static func < (left: Self, right: Self) -> Bool {
        if left.balance != right.balance { return left.balance < right.balance }
        if left.satisfied != right.satisfied { return left.satisfied < right.satisfied }
        return left.wrongLetters > right.wrongLetters
    }
}

/// Compares one event with each field of a pattern. An explanation ends at the first field that fails.
final class NearnessGauge {
    private static let mostBranches: Int = 4
    private static let mostFields: Int = 8

    private let event: [UInt8]
    private let work: WorkBudget
    /// The outcomes of single fields, by their patterns. Most rules of a bus share some.
    private var known: [TextKey: Nearness] = [:]

    init(_ event: [UInt8], work: WorkBudget) {
        self.event = event
        self.work = work
    }

    /// The nearest of the first branches; nil once the budget runs low.
    func nearness(of pattern: Pattern) -> Nearness? {
        var branches: [Nearness] = []
        for branch in pattern.branches.prefix(Self.mostBranches) {
            var sum: Nearness = Nearness()
            for index in branch.conditions.prefix(Self.mostFields) {
                guard !work.isRunningLow, let field = nearness(of: pattern.conditions[Int(index)], in: pattern) else {
                    return nil
                }
                sum.balance += field.balance
                sum.satisfied += field.satisfied
                sum.wrongLetters += field.wrongLetters
            }
            branches.append(sum)
        }
        return branches.max()
    }

    private func nearness(of condition: Pattern.Condition, in pattern: Pattern) -> Nearness? {
        let path: String = String(decoding: pattern.paths[condition.path], as: UTF8.self)
        let values: String = condition.alternatives.map(\.description).joined(separator: ",")
        let text: String = "{\(JSONValue.string(path).text):[\(values)]}"
        work.spend(RuleComparison.stepsPerByte * text.utf8.count)
        if let outcome = known[TextKey(text)] { return outcome }
        guard let comparison = RuleComparison(text, event, work: work) else { return nil }
        var outcome: Nearness = Nearness(balance: 1, satisfied: 1)
        if let failure = comparison.failures.first {
            work.spend(Spelling.steps(for: failure))
            // A rule for another source or type is about other events.
            let weight: Int = path == "source" || path == "detail-type" ? 2 : 1
            outcome =
                Spelling.wrongLetters(in: failure).map { Nearness(wrongLetters: $0) } ?? Nearness(balance: -weight)
        } else if !comparison.matches {
            return nil
        }
        known[TextKey(text)] = outcome
        return outcome
    }
}

extension EventStory.Arrival {
    /// Puts the rules that matched first, and the others by how nearly they did. Equal ones keep their order.
    mutating func rankRules() {
        rules.sort { (left: EventStory.RulePart, right: EventStory.RulePart) -> Bool in
            guard left.tier == right.tier else { return left.tier < right.tier }
            guard left.outcome != .matched, let near = left.nearness, let other = right.nearness else { return false }
            return near > other
        }
    }
}

extension EventStory.RulePart {
    /// Rules of a lower tier come first.
    fileprivate var tier: Int {
        if outcome == .matched { return 0 }
        if isManaged { return 5 }
        if wouldMatch { return 1 }
        if nearness != nil { return 2 }
        return failures.isEmpty ? 4 : 3
    }
}
