import Checksums
import SansIO
import StorePorts

/// The events that the active member has put into the log lately, by their sequences, so that rows can refer to them.
struct RecentEvents {
    private struct Event {
        var sequence: UInt64
        /// Where it begins in the frames of its change.
        var start: Int
        var count: Int
    }

    private struct Piece {
        /// The change in the log.
        var index: UInt64
        var segment: UInt64
        var offset: Int
        var change: [UInt8]
        /// In the order of their sequences; at least one.
        var events: [Event]
    }

    private static let largestBytes = 8 << 20
    /// A reference has 20 bytes, so one to fewer bytes than this would save little.
    private static let leastBytes = 64

    private var pieces: [Piece] = []
    private var byteCount = 0

    /// Notes changes that are committed, given the index of the last one.
    mutating func note(_ changes: [[UInt8]], upTo last: UInt64) {
        for (place, change) in changes.enumerated() {
            guard let frames = StoreChange.framePlace(change) else { continue }
            let events = Self.events(in: change)
            guard !events.isEmpty else { continue }
            let index = last + 1 - UInt64(changes.count - place)
            pieces.append(
                Piece(index: index, segment: frames.segment, offset: frames.offset, change: change, events: events)
            )
            byteCount += change.count
        }
        while pieces.count > Int(RecentFrames.reach) || byteCount > Self.largestBytes, !pieces.isEmpty {
            byteCount -= pieces.removeFirst().change.count
        }
    }

    /// The events of the whole frames at the beginning of a change. The last frame may be cut.
    private static func events(in change: [UInt8]) -> [Event] {
        var events: [Event] = []
        change.withUnsafeBytes { change in
            let frames = UnsafeRawBufferPointer(rebasing: change[StoreChange.frameHeadBytes...])
            guard let base = frames.baseAddress else { return }
            var offset = 0
            while offset < frames.count,
                let header = FrameHeader.decode(UnsafeRawBufferPointer(rebasing: frames[offset...]))
            {
                let start = offset + JournalFormat.frameHeaderBytes
                let end = start + Int(header.payloadBytes)
                guard end <= frames.count else { return }
                _ = JournalPayload.decode(
                    UnsafeRawBufferPointer(rebasing: frames[start..<end]),
                    recordCount: header.recordCount,
                    settled: { _ in },
                    settledEvent: { _ in },
                    record: { record in
                        guard let event = record.event.baseAddress else { return }
                        events.append(Event(sequence: record.sequence, start: event - base, count: record.event.count))
                    }
                )
                offset += header.frameBytes
            }
        }
        return events
    }

    /// Finds the end of a row's value in the log.
    ///
    /// - Parameters:
    ///   - value: the value.
    ///   - sequence: the sequence of the event with which the value may end.
    ///   - oldest: references lead to later entries only.
    /// - Returns: where the bytes are, and the entry that has them; nil if the log does not have enough of the value.
    func reference(
        to value: UnsafeRawBufferPointer,
        ofEvent sequence: UInt64,
        after oldest: UInt64
    ) -> (reference: EventReference, index: UInt64)? {
        guard value.count >= Self.leastBytes,
            let place = pieces.lastIndex(where: { $0.events[0].sequence <= sequence }), pieces[place].index > oldest
        else { return nil }
        let piece = pieces[place]
        let number = piece.events.orderedIndex { $0.sequence < sequence }
        guard number < piece.events.count, piece.events[number].sequence == sequence else { return nil }
        let event = piece.events[number]
        return piece.change.withUnsafeBytes { change -> (reference: EventReference, index: UInt64)? in
            let start = StoreChange.frameHeadBytes + event.start
            let bytes = UnsafeRawBufferPointer(rebasing: change[start..<start + event.count])
            let count = value.commonSuffixCount(with: bytes)
            guard count >= Self.leastBytes else { return nil }
            let reference = EventReference(
                segment: piece.segment,
                offset: UInt32(piece.offset + event.start + event.count - count),
                count: UInt32(count),
                checksum: Checksum.crc32c(UnsafeRawBufferPointer(rebasing: bytes[(event.count - count)...]))
            )
            return (reference, piece.index)
        }
    }
}
