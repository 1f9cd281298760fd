import EventModel

/// Names in quotes, such as `['switch:0']`, which EventBridge's paths lack.
extension InputPath {
    private static let backslash: UInt8 = UInt8(ascii: "\\")
    private static let doubleQuote: UInt8 = UInt8(ascii: "\"")
    private static let singleQuote: UInt8 = UInt8(ascii: "'")

    static func isQuote(_ byte: UInt8) -> Bool { byte == singleQuote || byte == doubleQuote }

    /// Reads a name from its opening quote to behind its closing one. The escapes are those of JSON, and `\'`.
    static func quotedName(_ bytes: [UInt8], _ position: inout Int) throws(InputPathError) -> [UInt8] {
        let start: Int = position
        assert(isQuote(bytes[start]), "the caller has seen the opening quote")
        var json: [UInt8] = [doubleQuote]
        position += 1
        while position < bytes.count, bytes[position] != bytes[start] {
            if bytes[position] == backslash, position + 1 < bytes.count {
                position += 1
                if bytes[position] != singleQuote { json.append(backslash) }
            } else if bytes[position] == doubleQuote {
                json.append(backslash)
            }
            json.append(bytes[position])
            position += 1
        }
        guard position < bytes.count else { throw InputPathError(offset: position) }
        position += 1
        json.append(doubleQuote)
        let quoted: EventScanner.QuotedText = EventScanner.QuotedText(start: 0, end: json.count, hasEscapes: true)
        guard let name: [UInt8] = EventScanner.decode(json, quoted) else { throw InputPathError(offset: start) }
        return name
    }

    /// Whether a name is in quotes.
    package var hasQuotedName: Bool { text.utf8.contains(where: Self.isQuote) }

    /// Whether a string in a value is a path with a quoted name, or has one in angle brackets.
    package static func hasQuotedName(in value: JSONValue) -> Bool {
        if let object: JSONObject = value.object { return object.members.contains { hasQuotedName(in: $0.value) } }
        if let array: [JSONValue] = value.array { return array.contains(where: hasQuotedName(in:)) }
        guard let text: String = value.string, text.utf8.contains(where: isQuote) else { return false }
        let bytes: [UInt8] = Array(text.utf8)
        return isPathWithQuotedName(bytes[...])
            || bytes.split { $0 == UInt8(ascii: "<") || $0 == UInt8(ascii: ">") }.contains(where: isPathWithQuotedName)
    }

    private static func isPathWithQuotedName(_ bytes: ArraySlice<UInt8>) -> Bool {
        guard bytes.first == UInt8(ascii: "$"), bytes.contains(where: isQuote) else { return false }
        do {
            _ = try steps(of: Array(bytes))
            return true
        } catch {
            return false
        }
    }

    /// What to append to the refusal of a path that only lacks quotes; empty for any other text.
    package static func advice(for text: String) -> String {
        let names: [ArraySlice<UInt8>] = Array(text.utf8).split(
            separator: UInt8(ascii: "."),
            omittingEmptySubsequences: false
        )
        guard text.utf8.count <= maximumLength, names[0].elementsEqual("$".utf8), !names.contains(where: \.isEmpty),
            !text.utf8.contains(where: #"[]*()'"\"#.utf8.contains), !names.dropFirst().joined().allSatisfy(isNameByte)
        else { return "" }
        let steps: [String] = names.dropFirst().map { (name: ArraySlice<UInt8>) -> String in
            let written: String = String(decoding: name, as: UTF8.self)
            return name.allSatisfy(isNameByte) ? ".\(written)" : "['\(written)']"
        }
        return " (quote the name: $\(steps.joined()))"
    }
}
