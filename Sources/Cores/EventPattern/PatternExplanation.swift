import EventModel
import SansIO

/// Explains why a pattern matches an event or not: for each branch, the first field that is not satisfied.
public struct PatternExplanation: Hashable, Sendable {
    /// The outcome of one branch.
    public struct BranchOutcome: Hashable, Sendable {
        /// The field that failed; nil when the branch matches.
        public var failure: Failure?

        /// Whether the branch matches.
        public var matches: Bool { failure == nil }
    }

    /// A field that is not satisfied.
    public struct Failure: Hashable, Sendable {
        /// The field, with its keys joined by `.`.
        public var path: String
        /// The alternatives, each as in a pattern, e.g. `{"prefix":"a"}`.
        public var alternatives: [String]
        /// The event's values at the path as JSON, at most ``PatternExplanation/maximumValues``. Empty if the field is
        /// absent.
        public var values: [String]
        /// The number of other values.
        public var furtherValues: Int
        /// Whether some value is acceptable, but not in the array element that satisfies the earlier fields.
        public var isInOtherElement: Bool

        /// The size of its texts.
        package var bytes: Int { [alternatives, values].joined().reduce(path.utf8.count) { $0 + $1.utf8.count + 4 } }
    }

    /// The maximum number of values for one failure.
    public static let maximumValues = 10
    /// The maximum number of branches that are explained. A pattern can have a thousand.
    public static let maximumBranches = 100

    /// Whether the pattern matches.
    public var matches: Bool
    /// The outcomes of the branches in their order, up to ``maximumBranches``; fewer if they take too many comparisons.
    public var branches: [BranchOutcome]
}

extension PatternExplanation.Failure: CustomStringConvertible {
    /// One line, e.g. `detail.state must be "running" or {"prefix":"p"}, but is "stopped"`.
    public var description: String {
        let demand = "\(path) must be \(alternatives.joined(separator: " or "))"
        guard !values.isEmpty else { return demand + ", but is absent" }
        let further = furtherValues > 0 ? " and \(furtherValues) more" : ""
        let seen = values.joined(separator: ", ") + further
        return isInOtherElement ? demand + " in the same array element, but is \(seen)" : demand + ", but is \(seen)"
    }
}

extension Pattern {
    /// Explains the outcome for an event.
    ///
    /// - Parameter event: an event whose filter contains all paths of this pattern.
    /// - Returns: the explanation.
    public func explain(_ event: FlatEvent) -> PatternExplanation {
        let numbers = numbers(in: event.filter)
        let matches = PatternEvaluator.matches(self, event, numbers: numbers)
        var explanation = PatternExplanation(matches: matches, branches: [])
        let limit = WorkBudget.matchingLimit(eventBytes: event.storage.count)
        let work = WorkBudget(limit: limit)
        explanation.branches = outcomes(branches.count, event, numbers, work)
        if explanation.branches.isEmpty { explanation.branches = outcomes(1, event, numbers, .unlimited) }
        return explanation
    }

    /// Explains as many of the first `count` branches as the budget allows; nil if it does not even decide whether the pattern matches.
    package func explain(_ event: FlatEvent, branches count: Int, work: WorkBudget) -> PatternExplanation? {
        let numbers = numbers(in: event.filter)
        let matches = PatternEvaluator.matches(self, event, numbers: numbers, work: work)
        guard !work.isExhausted else { return nil }
        return PatternExplanation(matches: matches, branches: matches ? [] : outcomes(count, event, numbers, work))
    }

    /// The same for an event's JSON text.
    package func explain(_ event: [UInt8], branches count: Int, work: WorkBudget) throws(JSONError)
        -> PatternExplanation?
    {
        guard !work.isExhausted else { return nil }
        return explain(try PatternSet([self]).flatten(event, work: work), branches: count, work: work)
    }

    private func outcomes(_ count: Int, _ event: FlatEvent, _ numbers: [Int32], _ work: WorkBudget)
        -> [PatternExplanation.BranchOutcome]
    {
        var outcomes: [PatternExplanation.BranchOutcome] = []
        // Branches share conditions, and therefore the texts of their failures.
        var failures: [Int: PatternExplanation.Failure] = [:]
        for branch in branches.prefix(min(count, PatternExplanation.maximumBranches)) {
            guard work.spend(onSearchOf: branch, in: self, event, numbers) else { break }
            let budget = BranchSearch.budget(for: event)
            var search = BranchSearch(self, branch, event, numbers: numbers, budget: budget, work: work)
            let index = search.run() ? nil : Int(branch.conditions[search.furthest])
            if let index, failures[index] == nil, work.spend(on: conditions[index], event, numbers) {
                let failure = failure(of: conditions[index], event, numbers)
                work.spend(PatternCost.textByte * failure.bytes)
                failures[index] = failure
            }
            guard !work.isExhausted else { break }
            outcomes.append(PatternExplanation.BranchOutcome(failure: index.flatMap { failures[$0] }))
        }
        return outcomes
    }

    /// Explains the outcome for an event.
    ///
    /// - Parameter event: the event's JSON text.
    /// - Returns: the explanation.
    /// - Throws: ``JSONError`` when the text is not a JSON object.
    public func explain(_ event: [UInt8]) throws(JSONError) -> PatternExplanation {
        explain(try FlatEvent(event, filter: PathFilter(paths: paths)))
    }

    private func failure(
        of condition: Condition,
        _ event: FlatEvent,
        _ numbers: [Int32]
    ) -> PatternExplanation.Failure {
        var failure = PatternExplanation.Failure(
            path: String(decoding: paths[condition.path], as: UTF8.self),
            alternatives: condition.alternatives.map(\.description),
            values: [],
            furtherValues: 0,
            isInOtherElement: false
        )
        var next = event.heads[Int(numbers[condition.path])]
        while next >= 0 {
            let entry = event.entries[Int(next)]
            if condition.accepts(entry, event.storage.span) { failure.isInOtherElement = true }
            if failure.values.count < PatternExplanation.maximumValues {
                failure.values.append(event.shown(entry))
            } else {
                failure.furtherValues += 1
            }
            next = entry.next
        }
        return failure
    }
}

extension FlatEvent {
    /// A token as JSON text. Long strings are cut.
    fileprivate func shown(_ entry: Entry) -> String {
        let limit = 256
        let text = storage[Int(entry.start)..<Int(entry.end)]
        let part = String(decoding: text.prefix(limit), as: UTF8.self) + (text.count > limit ? "..." : "")
        return entry.kind == .string ? JSONText.quoted(part.utf8) : part
    }
}
