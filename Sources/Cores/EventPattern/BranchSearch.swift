import SansIO

/// Searches for consistent array memberships within one branch (spec: patterns §2.4).
///
/// The definition tries every combination. This search examines the candidates of a field once for each array element,
/// skips elements that contradict the fixed memberships, and remembers failed positions together with the memberships
/// that later fields can see. The work is therefore about linear for events whose objects have distinct keys. An event
/// with the same path in many sibling arrays can encode any search problem, so the number of steps is also limited. A
/// pattern that exceeds the limit does not match.
struct BranchSearch {
    private struct Field {
        /// The scopes with an accepted token, in ascending order and without duplicates.
        var candidates: [Int32]
        /// The scopes of all tokens in the same order, if absence satisfies the field.
        var present: [Int32]
        var acceptsAbsence: Bool
    }

    private let event: FlatEvent
    private let work: WorkBudget
    private var fields: [Field] = []
    /// The fixed element of each array, or 0.
    private var fixed: [Int32]
    /// The arrays with a fixed element, in the order of fixing.
    private var fixedArrays: [Int32] = []
    /// The last field that uses each array, or -1.
    private var lastUse: [Int32]
    private var failed: Set<[Int32]> = []
    /// The remaining steps.
    private(set) var budget: Int
    /// The last field that was reached.
    private(set) var furthest = 0

    /// The maximum number of steps for one pattern and one event.
    static func budget(for event: FlatEvent) -> Int {
        64 * (event.entries.count + event.scopes.count) + 250_000
    }

    init(
        _ pattern: Pattern,
        _ branch: Pattern.Branch,
        _ event: FlatEvent,
        numbers: [Int32],
        budget: Int,
        work: WorkBudget
    ) {
        self.work = work
        self.event = event
        self.budget = budget
        fixed = [Int32](repeating: 0, count: event.arrayEnds.count)
        lastUse = [Int32](repeating: -1, count: event.arrayEnds.count)
        let text = event.storage.span
        for (position, index) in branch.conditions.enumerated() {
            let condition = pattern.conditions[Int(index)]
            var field = Field(candidates: [], present: [], acceptsAbsence: condition.acceptsAbsence)
            var next = event.heads[Int(numbers[condition.path])]
            while next >= 0 {
                let entry = event.entries[Int(next)]
                if condition.acceptsAbsence, field.present.last != entry.scope { field.present.append(entry.scope) }
                if field.candidates.last != entry.scope, condition.accepts(entry, text) {
                    field.candidates.append(entry.scope)
                }
                next = entry.next
            }
            field.candidates = Self.ascending(field.candidates)
            field.present = Self.ascending(field.present)
            for scope in condition.acceptsAbsence ? field.present : field.candidates {
                markUse(of: scope, by: Int32(position))
            }
            fields.append(field)
        }
    }

    /// The scopes in ascending order without duplicates. They are nearly always in this order already.
    private static func ascending(_ scopes: [Int32]) -> [Int32] {
        for index in scopes.indices.dropFirst() where scopes[index - 1] >= scopes[index] {
            return Set(scopes).sorted()
        }
        return scopes
    }

    private mutating func markUse(of scope: Int32, by field: Int32) {
        var scope = scope
        while scope > 0 {
            let element = event.scopes[Int(scope)]
            // The enclosing elements were marked together with this one.
            guard lastUse[Int(element.array)] < field else { return }
            lastUse[Int(element.array)] = field
            scope = element.parent
        }
    }

    /// Whether the branch matches.
    mutating func run() -> Bool {
        go(0)
    }

    /// Whether the fields from `index` on can be satisfied with the fixed memberships. The recursion depth is limited
    /// by the number of fields.
    private mutating func go(_ index: Int) -> Bool {
        furthest = max(furthest, index)
        guard budget > 0 else { return false }
        guard index < fields.count else { return true }
        guard work.spend(3 * PatternCost.allocation + PatternCost.lookup * fixedArrays.count) else { return false }
        let key = state(at: index)
        guard !failed.contains(key) else { return false }
        var position = 0
        while let next = consistent(in: fields[index].candidates, from: position) {
            let before = fixedArrays.count
            fix(fields[index].candidates[next])
            let found = go(index + 1)
            while fixedArrays.count > before { fixed[Int(fixedArrays.removeLast())] = 0 }
            if found { return true }
            position = next + 1
        }
        if fields[index].acceptsAbsence, consistent(in: fields[index].present, from: 0) == nil, go(index + 1) {
            return true
        }
        failed.insert(key)
        return false
    }

    /// The part of the state that the fields from `index` on can see: the index, and the fixed elements of the arrays
    /// that they use.
    private func state(at index: Int) -> [Int32] {
        var key: [Int32] = []
        for array in fixedArrays where lastUse[Int(array)] >= Int32(index) { key.append(fixed[Int(array)]) }
        key.sort()
        key.append(Int32(index))
        return key
    }

    /// Fixes the element of every array that encloses a scope.
    private mutating func fix(_ scope: Int32) {
        var scope = scope
        while scope > 0 {
            let element = event.scopes[Int(scope)]
            // An array is always fixed together with the arrays that enclose it.
            guard fixed[Int(element.array)] == 0 else { return }
            fixed[Int(element.array)] = scope
            fixedArrays.append(element.array)
            scope = element.parent
        }
    }

    /// The first position from `start` on whose scope does not contradict a fixed membership; nil if there is none or
    /// no step is left.
    private mutating func consistent(in scopes: [Int32], from start: Int) -> Int? {
        var position = start
        let (before, affordable) = (budget, work.remaining / PatternCost.comparison)
        defer { work.spend((before - budget) * PatternCost.comparison) }
        while position < scopes.count, budget > 0, before - budget <= affordable {
            // The outermost contradiction determines how far to skip.
            var conflict: Int32 = 0
            var scope = scopes[position]
            budget -= 1
            while scope > 0 {
                let element = event.scopes[Int(scope)]
                let chosen = fixed[Int(element.array)]
                if chosen > 0, chosen != scope { conflict = scope }
                scope = element.parent
                budget -= 1
            }
            guard conflict > 0 else { return position }
            // Numbers ascend in the order of the text. Therefore all scopes before the fixed element contradict as
            // well, or all scopes after it up to the end of the array.
            let array = Int(event.scopes[Int(conflict)].array)
            let target = conflict < fixed[array] ? fixed[array] : event.arrayEnds[array]
            position = scopes[(position + 1)...].orderedIndex(notBefore: { $0 < target })
        }
        return nil
    }
}
