import EventModel
import Yams

/// Finds the cause of an error of the parser, which often stops far from it. The words have a line and the fix, and repeat no value.
struct YAMLSyntaxError {
    private let lines: [YAMLLine]
    private let problem: String
    /// Where the parser has stopped.
    private let end: Mark
    /// Where the part begins that it was reading.
    private let start: Mark
    private let activity: String

    static let typographicQuotes: String = "has typographic quotes, which YAML reads as letters: write \" or '"
    static let noBreakSpace: String = "has a no-break space, which YAML reads as a letter: write an ordinary space"
    /// Bounds the search for the anchor that was meant.
    private static let maximumAnchors: Int = 1_000

    static func words(for error: any Error, in text: String) -> String {
        if text.hasPrefix("```") { return "line 1 is the fence of a code block: remove it" }
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _), .parser(let context, let problem, let mark, _),
            .composer(let context, let problem, let mark, _):
            let found: YAMLSyntaxError = YAMLSyntaxError(
                lines: YAMLLine.all(of: text),
                problem: problem,
                end: mark,
                start: context?.mark ?? mark,
                activity: context?.text ?? ""
            )
            return found.lostBracket ?? found.reservedSign ?? found.typography ?? found.colon ?? found.bracket
                ?? found.general
        case .reader(_, let offset, _, _):
            let line: Int = text.prefix(offset ?? 0).count { $0.isNewline } + 1
            return "line \(line) contains a control character"
        default: return "it cannot be parsed"
        }
    }

    private func line(_ number: Int) -> YAMLLine {
        lines.indices.contains(number - 1) ? lines[number - 1] : YAMLLine(scalars: [])
    }

    private func sign(at mark: Mark) -> Unicode.Scalar? { line(mark.line)[mark.column] }

    /// After `[#]`, the parser reads the following lines as a part of the list.
    private var lostBracket: String? {
        lines.prefix(end.line).firstIndex { $0.survey.losesBracket }.map {
            "line \($0 + 1) has a # within brackets, where it begins a comment: put the value in quotes, as in [\"#\"]"
        }
    }

    private var reservedSign: String? {
        if problem == "found undefined alias" { return unknownAlias }
        if problem.hasPrefix("found a tab") || sign(at: end) == "\t" && problem.hasSuffix("cannot start any token") {
            return "line \(end.line) has a tab where YAML needs spaces: indent with spaces"
        }
        let tokens: [String] = ["next token", "alias", "anchor", "block scalar", "directive", "tag"]
        let isToken: Bool = tokens.contains { activity.hasSuffix($0) } || problem == "found undefined tag handle"
        guard isToken || problem.hasPrefix("block sequence entries") || problem.hasPrefix("mapping keys"),
            let sign = sign(at: start), "*&!|>@`%-?".unicodeScalars.contains(sign)
        else { return nil }
        if sign == "-", line(start.line).text(before: start.column).allSatisfy(\.isWhitespace) { return nil }
        let examples: [Unicode.Scalar: String] = ["*": ", as in \"*\"", ">": ", as in \">=\""]
        return "line \(start.line) has a value that begins with \(sign), which has a meaning in YAML: "
            + "put the value in quotes\(examples[sign] ?? "")"
    }

    /// The alias may be a secret that begins with an asterisk, so only the anchor is named.
    private var unknownAlias: String {
        let alias: String = line(end.line).name(after: end.column)
        let subject: String = "line \(end.line) has an alias"
        if let index = lines.firstIndex(where: { $0.anchors.contains(alias) }) {
            return
                "\(subject) that does not follow the value of its anchor on line \(index + 1): move it below that value"
        }
        let anchors: [String] = Array(lines.lazy.flatMap(\.anchors).prefix(Self.maximumAnchors))
        guard let meant = Suggestion.closest(to: alias, among: anchors),
            let index = lines.firstIndex(where: { $0.anchors.contains(meant) })
        else {
            return "\(subject) (*NAME) without an anchor (&NAME): "
                + "correct the name, or put a value that begins with * in quotes"
        }
        return "\(subject) without an anchor: did you mean *\(meant.shownKey) of line \(index + 1)?"
    }

    private var typography: String? {
        for number in [end.line, start.line] {
            let survey: YAMLLine.Survey = line(number).survey
            if survey.hasTypographicQuote { return "line \(number) \(Self.typographicQuotes)" }
            if survey.hasNoBreakSpace { return "line \(number) \(Self.noBreakSpace)" }
        }
        // With such a space after its colon, a line is a text that goes on up to the next key.
        guard problem.hasPrefix("mapping values"),
            let index = lines.prefix(end.line - 1).lastIndex(where: { !$0.scalars.isEmpty }),
            lines[index].survey.hasNoBreakSpace
        else { return nil }
        return "line \(index + 1) \(Self.noBreakSpace)"
    }

    private var colon: String? {
        let isMisplaced: Bool = problem.hasPrefix("mapping values")
        if problem == "found unexpected ':'" || isMisplaced && line(end.line).text(before: end.column).contains(": ") {
            return "line \(end.line) has a colon within a value, where it would end a key: put the value in quotes"
        }
        guard isMisplaced || problem.contains("':'") else { return nil }
        return [end.line - 1, end.line].first { line($0).lacksBlankAfterColon }
            .map { "line \($0) needs a blank after its colon" }
    }

    /// A value goes on after what the parser takes for its end, or has a bracket in its middle.
    private var bracket: String? {
        let isInBrackets: Bool = problem.hasPrefix("did not find expected ','")
        guard isInBrackets || problem == "did not find expected key" || problem.hasSuffix("'-' indicator"),
            let next = sign(at: end)
        else { return nil }
        let before: String = line(end.line).text(before: end.column)
        guard let last = before.unicodeScalars.last(where: { $0 != " " }) else { return nil }
        let opens: Bool = next == "[" || next == "{"
        let subject: String = "line \(end.line) has"
        if isInBrackets, opens, !"]}\"'".unicodeScalars.contains(last) {
            let isPath: Bool = sign(at: start) == "{" && line(start.line)[start.column + 1] == "$"
            return isPath && start.line == end.line
                ? "\(subject) \(Self.beginning(with: "{"))"
                : "\(subject) a value with \(next) within [ ] or { }, where it needs quotes: put the whole value in quotes"
        }
        // Within brackets, what follows a blank or begins another value only lacks a comma.
        if isInBrackets, before.unicodeScalars.last == " " || opens { return nil }
        if ",]}".unicodeScalars.contains(next) {
            return isInBrackets ? nil : "\(subject) \(next) after the end of its value: remove it"
        }
        switch last {
        case "}": return "\(subject) \(Self.beginning(with: "{"))"
        case "]": return "\(subject) \(Self.beginning(with: "["))"
        case "\"", "'":
            return "\(subject) text after a closing quote: "
                + "put the whole value in quotes, of the kind that it does not contain"
        default: return nil
        }
    }

    private static func beginning(with bracket: String) -> String {
        "a text that begins with \(bracket), which YAML reads as a \(bracket == "{" ? "mapping" : "list"): "
            + "put the whole value in quotes"
    }

    private var general: String {
        switch problem {
        case "could not find expected ':'": "line \(start.line) has no colon with a blank after it"
        case "mapping values are not allowed in this context":
            "line \(end.line) has a colon where no key can be: check the indentation, and put a string that contains a "
                + "colon and a blank in quotes"
        case "did not find expected key", "did not find expected '-' indicator":
            "line \(end.line) does not fit the lines above it: check its indentation"
        case "did not find expected ',' or ']'":
            "line \(start.line) begins a list that has no end: a comma or ] is missing"
        case "did not find expected ',' or '}'":
            "line \(start.line) begins a mapping that has no end: a comma or } is missing"
        case "found unexpected end of stream", "found unexpected document indicator":
            "line \(start.line) begins a quoted string that has no end"
        case "found unknown escape character", "did not find expected hexdecimal number":
            "line \(end.line) has a backslash in double quotes: use single quotes"
        case "but found another document":
            "line \(end.line) begins a second document, and a file has one: remove the line with ---"
        default: "line \(end.line): \(problem)"
        }
    }
}
