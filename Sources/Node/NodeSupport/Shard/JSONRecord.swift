import Foundation

/// A message or record of strings, integers and collections of them, whose encoding cannot fail.
package protocol JSONRecord: Codable {}

extension JSONRecord {
    /// Nil for malformed JSON. Unknown fields are skipped.
    package init?(json: [UInt8]) {
        guard let value = try? JSONDecoder().decode(Self.self, from: Data(json)) else { return nil }
        self = value
    }

    package var jsonBytes: [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return (try? encoder.encode(self)).map { [UInt8]($0) } ?? []
    }
}
