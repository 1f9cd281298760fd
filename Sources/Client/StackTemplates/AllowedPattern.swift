/// The regular expression of a parameter, which must match the whole value.
///
/// `Regex` backtracks without a limit, so `(a+)+b` would hang a deployment. This matcher follows all positions in the text at once, and
/// counts its steps.
struct AllowedPattern: Sendable {
    indirect enum Part: Sendable {
        case character(CharacterClass)
        case start
        case end
        case sequence([Part])
        case alternatives([Part])
        case repetition(Part, ClosedRange<Int>)
        case lookahead(Part, isNegated: Bool)
        case lookbehind(Part, isNegated: Bool)
    }

    /// For all parameters of a template.
    static let maximumSteps: Int = 1_000_000

    let source: String
    private let root: Part

    init(_ source: String) throws(PatternReader.Failure) {
        var reader: PatternReader = PatternReader(source)
        root = try reader.pattern()
        self.source = source
    }

    /// Nil if the steps run out.
    func matches(_ text: String, steps: inout Int) -> Bool? {
        let scalars: [Unicode.Scalar] = Array(text.unicodeScalars)
        let matches: Bool = Self.ends(of: root, from: [0], in: scalars, &steps).contains(scalars.count)
        return steps < 0 ? nil : matches
    }

    /// The positions at which a part can end, if it begins at one of `starts`.
    private static func ends(of part: Part, from starts: Set<Int>, in text: [Unicode.Scalar], _ steps: inout Int)
        -> Set<Int>
    {
        steps -= starts.count + 1
        guard steps >= 0, !starts.isEmpty else { return [] }
        var found: Set<Int> = []
        switch part {
        case .character(let members):
            steps -= starts.count * (members.size / 8)
            guard steps >= 0 else { return [] }
            for start in starts where start < text.count && members.contains(text[start]) { found.insert(start + 1) }
        case .start:
            if starts.contains(0) { found = [0] }
        case .end:
            if starts.contains(text.count) { found = [text.count] }
        case .sequence(let parts):
            found = starts
            for next in parts {
                found = ends(of: next, from: found, in: text, &steps)
                if found.isEmpty { break }
            }
        case .alternatives(let parts):
            for next in parts { found.formUnion(ends(of: next, from: starts, in: text, &steps)) }
        case .repetition(let inner, let counts):
            found = ends(repeating: inner, counts, from: starts, in: text, &steps)
        case .lookahead(let inner, let isNegated):
            for start in starts where ends(of: inner, from: [start], in: text, &steps).isEmpty == isNegated {
                found.insert(start)
            }
        case .lookbehind(let inner, let isNegated):
            let reached: Set<Int> = ends(of: inner, from: Set(0...text.count), in: text, &steps)
            found = starts.filter { reached.contains($0) != isNegated }
        }
        steps -= found.count
        return found
    }

    private static func ends(
        repeating part: Part,
        _ counts: ClosedRange<Int>,
        from starts: Set<Int>,
        in text: [Unicode.Scalar],
        _ steps: inout Int
    ) -> Set<Int> {
        var found: Set<Int> = counts.lowerBound == 0 ? starts : []
        var frontier: Set<Int> = starts
        var count: Int = 0
        while !frontier.isEmpty, count < counts.upperBound {
            frontier = ends(of: part, from: frontier, in: text, &steps)
            count += 1
            // A position that fewer repetitions have reached leads to nothing new.
            if count >= counts.lowerBound { frontier = frontier.filter { found.insert($0).inserted } }
        }
        return found
    }
}

/// The characters that one place of a pattern accepts.
struct CharacterClass: Sendable {
    var ranges: [ClosedRange<UInt32>] = []
    var categories: [Unicode.GeneralCategory] = []
    var isNegated: Bool = false
    /// Only that of ASCII letters, as in Java.
    var ignoresCase: Bool = false

    var size: Int { ranges.count + categories.count }

    func contains(_ scalar: Unicode.Scalar) -> Bool {
        let code: UInt32 = scalar.value
        let hasOtherCase: Bool = ignoresCase && code | 0x20 >= 0x61 && code | 0x20 <= 0x7A
        let other: UInt32 = hasOtherCase ? code ^ 0x20 : code
        if ranges.contains(where: { $0.contains(code) || $0.contains(other) }) { return !isNegated }
        return categories.contains(scalar.properties.generalCategory) != isNegated
    }
}
