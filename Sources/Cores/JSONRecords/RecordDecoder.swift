import EventModel
import SansIO

/// Reads one value of parsed JSON.
struct RecordDecoder: Decoder, SingleValueDecodingContainer {
    let value: JSONValue

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private static func mismatch(_ type: Any.Type) -> DecodingError {
        .typeMismatch(type, DecodingError.Context(codingPath: [], debugDescription: "a value has another type"))
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard let object = value.object else { throw Self.mismatch(JSONObject.self) }
        let fields: [TextKey: JSONValue] = Dictionary(object.members.map { (TextKey($0.key), $0.value) }) { first, _ in
            first
        }
        return KeyedDecodingContainer(Fields<Key>(fields: fields))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard let elements = value.array else { throw Self.mismatch([JSONValue].self) }
        return Elements(elements: elements)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { value.isNull }

    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let found: Any?
        if type == String.self {
            found = value.string
        } else if type == Bool.self {
            found = value.bool
        } else if type == Double.self {
            found = value.double.flatMap { $0.isFinite ? $0 : nil }
        } else if let integer = type as? any FixedWidthInteger.Type {
            found = number(integer)
        } else {
            precondition(type != Float.self, "records have no Float")
            return try Value(from: self)
        }
        guard let found, let result = found as? Value else { throw Self.mismatch(type) }
        return result
    }

    private func number<Integer: FixedWidthInteger>(_ type: Integer.Type) -> Any? {
        guard case .number(let lexeme) = value else { return nil }
        return Integer(lexeme) ?? value.integer.flatMap { Integer(exactly: $0) }
    }

    private struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let fields: [TextKey: JSONValue]
        var codingPath: [any CodingKey] { [] }
        var allKeys: [Key] { fields.keys.sorted().compactMap { Key(stringValue: $0.text) } }

        private func field(_ key: Key) throws -> RecordDecoder {
            guard let value = fields[TextKey(key.stringValue)] else {
                let context: DecodingError.Context = .init(codingPath: [], debugDescription: "a field is missing")
                throw DecodingError.keyNotFound(key, context)
            }
            return RecordDecoder(value: value)
        }

        func contains(_ key: Key) -> Bool { fields[TextKey(key.stringValue)] != nil }
        func decodeNil(forKey key: Key) throws -> Bool { try field(key).decodeNil() }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try field(key).decode(type)
        }
        func superDecoder() -> any Decoder { RecordDecoder(value: fields["super"] ?? .null) }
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
        var currentIndex: Int = 0
        var codingPath: [any CodingKey] { [] }
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        private mutating func next() throws -> RecordDecoder {
            guard !isAtEnd else { throw RecordDecoder.mismatch([JSONValue].self) }
            currentIndex += 1
            return RecordDecoder(value: elements[currentIndex - 1])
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
