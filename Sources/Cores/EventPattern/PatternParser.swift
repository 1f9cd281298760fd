import SansIO

/// Parses the objects of a pattern, and expands `$or` (spec: patterns §2.16). Uses its own stack, not recursion.
///
/// While it reads, its memory is linear in the text. Branches and paths are written out only when the text is known to be valid.
struct PatternParser {
    private enum Frame {
        case object(path: Int32, isEmpty: Bool, insideOr: Bool)
        /// A `$or` array: the node before it, the last node of each alternative so far, and the number of their branches.
        case alternatives(path: Int32, before: Int, ends: [Int], branches: Int)
    }

    private static let reservedNames: Set<[UInt8]> = Set(
        [
            "exactly", "equals-ignore-case", "prefix", "suffix", "anything-but", "exists", "wildcard", "numeric",
            "cidr",
            "=", "<", "<=", ">", ">=", "regex", "not-wildcard", "not-equals-ignore-case", "date-after",
            "date-on-or-after", "date-before", "date-on-or-before", "in-date-range", "ip-address-in-range",
            "ip-address-not-in-range",
        ].map { Array($0.utf8) }
    )

    private var tokens: PatternTokenizer
    private let limits: Pattern.Limits
    private let work: WorkBudget
    private var frames: [Frame] = []
    private(set) var paths: PatternPaths = PatternPaths()
    private var conditions: [(path: Int32, alternatives: [ValueMatcher])] = []
    private(set) var graph: BranchGraph = BranchGraph()

    init(_ text: [UInt8], limits: Pattern.Limits, work: WorkBudget) {
        self.work = work
        tokens = PatternTokenizer(text)
        self.limits = limits
    }

    mutating func parse() throws(PatternError) -> Pattern {
        guard try tokens.next() == .objectStart else { throw tokens.error("Filter is not an object") }
        try push(.object(path: PatternPaths.root, isEmpty: true, insideOr: false))
        while let frame = frames.popLast() {
            switch frame {
            case .object(let path, let isEmpty, let insideOr):
                let token = try tokens.next()
                guard token == .name else {
                    guard !isEmpty else { throw tokens.error("Empty objects are not allowed") }
                    try endAlternative()
                    continue
                }
                frames.append(.object(path: path, isEmpty: false, insideOr: insideOr))
                try member(of: path, insideOr: insideOr)
            case .alternatives(let path, let before, let ends, _):
                switch try tokens.next() {
                case .arrayEnd:
                    guard ends.count >= 2 else {
                        throw tokens.error("There must have at least 2 Objects in $or relationship.")
                    }
                    graph.addNode(after: ends)
                case .objectStart:
                    frames.append(frame)
                    graph.addNode(after: [before])
                    // A member of an alternative extends the same path as a member next to the `$or`.
                    try push(.object(path: path, isEmpty: true, insideOr: true))
                default:
                    throw tokens.error("Only JSON object is allowed in array of $or relationship.")
                }
            }
        }
        return try finish()
    }

    private mutating func push(_ frame: Frame) throws(PatternError) {
        guard frames.count < limits.depth else { throw tokens.error("Event pattern is nested too deeply") }
        frames.append(frame)
    }

    /// Parses one member of an object. The current token is its name.
    private mutating func member(of outer: Int32, insideOr: Bool) throws(PatternError) {
        let name = tokens.name
        if name.elementsEqual("$or".utf8) {
            guard try tokens.next() == .arrayStart else { throw tokens.error("It must be an Array followed with $or.") }
            try push(.alternatives(path: outer, before: graph.current, ends: [], branches: 0))
            return
        }
        let shown = String(decoding: name, as: UTF8.self)
        guard !insideOr || !Self.reservedNames.contains(name) else {
            throw tokens.error("\(shown) is Ruler reserved fieldName which cannot be used inside $or.")
        }
        let token = try tokens.next()
        let path = paths.number(of: name, in: outer)
        switch token {
        case .objectStart:
            try push(.object(path: path, isEmpty: true, insideOr: insideOr))
        case .arrayStart:
            conditions.append((path, try MatcherParser.alternatives(&tokens)))
            try graph.set(Int32(conditions.count - 1), at: path, maximumFields: limits.fieldsPerBranch)
        default:
            throw tokens.error("\"\(shown)\" must be an object or an array")
        }
    }

    /// Counts the branches of the alternative that has just ended, if it is in a `$or` array.
    private mutating func endAlternative() throws(PatternError) {
        guard case .alternatives(let path, let before, var ends, var branches)? = frames.last else { return }
        frames.removeLast()
        ends.append(graph.current)
        branches += graph.branchCount
        guard branches <= limits.branches else {
            throw PatternError("The pattern expands to more than \(limits.branches) branches")
        }
        frames.append(.alternatives(path: path, before: before, ends: ends, branches: branches))
    }

    /// Numbers the paths in their order, and drops conditions that were replaced.
    private mutating func finish() throws(PatternError) -> Pattern {
        let branches = try graph.expand(paths: paths.count, maximumFields: limits.fieldsPerBranch, work: work)
        let fields = try Set(conditions.map(\.path)).sorted().map { path throws(PatternError) in
            let text = paths.text(of: path)
            try work.require(PatternCost.lookup * text.count)
            return (path: path, text: text, units: WTF8.utf16(text))
        }.sorted { $0.units.lexicographicallyPrecedes($1.units) }
        var rank = [Int](repeating: 0, count: paths.count)
        for (position, field) in fields.enumerated() { rank[Int(field.path)] = position }
        var isUsed = [Bool](repeating: false, count: conditions.count)
        for branch in branches {
            for index in branch { isUsed[Int(index)] = true }
        }
        var numbers = [Int32](repeating: 0, count: conditions.count)
        var kept: [Pattern.Condition] = []
        for (index, condition) in conditions.enumerated() where isUsed[index] {
            numbers[index] = Int32(kept.count)
            kept.append(Pattern.Condition(path: rank[Int(condition.path)], alternatives: condition.alternatives))
        }
        let places = kept.map(\.path)
        let ordered = branches.map { branch in
            Pattern.Branch(conditions: branch.map { numbers[Int($0)] }.sorted { places[Int($0)] < places[Int($1)] })
        }
        return Pattern(paths: fields.map(\.text), conditions: kept, branches: ordered)
    }
}
