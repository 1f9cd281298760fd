import EventModel
import TemplateTree

/// Reads JSON with its lines. A YAML parser would refuse some JSON, such as escaped emoji, and misread mistakes such as comments.
struct StackJSON {
    private var reader: JSONReader
    private let maximumDepth: Int
    private var line: Int = 1
    /// The offset up to which lines are counted.
    private var counted: Int = 0

    /// Whether a text is meant as JSON: it begins with a key or a value in quotes, or with a comment of JavaScript. `{a: 1}` is YAML.
    static func isMeant(by text: String) -> Bool {
        let signs: [UInt8] = Array(text.utf8.lazy.filter { $0 > 0x20 }.prefix(3))
        return ["{\"", "{/", "//", "/*", "[\"", "[{\""].contains { signs.starts(with: $0.utf8) }
    }

    static func root(of text: String, maximumDepth: Int) throws(TemplateError) -> TemplateNode {
        var json: StackJSON = StackJSON(text, maximumDepth: maximumDepth)
        let first: JSONToken = try json.next()
        let root: TemplateNode = try json.value(beginningWith: first, line: json.line)
        _ = try json.next()
        return root
    }

    private init(_ text: String, maximumDepth: Int) {
        reader = JSONReader(Array(text.utf8), maximumDepth: maximumDepth)
        self.maximumDepth = maximumDepth
    }

    private mutating func value(beginningWith token: JSONToken, line start: Int) throws(TemplateError) -> TemplateNode {
        let scalar: JSONValue
        switch token.kind {
        case .objectStart: return TemplateNode(line: start, .mapping(try members()))
        case .arrayStart: return TemplateNode(line: start, .list(try elements()))
        case .string: scalar = .string(JSONStrings.text(reader.bytes, token))
        case .number: scalar = .number(String(decoding: reader.bytes[token.range], as: UTF8.self))
        case .true, .false: scalar = .bool(token.kind == .true)
        case .null: scalar = .null
        case .key, .objectEnd, .arrayEnd, .end: preconditionFailure("The reader gives a value where one must stand.")
        }
        return TemplateNode(line: start, .scalar(scalar))
    }

    private mutating func members() throws(TemplateError) -> [TemplateNode.Member] {
        var list: MemberList = MemberList()
        while true {
            let key: JSONToken = try next()
            guard key.kind == .key else { return list.members }
            let keyLine: Int = line
            let member: TemplateNode = try value(beginningWith: try next(), line: keyLine)
            try list.append(JSONStrings.text(reader.bytes, key), member)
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
        let sign: UInt8 = reader.bytes.dropFirst(error.offset).first ?? 0
        let previous: UInt8? = reader.bytes.prefix(error.offset).last { $0 > 0x20 }
        let advice: String
        if error.reason == .invalidNumber {
            advice = "put it in quotes"
        } else if error.reason == .unexpectedEnd {
            advice = "a closing quote or bracket is missing"
        } else if error.reason == .controlCharacter || error.reason == .invalidEscape {
            advice = #"close the string, or write a line break as \n, a tab as \t and a backslash as \\"#
        } else if "/#".utf8.contains(sign) {
            advice = "JSON has no comments, so remove this one"
        } else if sign == UInt8(ascii: "!") {
            advice = #"JSON has no short tags, so write {"Ref": …} or {"Fn::…": …}"#
        } else if previous == UInt8(ascii: ","), "]}".utf8.contains(sign) {
            advice = "remove the comma before the closing bracket"
        } else if sign >= 0x80 {
            advice = "replace typographic quotes and no-break spaces with ordinary ones"
        } else {
            advice = "check the commas, quotes and brackets here and on the line above"
        }
        return "this is not JSON (\(error.reason.rawValue)): \(advice)"
    }
}
