/// Numbers as text, in the forms of JSON and JavaScript.
enum NumberText {
    /// A number that is not negative, as `0.digits` times ten to the power of `point`. Zero has no digits.
    struct Decimal {
        /// Values from 0 to 9, without zeros at either end.
        var digits: [UInt8] = []
        var point: Int = 0

        /// The shortest digits that identify the magnitude of a finite number.
        init(_ number: Double) {
            precondition(number.isFinite, "only a finite number has digits")
            let parts: [Substring.UTF8View] = number.magnitude.description[...].utf8.split(separator: UInt8(ascii: "e"))
            var isFraction: Bool = false
            for byte in parts[0] {
                if byte == UInt8(ascii: ".") {
                    isFraction = true
                } else if byte != UInt8(ascii: "0") || !digits.isEmpty {
                    digits.append(byte - UInt8(ascii: "0"))
                    if !isFraction { point += 1 }
                } else if isFraction {
                    point -= 1
                }
            }
            if parts.count > 1 { point += Int(Substring(parts[1])) ?? 0 }
            trim()
        }

        /// Keeps this many digits. A tie goes to the even digit, or else up.
        mutating func round(toDigits count: Int, tiesToEven: Bool = true) {
            guard count < digits.count else { return }
            let isTie: Bool = count == digits.count - 1 && digits[count] == 5
            let isEven: Bool = count <= 0 || digits[count - 1] % 2 == 0
            let goesUp: Bool = count >= 0 && digits[count] >= 5 && !(isTie && tiesToEven && isEven)
            digits.removeLast(digits.count - max(0, count))
            if goesUp {
                while digits.last == 9 { digits.removeLast() }
                if digits.isEmpty { point += 1 }
                digits.append((digits.popLast() ?? 0) + 1)
            }
            trim()
        }

        private mutating func trim() {
            while digits.last == 0 { digits.removeLast() }
            if digits.isEmpty { point = 0 }
        }

        /// The digit at an index, which may be outside of the significant ones.
        subscript(index: Int) -> UInt8 { digits.indices.contains(index) ? digits[index] : 0 }

        var text: String {
            func run(_ range: Range<Int>) -> String { String(decoding: range.map { self[$0] + 0x30 }, as: UTF8.self) }
            if digits.isEmpty { return "0" }
            if point > 21 || point < -5 {
                let fraction: String = digits.count > 1 ? "." + run(1..<digits.count) : ""
                return run(0..<1) + fraction + (point > 0 ? "e+" : "e") + String(point - 1)
            }
            let whole: String = point > 0 ? run(0..<point) : "0"
            return point >= digits.count ? whole : whole + "." + run(point..<digits.count)
        }
    }

    /// Parses digits with an optional sign, fraction and exponent. A number that is too large is infinite.
    static func parse(_ text: Text) -> Double? {
        var offset: Int = text.peek(0) == UInt8(ascii: "-") ? 1 : 0
        var (mantissa, scale, count): (Double, Double, Int) = (0, 1, 0)
        func digits(scaling factor: Double) -> Bool {
            let first: Int = offset
            while text.peek(offset) &- 0x30 < 10 {
                mantissa = mantissa * 10 + Double(text[offset] - 0x30)
                scale *= factor
                offset += 1
            }
            count += offset - first
            return offset > first
        }
        guard digits(scaling: 1) else { return nil }
        if text.peek(offset) == UInt8(ascii: ".") {
            offset += 1
            guard digits(scaling: 10) else { return nil }
        }
        // Both numbers are exact, so their quotient is rounded correctly.
        if offset == text.count, count <= 15 { return (text[0] == UInt8(ascii: "-") ? -mantissa : mantissa) / scale }
        if text.peek(offset) | 0x20 == UInt8(ascii: "e") {
            offset += text.peek(offset + 1) == UInt8(ascii: "+") || text.peek(offset + 1) == UInt8(ascii: "-") ? 2 : 1
            guard digits(scaling: 1) else { return nil }
        }
        return offset == text.count ? Double(text.string) : nil
    }

    /// Appends a finite number. With `isRounded`, one that is no integer gets at most 15 digits, as in `$string`.
    static func append(_ number: Double, isRounded: Bool, to bytes: inout Run<UInt8>, in heap: Heap) throws {
        if number < 0 { try bytes.append(UInt8(ascii: "-"), in: heap) }
        let magnitude: Double = number.magnitude
        if magnitude < 9e15, magnitude == magnitude.rounded(.towardZero) {
            return try bytes.append(String(Int(magnitude)), in: heap)
        }
        try heap.charge(4)
        if magnitude >= 1e-4, magnitude < 1e15 {
            let shortest: String = magnitude.description
            if !isRounded || shortest.utf8.count <= 16 { return try bytes.append(shortest, in: heap) }
        }
        try heap.charge(30)
        var decimal: Decimal = Decimal(magnitude)
        if isRounded, decimal.point < decimal.digits.count { decimal.round(toDigits: 15, tiesToEven: false) }
        try bytes.append(decimal.text, in: heap)
    }
}
