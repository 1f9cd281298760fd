/// A line of a YAML text, for naming mistakes. Columns count Unicode scalars from 1, as the parser does.
package struct YAMLLine {
    let scalars: [Unicode.Scalar]

    /// What word processors and chat programs put in the place of quotes.
    static let typographicQuotes: Set<Unicode.Scalar> = Set("‘’‚“”„«»".unicodeScalars)
    static let noBreakSpace: Unicode.Scalar = "\u{A0}"
    package static let lineEnds: Set<Unicode.Scalar> = ["\n", "\u{85}", "\u{2028}", "\u{2029}"]

    package static func all(of text: String) -> [YAMLLine] {
        text.unicodeScalars.split(omittingEmptySubsequences: false, whereSeparator: lineEnds.contains)
            .map { YAMLLine(scalars: Array($0)) }
    }

    subscript(column: Int) -> Unicode.Scalar? { scalars.indices.contains(column - 1) ? scalars[column - 1] : nil }

    /// The text to the left of a column.
    func text(before column: Int) -> String { String(String.UnicodeScalarView(scalars.prefix(max(0, column - 1)))) }

    /// Whether the next thing from a column on is a `#` that looks like a value: no blank follows it, as one does in a comment.
    package func hasHashValue(from column: Int) -> Bool {
        let rest: ArraySlice<Unicode.Scalar> = scalars.dropFirst(max(0, column - 1)).drop { $0 == " " }
        return rest.first == "#" && rest.dropFirst().first != " "
    }

    /// What the line has outside of quotes.
    struct Survey {
        /// A `#` within brackets has made a comment of their end.
        var losesBracket: Bool = false
        var hasTypographicQuote: Bool = false
        var hasNoBreakSpace: Bool = false
    }

    var survey: Survey {
        var survey: Survey = Survey()
        var quote: Unicode.Scalar?
        var beginsValue: Bool = true
        var depth: Int = 0
        for (index, scalar) in scalars.enumerated() {
            if let open = quote {
                if scalar == open, open == "'" || scalars[index - 1] != "\\" { quote = nil }
                continue
            }
            switch scalar {
            case " ", "\t": continue
            case "\"", "'": quote = beginsValue ? scalar : nil
            case "[", "{": depth += 1
            case "]", "}": depth -= 1
            case Self.noBreakSpace: survey.hasNoBreakSpace = survey.hasNoBreakSpace || beginsValue
            case "#" where index == 0 || " \t[{,".unicodeScalars.contains(scalars[index - 1]):
                let rest: ArraySlice<Unicode.Scalar> = scalars[index...]
                let closed: Int = rest.count { $0 == "]" || $0 == "}" }
                let isOpen: Bool = depth > 0 || self[index + 2] == "]"
                survey.losesBracket = isOpen && closed > rest.count { $0 == "[" || $0 == "{" }
                return survey
            default:
                if beginsValue, Self.typographicQuotes.contains(scalar) { survey.hasTypographicQuote = true }
            }
            beginsValue = "[{,:-".unicodeScalars.contains(scalar)
        }
        return survey
    }

    /// Whether it has a key whose value begins right after the colon.
    var lacksBlankAfterColon: Bool {
        let rest: ArraySlice<Unicode.Scalar> = scalars.drop { $0 == " " || $0 == "-" }
            .drop { $0.isASCII && $0.properties.isAlphabetic }
        guard rest.first == ":", let next = rest.dropFirst().first else { return false }
        return !next.properties.isWhitespace && next != "/"
    }

    /// The name of an anchor or an alias whose sign is in a column.
    func name(after column: Int) -> String {
        let name: ArraySlice<Unicode.Scalar> = scalars.dropFirst(column).prefix(64).prefix {
            $0.isASCII && ($0.properties.isAlphabetic || $0.properties.isASCIIHexDigit || $0 == "_" || $0 == "-")
        }
        return String(String.UnicodeScalarView(name))
    }

    /// The names that follow an `&` at the beginning of a value.
    var anchors: [String] {
        scalars.indices
            .filter { scalars[$0] == "&" && ($0 == 0 || " [{,".unicodeScalars.contains(scalars[$0 - 1])) }
            .map { name(after: $0 + 1) }.filter { !$0.isEmpty }
    }
}
