import EventModel
import SansIO
import TypedInput

/// Reads JSON with its lines. A YAML parser would refuse some JSON, such as escaped emoji, and misread mistakes such as comments.
package struct TemplateJSON {
    private var reader: JSONReader
    private let maximumDepth: Int
    private let allowsRepeatedKeys: Bool
    private var line: Int = 1
    /// The offset up to which lines are counted.
    private var counted: Int = 0

    /// Whether a text is meant as JSON: it begins with a key or a value in quotes, or with a comment of JavaScript. `{a: 1}` is YAML.
    package static func isMeant(by text: String) -> Bool {
        let signs: [UInt8] = Array(text.utf8.lazy.filter { $0 > 0x20 }.prefix(3))
        return ["{\"", "{/", "//", "/*", "[\"", "[{\""].contains { signs.starts(with: $0.utf8) }
    }

    package static func root(of text: String, maximumDepth: Int) throws(TemplateError) -> TemplateNode {
        var json: TemplateJSON = TemplateJSON(text, maximumDepth: maximumDepth, allowsRepeatedKeys: false)
        let root: TemplateNode = try json.firstValue()
        _ = try json.next()
        return root
    }

    /// Reads a text as an event pattern is read: a key may be repeated, and what follows the value is ignored.
    package static func firstValue(of text: String, maximumDepth: Int) throws(TemplateError) -> TemplateNode {
        var json: TemplateJSON = TemplateJSON(text, maximumDepth: maximumDepth, allowsRepeatedKeys: true)
        return try json.firstValue()
    }

    private init(_ text: String, maximumDepth: Int, allowsRepeatedKeys: Bool) {
        reader = JSONReader(Array(text.utf8), maximumDepth: maximumDepth)
        self.maximumDepth = maximumDepth
        self.allowsRepeatedKeys = allowsRepeatedKeys
    }

    private mutating func firstValue() throws(TemplateError) -> TemplateNode {
        let first: JSONToken = try next()
        return try value(beginningWith: first, line: line)
    }

    private mutating func value(beginningWith token: JSONToken, line start: Int) throws(TemplateError) -> TemplateNode {
        let scalar: JSONValue
        switch token.kind {
        case .objectStart: return TemplateNode(line: start, .mapping(try members()))
        case .arrayStart: return TemplateNode(line: start, .list(try elements()))
        case .string: scalar = .string(try string(of: token))
        case .number: scalar = .number(String(decoding: reader.bytes[token.range], as: UTF8.self))
        case .true, .false: scalar = .bool(token.kind == .true)
        case .null: scalar = .null
        case .key, .objectEnd, .arrayEnd, .end: preconditionFailure("The reader gives a value where one must stand.")
        }
        return TemplateNode(line: start, .scalar(scalar))
    }

    private mutating func members() throws(TemplateError) -> [TemplateNode.Member] {
        var list: MemberList = MemberList()
        var all: [TemplateNode.Member] = []
        while true {
            let key: JSONToken = try next()
            guard key.kind == .key else { return allowsRepeatedKeys ? all : list.members }
            let keyLine: Int = line
            let name: String = try string(of: key)
            let member: TemplateNode = try value(beginningWith: try next(), line: keyLine)
            if allowsRepeatedKeys {
                all.append(TemplateNode.Member(key: name, value: member))
            } else {
                try list.append(name, member)
            }
        }
    }

    private mutating func elements() throws(TemplateError) -> [TemplateNode] {
        var elements: [TemplateNode] = []
        while true {
            let token: JSONToken = try next()
            guard token.kind != .arrayEnd else { return elements }
            elements.append(try value(beginningWith: token, line: line))
        }
    }

    /// Escapes within the text count as marks too, because it may be a policy or a pattern.
    private func string(of token: JSONToken) throws(TemplateError) -> String {
        let text: String = JSONStrings.text(reader.bytes, token)
        guard text.utf8.count > CombiningMarks.safeBytes else { return text }
        if CombiningMarks.exceedLimit(inJSON: text.utf8.span) {
            throw TemplateError(line: line, "a key or a value has \(CombiningMarks.excess)")
        }
        return text
    }

    private mutating func next() throws(TemplateError) -> JSONToken {
        do {
            let token: JSONToken = try reader.next()
            countLines(upTo: token.start)
            return token
        } catch {
            countLines(upTo: min(error.offset, reader.bytes.count))
            throw TemplateError(line: line, words(for: error))
        }
    }

    private mutating func countLines(upTo offset: Int) {
        while counted < offset {
            if reader.bytes[counted] == 0x0A { line += 1 }
            counted += 1
        }
    }

    private func words(for error: JSONError) -> String {
        if error.reason == .tooDeep { return "values are nested more than \(maximumDepth) levels deep" }
        let isTag: Bool = reader.bytes.dropFirst(error.offset).first == UInt8(ascii: "!")
        let advice: String? =
            isTag ? #"JSON has no short tags, so write {"Ref": …} or {"Fn::…": …}"# : error.advice(in: reader.bytes)
        return "this is not JSON (\(error.reason.rawValue))" + (advice.map { ": \($0)" } ?? "")
    }
}
