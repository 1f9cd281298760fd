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
        guard let system = Self.object(behind: Self.opening, in: bytes),
            let metadata = Self.object(behind: Self.metadataOpening, in: bytes[system.endIndex...]),
            bytes[metadata.endIndex...].starts(with: Self.dataOpening), bytes.last == UInt8(ascii: "}")
        else { return nil }
        (self.bytes, systemMetadata, self.metadata) = (bytes, system, metadata)
        data = bytes[metadata.endIndex...].dropFirst(Self.dataOpening.count).dropLast()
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
        var rest: ArraySlice<UInt8> = systemMetadata
        // Passes over one string after the other, so that no value is taken for a name.
        while !rest.starts(with: opening) {
            guard let skipped = Self.string(in: rest) else { return nil }
            rest = rest[skipped.endIndex...]
        }
        guard let literal = Self.string(in: rest.dropFirst(opening.count)) else { return nil }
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

    /// The object of strings that follows an opening.
    private static func object(behind opening: [UInt8], in bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard bytes.starts(with: opening) else { return nil }
        let start: Int = bytes.startIndex + opening.count
        let length: Int? = bytes[start...].withUnsafeBufferPointer { text in
            var (index, isQuoted): (Int, Bool) = (0, false)
            while index < text.count {
                switch text[index] {
                case UInt8(ascii: "\""): isQuoted.toggle()
                case UInt8(ascii: "\\"): index += 1
                case UInt8(ascii: "}") where !isQuoted: return index + 1
                default: break
                }
                index += 1
            }
            return nil
        }
        return length.map { bytes[start..<start + $0] }
    }

    /// The first string, with its quotes.
    private static func string(in bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard let start = bytes.firstIndex(of: UInt8(ascii: "\"")) else { return nil }
        var index: Int = start + 1
        while index < bytes.endIndex {
            if bytes[index] == UInt8(ascii: "\"") { return bytes[start...index] }
            index += bytes[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return nil
    }
}
