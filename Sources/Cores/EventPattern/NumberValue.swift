/// A JSON number for matching (spec: patterns §2.6).
public enum NumberValue: Hashable, Sendable {
    /// A number whose exact decimal value is the shortest one that is read as the same double. Compared by value.
    case comparable(Double)
    /// Any other number, in the one spelling that all numbers of its value have.
    case opaque([UInt8])

    /// Reads a lexeme of JSON's number grammar.
    public init(lexeme: [UInt8]) {
        if let value = Self.comparable(lexeme, 0, lexeme.count) {
            self = .comparable(value)
        } else {
            self = .opaque(ExactDecimal(lexeme, 0, lexeme.count)?.spelling ?? lexeme)
        }
    }

    /// The value of the lexeme in `bytes[start..<end]` if it is comparable.
    static func comparable(_ bytes: [UInt8], _ start: Int, _ end: Int) -> Double? {
        if let small = smallInteger(bytes, start, end) { return small }
        guard let decimal = ExactDecimal(bytes, start, end) else { return nil }
        if decimal.digits.isEmpty { return 0 }
        // 17 digits distinguish all doubles, so a longer decimal is never the shortest one.
        guard decimal.digits.count <= 17, decimal.exponent > -400, decimal.exponent < 400 else { return nil }
        let lexeme = String(decoding: bytes[start..<end], as: UTF8.self)
        guard let value = Double(lexeme), value.isFinite else { return nil }
        let printed = Array(value.description.utf8)
        return ExactDecimal(printed, 0, printed.count) == decimal ? value : nil
    }

    /// Integers of at most 15 digits. Each is the shortest decimal for its double.
    private static func smallInteger(_ bytes: [UInt8], _ start: Int, _ end: Int) -> Double? {
        let isNegative = start < end && bytes[start] == UInt8(ascii: "-")
        let first = isNegative ? start + 1 : start
        guard first < end, end - first <= 15 else { return nil }
        var value = 0
        for index in first..<end {
            let digit = bytes[index] &- 0x30
            guard digit < 10 else { return nil }
            value = value * 10 + Int(digit)
        }
        return Double(isNegative ? -value : value)
    }
}

/// A number that is not comparable, as the nearest double and the side of that double's shortest decimal on which it lies.
///
/// The bounds of ranges are such decimals, so this decides every comparison with them exactly.
struct LongNumber {
    private let nearest: Double
    private let isAbove: Bool
    let spelling: [UInt8]

    /// Nil for a text that is no number.
    init?(_ lexeme: [UInt8]) {
        guard let exact = ExactDecimal(lexeme, 0, lexeme.count),
            let value = Double(String(decoding: lexeme, as: UTF8.self))
        else { return nil }
        let printed: [UInt8] = Array(value.description.utf8)
        nearest = value
        isAbove = ExactDecimal(printed, 0, printed.count).map { exact.isNegative != exact.isLarger(than: $0) } ?? false
        spelling = exact.spelling
    }

    /// Whether it is between two bounds. It equals neither.
    func isBetween(_ lower: Double, _ upper: Double) -> Bool {
        let isAboveLower: Bool = lower == -.infinity || nearest > lower || (nearest == lower && isAbove)
        return isAboveLower && (upper == .infinity || nearest < upper || (nearest == upper && !isAbove))
    }
}

/// A decimal number by its significant digits and the power of ten of the last one.
private struct ExactDecimal: Equatable {
    var isNegative = false
    /// Without leading and trailing zeros; empty for zero.
    var digits: [UInt8] = []
    var exponent = 0

    /// A plain decimal, unless that would need more than 20 further zeros.
    var spelling: [UInt8] {
        let sign: [UInt8] = isNegative ? [UInt8(ascii: "-")] : []
        let whole: Int = digits.count + exponent
        if (0...20).contains(exponent) { return sign + digits + repeatElement(0x30, count: exponent) }
        guard exponent < 0, whole >= -20 else { return sign + digits + "e\(exponent)".utf8 }
        let padded: [UInt8] = Array(repeating: 0x30, count: max(0, 1 - whole)) + digits
        return sign + padded.dropLast(-exponent) + [UInt8(ascii: ".")] + padded.suffix(-exponent)
    }

    /// Compares magnitudes.
    func isLarger(than other: ExactDecimal) -> Bool {
        guard !digits.isEmpty, !other.digits.isEmpty else { return !digits.isEmpty }
        let (whole, otherWhole): (Int, Int) = (digits.count + exponent, other.digits.count + other.exponent)
        return whole == otherWhole ? other.digits.lexicographicallyPrecedes(digits) : whole > otherWhole
    }

    /// Reads a decimal with an optional fraction and exponent. Nil for any other text, e.g. `inf`.
    init?(_ bytes: [UInt8], _ start: Int, _ end: Int) {
        var position = start
        if position < end, bytes[position] == UInt8(ascii: "-") {
            isNegative = true
            position += 1
        }
        var seenPoint = false
        var zeros = 0
        while position < end {
            let byte = bytes[position]
            if byte == UInt8(ascii: "."), !seenPoint {
                seenPoint = true
            } else if byte &- 0x30 < 10 {
                if seenPoint { exponent -= 1 }
                if byte == 0x30 {
                    if !digits.isEmpty { zeros += 1 }
                } else {
                    for _ in 0..<zeros { digits.append(0x30) }
                    zeros = 0
                    digits.append(byte)
                }
            } else {
                break
            }
            position += 1
        }
        exponent += zeros
        if position < end {
            guard bytes[position] | 0x20 == UInt8(ascii: "e") else { return nil }
            exponent += Self.power(bytes, position + 1, end)
        }
        if digits.isEmpty {
            exponent = 0
            isNegative = false
        }
    }

    /// The power of ten after an `e`, limited to a value that no valid number exceeds.
    private static func power(_ bytes: [UInt8], _ start: Int, _ end: Int) -> Int {
        var position = start
        var isNegative = false
        if position < end, bytes[position] == UInt8(ascii: "-") || bytes[position] == UInt8(ascii: "+") {
            isNegative = bytes[position] == UInt8(ascii: "-")
            position += 1
        }
        var value = 0
        while position < end {
            value = min(value * 10 + Int(bytes[position] &- 0x30), 1 << 40)
            position += 1
        }
        return isNegative ? -value : value
    }
}
