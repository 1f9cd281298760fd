/// The characters that a message of a queue may have: those of XML 1.0, in UTF-8 (spec: control §13.3).
package enum MessageCharacters {
    /// The reason with which SendMessage refuses others.
    package static let refusal: String =
        "Invalid characters found. Valid unicode characters are #x9, #xA, #xD, #x20 to #xD7FF, "
        + "#xE000 to #xFFFD, #x10000 to #x10FFFF"

    package static func areValid(in bytes: ArraySlice<UInt8>) -> Bool { bytes.withUnsafeBufferPointer(areValid) }

    package static func areValid(in text: String) -> Bool {
        var text: String = text
        return text.withUTF8(areValid)
    }

    /// A body with the same meaning and only valid characters; nil if it has others and is not JSON.
    package static func body(for bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        if areValid(in: bytes) { return bytes }
        guard let text = String(validating: bytes, as: UTF8.self), isJSON(Array(bytes)) else { return nil }
        // JSON has no raw control characters, and has U+FFFE and U+FFFF only in strings.
        var escaped: String.UnicodeScalarView = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            switch scalar.value {
            case 0xFFFE: escaped.append(contentsOf: #"\ufffe"#.unicodeScalars)
            case 0xFFFF: escaped.append(contentsOf: #"\uffff"#.unicodeScalars)
            default: escaped.append(scalar)
            }
        }
        let result: ArraySlice<UInt8> = ArraySlice(String(escaped).utf8)
        return areValid(in: result) ? result : nil
    }

    /// The text with U+FFFD for each invalid character.
    package static func replacingInvalid(in text: String) -> String {
        let scalars: [Unicode.Scalar] = text.unicodeScalars.map { isValid($0) ? $0 : "\u{FFFD}" }
        return String(String.UnicodeScalarView(scalars))
    }

    private static func isJSON(_ bytes: [UInt8]) -> Bool { (try? JSONValue(parsing: bytes)) != nil }

    private static func isValid(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x9, 0xA, 0xD, 0x20...0xD7FF, 0xE000...0xFFFD, 0x1_0000...0x10_FFFF: true
        default: false
        }
    }

    private static func areValid(_ bytes: UnsafeBufferPointer<UInt8>) -> Bool {
        // Most messages are printable ASCII. Without an early exit, the compiler compares many bytes at once.
        var highest: UInt8 = 0
        for byte in bytes { highest = max(highest, byte &- 0x20) }
        if highest < 0x80 - 0x20 { return true }
        let raw: UnsafeRawBufferPointer = UnsafeRawBufferPointer(bytes)
        var index: Int = 0
        while index < bytes.count {
            if bytes.count - index >= 8 {
                // The high bit of a byte is set in one of the two words unless all eight are between 0x20 and 0x7F.
                let word: UInt64 = raw.loadUnaligned(fromByteOffset: index, as: UInt64.self)
                if (word | (word &- 0x2020_2020_2020_2020)) & 0x8080_8080_8080_8080 == 0 {
                    index += 8
                    continue
                }
            }
            var rest: Slice<UnsafeBufferPointer<UInt8>>.Iterator = bytes[index...].makeIterator()
            var parser: UTF8.ForwardParser = UTF8.ForwardParser()
            guard case .valid(let units) = parser.parseScalar(from: &rest), isValid(UTF8.decode(units)) else {
                return false
            }
            index += units.count
        }
        return true
    }
}
