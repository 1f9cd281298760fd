import EventModel

/// Advice on the values of a pattern that stand without quotes, and whose type may not be what their author sees in them. Only the
/// file has this spelling. ``PatternAdvice`` knows the rest.
package enum PatternSpelling {
    /// Their operands have one type, and any other is an error.
    private static let typedOperators: [String] = [
        "prefix", "suffix", "wildcard", "equals-ignore-case", "cidr", "numeric", "exists",
    ]

    /// `keys` lead from the top of the pattern to the value.
    package static func advice(on text: String, readAs value: JSONValue, at keys: [String]) -> String? {
        let fields: [String] = keys.filter { $0 != "$or" && $0 != "anything-but" }
        let path: String = fields.joined(separator: ".")
        guard path.hasPrefix("detail."), let field = fields.last,
            !typedOperators.contains(field), text.utf8.count <= 64
        else { return nil }
        switch value {
        case .null where text != "null":
            let subject: String = text.isEmpty ? "an empty value" : text
            return "\(subject) in \(path) matches only null: write null, or \"\(text)\" for the string"
        case .number where looksLikeString(text, in: field.lowercased()):
            return "\(text) in \(path) is a number, which never equals a string: "
                + "write \"\(text)\", or {numeric: [\"=\", \(text)]} for the number"
        case .string where ["yes", "no", "on", "off"].contains(text.lowercased()):
            return "\(text) in \(path) is a string, which never equals a truth value: "
                + "write true or false, or \"\(text)\" for the string"
        case .string where looksLikeNumber(text):
            return "\(text) in \(path) is a string, which never equals a number: "
                + "write the number as in JSON, or \"\(text)\" for the string"
        default: return nil
        }
    }

    /// A version such as `1.10`, a hash such as `12e3`, or an account.
    private static func looksLikeString(_ number: String, in field: String) -> Bool {
        number.contains(".") && (number.hasSuffix("0") || field.contains("version"))
            || number.wholeMatch(of: /\d+[eE]\d+/) != nil || number.utf8.count == 12 && field.contains("account")
    }

    /// Other readers of YAML have numbers such as `0755`, `0x1F`, `1_000`, `+1` and `.5`. An account has twelve digits.
    private static func looksLikeNumber(_ text: String) -> Bool {
        text.wholeMatch(of: /\d{12}/) == nil
            && text.wholeMatch(of: /[-+]?(?:\d[\d_]*\.?\d*|\.\d+|0x[\dA-Fa-f]+|0o[0-7]+|0b[01]+)/) != nil
    }
}
