import SansIO

/// The service's limit on wildcards (spec: patterns §2.15): how many states of the automaton of one field's operands can be
/// active at once.
enum WildcardComplexity {
    /// The number of sets of states after which a field counts as too complex.
    private static let maximumSets = 20_000
    /// The sets that a field may still take when the earlier fields together have taken ``maximumSets``.
    private static let minimumSets: Int = 64

    /// Refuses a pattern if the complexity of a field exceeds `limit`. Returns the number of sets that it has examined.
    ///
    /// `$or` can put the same long operands into hundreds of fields, so the fields share a budget. One that the budget leaves
    /// undecided passes, because stored patterns must load. Matching has its own limit of steps.
    @discardableResult
    static func check(_ pattern: Pattern, limit: Int, work: WorkBudget) throws(PatternError) -> Int {
        var examined = 0
        for field in fields(of: pattern) {
            let allowed = examined < maximumSets ? maximumSets : minimumSets
            let (most, sets) = automaton(field, of: pattern).mostActive(limit: limit, maximumSets: allowed, work: work)
            try work.require(0)
            guard most <= limit, sets <= maximumSets || limit == .max else {
                throw PatternError(
                    "Rule is too complex - try using fewer wildcard characters or fewer repeating character sequences after "
                        + "a wildcard character"
                )
            }
            examined += sets
        }
        return examined
    }

    /// The complexity of the most complex field.
    static func complexity(of pattern: Pattern) -> Int {
        fields(of: pattern).map {
            automaton($0, of: pattern).mostActive(limit: .max, maximumSets: maximumSets, work: .unlimited).most
        }.max() ?? 0
    }

    /// For each path and place in the order of evaluation, the conditions with wildcards of all branches. Equal lists occur once.
    private static func fields(of pattern: Pattern) -> [[Int32]] {
        struct Place: Hashable {
            var depth: Int
            var path: Int
        }
        let hasWildcards = pattern.conditions.map { condition in
            condition.alternatives.contains {
                switch $0 {
                case .wildcard, .anythingBut(.wildcards): true
                default: false
                }
            }
        }
        guard hasWildcards.contains(true) else { return [] }
        let needsAbsence = pattern.conditions.map { $0.alternatives.allSatisfy { $0.isAbsence } }
        var places: [Place: Int] = [:]
        var fields: [Set<Int32>] = []
        for branch in pattern.branches {
            for (depth, index) in branch.conditions.enumerated() {
                // The fields after a condition that only absence satisfies are not examined.
                if needsAbsence[Int(index)] { break }
                guard hasWildcards[Int(index)] else { continue }
                let place = Place(depth: depth, path: pattern.conditions[Int(index)].path)
                let field = places[place] ?? fields.count
                if field == fields.count {
                    places[place] = field
                    fields.append([])
                }
                fields[field].insert(index)
            }
        }
        var seen: Set<Set<Int32>> = []
        return fields.filter { seen.insert($0).inserted }.map { $0.sorted() }
    }

    /// Operands of `wildcard` stand each on its own. Those of a list of `anything-but` share their first states.
    private static func automaton(_ field: [Int32], of pattern: Pattern) -> WildcardAutomaton {
        var automaton = WildcardAutomaton()
        var singles: Set<Wildcard> = []
        var lists: Set<[Wildcard]> = []
        for alternative in field.lazy.flatMap({ pattern.conditions[Int($0)].alternatives }) {
            switch alternative {
            case .wildcard(let wildcard):
                if singles.insert(wildcard).inserted { automaton.add([wildcard]) }
            case .anythingBut(.wildcards(let wildcards)):
                var seen: Set<Wildcard> = []
                let distinct = wildcards.filter { seen.insert($0).inserted }
                if lists.insert(distinct).inserted { automaton.add(distinct) }
            default:
                continue
            }
        }
        return automaton
    }
}

/// The automaton of the operands of a field. A state is a position in one operand or, within a list, in several.
private struct WildcardAutomaton {
    private enum Token: Hashable {
        case byte(UInt8)
        case star
    }

    private struct State {
        /// Whether the state stays active for any byte, because it is behind a star.
        var stays = false
        /// The next states for each byte.
        var onByte: [(byte: UInt8, next: Int)] = []
        /// The states behind a star that follows directly.
        var onNothing: [Int] = []
    }

    private var states: [State] = []
    private var starts: [Int] = []

    /// Adds operands that share states. A single operand shares none.
    mutating func add(_ wildcards: [Wildcard]) {
        let root = add(State())
        let final = add(State())
        starts.append(root)
        var trie: [Int: [Token: Int]] = [:]
        for wildcard in wildcards {
            let tokens = Self.tokens(of: wildcard)
            var state = root
            // Operands share the tokens up to and including the first star, and the end.
            var isShared = true
            for (index, token) in tokens.enumerated() {
                let isLast = index == tokens.count - 1
                if isShared, let next = trie[state]?[token] {
                    state = next
                } else {
                    let next = isLast ? final : add(State(stays: token == .star))
                    connect(state, token, next)
                    if isShared { trie[state, default: [:]][token] = next }
                    state = next
                }
                if token == .star { isShared = false }
            }
        }
    }

    private mutating func add(_ state: State) -> Int {
        states.append(state)
        return states.count - 1
    }

    private mutating func connect(_ state: Int, _ token: Token, _ next: Int) {
        switch token {
        case .byte(let byte): states[state].onByte.append((byte, next))
        case .star: states[state].onNothing.append(next)
        }
    }

    /// The operand with a quote at each end.
    private static func tokens(of wildcard: Wildcard) -> [Token] {
        var tokens: [Token] = [.byte(UInt8(ascii: "\""))]
        for (index, piece) in wildcard.pieces.enumerated() {
            if index > 0 { tokens.append(.star) }
            tokens.append(contentsOf: piece.map { .byte($0) })
        }
        tokens.append(.byte(UInt8(ascii: "\"")))
        return tokens
    }

    /// The largest number of states that are active at once after any first byte. Stops above any limit.
    func mostActive(limit: Int, maximumSets: Int, work: WorkBudget) -> (most: Int, sets: Int) {
        guard work.spend(2 * PatternCost.allocation * states.count) else { return (0, 0) }
        var most = 0
        var known: Set<[Int]> = []
        var open = successors(of: starts)
        while let set = open.popLast(), work.spend(PatternCost.allocation * (4 + set.count)) {
            guard known.insert(set).inserted else { continue }
            most = max(most, set.count)
            guard most <= limit, known.count <= maximumSets else { break }
            open.append(contentsOf: successors(of: set))
        }
        return (most, known.count)
    }

    /// The sets that follow a set: one for each byte that leads to new states, and one for all other bytes.
    private func successors(of set: [Int]) -> [[Int]] {
        let staying = set.filter { states[$0].stays }
        var moves: [UInt8: [Int]] = [:]
        for state in set {
            for (byte, next) in states[state].onByte { moves[byte, default: []].append(next) }
        }
        var results = [staying]
        for byte in moves.keys.sorted() {
            results.append(closure(staying + (moves[byte] ?? [])))
        }
        return results.filter { !$0.isEmpty }
    }

    private func closure(_ set: [Int]) -> [Int] {
        var result = Set(set)
        for state in set { result.formUnion(states[state].onNothing) }
        return result.sorted()
    }
}
