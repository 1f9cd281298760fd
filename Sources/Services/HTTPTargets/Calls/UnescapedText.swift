import SansIO

/// A text without the escapes of URLs, JSON and HTML, and where each of its bytes comes from.
struct UnescapedText {
    private(set) var bytes: [UInt8] = []
    /// Where the original has each byte, and behind them the length of the original.
    private(set) var origins: [Int] = []

    init(_ text: [UInt8]) {
        bytes.reserveCapacity(text.count)
        origins.reserveCapacity(text.count + 1)
        var index = 0
        while index < text.count {
            let length = take(text[index...])
            origins += repeatElement(index, count: bytes.count - origins.count)
            index += length
        }
        origins.append(text.count)
    }

    /// Appends the first character of a text, and returns how many bytes the text has for it.
    private mutating func take(_ rest: ArraySlice<UInt8>) -> Int {
        let first = rest[rest.startIndex]
        let length: Int? =
            switch first {
            case UInt8(ascii: "%"): takePercent(rest)
            case UInt8(ascii: "\\"): takeBackslash(rest)
            case UInt8(ascii: "&"): takeReference(rest)
            default: nil
            }
        if let length { return length }
        bytes.append(first)
        return 1
    }

    /// Takes `%2F`; nil if there is no escape.
    private mutating func takePercent(_ rest: ArraySlice<UInt8>) -> Int? {
        guard let number = Self.number(rest.dropFirst(), digits: 2) else { return nil }
        bytes.append(UInt8(truncatingIfNeeded: number))
        return 3
    }

    /// Takes `\/` or `\u002f`.
    private mutating func takeBackslash(_ rest: ArraySlice<UInt8>) -> Int? {
        guard let kind = rest.dropFirst().first else { return nil }
        if "\"\\/".utf8.contains(kind) {
            bytes.append(kind)
            return 2
        }
        guard kind == UInt8(ascii: "u"), let number = Self.number(rest.dropFirst(2), digits: 4),
            let character = Unicode.Scalar(number)
        else { return nil }
        bytes += String(character).utf8
        return 6
    }

    /// Takes `&amp;`, `&#47;` or `&#x2f;`.
    private mutating func takeReference(_ rest: ArraySlice<UInt8>) -> Int? {
        guard let end = rest.prefix(10).firstIndex(of: UInt8(ascii: ";")) else { return nil }
        let name = String(decoding: rest[..<end].dropFirst(), as: UTF8.self)
        let number: UInt32? =
            switch name {
            case "amp": 0x26
            case "lt": 0x3C
            case "gt": 0x3E
            case "quot": 0x22
            case "apos": 0x27
            case _ where name.hasPrefix("#x") || name.hasPrefix("#X"): UInt32(name.dropFirst(2), radix: 16)
            case _ where name.hasPrefix("#"): UInt32(name.dropFirst())
            default: nil
            }
        guard let number, let character = Unicode.Scalar(number) else { return nil }
        bytes += String(character).utf8
        return end + 1 - rest.startIndex
    }

    private static func number(_ rest: ArraySlice<UInt8>, digits: Int) -> UInt32? {
        guard rest.count >= digits else { return nil }
        var number: UInt32 = 0
        for digit in rest.prefix(digits) {
            guard let value = Hexadecimal.value(digit) else { return nil }
            number = number << 4 | UInt32(value)
        }
        return number
    }
}
