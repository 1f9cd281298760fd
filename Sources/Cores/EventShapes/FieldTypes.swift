import EventModel
import SansIO

/// The JSON types that a field has. The set is empty for a field that is absent.
package struct FieldTypes: OptionSet, Hashable, Sendable, CustomStringConvertible {
    package static let string: FieldTypes = FieldTypes(rawValue: 1)
    package static let number: FieldTypes = FieldTypes(rawValue: 2)
    package static let boolean: FieldTypes = FieldTypes(rawValue: 4)
    package static let object: FieldTypes = FieldTypes(rawValue: 8)
    package static let array: FieldTypes = FieldTypes(rawValue: 16)
    package static let null: FieldTypes = FieldTypes(rawValue: 32)

    private static let allNames: [String] = ["string", "number", "boolean", "object", "array", "null"]

    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package init(of value: JSONValue) {
        switch value {
        case .string: self = .string
        case .number: self = .number
        case .bool: self = .boolean
        case .object: self = .object
        case .array: self = .array
        case .null: self = .null
        }
    }

    /// The types of the values that a pattern would find under a name such as `detail.total`.
    ///
    /// As in patterns, a dot can also be part of a key, and an array stands for its elements. So the result never has ``array``.
    package init(of name: TextKey, in event: JSONValue) {
        self = []
        var pending: [(value: JSONValue, rest: ArraySlice<UInt8>?)] = [(event, Array(name.text.utf8)[...])]
        while let (value, rest) = pending.popLast() {
            if let elements = value.array {
                pending += elements.map { ($0, rest) }
            } else if let rest {
                for member in value.object?.members ?? [] where rest.starts(with: member.key.utf8) {
                    let behind: ArraySlice<UInt8> = rest.dropFirst(member.key.utf8.count)
                    if behind.isEmpty { pending.append((member.value, nil)) }
                    if behind.first == UInt8(ascii: ".") { pending.append((member.value, behind.dropFirst())) }
                }
            } else {
                formUnion(FieldTypes(of: value))
            }
        }
    }

    /// The names of JSON Schema.
    package var names: [String] { Self.allNames.indices.filter { rawValue >> $0 & 1 == 1 }.map { Self.allNames[$0] } }

    /// Such as `string or null`, or `absent`.
    package var description: String { isEmpty ? "absent" : names.joined(separator: " or ") }
}
