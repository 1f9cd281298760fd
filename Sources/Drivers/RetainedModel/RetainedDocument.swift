import Arrivals
import EventModel
import SansIO

/// The JSON form of an event of a retained bus: `{"SystemMetadata":{…},"Metadata":{…},"Data":…}`.
///
/// Filters match it, and the transformer `WITH_METADATA` sends it as it is. The small parts come first and have only strings, so
/// that the parts are found without reading the data.
package struct RetainedDocument {
    /// The members of `SystemMetadata` that follow `aws:DeliveryType`.
    package enum Field: String, CaseIterable, Sendable {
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

        private static let openings: [Field: [UInt8]] = Dictionary(
            uniqueKeysWithValues: allCases.map { ($0, Array(",\"\($0.rawValue)\":".utf8)) }
        )

        var opening: [UInt8] { Self.openings[self, default: []] }
    }

    private static let opening: [UInt8] = Array(#"{"SystemMetadata":"#.utf8)
    static let liveOpening: [UInt8] = opening + Array(#"{"aws:DeliveryType":"LIVE""#.utf8)
    static let replayOpening: [UInt8] = opening + Array(#"{"aws:DeliveryType":"REPLAY""#.utf8)
    static let metadataOpening: [UInt8] = Array(#","Metadata":"#.utf8)
    static let dataOpening: [UInt8] = Array(#","Data":"#.utf8)

    /// The whole document.
    package let bytes: ArraySlice<UInt8>
    package let systemMetadata: ArraySlice<UInt8>
    package let metadata: ArraySlice<UInt8>
    package let data: ArraySlice<UInt8>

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
        self.bytes = bytes
        systemMetadata = bytes[(bytes.startIndex + Self.opening.count)..<ends.system]
        metadata = bytes[(ends.system + Self.metadataOpening.count)..<ends.metadata]
        data = bytes[(ends.metadata + Self.dataOpening.count)..<(bytes.endIndex - 1)]
    }

    /// The document in the bytes of a ``StoredEvent``.
    package init?(stored: [UInt8]) {
        guard let head = StoredEvent.Head(of: stored) else { return nil }
        self.init(stored[head.end...])
    }

    package var isReplay: Bool { bytes.starts(with: Self.replayOpening) }

    /// A hash of the first members, which include the event's ID.
    package var fingerprint: UInt64 { Fingerprint.of(systemMetadata.prefix(96)) }

    /// Whether `Data` is a classic envelope that Busbar has made. A publisher of raw events cannot set the source.
    package var hasEnvelope: Bool { self[.source] != nil && self[.contentType] == PublishedEntry.envelopeType }

    /// A member of `SystemMetadata`.
    package subscript(field: Field) -> String? {
        let opening: [UInt8] = field.opening
        let found: Range<Int>? = systemMetadata.withUnsafeBytes { text in
            var offset: Int = 0
            // Passes over one string after the other, so that no value is taken for a name.
            while !text.has(opening, at: offset) {
                guard let skipped = text.string(from: offset) else { return nil }
                offset = skipped.upperBound
            }
            return text.string(from: offset + opening.count)
        }
        guard let found else { return nil }
        let start: Int = systemMetadata.startIndex
        let literal: ArraySlice<UInt8> = systemMetadata[(start + found.lowerBound)..<(start + found.upperBound)]
        guard literal.contains(UInt8(ascii: "\\")) else {
            return String(decoding: literal.dropFirst().dropLast(), as: UTF8.self)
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
    fileprivate func has(_ word: [UInt8], at offset: Int) -> Bool {
        guard offset + word.count <= count else { return false }
        for index in word.indices where self[offset + index] != word[index] { return false }
        return true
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
    private func firstOffset(of byte: UInt8, from start: Int) -> Int? {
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
