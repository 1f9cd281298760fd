import EventModel
import SansIO

/// Writes a policy or a pattern into a template.
struct DocumentWriter {
    /// Gives the text of a string from the keys that lead to it.
    typealias Conversion = (_ text: String, _ keys: [String]) -> TemplateText

    private static let deepestTree: Int = 24
    private static let longestKey: Int = 128

    let convert: Conversion

    /// An object where a template keeps that exactly, and otherwise its JSON text.
    func value(of document: JSONValue) -> JSONValue {
        Self.fitsTree(document, depth: 0) ? tree(document, keys: []) : text(of: document).value
    }

    func text(of document: JSONValue) -> TemplateText {
        var text: TemplateText = TemplateText()
        append(document, keys: [], to: &text)
        return text
    }

    private func tree(_ value: JSONValue, keys: [String]) -> JSONValue {
        switch value {
        case .string(let text):
            return convert(text, keys).value
        case .array(let elements):
            return .array(elements.map { tree($0, keys: keys) })
        case .object(let object):
            let members: [JSONObject.Member] = object.members.map {
                JSONObject.Member(key: $0.key, value: tree($0.value, keys: keys + [$0.key]))
            }
            return .object(JSONObject(members))
        default:
            return value
        }
    }

    private func append(_ value: JSONValue, keys: [String], to text: inout TemplateText) {
        switch value {
        case .string(let string):
            text.append(.literal("\""))
            for piece in convert(string, keys).pieces {
                if case .literal(let part) = piece {
                    text.append(.literal(Self.escaped(part)))
                } else {
                    text.append(piece)
                }
            }
            text.append(.literal("\""))
        case .array(let elements):
            text.append(.literal("["))
            for (index, element) in elements.enumerated() {
                if index > 0 { text.append(.literal(",")) }
                append(element, keys: keys, to: &text)
            }
            text.append(.literal("]"))
        case .object(let object):
            text.append(.literal("{"))
            for (index, member) in object.members.enumerated() {
                text.append(.literal("\(index > 0 ? "," : "")\"\(Self.escaped(member.key))\":"))
                append(member.value, keys: keys + [member.key], to: &text)
            }
            text.append(.literal("}"))
        default:
            text.append(.literal(value.text))
        }
    }

    /// The inside of a JSON string in which no reader finds a dynamic reference.
    private static func escaped(_ text: String) -> String {
        String(decoding: JSONValue.string(text).bytes.dropFirst().dropLast(), as: UTF8.self)
            .parts(between: TemplateText.dynamicReference).joined(separator: "{\\u007bresolve:")
    }

    /// CloudFormation refuses null, and takes some keys for functions. Readers of YAML differ on long keys and on fractions.
    private static func fitsTree(_ value: JSONValue, depth: Int) -> Bool {
        switch value {
        case .null:
            return false
        case .bool:
            return true
        case .number(let spelling):
            return Int32(spelling).map { String($0) } == spelling
        case .string(let text):
            return TemplateText.isInert(text)
        case .array(let elements):
            return depth < deepestTree && elements.allSatisfy { fitsTree($0, depth: depth + 1) }
        case .object(let object):
            let keys: [String] = object.members.map(\.key)
            // The YAML parser compares keys as `String` does, so equivalent spellings count as repeated.
            return depth < deepestTree && Set(keys).count == keys.count && keys.allSatisfy(isPlain)
                && object.members.allSatisfy { fitsTree($0.value, depth: depth + 1) }
        }
    }

    private static func isPlain(key: String) -> Bool {
        key != "Ref" && !key.hasBytePrefix("Fn::") && key.utf8.count <= longestKey
            && TemplateText.isInert(key)
    }
}
