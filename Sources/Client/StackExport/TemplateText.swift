import EventModel
import SansIO

/// A string of a template, made of text that must stay as it is and of values that the deployment fills in.
struct TemplateText {
    enum Piece {
        case literal(String)
        /// A parameter, a resource, or `RESOURCE.ATTRIBUTE`.
        case variable(String)
        case function(JSONValue)
    }

    static let dynamicReference: String = "{{resolve:"
    /// The YAML parser drops it at the start of a string.
    static let byteOrderMark: String = "\u{FEFF}"

    private(set) var pieces: [Piece] = []

    init(_ pieces: Piece...) { for piece in pieces { append(piece) } }

    /// The text, if nothing is filled in.
    var literal: String? {
        guard pieces.count <= 1, case .literal(let text) = pieces.first ?? .literal("") else { return nil }
        return text
    }

    mutating func append(_ piece: Piece) {
        guard case .literal(let text) = piece else { return pieces.append(piece) }
        if case .literal(var last) = pieces.last {
            pieces.removeLast()
            last += text
            pieces.append(.literal(last))
        } else if !text.isEmpty {
            pieces.append(piece)
        }
    }

    /// The simplest form that gives exactly this string.
    var value: JSONValue {
        if let literal, Self.isInert(literal) { return .string(literal) }
        let elements: [JSONValue] = pieces.flatMap(Self.elements)
        if elements.count == 1 { return elements[0] }
        var substituted: String = ""
        for piece in pieces {
            switch piece {
            case .variable(let name):
                substituted += "${\(name)}"
            // The escape of Fn::Sub does not work for a `${` that is never closed.
            case .literal(let text) where Self.isInert(text) && !text.containsBytes(of: "${"):
                substituted += text
            default:
                return .object(["Fn::Join": .array(["", .array(elements)])])
            }
        }
        return .object(["Fn::Sub": .string(substituted)])
    }

    /// Whether a template can have the text as an ordinary string.
    static func isInert(_ text: String) -> Bool {
        !text.containsBytes(of: dynamicReference) && !text.hasBytePrefix(byteOrderMark)
    }

    private static func elements(of piece: Piece) -> [JSONValue] {
        switch piece {
        case .function(let call):
            return [call]
        case .variable(let name):
            return [.object([name.containsBytes(of: ".") ? "Fn::GetAtt" : "Ref": .string(name)])]
        case .literal(let text) where text.hasBytePrefix(byteOrderMark):
            let marks: String = String(text.unicodeScalars.prefix { $0 == "\u{FEFF}" })
            let rest: String = String(text.unicodeScalars.drop { $0 == "\u{FEFF}" })
            let split: JSONValue = .object(["Fn::Split": .array(["|", .string("|" + marks)])])
            return [.object(["Fn::Select": .array([1, split])])] + elements(of: .literal(rest))
        case .literal(let text):
            // A dynamic reference has no escape, but none is recognized across a computed value, even an empty one.
            let parts: [String] = text.parts(between: dynamicReference)
            return parts.indices.flatMap { (index: Int) -> [JSONValue] in
                let part: String = (index > 0 ? "resolve:" : "") + parts[index]
                return index == parts.count - 1 ? [.string(part)] : [.string(part + "{{"), .object(["Fn::Base64": ""])]
            }
        }
    }
}
