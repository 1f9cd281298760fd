import EventModel
import JSONRecords

/// A struct whose JSON is its stored properties, in the order of their declaration and without those that are nil.
///
/// Foundation's coders would change the order of fields and the spelling of numbers, both of which commands print.
package protocol JSONFields: Decodable, Sendable {}

extension JSONFields {
    /// Missing fields are empty, zero or false, because the node may run an earlier release.
    package init(json: JSONObject) throws { self = try Self(from: RecordDecoder(.object(json), .fillingGaps)) }

    /// A value whose other fields are nil, empty, zero or false.
    package static func with(_ fill: (inout Self) -> Void) throws -> Self {
        var value = try Self(json: [:])
        fill(&value)
        return value
    }

    package var json: JSONObject { JSONValue.reflect(self)?.object ?? [:] }
}

/// A field that is `null` when it is nil.
@propertyWrapper package struct Nullable<Value: Decodable & Sendable>: Decodable, Sendable {
    package var wrappedValue: Value?

    package init(wrappedValue: Value?) { self.wrappedValue = wrappedValue }
    package init(from decoder: any Decoder) throws { wrappedValue = try Value?(from: decoder) }
}

extension JSONValue {
    /// The JSON of a value; nil for nil.
    fileprivate static func reflect(_ subject: Any) -> JSONValue? {
        if let text = subject as? String { return .string(text) }
        if let flag = subject as? Bool { return .bool(flag) }
        if let value = subject as? JSONValue { return value }
        if let object = subject as? JSONObject { return .object(object) }
        if let number = subject as? any BinaryInteger { return .number(number.description) }
        if let named = subject as? any RawRepresentable { return reflect(named.rawValue) }
        let mirror = Mirror(reflecting: subject)
        if mirror.displayStyle == .optional { return mirror.children.first.flatMap { reflect($0.value) } }
        if mirror.displayStyle == .collection { return .array(mirror.children.map { reflect($0.value) ?? .null }) }
        var object = JSONObject()
        for case (let name?, let value) in mirror.children {
            // The storage of a property wrapper has an underscore before its name.
            if name == "wrappedValue" { return reflect(value) ?? .null }
            object[String(name.drop { $0 == "_" })] = reflect(value)
        }
        return .object(object)
    }
}
