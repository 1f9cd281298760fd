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
        let capacity: Int = entry.data.count + 512
        var bytes: [UInt8] = StoredEvent.head(hops: entry.hops, traceHeader: entry.traceHeader, envelopeBytes: capacity)
        func member(_ name: RetainedDocument.Field, _ value: String?) {
            guard let value else { return }
            bytes += name.opening
            JSONValue.string(value).write(to: &bytes)
        }
        bytes += RetainedDocument.liveOpening
        member(.eventID, id)
        member(.sequenceNumber, Self.text(ofSequence: sequence))
        member(.ingestionTime, CivilTime(time).iso8601Milliseconds)
        member(.publisher, publisher.description)
        member(.contentType, entry.contentType)
        member(.source, entry.kind?.source)
        member(.detailType, entry.kind?.detailType)
        member(.group, entry.group)
        member(.deduplicationID, entry.deduplicationID)
        bytes.append(UInt8(ascii: "}"))
        bytes += RetainedDocument.metadataOpening
        JSONValue.object(entry.metadata).write(to: &bytes)
        bytes += RetainedDocument.dataOpening
        bytes += entry.data
        bytes.append(UInt8(ascii: "}"))
        self.init(sequence: sequence, time: time, stored: bytes)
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
        guard let start = StoredEvent.Head(of: stored)?.end, stored[start...].starts(with: RetainedDocument.liveOpening)
        else { return self }
        var bytes: [UInt8] = stored
        bytes.replaceSubrange(start..<start + RetainedDocument.liveOpening.count, with: RetainedDocument.replayOpening)
        return RetainedEvent(sequence: sequence, time: time, stored: bytes)
    }
}
