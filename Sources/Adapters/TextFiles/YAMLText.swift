import Yams

/// Reads YAML. What it says about mistakes has their line and never repeats the text, which may contain secrets.
package enum YAMLText {
    package struct Failure: Error, Equatable {
        package let problems: [String]
        /// Set if the only problem is an exceeded limit.
        package var excess: YAMLBounds.Excess? = nil
    }

    /// The cause and the fix for a line with a tag.
    package static let tagRule: String =
        "Busbar evaluates no tags such as !Ref or !Not: write the value itself, or put a value that begins with ! in quotes"

    /// The tags that change nothing for a reader of the scalar's text. The parser gives the last two to the keys `<<` and `=`.
    private static let scalarTags: [Tag.Name] = [.str, .int, .float, .bool, .null, .timestamp, .merge, .value]

    /// The most repeated keys of a file that are named.
    private static let maximumRepetitions = 20
    private static let maximumWarnings: Int = 20

    /// The lines with a tag that would give a value another meaning. Readers of the value do not see it.
    package static func linesWithTags(in root: Node) -> [Int] {
        Set(nodes(in: root).filter { !hasPlainMeaning($0) }.map { $0.mark?.line ?? 1 }).sorted()
    }

    /// Names the lines with such tags, for a file that evaluates none.
    package static func tagProblems(in root: Node) -> [String] {
        linesWithTags(in: root).prefix(maximumWarnings).map { "line \($0) has a tag. \(tagRule)" }
    }

    /// Names the lines on which characters from a word processor have become part of a key or a value.
    package static func warnings(about root: Node) -> [String] {
        var warnings: [String] = []
        for scalar in nodes(in: root).compactMap(\.scalar) where scalar.style == .plain {
            guard let first = scalar.string.unicodeScalars.first, warnings.count < maximumWarnings else { continue }
            let isQuoted: Bool = YAMLLine.typographicQuotes.contains(first)
            guard isQuoted || first == YAMLLine.noBreakSpace || scalar.string.contains(":\u{A0}") else { continue }
            let cause: String = isQuoted ? YAMLSyntaxError.typographicQuotes : YAMLSyntaxError.noBreakSpace
            let warning: String = "line \(scalar.mark?.line ?? 1) \(cause)"
            if warnings.last != warning { warnings.append(warning) }
        }
        return warnings
    }

    /// The keys and values in the order of the text. Each is listed once, however many aliases repeat it.
    private static func nodes(in root: Node) -> [Node] {
        var found: [Node] = []
        var seen: Set<ObjectIdentifier> = []
        var pending: [Node] = [root]
        while let node = pending.popLast() {
            guard let tag = node.writtenTag, seen.insert(ObjectIdentifier(tag)).inserted else { continue }
            found.append(node)
            let children: [Node] = node.mapping?.flatMap { [$0.key, $0.value] } ?? node.sequence.map(Array.init) ?? []
            pending += children.reversed()
        }
        return found
    }

    private static func hasPlainMeaning(_ node: Node) -> Bool {
        let own: [Tag.Name] = node.scalar != nil ? scalarTags : node.mapping != nil ? [.map] : [.seq]
        return (own + [.implicit, .nonSpecific]).contains { $0.rawValue == node.writtenTag?.rawValue }
    }

    /// The value of a text; nil when there is none in it. It may need ``warnings(about:)``.
    ///
    /// With all of its aliases expanded, the value is within the limits; by default those of a configuration.
    package static func compose(_ text: String, within limits: YAMLBounds.Limits? = nil) throws(Failure) -> Node? {
        do { try YAMLBounds.check(text, within: limits ?? YAMLBounds.Limits(for: text)) } catch {
            throw Failure(problems: ["line \(error.line): \(error.message)"], excess: error)
        }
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
                throw Failure(problems: ["it is not YAML: \(YAMLSyntaxError.words(for: error, in: text))"])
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
}

extension Node {
    /// The tag as the parser has left it. Reading `tag` would replace a missing one by a guess.
    package var writtenTag: Tag? { scalar?.tag ?? mapping?.tag ?? sequence?.tag }
}

extension String {
    /// The text with something inserted at a place as the parser counts it, or after the quote that stands there.
    fileprivate func inserting(_ text: String, at mark: Mark) -> String? {
        var (line, column) = (1, 1)
        var scalars = unicodeScalars
        for index in scalars.indices {
            if line == mark.line, column == mark.column {
                let isQuote: Bool = scalars[index] == "\"" || scalars[index] == "'"
                scalars.insert(contentsOf: text.unicodeScalars, at: isQuote ? scalars.index(after: index) : index)
                return String(scalars)
            }
            let isLineEnd = YAMLLine.lineEnds.contains(scalars[index])
            (line, column) = isLineEnd ? (line + 1, 1) : (line, column + 1)
        }
        return nil
    }

    /// A key as messages show it. Without a blank after its colon, a key contains its value, and a value without a key is taken
    /// for one. Either may be a secret, and these have 16 characters or more, with digits or signs.
    package var shownKey: String {
        let key = prefix { $0 != ":" }
        return key.count < 16 || key.allSatisfy { $0.isASCII && $0.isLetter } ? String(key) : "(hidden)"
    }
}
