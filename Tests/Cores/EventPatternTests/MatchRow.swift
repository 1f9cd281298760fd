import EventPattern
import SansIO
import Testing

/// One verified case: a pattern, an event and whether they match (spec: patterns §2.20).
struct MatchRow: Sendable, CustomTestStringConvertible {
    var number: Int
    var pattern: String
    var event: String
    var matches: Bool

    init(_ number: Int, _ pattern: String, _ event: String, _ matches: Bool) {
        self.number = number
        self.pattern = pattern
        self.event = event
        self.matches = matches != Self.deliberateDifferences.contains(number)
    }

    /// Busbar compares long numbers by value, and keeps the families of addresses apart.
    private static let deliberateDifferences: Set = [17, 42, 106, 109, 110, 121, 125]

    /// Some rows name a field twice, which only a stored pattern may.
    func parsed() throws -> Pattern { try Pattern.parse(pattern, mode: .stored, work: .unlimited) }

    var testDescription: String { "row \(number)" }

    static let all = [
        exactValues, addressLiterals, affixes, anythingBut, numeric, cidr, exists, wildcard, keys, arrays, or,
    ].flatMap { $0 }
}
