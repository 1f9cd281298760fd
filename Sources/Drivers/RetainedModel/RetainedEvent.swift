import Arrivals
import EventModel
import SansIO

/// An event of a retained bus. All its subscribers share the bytes.
package struct RetainedEvent: Sendable, Equatable {
    package let sequence: UInt64
    /// When the bus took it, by the wall clock. It never decreases with the sequence.
    package let time: Timestamp
    /// A ``StoredEvent`` whose envelope is a ``RetainedDocument``. Deliveries, retry queues and letters hold the same bytes.
    package let stored: [UInt8]

    package init(sequence: UInt64, time: Timestamp, stored: [UInt8]) {
        (self.sequence, self.time, self.stored) = (sequence, time, stored)
    }

    package init(_ entry: PublishedEntry, id: String, publisher: AccountID, sequence: UInt64, time: Timestamp) {
        var composer = Composer(time: time)
        self = composer.event(entry, id: id, publisher: publisher, sequence: sequence)
    }

    /// A sequence as the API shows it, with 20 digits.
    package static func text(ofSequence sequence: UInt64) -> String {
        let digits: String = String(sequence)
        return String(repeating: "0", count: 20 - digits.utf8.count) + digits
    }

    /// Nil if the bytes are not those of such an event.
    package var document: RetainedDocument? { RetainedDocument(stored: stored) }

    /// The same event with `aws:DeliveryType` `REPLAY`.
    package var replayed: RetainedEvent {
        let (live, replay): ([UInt8], [UInt8]) = (RetainedDocument.liveOpening, RetainedDocument.replayOpening)
        guard let start = StoredEvent.Head(of: stored)?.end, stored.withUnsafeBytes({ $0.has(live, at: start) })
        else { return self }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(stored.count - live.count + replay.count)
        bytes += stored[..<start]
        bytes += replay
        bytes += stored[(start + live.count)...]
        return RetainedEvent(sequence: sequence, time: time, stored: bytes)
    }
}

extension RetainedEvent {
    /// Writes the events that a bus takes at one time. What adjacent events have in common is rendered once.
    package struct Composer {
        private static let idOpening: [UInt8] = RetainedDocument.liveOpening + RetainedDocument.Field.eventID.opening
        private static let sequenceOpening: [UInt8] =
            RetainedDocument.Field.sequenceNumber.opening + [UInt8(ascii: "\"")]
        private static let sourceOpening: [UInt8] = RetainedDocument.Field.source.opening
        private static let detailTypeOpening: [UInt8] = RetainedDocument.Field.detailType.opening
        private static let groupOpening: [UInt8] = RetainedDocument.Field.group.opening
        private static let deduplicationOpening: [UInt8] = RetainedDocument.Field.deduplicationID.opening

        private let time: Timestamp
        /// The members from the time to the content type, as the latest event has them.
        private var shared: (publisher: AccountID, contentType: TextKey, bytes: [UInt8])?
        /// The same for the source and the detail type.
        private var kind: (source: TextKey, detailType: TextKey, bytes: [UInt8])?

        package init(time: Timestamp) { self.time = time }

        package mutating func event(_ entry: PublishedEntry, id: String, publisher: AccountID, sequence: UInt64)
            -> RetainedEvent
        {
            let capacity: Int = entry.data.count + 512
            var bytes: [UInt8] = StoredEvent.head(
                hops: entry.hops,
                traceHeader: entry.traceHeader,
                envelopeBytes: capacity
            )
            Self.append(Self.idOpening, id, to: &bytes)
            bytes += Self.sequenceOpening
            bytes += repeatElement(UInt8(ascii: "0"), count: 20)
            var (rest, index): (UInt64, Int) = (sequence, bytes.count - 1)
            while rest > 0 {
                bytes[index] += UInt8(rest % 10)
                (rest, index) = (rest / 10, index - 1)
            }
            bytes.append(UInt8(ascii: "\""))
            bytes += sharedMembers(publisher, entry.contentType)
            if let kind = entry.kind { bytes += kindMembers(TextKey(kind.source), TextKey(kind.detailType)) }
            if let group = entry.group { Self.append(Self.groupOpening, group, to: &bytes) }
            if let key = entry.deduplicationID { Self.append(Self.deduplicationOpening, key, to: &bytes) }
            bytes.append(UInt8(ascii: "}"))
            bytes += RetainedDocument.metadataOpening
            JSONValue.object(entry.metadata).write(to: &bytes)
            bytes += RetainedDocument.dataOpening
            bytes += entry.data
            bytes.append(UInt8(ascii: "}"))
            return RetainedEvent(sequence: sequence, time: time, stored: bytes)
        }

        private mutating func sharedMembers(_ publisher: AccountID, _ contentType: String) -> [UInt8] {
            if let shared, shared.publisher == publisher, shared.contentType == TextKey(contentType) {
                return shared.bytes
            }
            var bytes: [UInt8] = []
            Self.append(RetainedDocument.Field.ingestionTime.opening, CivilTime(time).iso8601Milliseconds, to: &bytes)
            Self.append(RetainedDocument.Field.publisher.opening, publisher.description, to: &bytes)
            Self.append(RetainedDocument.Field.contentType.opening, contentType, to: &bytes)
            shared = (publisher, TextKey(contentType), bytes)
            return bytes
        }

        private mutating func kindMembers(_ source: TextKey, _ detailType: TextKey) -> [UInt8] {
            if let kind, kind.source == source, kind.detailType == detailType { return kind.bytes }
            var bytes: [UInt8] = []
            Self.append(Self.sourceOpening, source.text, to: &bytes)
            Self.append(Self.detailTypeOpening, detailType.text, to: &bytes)
            kind = (source, detailType, bytes)
            return bytes
        }

        private static func append(_ opening: [UInt8], _ value: String, to bytes: inout [UInt8]) {
            bytes += opening
            JSONValue.string(value).write(to: &bytes)
        }
    }
}
