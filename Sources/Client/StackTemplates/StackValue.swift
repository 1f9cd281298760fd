import EventModel
import SansIO

/// A value of a template whose intrinsic functions are evaluated. Every part knows its line.
package struct StackValue: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        @TextKey package var key: String
        package var value: StackValue

        package init(key: String, value: StackValue) {
            self.key = key
            self.value = value
        }
    }

    package enum Content: Equatable, Sendable {
        /// Neither an array nor an object.
        case scalar(JSONValue)
        case list([StackValue])
        case mapping([Member])
        /// It depends on a resource that has yet to be created or replaced.
        case unknown
    }

    package var line: Int
    package var content: Content
    /// Whether a scalar contains a secret, such as a `NoEcho` parameter. It must be neither shown nor recorded.
    package var isSecret: Bool
    /// For a text that is unknown only in part: the text, with ``gap`` for each such part.
    package var outline: String?

    /// A character for private use, which JSON need not escape.
    package static let gap: String = "\u{F8FE}"

    package init(line: Int, _ content: Content, isSecret: Bool = false) {
        self.line = line
        self.content = content
        self.isSecret = isSecret
    }

    /// A value whose parts are all on one line.
    package init(_ value: JSONValue, line: Int = 1) {
        switch value {
        case .array(let elements):
            self.init(line: line, .list(elements.map { StackValue($0, line: line) }))
        case .object(let object):
            let members: [Member] = object.members.map { Member(key: $0.key, value: StackValue($0.value, line: line)) }
            self.init(line: line, .mapping(members))
        default:
            self.init(line: line, .scalar(value))
        }
    }

    /// A value that is parsed from an ``outline``. Each string with a gap is unknown, and so is the value of such a key.
    package init(outlined value: JSONValue, line: Int) {
        switch value {
        case .array(let elements):
            self.init(line: line, .list(elements.map { StackValue(outlined: $0, line: line) }))
        case .object(let object):
            let members: [Member] = object.members.map {
                let value: JSONValue = $0.key.contains(Self.gap) ? .string(Self.gap) : $0.value
                return Member(key: $0.key, value: StackValue(outlined: value, line: line))
            }
            self.init(line: line, .mapping(members))
        default:
            self.init(line: line, value.string?.contains(Self.gap) == true ? .unknown : .scalar(value))
        }
    }

    /// The value with its secrets; nil if a part of it is unknown.
    package var json: JSONValue? { isKnown ? json(replacingUnknown: .null) : nil }

    package var isKnown: Bool { content != .unknown && children.allSatisfy(\.isKnown) }

    package var containsSecret: Bool { isSecret || children.contains(where: \.containsSecret) }

    package var children: [StackValue] { list ?? members?.map(\.value) ?? [] }

    package var list: [StackValue]? {
        if case .list(let elements) = content { elements } else { nil }
    }

    package var members: [Member]? {
        if case .mapping(let members) = content { members } else { nil }
    }

    /// A string, or the spelling of a number or a truth value.
    package var text: String? {
        guard case .scalar(let value) = content, !value.isNull else { return nil }
        return value.string ?? value.text
    }

    package subscript(key: String) -> StackValue? { members?.first { $0.key == key }?.value }

    /// With a placeholder for what is unknown.
    package func json(replacingUnknown placeholder: JSONValue) -> JSONValue {
        switch content {
        case .scalar(let scalar):
            return scalar
        case .list(let elements):
            return .array(elements.map { $0.json(replacingUnknown: placeholder) })
        case .mapping(let members):
            let known: [JSONObject.Member] = members.map {
                JSONObject.Member(key: $0.key, value: $0.value.json(replacingUnknown: placeholder))
            }
            return .object(JSONObject(known))
        case .unknown:
            return placeholder
        }
    }
}
