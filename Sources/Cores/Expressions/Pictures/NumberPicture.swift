/// How `$formatNumber` writes a number, such as `#,##0.00;(#,##0.00)` (XPath Functions 3.1, 4.7).
struct NumberPicture {
    struct Symbols {
        let point: Unicode.Scalar
        let grouping: Unicode.Scalar
        let exponent: Unicode.Scalar
        let optionalDigit: Unicode.Scalar
        let separator: Unicode.Scalar
        let zero: Unicode.Scalar
        let minus: Scalars
        let percent: Scalars
        let perMille: Scalars

        /// - Parameter option: gives the text of an option, which is not empty.
        /// - Throws: what `option` throws.
        init(option: (StaticString) throws -> Scalars?) throws {
            point = try option("decimal-separator")?.first ?? "."
            grouping = try option("grouping-separator")?.first ?? ","
            exponent = try option("exponent-separator")?.first ?? "e"
            optionalDigit = try option("digit")?.first ?? "#"
            separator = try option("pattern-separator")?.first ?? ";"
            zero = try option("zero-digit")?.first ?? "0"
            minus = try option("minus-sign") ?? ["-"]
            percent = try option("percent") ?? ["%"]
            perMille = try option("per-mille") ?? ["‰"]
        }

        func isDigit(_ scalar: Unicode.Scalar) -> Bool { scalar.value &- zero.value < 10 }
        func isPlace(_ scalar: Unicode.Scalar) -> Bool { isDigit(scalar) || scalar == optionalDigit }
        func isActive(_ scalar: Unicode.Scalar) -> Bool { isPlace(scalar) || scalar == point || scalar == grouping }
        func digit(_ value: UInt8) -> Unicode.Scalar { Unicode.Scalar(zero.value + UInt32(value)) ?? zero }
    }

    /// The picture for one sign.
    private struct Part {
        typealias Slice = ArraySlice<Unicode.Scalar>

        let prefix: Slice
        let suffix: Slice
        let mantissa: Slice
        let integer: Slice
        let fraction: Slice
        let exponent: Slice?
        let percents: Int
        let perMilles: Int

        init(_ text: Slice, _ symbols: Symbols) {
            let first: Int = text.firstIndex(where: symbols.isActive) ?? text.startIndex
            let end: Int = text.lastIndex(where: symbols.isActive).map { $0 + 1 } ?? text.endIndex
            let mark: Int? = text[first..<end].firstIndex(of: symbols.exponent)
            (prefix, suffix, mantissa) = (text[..<first], text[end...], text[first..<(mark ?? end)])
            exponent = mark.map { text[($0 + 1)..<end] }
            integer = mantissa.prefix { $0 != symbols.point }
            fraction = mantissa.dropFirst(integer.count + 1)
            percents = text.indices.count { text[$0...].starts(with: symbols.percent) }
            perMilles = text.indices.count { text[$0...].starts(with: symbols.perMille) }
        }

        /// The last rule that the part breaks.
        func fault(_ symbols: Symbols) -> ExpressionError? {
            let mark: Unicode.Scalar = symbols.grouping
            let hasPoint: Bool = integer.count < mantissa.count
            let rules: [(isBroken: Bool, code: String, text: String)] = [
                (fraction.contains(symbols.point), "D3081", "more than one decimal separator"),
                (percents > 1, "D3082", "more than one percent sign"),
                (perMilles > 1, "D3083", "more than one per-mille sign"),
                (percents > 0 && perMilles > 0, "D3084", "both a percent and a per-mille sign"),
                (!mantissa.contains(where: symbols.isPlace), "D3085", "no digit"),
                (
                    !(mantissa + (exponent ?? [])).allSatisfy(symbols.isActive), "D3086",
                    "other characters among its digits"
                ),
                (
                    hasPoint && (integer.last == mark || fraction.first == mark), "D3087",
                    "a grouping separator beside the decimal separator"
                ),
                (!hasPoint && integer.last == mark, "D3088", "a grouping separator at its end"),
                (
                    zip(mantissa, mantissa.dropFirst()).contains { $0 == mark && $1 == mark }, "D3089",
                    "two grouping separators in a row"
                ),
                (
                    integer.drop { !symbols.isDigit($0) }.contains(symbols.optionalDigit), "D3090",
                    "an optional digit behind a mandatory one"
                ),
                (
                    fraction.drop { $0 != symbols.optionalDigit }.contains(where: symbols.isDigit), "D3091",
                    "a mandatory digit behind an optional one"
                ),
                (
                    exponent != nil && percents + perMilles > 0, "D3092",
                    "both an exponent and a percent or per-mille sign"
                ),
                (
                    exponent.map { $0.isEmpty || !$0.allSatisfy(symbols.isDigit) } ?? false, "D3093",
                    "an exponent that is not only digits"
                ),
            ]
            return rules.last(where: \.isBroken).map { ExpressionError($0.code, "The picture has " + $0.text) }
        }
    }

    private let symbols: Symbols
    private let parts: [Part]

    init(_ picture: Scalars, symbols: Symbols) throws {
        self.symbols = symbols
        parts = picture.split(separator: symbols.separator, omittingEmptySubsequences: false).map { Part($0, symbols) }
        guard parts.count <= 2 else { throw ExpressionError("D3080", "The picture has more than two parts") }
        for part in parts { if let fault = part.fault(symbols) { throw fault } }
    }

    /// - Precondition: the number is finite.
    func format(_ number: Double) -> String {
        let part: Part = parts[number < 0 ? parts.count - 1 : 0]
        let scale: Int = part.integer.count(where: symbols.isDigit)
        var leastWhole: Int = scale
        var (leastFraction, mostFraction): (Int, Int) = (
            part.fraction.count(where: symbols.isDigit), part.fraction.count(where: symbols.isPlace)
        )
        if leastWhole == 0, mostFraction == 0 {
            if part.exponent == nil { leastWhole = 1 } else { (leastFraction, mostFraction) = (1, 1) }
        }
        if part.exponent != nil, leastWhole == 0, part.integer.contains(symbols.optionalDigit) { leastWhole = 1 }
        if leastWhole == 0, leastFraction == 0 { leastFraction = 1 }

        var (decimal, exponent): (NumberText.Decimal, Int) = (NumberText.Decimal(number), 0)
        if number != 0 { decimal.point += part.percents * 2 + part.perMilles * 3 }
        if number != 0, part.exponent != nil {
            decimal.round(toDigits: scale + mostFraction)
            (exponent, decimal.point) = (decimal.point - scale, scale)
        }
        decimal.round(toDigits: decimal.point + mostFraction)

        var text: Scalars = (number < 0 && parts.count == 1 ? symbols.minus : []) + part.prefix
        let marks: Set<Int> = groups(in: part.integer.reversed())
        let interval: Int? = marks.min().flatMap { size in
            size > 0 && (1...marks.count).allSatisfy { marks.contains($0 * size) } ? size : nil
        }
        for place in (0..<max(decimal.point, leastWhole)).reversed() {
            text.append(symbols.digit(decimal[decimal.point - 1 - place]))
            if place > 0, interval.map({ place % $0 == 0 }) ?? marks.contains(place) { text.append(symbols.grouping) }
        }
        let fractionMarks: Set<Int> = groups(in: Array(part.fraction))
        for place in 0..<max(decimal.digits.count - decimal.point, leastFraction) {
            if place == 0 {
                text.append(symbols.point)
            } else if fractionMarks.contains(place) {
                text.append(symbols.grouping)
            }
            text.append(symbols.digit(decimal[decimal.point + place]))
        }
        if let picture = part.exponent {
            let digits: Scalars = String(abs(exponent)).utf8.map { symbols.digit($0 - 0x30) }
            text += [symbols.exponent] + (exponent < 0 ? symbols.minus : [])
            text += Array(repeating: symbols.zero, count: max(0, picture.count - digits.count)) + digits
        }
        return String(scalars: text + part.suffix)
    }

    /// The numbers of digits before each grouping separator.
    private func groups(in picture: Scalars) -> Set<Int> {
        var (marks, count): (Set<Int>, Int) = ([], 0)
        for scalar in picture { if scalar == symbols.grouping { marks.insert(count) } else { count += 1 } }
        return marks
    }
}
