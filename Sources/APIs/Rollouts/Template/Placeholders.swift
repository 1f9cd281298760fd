import EventModel

/// Finds and replaces `${...}` in the strings of a template.
enum Placeholders {
    /// Whether a text can name a template, a variable, a label or the file of a secret.
    static func isName(_ text: some StringProtocol) -> Bool {
        let isPlain = { (character: Character) in character.isASCII && (character.isLetter || character.isNumber) }
        return text.utf8.count <= 64 && text.first.map(isPlain) == true
            && text.allSatisfy { isPlain($0) || "._-".contains($0) }
    }

    /// Whether a text means the same on every edge.
    static func isFree(_ text: String) -> Bool {
        !["${edge.", "${label.", "${secret.", "${var.", "$${"].contains { text.utf8.firstRange(of: $0.utf8) != nil }
    }

    /// The NAME of a text that is exactly `${secret.NAME}`.
    static func secretName(_ text: String) -> String? { name(in: text, after: "${secret.") }

    /// The NAME of a text that is exactly `${var.NAME}`.
    static func variableName(_ text: String) -> String? { name(in: text, after: "${var.") }

    private static func name(in text: String, after prefix: String) -> String? {
        guard text.hasPrefix(prefix), text.hasSuffix("}") else { return nil }
        let name = text.dropFirst(prefix.count).dropLast()
        return isName(name) ? String(name) : nil
    }

    /// Replaces each placeholder, such as `var.centre`, by what `value` returns for it. Values are not searched again.
    static func replacing(in text: String, line: Int, by value: (String) throws(TemplateError) -> String)
        throws(TemplateError) -> String
    {
        guard text.utf8.contains(UInt8(ascii: "$")) else { return text }
        var (result, rest): ([UInt8], ArraySlice<UInt8>) = ([], Array(text.utf8)[...])
        while let start = rest.firstIndex(of: UInt8(ascii: "$")) {
            result += rest[..<start]
            rest = rest[start...]
            let isEscaped = rest.starts(with: "$${".utf8)
            guard rest.starts(with: "${".utf8) else {
                result += (isEscaped ? "${" : "$").utf8
                rest = rest.dropFirst(isEscaped ? 3 : 1)
                continue
            }
            guard let end = rest.firstIndex(of: UInt8(ascii: "}")) else {
                throw TemplateError(line: line, "a ${ has no }: write $${ for these two characters")
            }
            let name = String(decoding: rest[(start + 2)..<end], as: UTF8.self)
            if isOfPolicy(name) {
                // Only its beginning, because its default or its tag's key may be a placeholder.
                result += "${".utf8
                rest = rest.dropFirst(2)
            } else {
                try check(name, line: line)
                result += try value(name).utf8
                rest = rest[(end + 1)...]
            }
        }
        return String(decoding: result + rest, as: UTF8.self)
    }

    /// `${aws:username}`, `${*}` and the like.
    private static func isOfPolicy(_ name: String) -> Bool {
        ["*", "?", "$"].contains(name) || name.drop { $0.isLetter || $0.isNumber || $0 == "-" }.first == ":"
    }

    private static func check(_ name: String, line: Int) throws(TemplateError) {
        if name == "edge.name" || name == "edge.account" { return }
        if ["var.", "label."].contains(where: { name.hasPrefix($0) && isName(name.dropFirst($0.count)) }) { return }
        guard !name.hasPrefix("secret.") else {
            let fields = ResourceShape.files.joined(separator: ", ")
            throw TemplateError(line: line, "a secret can only be the whole value of one of \(fields)")
        }
        let known = "${edge.name}, ${edge.account}, ${label.KEY} or ${var.KEY}"
        throw TemplateError(line: line, "\(isName(name) ? "${\(name)}" : "a placeholder") is not \(known)")
    }
}
