import SansIO

/// An event pattern, expanded to branches (spec: patterns §2).
///
/// The pattern matches an event if one of its branches matches. A branch matches if the event satisfies all of its
/// conditions. Branches share conditions, so both are in tables and referred to by index.
public struct Pattern: Hashable, Sendable {
    /// The accepted values of a field. One of the alternatives must match.
    public struct Condition: Hashable, Sendable {
        /// The field, as an index into ``Pattern/paths``.
        public let path: Int
        /// The alternatives in the pattern's order; never empty.
        public let alternatives: [ValueMatcher]
        /// Whether `{"exists": false}` is among the alternatives.
        public let acceptsAbsence: Bool

        init(path: Int, alternatives: [ValueMatcher]) {
            self.path = path
            self.alternatives = alternatives
            acceptsAbsence = alternatives.contains { $0.isAbsence }
        }
    }

    /// Conditions that must all hold.
    public struct Branch: Hashable, Sendable {
        /// Indexes into ``Pattern/conditions``, ordered by path: the order of evaluation (spec: patterns §2.4).
        public let conditions: [Int32]
    }

    /// The limits for the size of a pattern. The defaults are the service's limits.
    public struct Limits: Hashable, Sendable {
        /// Branches after expanding `$or` (spec: patterns §2.16).
        public var branches = 1_000
        /// Fields of one branch (spec: patterns §2.16).
        public var fieldsPerBranch = 256
        /// Wildcard complexity of any field (spec: patterns §2.15).
        public var wildcardComplexity = 10
        /// The nesting depth of objects and `$or` arrays.
        public var depth = 1_000

        /// The defaults.
        public init() {}
    }

    /// The distinct paths, keys joined with `.` as UTF-8 (unpaired surrogates as WTF-8), ordered by UTF-16 units.
    public let paths: [[UInt8]]
    /// The distinct conditions, one for each place in the pattern that names a field.
    public let conditions: [Condition]
    /// The branches in the order of expansion; never empty.
    public let branches: [Branch]

    /// Parses the text of a pattern. Text after its closing brace is ignored (spec: patterns §3.2).
    ///
    /// - Parameters:
    ///   - text: the pattern's JSON text as UTF-8.
    ///   - limits: the limits for the size of the pattern.
    /// - Returns: the pattern.
    /// - Throws: ``PatternError`` with the text of the service.
    public static func parse(_ text: [UInt8], limits: Limits = Limits()) throws(PatternError) -> Pattern {
        try parse(text, limits: limits, mode: .new, work: .unlimited)
    }

    /// Where the text of a pattern comes from.
    package enum Mode {
        case new
        /// It was accepted before, so the limit on wildcards, which takes most of the work, is not checked again. If it names a field twice,
        /// the last condition counts.
        case stored
    }

    /// Parses within a budget. Running out is an error too.
    package static func parse(_ text: String, mode: Mode, work: WorkBudget) throws(PatternError) -> Pattern {
        try parse(Array(text.utf8), limits: Limits(), mode: mode, work: work)
    }

    private static func parse(_ text: [UInt8], limits: Limits, mode: Mode, work: WorkBudget) throws(PatternError)
        -> Pattern
    {
        try work.require(PatternCost.textByte * text.count)
        guard String(validating: text, as: UTF8.self) != nil else {
            throw PatternError("The event pattern is not valid UTF-8")
        }
        var parser = PatternParser(text, limits: limits, work: work)
        let pattern = try parser.parse()
        guard mode == .new else { return pattern }
        if let path: Int32 = parser.graph.repeatedPath {
            let name: String = String(decoding: parser.paths.text(of: path).prefix(200), as: UTF8.self)
            throw PatternError(
                "The field \(name) is named twice, so one of its conditions would be ignored. Put alternatives into one list, "
                    + "and combine conditions with a numeric range or a wildcard"
            )
        }
        try WildcardComplexity.check(pattern, limit: limits.wildcardComplexity, work: work)
        return pattern
    }

    /// Parses the text of a pattern.
    ///
    /// - Parameters:
    ///   - text: the pattern's JSON text.
    ///   - limits: the limits for the size of the pattern.
    /// - Returns: the pattern.
    /// - Throws: ``PatternError`` with the text of the service.
    public static func parse(_ text: String, limits: Limits = Limits()) throws(PatternError) -> Pattern {
        try parse(Array(text.utf8), limits: limits)
    }

    /// The plain strings that the pattern requires at a path, for policy conditions (spec: control §8.7).
    ///
    /// There are only values if every branch has the field and all its alternatives are plain strings.
    ///
    /// - Parameter path: keys joined with `.`, e.g. `source`.
    /// - Returns: the distinct strings in the pattern's order.
    public func literalStrings(at path: String) -> [String] {
        guard let index = paths.firstIndex(where: { $0.elementsEqual(path.utf8) }) else { return [] }
        var values: [String] = []
        var seen: Set<[UInt8]> = []
        var visited: Set<Int32> = []
        for branch in branches {
            guard let number = branch.conditions.first(where: { conditions[Int($0)].path == index }) else { return [] }
            guard visited.insert(number).inserted else { continue }
            for alternative in conditions[Int(number)].alternatives {
                switch alternative {
                case .string(let value), .address(_, let value):
                    if seen.insert(value).inserted { values.append(String(decoding: value, as: UTF8.self)) }
                default:
                    return []
                }
            }
        }
        return values
    }
}
