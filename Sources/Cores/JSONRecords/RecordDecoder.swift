import EventModel
import SansIO

/// Reads one value of parsed JSON.
package struct RecordDecoder: Decoder, SingleValueDecodingContainer {
    package enum Strictness: Sendable {
        case exact
        /// An optional string, truth value or integer of another type counts as missing.
        case lenient
        /// Also, a missing field is empty, zero or false.
        case fillingGaps
    }

    package struct Mismatch: Error {
        /// The field of the outermost object in which it is.
        package var field: String?

        package init() {}
    }

    private let given: JSONValue?
    private let strictness: Strictness

    package init(_ value: JSONValue?, _ strictness: Strictness) {
        given = value
        self.strictness = strictness
    }

    package var codingPath: [any CodingKey] { [] }
    package var userInfo: [CodingUserInfoKey: Any] { [:] }
    fileprivate var value: JSONValue { given ?? .null }

    private func value(orBlank blank: JSONValue) -> JSONValue { given ?? (strictness == .fillingGaps ? blank : .null) }

    package func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard let object = value.object else { throw Mismatch() }
        // Of a repeated field, Foundation's decoder takes the first value, and `JSONObject` the last.
        let fields: [TextKey: JSONValue] = Dictionary(object.members.map { (TextKey($0.key), $0.value) }) {
            strictness == .exact ? $0 : $1
        }
        return KeyedDecodingContainer(Fields<Key>(fields: fields, strictness: strictness))
    }

    package func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard let elements = value(orBlank: .array([])).array else { throw Mismatch() }
        return Elements(elements: elements, strictness: strictness)
    }

    package func singleValueContainer() -> any SingleValueDecodingContainer { self }

    package func decodeNil() -> Bool { value.isNull }

    package func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let found: Any?
        if type == String.self {
            found = value(orBlank: "").string
        } else if type == Bool.self {
            found = value(orBlank: false).bool
        } else if type == Double.self {
            found = value(orBlank: 0).double.flatMap { $0.isFinite ? $0 : nil }
        } else if let integer = type as? any FixedWidthInteger.Type {
            found = number(integer)
        } else {
            precondition(type != Float.self, "records have no Float")
            return try Value(from: self)
        }
        guard let found, let result = found as? Value else { throw Mismatch() }
        return result
    }

    private func number<Integer: FixedWidthInteger>(_ type: Integer.Type) -> Any? {
        guard case .number(let lexeme) = value(orBlank: 0) else { return nil }
        return Integer(lexeme) ?? value.integer.flatMap { Integer(exactly: $0) }
    }

    private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let fields: [TextKey: JSONValue]
        let strictness: Strictness
        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { fields.keys.sorted().compactMap { Key(stringValue: $0.text) } }

        private func field(_ key: Key) throws -> RecordDecoder {
            guard strictness != .exact || contains(key) else { throw Mismatch() }
            return RecordDecoder(fields[TextKey(key.stringValue)], strictness)
        }

        private func optional<Value: Decodable>(_ key: Key, _ read: (JSONValue) -> Value?) throws -> Value? {
            guard let value = fields[TextKey(key.stringValue)], !value.isNull else { return nil }
            return strictness == .exact ? try decode(Value.self, forKey: key) : read(value)
        }

        func contains(_ key: Key) -> Bool { fields[TextKey(key.stringValue)] != nil }
        func decodeNil(forKey key: Key) throws -> Bool { try field(key).decodeNil() }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            do { return try field(key).decode(type) } catch var mismatch as Mismatch {
                mismatch.field = key.stringValue
                throw mismatch
            }
        }
        func decodeIfPresent(_ type: String.Type, forKey key: Key) throws -> String? { try optional(key, \.string) }
        func decodeIfPresent(_ type: Bool.Type, forKey key: Key) throws -> Bool? { try optional(key, \.bool) }
        func decodeIfPresent(_ type: Int.Type, forKey key: Key) throws -> Int? { try optional(key, \.integer) }
        func superDecoder() -> any Decoder { RecordDecoder(fields["super"], strictness) }
        func superDecoder(forKey key: Key) throws -> any Decoder { try field(key) }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key) throws
            -> KeyedDecodingContainer<Nested>
        {
            try field(key).container(keyedBy: type)
        }

        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try field(key).unkeyedContainer()
        }
    }

    private struct Elements: UnkeyedDecodingContainer {
        let elements: [JSONValue]
        let strictness: Strictness
        var currentIndex: Int = 0
        var codingPath: [any CodingKey] { [] }
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        private mutating func next() throws -> RecordDecoder {
            guard !isAtEnd else { throw Mismatch() }
            currentIndex += 1
            return RecordDecoder(elements[currentIndex - 1], strictness)
        }

        mutating func decodeNil() throws -> Bool {
            if try next().decodeNil() { return true }
            currentIndex -= 1
            return false
        }

        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try next().decode(type) }
        mutating func superDecoder() throws -> any Decoder { try next() }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer { try next().unkeyedContainer() }

        mutating func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) throws
            -> KeyedDecodingContainer<Nested>
        {
            try next().container(keyedBy: type)
        }
    }
}

extension JSONValue: Decodable {
    /// Takes a field of a record as it is.
    public init(from decoder: any Decoder) throws {
        guard let record = decoder as? RecordDecoder else { throw RecordDecoder.Mismatch() }
        self = record.value
    }
}
