import EventModel
import SansIO

/// What a ``SelectorFilter`` asks of one value.
struct SelectorTest {
    private enum Demand {
        case existence
        case oneOf
        case noneOf
    }

    private let demand: Demand
    /// Compared with the value.
    private var value: ValueMatcher?
    /// Compared with the text of the value, whatever its type.
    private var text: Wildcard?
    /// The most comparisons of one byte of that text.
    private var passes: Int = 1

    /// Any value, including an object and an array, which satisfy no other test.
    static var exists: SelectorTest { SelectorTest(demand: .existence) }

    private init(demand: Demand) { self.demand = demand }

    init(_ matcher: ValueMatcher) {
        demand = .oneOf
        value = matcher
    }

    /// `=`, or with `isNegated` `!=`. `pieces` are the texts between the stars of the operand.
    init(equalTo pieces: [[UInt8]], or number: NumberValue?, isNegated: Bool) {
        demand = isNegated ? .noneOf : .oneOf
        value = number.map(ValueMatcher.number)
        text = Wildcard(text: Array(pieces.joined(separator: "*".utf8)), pieces: pieces)
        // Attempts to find a piece overlap only where its first byte occurs again.
        let overlaps: [Int] = pieces.dropFirst().dropLast().map { piece in piece.count { $0 == piece.first } }
        passes += overlaps.max() ?? 0
    }

    /// The result has no meaning if the budget is exhausted afterwards.
    func accepts(_ token: JSONToken, in bytes: [UInt8], work: WorkBudget) -> Bool {
        guard demand != .existence else { return true }
        guard let kind = Self.kind(of: token), work.spend(PatternCost.lookup + (1 + passes) * token.range.count) else {
            return false
        }
        let content: [UInt8] = kind == .string ? JSONStrings.utf8(bytes, token) : Array(bytes[token.range])
        var entry: FlatEvent.Entry = FlatEvent.Entry(kind: kind, start: 0, end: Int32(content.count), scope: 0)
        if kind == .number { entry.number = NumberValue.comparable(content, 0, content.count) ?? .nan }
        var isAccepted: Bool = false
        if let value { isAccepted = value.accepts(entry, content.span) }
        if !isAccepted, let text { isAccepted = text.matches(content.span, 0, content.count) }
        return isAccepted == (demand == .oneOf)
    }

    /// Nil for an object or an array.
    private static func kind(of token: JSONToken) -> FlatEvent.Kind? {
        switch token.kind {
        case .string: .string
        case .number: .number
        case .true: .true
        case .false: .false
        case .null: .null
        case .key, .objectStart, .objectEnd, .arrayStart, .arrayEnd, .end: nil
        }
    }
}
