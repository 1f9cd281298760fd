import EventModel

/// Limits the work of matching one event.
///
/// Most comparisons are hash lookups, whose cost does not depend on the rules. Ranges, wildcards, exclusions and fields in arrays
/// of objects cost the product of the rules and the event's values. A step is about the comparison of one byte.
struct MatchBudget {
    static let unlimited: MatchBudget = MatchBudget(steps: .max)
    /// The steps of a comparison of a value with an operand, apart from their bytes.
    static let comparison: Int = 4
    /// The steps of a hash lookup, or of one step of ``BranchSearch``.
    static let lookup: Int = 16

    private var steps: Int

    private init(steps: Int) { self.steps = steps }

    /// The budget for an event. It grows with the rules beyond the 300 that a bus may have by default.
    init(eventBytes: Int, rules: Int) {
        steps = min(500_000_000, 10_000_000 + 1_000 * eventBytes) * max(1, rules / 300)
    }

    var isExhausted: Bool { steps < 0 }

    /// Takes steps, and returns whether there were enough.
    @discardableResult @inline(__always) mutating func spend(_ count: Int) -> Bool {
        steps &-= count
        return steps >= 0
    }

    /// Takes the steps for preparing a ``BranchSearch``.
    mutating func spend(onSearchOf branch: Pattern.Branch, in pattern: Pattern, _ event: FlatEvent, _ numbers: [Int32])
        -> Bool
    {
        branch.conditions.allSatisfy {
            spend(event.arrayEnds.count + 8 * Self.lookup) && spend(on: pattern.conditions[Int($0)], event, numbers)
        }
    }

    /// Takes the steps for comparing all values at a condition's path with its alternatives.
    mutating func spend(on condition: Pattern.Condition, _ event: FlatEvent, _ numbers: [Int32]) -> Bool {
        guard !isExhausted else { return false }
        var (operands, wildcards) = (0, 0)
        for alternative in condition.alternatives {
            switch alternative {
            case .wildcard: wildcards += 1
            case .anythingBut(.wildcards(let list)): wildcards += list.count
            case .anythingBut(.strings(let list)), .anythingBut(.prefixes(let list)), .anythingBut(.suffixes(let list)):
                operands += list.count
            case .anythingBut(.numbers(let list)): operands += list.count
            case .anythingBut(.equalsIgnoreCase(let list)): operands += list.count
            default: operands += 1
            }
        }
        var (values, bytes) = (1, 0)
        var next = event.heads[Int(numbers[condition.path])]
        while next >= 0 {
            let entry = event.entries[Int(next)]
            values += 1
            bytes += Int(entry.end - entry.start)
            next = entry.next
        }
        return spend(values * (Self.lookup + (operands + wildcards) * Self.comparison) + bytes * (1 + wildcards))
    }
}

extension Pattern {
    /// Whether the pattern matches an event, with limited work, for input that is not trusted.
    ///
    /// - Parameter event: the event's JSON text.
    /// - Returns: whether it matches; nil if deciding that takes too many comparisons.
    /// - Throws: ``JSONError`` when the text is not a JSON object.
    public func matchesWithLimitedWork(_ event: [UInt8]) throws(JSONError) -> Bool? {
        let set = PatternSet([self])
        var work = MatchBudget(eventBytes: event.count, rules: 1)
        let matches = set.matches(0, try set.flatten(event), work: &work)
        return work.isExhausted ? nil : matches
    }
}
