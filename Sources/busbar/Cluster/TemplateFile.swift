import EventModel
import NodeSettings
import Rollouts
import Yams

/// Reads a fleet template from YAML or JSON.
struct TemplateFile {
    /// An alias repeats a value, so a small file can have very many.
    private var remainingBytes: Int = FleetTemplate.maximumBytes

    static func read(_ path: String) throws(TemplateError) -> FleetTemplate {
        let text: String
        do { text = try TextFile.read(path) } catch { throw TemplateError(line: nil, "it cannot be read: \(error)") }
        return try template(in: text)
    }

    static func template(in text: String) throws(TemplateError) -> FleetTemplate {
        guard text.utf8.count <= FleetTemplate.maximumBytes else {
            throw TemplateError(line: nil, "the file has more than \(FleetTemplate.maximumBytes) bytes")
        }
        let root: Node?
        do { root = try YAMLText.compose(withoutSurrogates(text)) } catch {
            let problems = error.problems.joined(separator: "; ")
            let isBare = problems.contains("has no end") && text.contains("${")
            let advice = isBare ? ". Within [ ] and { }, a value with a placeholder needs quotes" : ""
            throw TemplateError(line: nil, problems + advice)
        }
        guard let root else { throw TemplateError(line: nil, "the file is empty") }
        var reader = TemplateFile()
        return try FleetTemplate(try reader.value(of: root, line: root.mark?.line ?? 1, depth: 1))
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

    private mutating func value(of node: Node, line: Int, depth: Int) throws(TemplateError) -> TemplateNode {
        remainingBytes -= max(1, node.scalar?.string.utf8.count ?? 0)
        guard remainingBytes >= 0 else {
            throw TemplateError(
                line: line,
                "with its aliases, the file has more than \(FleetTemplate.maximumBytes) bytes"
            )
        }
        guard depth <= FleetTemplate.maximumDepth else {
            throw TemplateError(line: line, "values are nested more than \(FleetTemplate.maximumDepth) levels deep")
        }
        if let scalar = node.scalar {
            guard !scalar.tag.description.hasPrefix("!") else {
                throw TemplateError(
                    line: line,
                    "a template has no tags such as !Ref: put a value that begins with ! in quotes"
                )
            }
            return TemplateNode(line: line, .scalar(Self.value(of: scalar)))
        }
        guard let mapping = node.mapping else {
            let elements = try (node.sequence ?? []).map { element throws(TemplateError) in
                try value(of: element, line: element.mark?.line ?? line, depth: depth + 1)
            }
            return TemplateNode(line: line, .list(elements))
        }
        var members: [TemplateNode.Member] = []
        for (key, element) in mapping {
            let line = key.mark?.line ?? line
            guard let name = key.scalar?.string else { throw TemplateError(line: line, "a key must be a string") }
            guard name != "<<" else { throw TemplateError(line: line, "a template cannot merge mappings with <<") }
            remainingBytes -= name.utf8.count
            members.append(.init(key: name, value: try value(of: element, line: line, depth: depth + 1)))
        }
        return TemplateNode(line: line, .mapping(members))
    }

    /// Numbers are spelled as in JSON. YAML 1.1 would make `no` a truth value, and `000011112222` octal.
    private static func value(of scalar: Node.Scalar) -> JSONValue {
        let text = scalar.string
        guard scalar.style == .plain, scalar.tag.description != Yams.Tag.Name.str.rawValue else { return .string(text) }
        if text.isEmpty || text == "~" { return .null }
        let isWord = ["True", "TRUE", "False", "FALSE", "Null", "NULL"].contains(text)
        return (try? JSONValue(parsing: isWord ? text.lowercased() : text, maximumDepth: 1)) ?? .string(text)
    }
}
