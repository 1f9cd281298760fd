import EventModel
import SansIO

/// One value of the JSON that is being built. A container has a further encoder for each of its elements.
final class RecordEncoder: Encoder, SingleValueEncodingContainer {
    private var scalar: JSONValue?
    private var elements: [RecordEncoder]?
    private var fields: [TextKey: RecordEncoder] = [:]

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    var result: JSONValue {
        if let scalar { return scalar }
        if let elements { return .array(elements.map(\.result)) }
        let sorted: [(key: TextKey, value: RecordEncoder)] = fields.sorted { $0.key < $1.key }
        return .object(JSONObject(sorted.map { JSONObject.Member(key: $0.key.text, value: $0.value.result) }))
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Fields<Key>(owner: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        elements = elements ?? []
        return Elements(owner: self)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    func encodeNil() { scalar = .null }

    func encode<Value: Encodable>(_ value: Value) throws {
        if Value.self == String.self, let text = value as? String {
            scalar = .string(text)
        } else if Value.self == Bool.self, let truth = value as? Bool {
            scalar = .bool(truth)
        } else if Value.self == Double.self, let number = value as? Double {
            scalar = number.isFinite ? .number(Int64(exactly: number)?.description ?? number.description) : .null
        } else if Value.self is any FixedWidthInteger.Type, let number = value as? any FixedWidthInteger {
            scalar = .number(number.description)
        } else {
            precondition(Value.self != Float.self, "records have no Float")
            try value.encode(to: self)
        }
    }

    private struct Fields<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let owner: RecordEncoder
        var codingPath: [any CodingKey] { [] }

        private func field(_ name: String) -> RecordEncoder {
            let field: RecordEncoder = owner.fields[TextKey(name)] ?? RecordEncoder()
            owner.fields[TextKey(name)] = field
            return field
        }

        func encodeNil(forKey key: Key) { field(key.stringValue).encodeNil() }
        func encode(_ value: some Encodable, forKey key: Key) throws { try field(key.stringValue).encode(value) }
        func superEncoder() -> any Encoder { field("super") }
        func superEncoder(forKey key: Key) -> any Encoder { field(key.stringValue) }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key)
            -> KeyedEncodingContainer<Nested>
        {
            field(key.stringValue).container(keyedBy: type)
        }

        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            field(key.stringValue).unkeyedContainer()
        }
    }

    private struct Elements: UnkeyedEncodingContainer {
        let owner: RecordEncoder
        var codingPath: [any CodingKey] { [] }
        var count: Int { owner.elements?.count ?? 0 }

        private func next() -> RecordEncoder {
            let element: RecordEncoder = RecordEncoder()
            owner.elements?.append(element)
            return element
        }

        func encodeNil() { next().encodeNil() }
        func encode(_ value: some Encodable) throws { try next().encode(value) }
        func superEncoder() -> any Encoder { next() }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { next().unkeyedContainer() }

        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
            next().container(keyedBy: type)
        }
    }
}
