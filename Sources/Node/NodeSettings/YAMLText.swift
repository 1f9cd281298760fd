import Yams

/// Reads YAML. What it says about mistakes has their line and never repeats the text, which may contain secrets.
package enum YAMLText {
    package struct Failure: Error, Equatable {
        package let problems: [String]
    }

    /// The most repeated keys of a file that are named.
    private static let maximumRepetitions = 20

    /// The value of a text; nil when there is none in it.
    package static func compose(_ text: String) throws(Failure) -> Node? {
        var text = text
        var repeated: [String] = []
        while true {
            do {
                let node = try Yams.compose(yaml: text)
                guard !repeated.isEmpty, let node else { return node }
                throw Failure(problems: repetitions(in: node, at: "", repeated))
            } catch let failure as Failure {
                throw failure
            } catch YamlError.duplicatedKeysInMapping(let names, let context) {
                // The parser stops here and tells only the first place. So this key gets a mark, and the text is read again.
                let name = names.first ?? "?"
                guard repeated.count < maximumRepetitions,
                    let marked = text.inserting(mark(repeated.count), at: context.mark)
                else { throw Failure(problems: ["line \(context.mark.line): \(name.shownKey) stands twice"]) }
                repeated.append(name)
                text = marked
            } catch {
                let isFence = text.hasPrefix("```")
                let words = isFence ? "line 1 is the fence of a code block: remove it" : words(error, text)
                throw Failure(problems: ["it is not YAML: \(words)"])
            }
        }
    }

    /// Marks a key that stands again further down. No file has this character.
    private static func mark(_ number: Int) -> String { "\u{E000}\(number)\u{E000}" }

    private static func repetitions(in node: Node, at path: String, _ repeated: [String]) -> [String] {
        if let sequence = node.sequence {
            return sequence.enumerated().flatMap { repetitions(in: $0.element, at: "\(path)[\($0.offset)]", repeated) }
        }
        var problems: [String] = []
        var first: [String: Int] = [:]
        for (key, value) in node.mapping ?? [:] {
            var name = key.scalar?.string ?? "?"
            if let number = repeated.indices.first(where: { name.hasPrefix(mark($0)) }) { name = repeated[number] }
            let place = path.isEmpty ? name.shownKey : "\(path).\(name.shownKey)"
            let line = key.mark?.line ?? 1
            if let former = first[name] {
                problems.append("line \(line): \(place) stands twice (first on line \(former))")
            } else {
                first[name] = line
            }
            problems += repetitions(in: value, at: place, repeated)
        }
        return problems
    }

    /// What is wrong, without the part of the text that the parser's own description has.
    private static func words(_ error: any Error, _ text: String) -> String {
        switch error as? YamlError {
        case .scanner(let context, let problem, let mark, _), .parser(let context, let problem, let mark, _),
            .composer(let context, let problem, let mark, _):
            if problem.contains("':'") || problem.hasPrefix("mapping values"),
                let line = lineWithoutBlank(near: mark.line, text)
            {
                return "line \(line) needs a blank after its colon"
            }
            return words(problem, at: mark.line, context)
        case .reader(_, let offset, _, _):
            let line = text.prefix(offset ?? 0).count { $0.isNewline } + 1
            return "line \(line) contains a control character"
        default: return "it cannot be parsed"
        }
    }

    /// The line with a key whose value begins right after the colon: that where the parser stops, or the one before.
    private static func lineWithoutBlank(near last: Int, _ text: String) -> Int? {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return [last - 1, last].first { line in
            guard lines.indices.contains(line - 1) else { return false }
            let rest = lines[line - 1].drop { " -".contains($0) }.drop { $0.isASCII && $0.isLetter }
            guard rest.first == ":", let next = rest.dropFirst().first else { return false }
            return next != " " && next != "/"
        }
    }

    private static func words(_ problem: String, at line: Int, _ context: YamlError.Context?) -> String {
        let start = context?.mark.line ?? line
        switch problem {
        case "could not find expected ':'":
            return "line \(start) has no colon with a blank after it"
        case "mapping values are not allowed in this context":
            return
                "line \(line) has a colon where no key can be: check the indentation, and put a string that contains a "
                + "colon and a blank in quotes"
        case "did not find expected key", "did not find expected '-' indicator":
            return "line \(line) does not fit the lines above it: check its indentation"
        case "did not find expected ',' or ']'":
            return "line \(start) begins a list that has no end: a comma or ] is missing"
        case "did not find expected ',' or '}'":
            return "line \(start) begins a mapping that has no end: a comma or } is missing"
        case "found unexpected end of stream", "found unexpected document indicator":
            return "line \(start) begins a quoted string that has no end"
        case "found character that cannot start any token", "found a tab character that violates indentation":
            return "line \(line) is indented with a tab, or has a value that belongs in quotes"
        case "found unknown escape character":
            return "line \(line) has a backslash in double quotes: use single quotes"
        case "found undefined alias":
            return "line \(line) has a value that begins with an asterisk: put it in quotes"
        case "but found another document":
            return "line \(line) begins a second document, and a file has one: remove the line with ---"
        default: return "line \(line): \(problem)"
        }
    }
}

extension String {
    /// The text with something inserted at a place as the parser counts it.
    fileprivate func inserting(_ text: String, at mark: Mark) -> String? {
        var (line, column) = (1, 1)
        var scalars = unicodeScalars
        for index in scalars.indices {
            if line == mark.line, column == mark.column {
                scalars.insert(contentsOf: text.unicodeScalars, at: index)
                return String(scalars)
            }
            let isLineEnd = ["\n", "\u{85}", "\u{2028}", "\u{2029}"].contains(scalars[index])
            (line, column) = isLineEnd ? (line + 1, 1) : (line, column + 1)
        }
        return nil
    }

    /// A key as messages show it. Without a blank after its colon, a key contains its value, and a value without a key is taken
    /// for one. Either may be a secret, and these have 16 characters or more, with digits or signs.
    var shownKey: String {
        let key = prefix { $0 != ":" }
        return key.count < 16 || key.allSatisfy { $0.isASCII && $0.isLetter } ? String(key) : "(hidden)"
    }
}
