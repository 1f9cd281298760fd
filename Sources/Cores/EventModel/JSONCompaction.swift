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
        guard text.first == UInt8(ascii: "{") else { return false }
        var position = 1
        // A bit for each open container, the innermost one lowest: 1 for an object, 0 for an array. Before them stands a 1.
        var containers: UInt64 = 0b11
        // Whether the innermost container has just begun.
        var isFirst = true
        while containers > 1 {
            guard position < text.count else { return false }
            let isObject = containers & 1 == 1
            if text[position] == (isObject ? UInt8(ascii: "}") : UInt8(ascii: "]")) {
                containers >>= 1
                position += 1
                isFirst = false
                continue
            }
            if !isFirst {
                guard text[position] == UInt8(ascii: ",") else { return false }
                position += 1
            }
            if isObject {
                guard let end = stringEnd(text, position), end < text.count, text[end] == UInt8(ascii: ":") else {
                    return false
                }
                position = end + 1
            }
            guard position < text.count else { return false }
            let byte = text[position]
            isFirst = byte == UInt8(ascii: "{") || byte == UInt8(ascii: "[")
            if isFirst {
                guard containers.leadingZeroBitCount > 0 else { return false }
                containers = containers << 1 | (byte == UInt8(ascii: "{") ? 1 : 0)
                position += 1
            } else {
                guard let end = scalarEnd(text, position) else { return false }
                position = end
            }
        }
        return position == text.count
    }

    /// The offset behind the string that begins at `start`; nil if there is none.
    @inline(__always)
    private static func stringEnd(_ text: [UInt8], _ start: Int) -> Int? {
        guard start < text.count, text[start] == UInt8(ascii: "\"") else { return nil }
        // Most strings have no escapes.
        let end = JSONStrings.plainEnd(text, start + 1)
        if end < text.count, text[end] == UInt8(ascii: "\"") { return end + 1 }
        return (try? JSONStrings.end(of: text, from: end)).map { $0.end + 1 }
    }

    /// The offset behind the string, number or literal that begins at `start`; nil if there is none.
    private static func scalarEnd(_ text: [UInt8], _ start: Int) -> Int? {
        let literal: StaticString
        switch text[start] {
        case UInt8(ascii: "\""): return stringEnd(text, start)
        case UInt8(ascii: "t"): literal = "true"
        case UInt8(ascii: "f"): literal = "false"
        case UInt8(ascii: "n"): literal = "null"
        default: return try? JSONNumberGrammar.end(of: text, from: start)
        }
        let end = start + literal.utf8CodeUnitCount
        guard end <= text.count else { return nil }
        for index in start..<end where text[index] != literal.utf8Start[index - start] { return nil }
        return end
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
