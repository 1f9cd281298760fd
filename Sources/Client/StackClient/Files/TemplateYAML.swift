import EventModel
import TemplateTree
import TextFiles
import Yams

/// The YAML that the templates of stacks and of fleets have in common.
package enum TemplateYAML {
    /// The root of a text. With all of its aliases expanded, it is within the limits.
    package static func compose(_ text: String, maximumBytes: Int, maximumDepth: Int) throws(TemplateError) -> Node {
        let limits: YAMLBounds.Limits = YAMLBounds.Limits(bytes: maximumBytes, depth: maximumDepth)
        let root: Node?
        do { root = try YAMLText.compose(text, within: limits) } catch {
            if let excess = error.excess { throw TemplateError(line: excess.line, excess.message) }
            let problems: String = error.problems.joined(separator: "; ")
            let isSurrogate: Bool = problems.hasSuffix("invalid Unicode character escape code")
            let advice: String = isSurrogate ? #": write an emoji itself, or with one escape such as \U0001F600"# : ""
            throw TemplateError(line: nil, problems + advice)
        }
        guard let root else { throw TemplateError(line: nil, "the file is empty") }
        return root
    }

    /// Numbers are spelled as in JSON. YAML 1.1 would make `no` a truth value, `2012-10-17` a date, and `000011112222` octal.
    package static func value(of scalar: Node.Scalar, line: Int) throws(TemplateError) -> JSONValue {
        let value: JSONValue = spelledValue(of: scalar)
        guard agrees(scalar.tag, with: value) else {
            throw TemplateError(line: line, "a tag cannot convert a value: write it as in JSON, without the tag")
        }
        return value
    }

    /// Whether a value has the type that a tag such as `!!int` asks for.
    private static func agrees(_ tag: Yams.Tag, with value: JSONValue) -> Bool {
        switch Yams.Tag.Name(rawValue: tag.rawValue) {
        case .int, .float: if case .number = value { true } else { false }
        case .bool: value.bool != nil
        case .null: value.isNull
        default: true
        }
    }

    private static func spelledValue(of scalar: Node.Scalar) -> JSONValue {
        let text: String = scalar.string
        guard scalar.style == .plain, scalar.tag.description != Yams.Tag.Name.str.rawValue else { return .string(text) }
        if text.isEmpty || text == "~" { return .null }
        let isWord: Bool = ["True", "TRUE", "False", "FALSE", "Null", "NULL"].contains(text)
        return (try? JSONValue(parsing: isWord ? text.lowercased() : text, maximumDepth: 1)) ?? .string(text)
    }
}
