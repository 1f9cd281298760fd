import Arrivals
import EventModel
import SansIO

/// The JSON form of an event of a retained bus: `{"SystemMetadata":{…},"Metadata":{…},"Data":…}`.
///
/// Filters match it, and the transformer `WITH_METADATA` sends it as it is. The small parts come first and have only strings, so
/// that the parts are found without reading the data.
package struct RetainedDocument {
    /// The members of `SystemMetadata` that follow `aws:DeliveryType`.
    package enum Field: String, Sendable {
        case eventID = "aws:EventId"
        case sequenceNumber = "aws:SequenceNumber"
        case ingestionTime = "aws:IngestionTime"
        /// The account that has published the event. AWS has no such member.
        case publisher = "busbar:PublisherAccount"
        case contentType = "ContentType"
        case source = "aws:Source"
        case detailType = "aws:DetailType"
        case group = "EventGroupId"
        case deduplicationID = "DeduplicationId"

        var opening: [UInt8] { Array(",\"\(rawValue)\":".utf8) }
    }

    private static let opening: [UInt8] = Array(#"{"SystemMetadata":"#.utf8)
    static let liveOpening: [UInt8] = opening + Array(#"{"aws:DeliveryType":"LIVE""#.utf8)
    static let replayOpening: [UInt8] = opening + Array(#"{"aws:DeliveryType":"REPLAY""#.utf8)
    static let metadataOpening: [UInt8] = Array(#","Metadata":"#.utf8)
    static let dataOpening: [UInt8] = Array(#","Data":"#.utf8)

    /// The whole document.
    package let bytes: ArraySlice<UInt8>
    /// The indices behind the first two parts.
    private let ends: (system: Int, metadata: Int)

    package var systemMetadata: ArraySlice<UInt8> { bytes[(bytes.startIndex + Self.opening.count)..<ends.system] }
    package var metadata: ArraySlice<UInt8> { bytes[(ends.system + Self.metadataOpening.count)..<ends.metadata] }
    package var data: ArraySlice<UInt8> { bytes[(ends.metadata + Self.dataOpening.count)..<(bytes.endIndex - 1)] }

    /// Finds the parts of a document; nil if it does not have this form. The data is not validated.
    package init?(_ bytes: ArraySlice<UInt8>) {
        let ends: (system: Int, metadata: Int)? = bytes.withUnsafeBytes { text in
            guard text.has(Self.opening, at: 0), text.last == UInt8(ascii: "}"),
                let system = text.endOfObject(from: Self.opening.count, before: Self.metadataOpening),
                let metadata = text.endOfObject(from: system + Self.metadataOpening.count, before: Self.dataOpening)
            else { return nil }
            return (bytes.startIndex + system, bytes.startIndex + metadata)
        }
        guard let ends else { return nil }
        (self.bytes, self.ends) = (bytes, ends)
    }

    /// The document in the bytes of a ``StoredEvent``.
    package init?(stored: [UInt8]) {
        guard let head = StoredEvent.Head(of: stored) else { return nil }
        self.init(stored[head.end...])
    }

    package var isReplay: Bool { bytes.withUnsafeBytes { $0.has(Self.replayOpening, at: 0) } }

    /// A hash of the first members, which include the event's ID.
    package var fingerprint: UInt64 { Fingerprint.of(systemMetadata.prefix(96)) }

    /// Whether `Data` is a classic envelope that Busbar has made. A publisher of raw events cannot set the source.
    package var hasEnvelope: Bool { self[.source] != nil && self[.contentType] == PublishedEntry.envelopeType }

    /// A member of `SystemMetadata`.
    package subscript(field: Field) -> String? {
        var name: String = field.rawValue
        return name.withUTF8 { name in
            systemMetadata.withUnsafeBytes { text in
                var offset: Int = 0
                // Passes over one member after the other, so that no value is taken for a name.
                while let key = text.string(from: offset), let value = text.string(from: key.upperBound) {
                    if key.count == name.count + 2, text.has(UnsafeRawBufferPointer(name), at: key.lowerBound + 1) {
                        return Self.string(UnsafeRawBufferPointer(rebasing: text[value]))
                    }
                    offset = value.upperBound
                }
                return nil
            }
        }
    }

    /// The value of a JSON string.
    private static func string(_ literal: UnsafeRawBufferPointer) -> String? {
        guard literal.firstOffset(of: UInt8(ascii: "\\"), from: 0) != nil else {
            return String(decoding: UnsafeRawBufferPointer(rebasing: literal[1..<literal.count - 1]), as: UTF8.self)
        }
        guard case .success(let value) = Result(catching: { try JSONValue(parsing: Array(literal)) }) else {
            return nil
        }
        return value.string
    }

    /// Whether a content type stands for JSON, so that `Data` is the value itself and not its Base64.
    package static func isJSON(contentType: String) -> Bool {
        let type: String = contentType.prefix { $0 != ";" && $0 != " " }.lowercased()
        return type == "application/json" || type.hasSuffix("+json")
    }
}

extension UnsafeRawBufferPointer {
    func has(_ word: [UInt8], at offset: Int) -> Bool { word.withUnsafeBytes { has($0, at: offset) } }

    fileprivate func has(_ word: UnsafeRawBufferPointer, at offset: Int) -> Bool {
        guard offset + word.count <= count else { return false }
        let part: UnsafeRawBufferPointer = UnsafeRawBufferPointer(rebasing: self[offset..<offset + word.count])
        var index: Int = 0
        while index + 8 <= word.count {
            let own: UInt64 = part.loadUnaligned(fromByteOffset: index, as: UInt64.self)
            guard own == word.loadUnaligned(fromByteOffset: index, as: UInt64.self) else { return false }
            index += 8
        }
        while index < word.count, part[index] == word[index] { index += 1 }
        return index == word.count
    }

    /// The offset behind an object of strings, given the comma and the name that follow it. No string can contain the brace and that
    /// name, because its quotes would be escaped.
    fileprivate func endOfObject(from start: Int, before next: [UInt8]) -> Int? {
        var offset: Int = start
        while let brace = firstOffset(of: UInt8(ascii: "}"), from: offset) {
            offset = brace + 1
            if has(next, at: offset) { return offset }
        }
        return nil
    }

    /// It compares eight bytes at a time, because each copy of an event is searched.
    fileprivate func firstOffset(of byte: UInt8, from start: Int) -> Int? {
        let ones: UInt64 = 0x0101_0101_0101_0101
        var offset: Int = start
        while offset + 8 <= count {
            let difference: UInt64 = loadUnaligned(fromByteOffset: offset, as: UInt64.self) ^ (ones &* UInt64(byte))
            if (difference &- ones) & ~difference & (ones << 7) != 0 { break }
            offset += 8
        }
        while offset < count, self[offset] != byte { offset += 1 }
        return offset < count ? offset : nil
    }

    /// The next string, with its quotes.
    fileprivate func string(from offset: Int) -> Range<Int>? {
        guard let start = firstOffset(of: UInt8(ascii: "\""), from: offset) else { return nil }
        var index: Int = start + 1
        while index < count {
            if self[index] == UInt8(ascii: "\"") { return start..<index + 1 }
            index += self[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return nil
    }
}
