import EventModel
import SansIO

/// What the work on patterns costs, in the steps of a ``WorkBudget``.
///
/// Most comparisons are hash lookups, whose cost does not depend on the rules. Ranges, wildcards, exclusions and fields in arrays
/// of objects cost the product of the rules and the event's values.
enum PatternCost {
    /// A comparison of a value with an operand, apart from their bytes.
    static let comparison: Int = 4
    /// A hash lookup, or one step of ``BranchSearch``.
    static let lookup: Int = 16
    /// The allocation of a small array or text.
    static let allocation: Int = 128
    /// A byte of a pattern that is parsed, or of an explanation that is written.
    static let textByte: Int = 64

    /// The steps for comparing one value with an alternative, and how many wildcards search the value.
    fileprivate static func steps(of alternative: ValueMatcher) -> (steps: Int, wildcards: Int) {
        switch alternative {
        case .bool, .null, .number, .numeric, .exists: (comparison, 0)
        case .string, .prefix, .suffix: (lookup, 0)
        case .address, .cidr, .equalsIgnoreCase, .prefixIgnoreCase, .suffixIgnoreCase: (3 * lookup, 0)
        case .wildcard(let wildcard): (2 * lookup, wildcard.pieces.count > 2 ? 1 : 0)
        case .anythingBut(.wildcards(let list)): (2 * lookup * list.count, list.count { $0.pieces.count > 2 })
        case .anythingBut(.strings(let list)), .anythingBut(.prefixes(let list)), .anythingBut(.suffixes(let list)):
            (lookup * list.count, 0)
        case .anythingBut(.numbers(let list)): (comparison * list.count, 0)
        case .anythingBut(.equalsIgnoreCase(let list)): (3 * lookup * list.count, 0)
        }
    }
}

extension WorkBudget {
    /// Takes steps for parsing.
    func require(_ steps: Int) throws(PatternError) {
        guard spend(steps) else { throw PatternError(Self.excess("Compiling the pattern")) }
    }

    /// Takes the steps for preparing a ``BranchSearch``.
    func spend(onSearchOf branch: Pattern.Branch, in pattern: Pattern, _ event: FlatEvent, _ numbers: [Int32]) -> Bool {
        branch.conditions.allSatisfy {
            spend(event.arrayEnds.count + PatternCost.allocation)
                && spend(on: pattern.conditions[Int($0)], event, numbers)
        }
    }

    /// Takes the steps for comparing all values at a condition's path with its alternatives.
    func spend(on condition: Pattern.Condition, _ event: FlatEvent, _ numbers: [Int32]) -> Bool {
        guard !isExhausted else { return false }
        var (perValue, perByte) = (PatternCost.comparison, 1)
        for alternative in condition.alternatives {
            let (steps, wildcards) = PatternCost.steps(of: alternative)
            perValue += steps
            perByte += PatternCost.comparison * wildcards
        }
        var (values, bytes) = (1, 0)
        var next = event.heads[Int(numbers[condition.path])]
        while next >= 0 {
            let entry = event.entries[Int(next)]
            values += 1
            bytes += Int(entry.end - entry.start)
            next = entry.next
        }
        return spend(values * perValue + bytes * perByte)
    }
}

extension PatternSet {
    /// Flattens an event, and takes the steps for that afterwards, because they are linear in the event.
    package func flatten(_ event: [UInt8], work: WorkBudget) throws(JSONError) -> FlatEvent {
        let flat = try flatten(event)
        let pathBytes = patterns.reduce(0) { $1.paths.reduce($0) { $0 + $1.count } }
        work.spend(
            4 * event.count + 2 * PatternCost.lookup * (flat.entries.count + flat.scopes.count)
                + PatternCost.textByte * pathBytes
        )
        return flat
    }
}

extension Pattern {
    /// Whether the pattern matches an event, with limited work, for input that is not trusted.
    ///
    /// - Parameter event: the event's JSON text.
    /// - Returns: whether it matches; nil if deciding that takes too many comparisons.
    /// - Throws: ``JSONError`` when the text is not a JSON object.
    public func matchesWithLimitedWork(_ event: [UInt8]) throws(JSONError) -> Bool? {
        try matches(event, work: WorkBudget(limit: WorkBudget.matchingLimit(eventBytes: event.count)))
    }

    /// Whether the pattern matches an event; nil if the budget runs out.
    package func matches(_ event: [UInt8], work: WorkBudget) throws(JSONError) -> Bool? {
        guard !work.isExhausted else { return nil }
        let set = PatternSet([self])
        return set.matches(0, try set.flatten(event, work: work), work: work)
    }
}
