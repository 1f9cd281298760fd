import Advice
import EventModel
import SansIO
import TemplateTree
import TextFiles
import Yams

/// Reads CloudFormation's YAML: it expands short tags such as `!Ref`, and merges mappings with `<<`.
struct StackYAML {
    /// The tags of YAML that leave a scalar's text as it is.
    private static let scalarTags: [Yams.Tag.Name] = [.implicit, .str, .int, .float, .bool, .null, .timestamp]

    /// What is valid, but probably a mistake.
    private(set) var warnings: [String] = []
    /// The keys and functions that lead to the value that is being read.
    private var keys: [String] = []

    mutating func value(of node: Node, line: Int) throws(TemplateError) -> TemplateNode {
        let tag: String = node.writtenTag?.rawValue ?? ""
        if let scalar = node.scalar { noteTypography(of: scalar) }
        if tag.utf8.count > 1, tag.hasBytePrefix("!") {
            return try function(String(tag.unicodeScalars.dropFirst()), of: node, line: line)
        }
        let allowed: [Yams.Tag.Name] = node.scalar == nil ? [.implicit, .map, .seq] : Self.scalarTags
        guard allowed.contains(Yams.Tag.Name(rawValue: tag)) else {
            throw TemplateError(
                line: line,
                "templates cannot use this tag: remove it, or put a value that begins with ! in quotes"
            )
        }
        guard let scalar = node.scalar else { return try collection(node, line: line) }
        let value: JSONValue = try TemplateYAML.value(of: scalar, line: line)
        if scalar.style == .plain, tag == Yams.Tag.Name.implicit.rawValue {
            noteSpelling(of: scalar.string, readAs: value, line: line)
        }
        return TemplateNode(line: line, .scalar(value))
    }

    /// The long form of a short tag.
    private mutating func function(_ name: String, of node: Node, line: Int) throws(TemplateError) -> TemplateNode {
        let argument: TemplateNode
        if let text = node.scalar?.string {
            // An attribute may contain dots, and a logical id cannot.
            let parts: [JSONValue] = text.split(separator: ".", maxSplits: 1).map { .string(String($0)) }
            argument = TemplateNode(name == "GetAtt" && parts.count == 2 ? .array(parts) : .string(text), line: line)
        } else {
            keys.append("Fn::\(name)")
            defer { keys.removeLast() }
            argument = try collection(node, line: line)
        }
        let key: String = name == "Ref" || name == "Condition" ? name : "Fn::\(name)"
        return TemplateNode(line: line, .mapping([TemplateNode.Member(key: key, value: argument)]))
    }

    private mutating func collection(_ node: Node, line: Int) throws(TemplateError) -> TemplateNode {
        if let mapping = node.mapping {
            return TemplateNode(line: line, .mapping(try members(of: mapping, line: line)))
        }
        var elements: [TemplateNode] = []
        for element in node.array() { elements.append(try value(of: element, line: element.mark?.line ?? line)) }
        return TemplateNode(line: line, .list(elements))
    }

    /// Own keys take precedence over merged ones, and those of an earlier merged mapping over those of a later one.
    private mutating func members(of mapping: Node.Mapping, line: Int) throws(TemplateError) -> [TemplateNode.Member] {
        var own: MemberList = MemberList()
        var merged: [TemplateNode.Member] = []
        for (key, element) in mapping {
            let keyLine: Int = key.mark?.line ?? line
            guard let name = key.scalar, !name.tag.rawValue.hasBytePrefix("!") else {
                throw TemplateError(
                    line: keyLine,
                    "a key must be a plain text: put a value that begins with { or contains a colon in quotes"
                )
            }
            noteTypography(of: name)
            if name.string == "<<", name.style == .plain {
                merged += try mergedMembers(of: element, line: keyLine)
            } else {
                keys.append(name.string)
                defer { keys.removeLast() }
                try own.append(name.string, try value(of: element, line: keyLine))
            }
        }
        for member in merged where !own.contains(member.key) { try own.append(member.key, member.value) }
        return own.members
    }

    private mutating func mergedMembers(of node: Node, line: Int) throws(TemplateError) -> [TemplateNode.Member] {
        var found: [TemplateNode.Member] = []
        for source in node.sequence == nil ? [node] : node.array() {
            guard let mapping = source.mapping, !mapping.tag.rawValue.hasBytePrefix("!") else {
                throw TemplateError(
                    line: line,
                    "<< merges mappings: give it an alias such as *defaults, or a list of them"
                )
            }
            found += try members(of: mapping, line: line)
        }
        return found
    }

    /// SAM calls the pattern of a function's event `Pattern`.
    private mutating func noteSpelling(of text: String, readAs value: JSONValue, line: Int) {
        guard warnings.count < Advice.maximumCount,
            let start = keys.firstIndex(where: { $0 == "EventPattern" || $0 == "Pattern" }),
            !keys[start...].contains(where: { $0 == "Ref" || $0.hasBytePrefix("Fn::") }),
            let advice = PatternSpelling.advice(on: text, readAs: value, at: Array(keys[(start + 1)...]))
        else { return }
        let warning: String = Advice(line: line, advice).description
        if !warnings.contains(warning) { warnings.append(warning) }
    }

    private mutating func noteTypography(of scalar: Node.Scalar) {
        guard warnings.count < Advice.maximumCount, scalar.string.utf8.contains(where: { $0 >= 0x80 }) else { return }
        let untagged: Node = .scalar(Node.Scalar(scalar.string, .implicit, scalar.style, scalar.mark))
        for warning in YAMLText.warnings(about: untagged) where !warnings.contains(warning) { warnings.append(warning) }
    }
}
