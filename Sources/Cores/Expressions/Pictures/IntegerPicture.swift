typealias Scalars = [Unicode.Scalar]

extension String {
    init(scalars: some Sequence<Unicode.Scalar>) { self.init(String.UnicodeScalarView(scalars)) }
}

/// How an integer is written: `#,##0`, `w`, `I`, `a`, with `;o` for an ordinal (XPath Functions 3.1, 4.6).
struct IntegerPicture {
    enum Style {
        case digits
        case letters
        case roman
        case words
    }

    enum LetterCase {
        case lower
        case upper
        case title

        func apply(to text: String) -> String {
            guard self == .title else { return self == .upper ? text.uppercased() : text.lowercased() }
            let words: [String] = text.split(separator: " ").map { word in
                word == "and"
                    ? "and"
                    : word.split(separator: "-").map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined(
                        separator: "-"
                    )
            }
            return words.joined(separator: " ")
        }
    }

    private static let numerals: [(value: Int, text: String)] = [
        (1000, "m"), (900, "cm"), (500, "d"), (400, "cd"), (100, "c"), (90, "xc"), (50, "l"), (40, "xl"), (10, "x"),
        (9, "ix"), (5, "v"), (4, "iv"), (1, "i"),
    ]

    private(set) var style: Style = .digits
    private var letterCase: LetterCase = .lower
    var isOrdinal: Bool = false
    var mandatoryDigits: Int = 0
    private(set) var optionalDigits: Int = 0
    private var zero: UInt32 = 0x30
    /// The separators, by the number of digits on their right.
    private(set) var separators: [Int: Unicode.Scalar] = [:]
    /// The size of the groups, if the separators repeat.
    private var interval: Int?

    init(_ picture: Scalars) throws {
        let end: Int = picture.lastIndex(of: ";") ?? picture.count
        isOrdinal = picture.dropFirst(end + 1).first == "o"
        switch String(scalars: picture[..<end]) {
        case "a": style = .letters
        case "A": (style, letterCase) = (.letters, .upper)
        case "i": style = .roman
        case "I": (style, letterCase) = (.roman, .upper)
        case "w": style = .words
        case "W": (style, letterCase) = (.words, .upper)
        case "Ww": (style, letterCase) = (.words, .title)
        default: try readDigits(picture[..<end])
        }
    }

    private mutating func readDigits(_ picture: ArraySlice<Unicode.Scalar>) throws {
        for scalar in picture.reversed() {
            if scalar.properties.generalCategory == .decimalNumber, let value = scalar.properties.numericValue {
                guard mandatoryDigits == 0 || zero == scalar.value - UInt32(value) else {
                    throw ExpressionError("D3131", "The digits of a picture must be of one script")
                }
                (zero, mandatoryDigits) = (scalar.value - UInt32(value), mandatoryDigits + 1)
            } else if scalar == "#" {
                optionalDigits += 1
            } else {
                separators[mandatoryDigits + optionalDigits] = scalar
            }
        }
        guard mandatoryDigits > 0 else {
            throw ExpressionError("D3130", "The picture is no known way to write an integer")
        }
        if let first = separators.keys.min(), first > 0,
            (1...separators.count).allSatisfy({ separators[$0 * first] == separators[first] })
        {
            interval = first
        }
    }

    /// - Precondition: the number is a finite integer.
    func format(_ number: Double) throws -> String {
        let sign: String = number < 0 ? "-" : ""
        var (rest, text): (Int, String) = (number.magnitude.clampedInteger, "")
        switch style {
        case .digits: return sign + digits(of: number)
        case .words: text = NumberWords.words(for: number.magnitude, isOrdinal: isOrdinal)
        case .letters:
            while rest > 0 {
                text = String(Unicode.Scalar(UInt8(0x61 + (rest - 1) % 26))) + text
                rest = (rest - 1) / 26
            }
        case .roman:
            guard rest < 100_000 else { throw ExpressionError("D1001", "The number is too large for Roman numerals") }
            for numeral in Self.numerals {
                text += String(repeating: numeral.text, count: rest / numeral.value)
                rest %= numeral.value
            }
        }
        return sign + letterCase.apply(to: text)
    }

    private func digits(of number: Double) -> String {
        let decimal: NumberText.Decimal = NumberText.Decimal(number)
        var scalars: Scalars = []
        for place in (0..<max(decimal.point, mandatoryDigits, 1)).reversed() {
            scalars.append(Unicode.Scalar(zero + UInt32(decimal[decimal.point - 1 - place])) ?? "0")
            let key: Int = interval.map { place > 0 && place % $0 == 0 ? $0 : -1 } ?? place
            if let separator = separators[key] { scalars.append(separator) }
        }
        guard isOrdinal else { return String(scalars: scalars) }
        let last: Int = decimal[decimal.point - 2] == 1 ? 0 : Int(decimal[decimal.point - 1])
        return String(scalars: scalars) + ["th", "st", "nd", "rd", "th"][min(last, 4)]
    }

    /// Reads a number from the front of a text, and removes it.
    func parse(_ text: inout ArraySlice<Unicode.Scalar>, mostDigits: Int = .max, allowsSign: Bool = false) -> Double? {
        if allowsSign, text.first == "-" {
            text.removeFirst()
            return parse(&text, mostDigits: mostDigits).map { -$0 }
        }
        var number: Double = 0
        switch style {
        case .digits: return parseDigits(&text, atMost: mostDigits)
        case .words: return NumberWords.parse(&text)
        case .letters:
            while let index = text.first.map({ $0.value &- (letterCase == .upper ? 0x41 : 0x61) }), index < 26 {
                number = number * 26 + Double(index + 1)
                text.removeFirst()
            }
            return number > 0 ? number : nil
        case .roman:
            for numeral in Self.numerals {
                while text.skip(numeral.text) { number += Double(numeral.value) }
            }
            return number
        }
    }

    private func parseDigits(_ text: inout ArraySlice<Unicode.Scalar>, atMost limit: Int) -> Double? {
        func digit(_ scalar: Unicode.Scalar?) -> UInt8? {
            scalar.flatMap { $0.value &- zero < 10 ? UInt8($0.value - zero) : nil }
        }
        let marks: Set<Unicode.Scalar> = Set(separators.values)
        var digits: [UInt8] = []
        while digits.count < limit, let next = text.first {
            if let value = digit(next) {
                digits.append(0x30 + value)
            } else if digits.isEmpty || !marks.contains(next) || digit(text.dropFirst().first) == nil {
                break
            }
            text.removeFirst()
        }
        if isOrdinal, !["st", "nd", "rd", "th"].contains(where: { text.skip($0) }) { return nil }
        return Double(String(decoding: digits, as: UTF8.self))
    }
}

extension ArraySlice<Unicode.Scalar> {
    /// Removes a prefix, if it is there in any case of its ASCII letters.
    mutating func skip(_ prefix: String) -> Bool {
        func folded(_ scalar: Unicode.Scalar) -> UInt32 {
            scalar.value &- 0x41 < 26 ? scalar.value | 0x20 : scalar.value
        }
        guard starts(with: prefix.unicodeScalars, by: { folded($0) == folded($1) }) else { return false }
        removeFirst(prefix.unicodeScalars.count)
        return true
    }
}

/// Integers in English words.
enum NumberWords {
    private static let small: [String] = [
        "zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve",
        "thirteen", "fourteen", "fifteen", "sixteen", "seventeen", "eighteen", "nineteen",
    ]
    private static let tens: [String] = ["twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety"]
    private static let scales: [(value: Double, word: String)] = [
        (1e12, "trillion"), (1e9, "billion"), (1e6, "million"), (1e3, "thousand"), (100, "hundred"),
    ]
    private static let irregularOrdinals: [String: String] = [
        "one": "first", "two": "second", "three": "third", "five": "fifth", "eight": "eighth", "nine": "ninth",
        "twelve": "twelfth",
    ]
    private static let values: [String: Double] = {
        var all: [(Double, String)] = scales
        all += small.enumerated().map { (Double($0), $1) }
        all += tens.enumerated().map { (Double($0 * 10 + 20), $1) }
        return Dictionary(uniqueKeysWithValues: all.flatMap { [($1, $0), (ordinal(of: $1), $0)] })
    }()

    private static func ordinal(of word: String) -> String {
        irregularOrdinals[word] ?? (word.hasSuffix("y") ? word.dropLast() + "ieth" : word + "th")
    }

    static func words(for number: Double, isOrdinal: Bool) -> String {
        func last(_ word: String) -> String { isOrdinal ? ordinal(of: word) : word }
        guard let scale = scales.first(where: { number >= $0.value }) else {
            let whole: Int = Int(number)
            if whole < 20 { return last(small[whole]) }
            return whole % 10 == 0 ? last(tens[whole / 10 - 2]) : tens[whole / 10 - 2] + "-" + last(small[whole % 10])
        }
        let count: Double = (number / scale.value).rounded(.down)
        // Digits beyond the precision of the number count as zeros.
        let rest: Double = number < 9e15 ? number - count * scale.value : 0
        let head: String = words(for: count, isOrdinal: false) + " "
        guard rest > 0 else { return head + last(scale.word) }
        return head + scale.word + (rest < 100 ? " and " : ", ") + words(for: rest, isOrdinal: isOrdinal)
    }

    /// Reads number words from the front of a text, and removes them.
    static func parse(_ text: inout ArraySlice<Unicode.Scalar>) -> Double? {
        var (parts, rest): ([Double], ArraySlice<Unicode.Scalar>) = ([], text)
        while true {
            let word: ArraySlice<Unicode.Scalar> = rest.prefix { ($0.value | 0x20) &- 0x61 < 26 }
            guard let value = values[String(scalars: word).lowercased()] else { break }
            if value < 100 {
                parts.append(value)
            } else {
                // A scale multiplies the smaller parts before it.
                var factor: Double = 0
                while let last = parts.last, last < value || factor == 0 { factor += parts.removeLast() }
                parts.append(max(factor, 1) * value)
            }
            rest.removeFirst(word.count)
            text = rest
            guard [" and ", ", ", " ", "-"].contains(where: { rest.skip($0) }) else { break }
        }
        return parts.isEmpty ? nil : parts.reduce(0, +)
    }
}
