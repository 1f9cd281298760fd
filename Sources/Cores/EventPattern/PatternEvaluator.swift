import SansIO

/// Decides whether an event matches a pattern, directly by the definition (spec: patterns §2.4).
enum PatternEvaluator {
    private enum Verdict: UInt8 {
        case unknown
        case satisfied
        case failed
        /// It depends on array memberships.
        case open
    }

    /// Whether some branch matches.
    ///
    /// - Parameters:
    ///   - pattern: the pattern.
    ///   - event: the event.
    ///   - numbers: for each path of the pattern, its number in the event.
    /// - Returns: whether the pattern matches.
    static func matches(_ pattern: Pattern, _ event: FlatEvent, numbers: [Int32]) -> Bool {
        matches(pattern, event, numbers: numbers, work: .unlimited)
    }

    /// The same within a budget. The result has no meaning if that is exhausted afterwards.
    static func matches(_ pattern: Pattern, _ event: FlatEvent, numbers: [Int32], work: WorkBudget) -> Bool {
        var budget = -1
        guard pattern.branches.count > 1 else {
            return matches(pattern, pattern.branches[0], event, numbers, &budget, work) { index in
                judge(pattern.conditions[index], event, numbers, work)
            }
        }
        // Branches share conditions.
        var verdicts = [Verdict](repeating: .unknown, count: pattern.conditions.count)
        for branch in pattern.branches where work.spend(PatternCost.comparison * branch.conditions.count) {
            let found = matches(pattern, branch, event, numbers, &budget, work) { index in
                if verdicts[index] == .unknown {
                    verdicts[index] = judge(pattern.conditions[index], event, numbers, work)
                }
                return verdicts[index]
            }
            if found { return true }
        }
        return false
    }

    private static func matches(
        _ pattern: Pattern,
        _ branch: Pattern.Branch,
        _ event: FlatEvent,
        _ numbers: [Int32],
        _ budget: inout Int,
        _ work: WorkBudget,
        _ verdict: (Int) -> Verdict
    ) -> Bool {
        var isOpen = false
        for index in branch.conditions {
            switch verdict(Int(index)) {
            case .failed: return false
            case .open: isOpen = true
            case .satisfied, .unknown: continue
            }
        }
        guard isOpen else { return true }
        if budget < 0 { budget = BranchSearch.budget(for: event) }
        guard budget > 0, work.spend(onSearchOf: branch, in: pattern, event, numbers) else { return false }
        var search = BranchSearch(pattern, branch, event, numbers: numbers, budget: budget, work: work)
        let found = search.run()
        budget = max(0, search.budget)
        return found
    }

    /// Decides a condition by itself. Tokens outside arrays of containers are consistent with every membership. If a path
    /// has only such tokens, the result does not depend on the rest of the branch.
    private static func judge(
        _ condition: Pattern.Condition,
        _ event: FlatEvent,
        _ numbers: [Int32],
        _ work: WorkBudget
    ) -> Verdict {
        guard work.spend(on: condition, event, numbers) else { return .failed }
        let text = event.storage.span
        var next = event.heads[Int(numbers[condition.path])]
        if next < 0 { return condition.acceptsAbsence ? .satisfied : .failed }
        var isAccepted = false
        var isScoped = false
        while next >= 0 {
            let entry = event.entries[Int(next)]
            if entry.scope > 0 { isScoped = true }
            if !isAccepted { isAccepted = condition.accepts(entry, text) }
            if isAccepted, isScoped || !event.hasScopedEntries { break }
            next = entry.next
        }
        guard isScoped else { return isAccepted ? .satisfied : .failed }
        return isAccepted || condition.acceptsAbsence ? .open : .failed
    }
}

extension Pattern.Condition {
    /// Whether one of the alternatives accepts a token.
    func accepts(_ entry: FlatEvent.Entry, _ text: Span<UInt8>) -> Bool {
        for alternative in alternatives where alternative.accepts(entry, text) { return true }
        return false
    }
}
