/// Makes text safe for a terminal. Tenants choose much of what commands and logs show, and must not be able to move the cursor,
/// forge a line or reorder one.
package enum TerminalText {
    /// The text with control characters, line breaks and bidirectional controls written as JSON escapes. Compact JSON keeps its
    /// value, because it has these characters only in strings. Escaping twice changes nothing.
    package static func escaped(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: isUnsafe) else { return text }
        var output = ""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\n": output += "\\n"
            case "\r": output += "\\r"
            case "\t": output += "\\t"
            case _ where isUnsafe(scalar): output += "\\u" + String(0x10000 + scalar.value, radix: 16).dropFirst()
            default: output.unicodeScalars.append(scalar)
            }
        }
        return output
    }

    /// JSON with any formatting as one safe line with the same value. Tabs and line breaks occur only between tokens.
    package static func json(_ bytes: some Sequence<UInt8>) -> String {
        // A loop over an array is fast also for a caller that is not optimized.
        let line: [UInt8] = Array(bytes)
        return escaped(String(decoding: line.map { $0 == 0x09 || $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }, as: UTF8.self))
    }

    /// The lines of a text whose line breaks are intended.
    package static func lines(_ text: String) -> [String] {
        var lines = text.utf8.split(separator: 0x0A, omittingEmptySubsequences: false)
        if lines.last?.isEmpty == true { lines.removeLast() }
        return lines.map { String(decoding: $0, as: UTF8.self) }
    }

    package static func isUnsafe(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0...0x1F, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }
}
