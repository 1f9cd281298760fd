import EventModel
import SansIO

/// A message or record of strings, integers and collections of them, whose encoding cannot fail.
///
/// The JSON is that of Foundation's coders with sorted keys, which drivers cannot import.
package protocol JSONRecord: Codable {}

extension JSONRecord {
    /// Nil for malformed JSON. Unknown fields are skipped.
    package init?(json: [UInt8]) {
        do { self = try RecordCoding.decode(Self.self, from: json) } catch { return nil }
    }

    /// For a message from another process. Also nil for text that would be slow to compare or hash.
    package init?(untrustedJSON json: [UInt8]) {
        guard !CombiningMarks.exceedLimit(inJSON: json.span) else { return nil }
        self.init(json: json)
    }

    package var jsonBytes: [UInt8] { RecordCoding.encode(self) }
}

/// Converts `Codable` values to JSON and back.
package enum RecordCoding {
    private static let maximumDepth: Int = 128

    package static func encode(_ value: some Encodable) -> [UInt8] {
        let root: RecordEncoder = RecordEncoder()
        do { try root.encode(value) } catch { preconditionFailure("a record cannot be encoded: \(error)") }
        return root.result.bytes
    }

    package static func decode<Value: Decodable>(_ type: Value.Type, from json: [UInt8]) throws -> Value {
        try RecordDecoder(JSONValue(parsing: json, maximumDepth: maximumDepth), .exact).decode(type)
    }
}
