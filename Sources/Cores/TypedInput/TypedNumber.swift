/// A whole number as people type it, in a command or in the configuration.
package enum TypedNumber: Equatable, Sendable {
    case number(Int)
    /// It has another spelling than a number must have. The text completes "write it".
    case misspelt(String)
    case tooLarge
    case unreadable

    /// Where the number stands.
    package enum Place: Sendable {
        case command
        /// Other readers of YAML take a leading zero for an octal number, so that is refused.
        case yaml
    }

    /// No number is longer, however many separators it has.
    private static let maximumBytes: Int = 256

    /// Reads decimal digits, or those behind `0x`, `0o` or `0b`. They may have a sign, underscores, and white space around them.
    package init(_ typed: String, in place: Place) {
        var text: ArraySlice<UInt8> = Array(typed.utf8.prefix(Self.maximumBytes + 1)).drop { $0 <= 0x20 }
        guard text.endIndex <= Self.maximumBytes else {
            self = text.allSatisfy(Self.isDigit) ? .tooLarge : .unreadable
            return
        }
        while let last = text.last, last <= 0x20 { text = text.dropLast() }
        let sign: String = text.first == UInt8(ascii: "-") ? "-" : ""
        if text.first.map("+-".utf8.contains) == true { text = text.dropFirst() }
        guard text.first.map(Self.isDigit) == true else {
            self = .unreadable
            return
        }
        self = Self.read(text.filter { $0 != UInt8(ascii: "_") }, sign: sign, in: place)
    }

    /// Nil unless it is a number.
    package var value: Int? {
        if case .number(let number) = self { number } else { nil }
    }

    /// Reads an option of a command.
    package static func parse(_ text: String) throws(InputFailure) -> Int {
        switch TypedNumber(text, in: .command) {
        case .number(let number): return number
        case .misspelt(let advice): throw InputFailure(description: "write it \(advice)")
        case .tooLarge: throw InputFailure(description: "the number is too large")
        case .unreadable: throw InputFailure(description: "it must be a whole number, without a unit")
        }
    }

    private static func read(_ text: [UInt8], sign: String, in place: Place) -> TypedNumber {
        if text.allSatisfy(isDigit) {
            guard let number = Int(sign + string(text[...])) else { return .tooLarge }
            guard place == .yaml, text.count > 1, text[0] == UInt8(ascii: "0") else { return .number(number) }
            return .misspelt("without the zero at its beginning: \(number)")
        }
        let radix: Int? = text.starts(with: "0x".utf8) ? 16 : text.starts(with: "0o".utf8) ? 8 : nil
        if let radix = radix ?? (text.starts(with: "0b".utf8) ? 2 : nil) {
            guard text.dropFirst(2).first.map("+-".utf8.contains) == false else { return .unreadable }
            return Int(sign + string(text.dropFirst(2)), radix: radix).map(Self.number) ?? .unreadable
        }
        if let number = sexagesimal(text) {
            return .misspelt("without a colon, as one number such as \(sign)\(number)")
        }
        let groups: [ArraySlice<UInt8>] = text.split(omittingEmptySubsequences: false) { ",' ".utf8.contains($0) }
        guard groups.dropFirst().allSatisfy({ $0.count == 3 }), groups.joined().allSatisfy(isDigit) else {
            return .unreadable
        }
        return .misspelt("without separators: \(sign)\(string(Array(groups.joined())[...]))")
    }

    /// What YAML 1.1 reads in a text such as `1:30`; nil for other texts, and on overflow.
    private static func sexagesimal(_ text: [UInt8]) -> Int? {
        var number: Int = 0
        for part in text.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false) {
            guard number < 1 << 50, part.allSatisfy(isDigit), let digit = UInt32(string(part)) else { return nil }
            number = number * 60 + Int(digit)
        }
        return number
    }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }

    private static func string(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
}
