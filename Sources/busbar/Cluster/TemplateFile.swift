import Advice
import EventModel
import NodeSettings
import Rollouts
import StackClient
import Yams

/// Reads a fleet template from YAML or JSON.
struct TemplateFile {
    private let lines: [YAMLLine]
    private var warnings: [String]

    /// `warn` gets what is valid but probably a mistake. It is also called before an error, which it may explain.
    static func read(_ path: String, warn: (String) -> Void) throws(TemplateError) -> FleetTemplate {
        let text: String
        do { text = try TextFile.read(path, limit: .document) } catch {
            throw TemplateError(line: nil, "it cannot be read: \(error)")
        }
        return try template(in: text, warn: warn)
    }

    static func template(in text: String, warn: (String) -> Void = { _ in }) throws(TemplateError) -> FleetTemplate {
        guard text.utf8.count <= FleetTemplate.maximumBytes else {
            throw TemplateError(line: nil, "the file has more than \(FleetTemplate.maximumBytes) bytes")
        }
        let yaml: String = withoutSurrogates(text)
        let root: Node = try TemplateYAML.compose(
            yaml,
            maximumBytes: FleetTemplate.maximumBytes,
            maximumDepth: FleetTemplate.maximumDepth
        )
        if let line = YAMLText.linesWithTags(in: root).first { throw tagError(line: line) }
        var reader = TemplateFile(lines: YAMLLine.all(of: yaml), warnings: YAMLText.warnings(about: root))
        defer { for warning in reader.warnings { warn(warning) } }
        return try FleetTemplate(try reader.value(of: root, at: [], line: root.mark?.line ?? 1))
    }

    private static func tagError(line: Int) -> TemplateError {
        TemplateError(line: line, "\(YAMLText.tagRule). A pattern excludes values with [{anything-but: [...]}]")
    }

    /// JSON may escape an emoji as two surrogates, which the YAML parser refuses.
    private static func withoutSurrogates(_ text: String) -> String {
        guard text.contains("\\u"), (try? JSONValue(parsing: text, maximumDepth: FleetTemplate.maximumDepth)) != nil
        else { return text }
        return text.replacing(/\\\\|\\u[dD][89abAB]..\\u..../) { match in
            guard match.output.count > 2, let decoded = try? JSONValue(parsing: "\"\(match.output)\"").string else {
                return String(match.output)
            }
            return decoded
        }
    }

    /// `keys` lead from the top of the file to the node.
    private mutating func value(of node: Node, at keys: [String], line: Int) throws(TemplateError) -> TemplateNode {
        // YAML allows this tag anywhere, but who writes `! [test]` means "not".
        guard node.writtenTag?.rawValue != Yams.Tag.Name.nonSpecific.rawValue else { throw Self.tagError(line: line) }
        if let scalar = node.scalar { return TemplateNode(line: line, .scalar(try read(scalar, at: keys, line: line))) }
        guard let mapping = node.mapping else {
            let elements = try (node.sequence ?? []).map { element throws(TemplateError) in
                let line: Int = element.mark?.line ?? line
                if let scalar = element.scalar, scalar.style == .folded, scalar.string.isEmpty {
                    throw TemplateError(line: line, "> begins a text of several lines, which is empty: write \">\"")
                }
                return try value(of: element, at: keys, line: line)
            }
            return TemplateNode(line: line, .list(elements))
        }
        var members: [TemplateNode.Member] = []
        for (key, element) in mapping {
            let line = key.mark?.line ?? line
            guard let name = key.scalar?.string else { throw TemplateError(line: line, "a key must be a string") }
            guard name != "<<" else { throw TemplateError(line: line, "a template cannot merge mappings with <<") }
            if name.hasPrefix("$.") || name.hasPrefix("levels:$."), mapping.count == 1, element.scalar?.style == .plain,
                element.string == ""
            {
                throw TemplateError(line: line, "YAML reads a text that begins with { as a mapping: put it in quotes")
            }
            let member: TemplateNode = try value(of: element, at: keys + [name], line: line)
            members.append(.init(key: name, value: member))
        }
        return TemplateNode(line: line, .mapping(members))
    }

    private mutating func read(_ scalar: Node.Scalar, at keys: [String], line: Int) throws(TemplateError) -> JSONValue {
        let value: JSONValue = try TemplateYAML.value(of: scalar, line: line)
        guard scalar.style == .plain, scalar.tag.rawValue != Yams.Tag.Name.str.rawValue else { return value }
        if scalar.string.isEmpty, let mark = scalar.mark, lines.indices.contains(mark.line - 1),
            lines[mark.line - 1].hasHashValue(from: mark.column)
        {
            throw TemplateError(line: line, "# begins a comment, so the value is empty: put it in quotes, as in \"#\"")
        }
        if warnings.count < Advice.maximumCount, keys.starts(with: ["rules", "EventPattern"]),
            let advice = PatternSpelling.advice(on: scalar.string, readAs: value, at: Array(keys.dropFirst(2))),
            !warnings.contains("line \(line): \(advice)")
        {
            warnings.append("line \(line): \(advice)")
        }
        return value
    }
}
