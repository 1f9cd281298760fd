import CScan

/// Rewrites JSON without the white space between its tokens and nothing else changed (spec: patterns §1.3).
public enum JSONCompaction {
    /// Appends the compact form of `text`, which must be one JSON object.
    ///
    /// Lexemes of numbers and strings, duplicate keys and the order of members stay as they are.
    ///
    /// - Parameters:
    ///   - text: the JSON text.
    ///   - output: what the compact text is appended to; on error it is left as it was.
    /// - Throws: ``JSONError`` when `text` is not JSON; `unexpectedCharacter` when it is not an object.
    public static func appendObject(_ text: [UInt8], to output: inout [UInt8]) throws(JSONError) {
        if isCompactObject(text) {
            output.append(contentsOf: text)
            return
        }
        let restore = output.count
        do {
            try copy(text, to: &output)
        } catch {
            output.removeLast(output.count - restore)
            throw error
        }
    }

    /// Whether a text is an object without white space between its tokens, as machines write it.
    ///
    /// It makes no tokens, which saves time, and says no to whatever is rare, such as containers within dozens of others.
    package static func isCompactObject(_ text: [UInt8]) -> Bool {
        text.withUnsafeBufferPointer { bytes in
            guard let start = bytes.baseAddress, bytes.first == UInt8(ascii: "{"), bytes.last == UInt8(ascii: "}")
            else { return false }
            return Check(text: text, start: start, last: start + (bytes.count - 1)).isCompact
        }
    }

    /// Walks over a text that begins with `{` and ends with `}`. No other token includes that last byte, so a byte follows each of
    /// them, and only a closing brace needs a test for the end.
    private struct Check {
        typealias Place = UnsafePointer<UInt8>

        let text: [UInt8]
        let start: Place
        let last: Place

        @inline(__always) var isCompact: Bool {
            var place = start + 1
            // A bit for each open container, the innermost one lowest: 1 for an object, 0 for an array. Before them stands a 1.
            var containers: UInt64 = 0b11
            // Whether the innermost container has just begun.
            var isFirst = true
            while true {
                let isObject = containers & 1 == 1
                if place[0] == (isObject ? UInt8(ascii: "}") : UInt8(ascii: "]")) {
                    containers >>= 1
                    if containers == 1 || place == last { return containers == 1 && place == last }
                    place += 1
                    isFirst = false
                    continue
                }
                if !isFirst {
                    guard place[0] == UInt8(ascii: ",") else { return false }
                    place += 1
                }
                if isObject {
                    guard place[0] == UInt8(ascii: "\""), let end = stringEnd(place), end[0] == UInt8(ascii: ":")
                    else { return false }
                    place = end + 1
                }
                let byte = place[0]
                isFirst = byte == UInt8(ascii: "{") || byte == UInt8(ascii: "[")
                if isFirst {
                    guard containers.leadingZeroBitCount > 0 else { return false }
                    containers = containers << 1 | (byte == UInt8(ascii: "{") ? 1 : 0)
                    place += 1
                } else {
                    guard let end = byte == UInt8(ascii: "\"") ? stringEnd(place) : scalarEnd(place) else {
                        return false
                    }
                    place = end
                }
            }
        }

        /// The place behind the string whose quote is at `place`; nil if it is not valid.
        @inline(__always) private func stringEnd(_ place: Place) -> Place? {
            // Most strings have no escapes.
            let end: Place = cscan_plain_end(place + 1, last)
            if end[0] == UInt8(ascii: "\"") { return end + 1 }
            return (try? JSONStrings.end(of: text, from: end - start)).map { start + $0.end + 1 }
        }

        /// The place behind the number or literal that begins at `place`; nil if there is none.
        @inline(__always) private func scalarEnd(_ place: Place) -> Place? {
            let literal: StaticString
            switch place[0] {
            case UInt8(ascii: "t"): literal = "true"
            case UInt8(ascii: "f"): literal = "false"
            case UInt8(ascii: "n"): literal = "null"
            default: return (try? JSONNumberGrammar.end(of: text, from: place - start)).map { start + $0 }
            }
            // The last byte of the text differs from each letter.
            for index in 0..<literal.utf8CodeUnitCount where place[index] != literal.utf8Start[index] { return nil }
            return place + literal.utf8CodeUnitCount
        }
    }

    private static func copy(_ text: [UInt8], to output: inout [UInt8]) throws(JSONError) {
        var reader = JSONReader(text, maximumDepth: Quotas.maximumDetailDepth)
        output.reserveCapacity(output.count + text.count)
        let first = try reader.next()
        guard first.kind == .objectStart else { throw JSONError(.unexpectedCharacter, at: first.start) }
        output.append(UInt8(ascii: "{"))
        var needsComma = false
        while true {
            let token = try reader.next()
            switch token.kind {
            case .end: return
            case .objectEnd, .arrayEnd:
                output.append(text[token.start])
                needsComma = true
                continue
            default: break
            }
            if needsComma { output.append(UInt8(ascii: ",")) }
            needsComma = true
            switch token.kind {
            case .key:
                output.append(contentsOf: text[(token.start - 1)...token.end])
                output.append(UInt8(ascii: ":"))
                needsComma = false
            case .string:
                output.append(contentsOf: text[(token.start - 1)...token.end])
            case .objectStart, .arrayStart:
                output.append(text[token.start])
                needsComma = false
            default:
                output.append(contentsOf: text[token.range])
            }
        }
    }
}
