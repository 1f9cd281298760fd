/// Reads the simple XML of the query protocol.
enum XMLElements {
    static func isXML(_ body: [UInt8]) -> Bool { body.first { $0 > 0x20 } == UInt8(ascii: "<") }

    /// The content of the first element of a name.
    static func first(_ name: String, in text: Substring) -> Substring? {
        guard let start = text.utf8.firstRange(of: "<\(name)>".utf8)?.upperBound,
            let end = text.utf8[start...].firstRange(of: "</\(name)>".utf8)?.lowerBound
        else { return nil }
        return text[start..<end]
    }

    /// The contents of all elements of a name.
    static func all(_ name: String, in text: Substring) -> [Substring] {
        var found: [Substring] = []
        var rest = text
        while let element = first(name, in: rest) {
            found.append(element)
            rest = rest[element.endIndex...]
        }
        return found
    }

    /// The text that a content stands for.
    static func text(_ content: Substring) -> String {
        var value = String(content)
        // The ampersand last, because its replacement may not begin another reference.
        for (reference, character) in [
            ("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&#39;", "'"), ("&apos;", "'"), ("&amp;", "&"),
        ] {
            value.replace(reference, with: character)
        }
        return value
    }
}
