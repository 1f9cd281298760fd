import EventModel

/// One line of JSON Lines.
package enum JSONLine {
    package static let end: UInt8 = 0x0A

    /// The last token of a torn line is at most a part of an escape such as `\u00e9`, of a character or of `false`.
    private static let longestTornToken: Int = 6

    /// Appends JSON as it is, without the white space that would break the line, and any other text as a JSON string.
    package static func append(_ text: [UInt8], to lines: inout [UInt8]) {
        if JSONCompaction.isCompactObject(text) {
            lines.append(contentsOf: text)
        } else {
            let start: Int = lines.count
            do throws(JSONError) { try appendCompact(text, to: &lines) } catch {
                lines.removeSubrange(start...)
                JSONStrings.append(text, to: &lines)
            }
        }
        lines.append(end)
    }

    /// Whether this is the beginning of an object, an array or a string. After a power failure, zeros can stand for its end.
    package static func isTorn(_ line: [UInt8]) -> Bool {
        guard let last = line.lastIndex(where: { $0 != 0 }) else { return !line.isEmpty }
        guard #"{[""#.utf8.contains(line[0]) else { return false }
        var reader = JSONReader(Array(line[...last]), maximumDepth: .max)
        do throws(JSONError) {
            while try reader.next().kind != .end {}
            return last + 1 < line.count
        } catch {
            return error.reason == .invalidNumber
                || error.reason != .trailingContent && error.offset > last - longestTornToken
        }
    }

    private static func appendCompact(_ text: [UInt8], to lines: inout [UInt8]) throws(JSONError) {
        var reader = JSONReader(text, maximumDepth: .max)
        var needsComma: Bool = false
        while case let token = try reader.next(), token.kind != .end {
            if needsComma, token.kind != .objectEnd, token.kind != .arrayEnd { lines.append(UInt8(ascii: ",")) }
            let quote: Int = token.kind == .key || token.kind == .string ? 1 : 0
            lines.append(contentsOf: text[(token.start - quote)..<(token.end + quote)])
            if token.kind == .key { lines.append(UInt8(ascii: ":")) }
            needsComma = token.kind != .key && token.kind != .objectStart && token.kind != .arrayStart
        }
    }
}
