/// Reads the regular expression of an `AllowedPattern`, which has Java's syntax.
struct PatternReader {
    enum Failure: Error {
        case malformed(String)
        case unsupported(String)
    }

    private static let maximumDepth: Int = 32
    private static let digits: [ClosedRange<UInt32>] = [0x30...0x39]
    private static let letters: [ClosedRange<UInt32>] = [0x41...0x5A, 0x61...0x7A]
    private static let word: [ClosedRange<UInt32>] = [0x30...0x39, 0x41...0x5A, 0x5F...0x5F, 0x61...0x7A]
    private static let spaces: [ClosedRange<UInt32>] = [0x09...0x0D, 0x20...0x20]
    private static let lineBreaks: [ClosedRange<UInt32>] = [0x0A...0x0A, 0x0D...0x0D]

    private var rest: ArraySlice<Unicode.Scalar>
    private var ignoresCase: Bool = false

    init(_ source: String) { rest = Array(source.unicodeScalars)[...] }

    mutating func pattern() throws(Failure) -> AllowedPattern.Part {
        let part: AllowedPattern.Part = try alternatives(depth: 0)
        guard rest.isEmpty else { throw .malformed("a ')' has no '('") }
        return part
    }

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.unicodeScalars) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    private mutating func alternatives(depth: Int) throws(Failure) -> AllowedPattern.Part {
        guard depth <= Self.maximumDepth else { throw .unsupported("groups \(depth) levels deep") }
        var choices: [AllowedPattern.Part] = []
        repeat {
            var parts: [AllowedPattern.Part] = []
            while let next = rest.first, next != "|", next != ")" {
                let atom: AllowedPattern.Part = try atom(depth: depth)
                parts.append(try repetition(of: atom))
            }
            choices.append(parts.count == 1 ? parts[0] : .sequence(parts))
        } while take("|")
        return choices.count == 1 ? choices[0] : .alternatives(choices)
    }

    private mutating func atom(depth: Int) throws(Failure) -> AllowedPattern.Part {
        let next: Unicode.Scalar = rest.removeFirst()
        var members: CharacterClass
        switch next {
        case "^": return .start
        case "$": return .end
        case "(": return try group(depth: depth + 1)
        case "*", "+", "?", "{": throw .malformed("'\(next)' has nothing to repeat")
        case ".": members = CharacterClass(ranges: Self.lineBreaks, isNegated: true)
        case "[": members = try bracket()
        case "\\":
            if take("A") { return .start }
            if take("z") || take("Z") { return .end }
            members = try escape()
        default: members = Self.single(next.value)
        }
        members.ignoresCase = ignoresCase
        return .character(members)
    }

    private mutating func group(depth: Int) throws(Failure) -> AllowedPattern.Part {
        if take("?i)") {
            ignoresCase = true
            return .sequence([])
        }
        let kind: String? = ["?:", "?=", "?!", "?<=", "?<!", "?i:"].first { take($0) }
        if kind == nil, rest.first == "?" { throw .unsupported("this kind of '(?'") }
        let outer: Bool = ignoresCase
        ignoresCase = outer || kind == "?i:"
        let inner: AllowedPattern.Part = try alternatives(depth: depth)
        ignoresCase = outer
        guard take(")") else { throw .malformed("a '(' has no ')'") }
        switch kind {
        case "?=", "?!": return .lookahead(inner, isNegated: kind == "?!")
        case "?<=", "?<!": return .lookbehind(inner, isNegated: kind == "?<!")
        default: return inner
        }
    }

    private mutating func repetition(of part: AllowedPattern.Part) throws(Failure) -> AllowedPattern.Part {
        let counts: ClosedRange<Int>
        if take("*") {
            counts = 0...Int.max
        } else if take("+") {
            counts = 1...Int.max
        } else if take("?") {
            counts = 0...1
        } else if take("{") {
            guard let least = count() else { throw .malformed("a '{' needs a count") }
            let most: Int = take(",") ? count() ?? Int.max : least
            guard take("}"), least <= most else { throw .malformed("a count in '{}' is invalid") }
            counts = least...most
        } else {
            return part
        }
        if take("+") { throw .unsupported("a possessive quantifier") }
        // A reluctant quantifier matches the same whole texts.
        _ = take("?")
        return .repetition(part, counts)
    }

    private mutating func count() -> Int? {
        let digits: ArraySlice<Unicode.Scalar> = rest.prefix(9).prefix { $0.value >= 0x30 && $0.value <= 0x39 }
        rest = rest.dropFirst(digits.count)
        return Int(String(String.UnicodeScalarView(digits)))
    }

    private mutating func bracket() throws(Failure) -> CharacterClass {
        var members: CharacterClass = CharacterClass(isNegated: take("^"))
        repeat {
            if rest.first == "[" || take("&&") { throw .unsupported("'[' or '&&' in a character class") }
            var next: CharacterClass = try bracketMember()
            if let low = Self.code(of: next), rest.first == "-", rest.dropFirst().first != "]" {
                rest.removeFirst()
                guard let high = Self.code(of: try bracketMember()), low <= high else {
                    throw .malformed("a range of characters is invalid")
                }
                next.ranges = [low...high]
            }
            members.ranges += next.ranges
            members.categories += next.categories
        } while !take("]")
        return members
    }

    private mutating func bracketMember() throws(Failure) -> CharacterClass {
        guard let next = rest.popFirst() else { throw .malformed("a '[' has no ']'") }
        return next == "\\" ? try escape() : Self.single(next.value)
    }

    /// The result is never negated, so that a bracket can add it to its other members.
    private mutating func escape() throws(Failure) -> CharacterClass {
        guard let next = rest.popFirst() else { throw .malformed("it ends with a backslash") }
        switch next {
        case "d": return CharacterClass(ranges: Self.digits)
        case "w": return CharacterClass(ranges: Self.word)
        case "s": return CharacterClass(ranges: Self.spaces)
        case "D": return Self.complement(of: Self.digits)
        case "W": return Self.complement(of: Self.word)
        case "S": return Self.complement(of: Self.spaces)
        case "t": return Self.single(0x09)
        case "n": return Self.single(0x0A)
        case "f": return Self.single(0x0C)
        case "r": return Self.single(0x0D)
        case "p": return try property()
        case "x", "u":
            let length: Int = next == "x" ? 2 : 4
            let digits: String = String(String.UnicodeScalarView(rest.prefix(length)))
            guard let code = UInt32(digits, radix: 16) else { throw .unsupported("this form of '\\\(next)'") }
            rest = rest.dropFirst(length)
            return Self.single(code)
        case "a"..."z", "A"..."Z", "0"..."9": throw .unsupported("'\\\(next)'")
        default: return Self.single(next.value)
        }
    }

    private mutating func property() throws(Failure) -> CharacterClass {
        if take("{Alpha}") { return CharacterClass(ranges: Self.letters) }
        if take("{Digit}") { return CharacterClass(ranges: Self.digits) }
        if take("{Alnum}") { return CharacterClass(ranges: Self.digits + Self.letters) }
        if take("{ASCII}") { return CharacterClass(ranges: [0...0x7F]) }
        if take("{N}") { return CharacterClass(categories: [.decimalNumber, .letterNumber, .otherNumber]) }
        if take("{Z}") { return CharacterClass(categories: [.spaceSeparator, .lineSeparator, .paragraphSeparator]) }
        guard take("{L}") else { throw .unsupported("this form of '\\p'") }
        return CharacterClass(
            categories: [.uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter]
        )
    }

    private static func single(_ code: UInt32) -> CharacterClass { CharacterClass(ranges: [code...code]) }

    /// The character of a class that has only one.
    private static func code(of members: CharacterClass) -> UInt32? {
        guard members.size == 1, let range = members.ranges.first, range.count == 1 else { return nil }
        return range.lowerBound
    }

    /// The ranges ascend, and have gaps before and between them.
    private static func complement(of ranges: [ClosedRange<UInt32>]) -> CharacterClass {
        var gaps: [ClosedRange<UInt32>] = []
        var start: UInt32 = 0
        for range in ranges {
            gaps.append(start...(range.lowerBound - 1))
            start = range.upperBound + 1
        }
        return CharacterClass(ranges: gaps + [start...0x10_FFFF])
    }
}
