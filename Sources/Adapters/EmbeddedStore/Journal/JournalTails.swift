import Checksums
import SansIO
import StorePorts

/// Where an event ends in the journal.
struct EventEnd: Sendable {
    var segment: UInt64
    var offset: Int
}

/// Finds the last bytes of messages in the journal, and reads them back. Confined to one thread.
///
/// It compares with the file itself, whose latest pages are cached. So a reference is right however the message was made.
final class JournalTails {
    /// The most bytes that one read takes for the messages that follow.
    private static let readAheadBytes: Int = 64 << 10
    /// Another read costs less than copying a larger gap.
    private static let gapBytes: Int = 4 << 10

    private let journal: Journal
    private let window: RawBuffer = RawBuffer(capacity: 0)

    init(_ journal: Journal) { self.journal = journal }

    /// Returns what each message shares with the end of its event; nil if one has more than `headBytes` of its own, or a read fails.
    func find(_ messages: [QueueMessage], at ends: [EventEnd], headBytes: Int) -> [EventReference]? {
        func start(_ index: Int) -> Int { max(0, ends[index].offset - messages[index].stored.count) }
        var tails: [EventReference] = []
        tails.reserveCapacity(messages.count)
        while tails.count < messages.count {
            let (first, segment, base) = (tails.count, ends[tails.count].segment, start(tails.count))
            var last = first
            while last + 1 < ends.count, ends[last + 1].segment == segment, ends[last + 1].offset >= ends[last].offset,
                (base...ends[last].offset + Self.gapBytes).contains(start(last + 1)),
                ends[last + 1].offset - base <= Self.readAheadBytes
            {
                last += 1
            }
            guard let bytes = try? read(base..<ends[last].offset, of: segment) else { return nil }
            for index in first...last {
                let stored = UnsafeRawBufferPointer(rebasing: bytes[..<(ends[index].offset - base)])
                guard let count = Self.sharedCount(of: messages[index].stored, with: stored),
                    messages[index].stored.count - count <= headBytes
                else { return nil }
                tails.append(
                    EventReference(
                        segment: segment,
                        offset: UInt32(ends[index].offset - count),
                        count: UInt32(count),
                        checksum: Checksum.crc32c(UnsafeRawBufferPointer(rebasing: stored[(stored.count - count)...]))
                    )
                )
            }
        }
        return tails
    }

    private static func sharedCount(of content: StoredContent, with stored: UnsafeRawBufferPointer) -> Int? {
        switch content {
        case .whole(let bytes): return bytes.withUnsafeBytes { $0.commonSuffixCount(with: stored) }
        case .composite(_, let event, _):
            // A ciphertext ends with its tag, which identifies it.
            guard event.count <= stored.count else { return nil }
            let tag = UnsafeRawBufferPointer(rebasing: stored[max(0, stored.count - CipherSize.tag)...])
            return event.withUnsafeBytes { $0.commonSuffixCount(with: tag) } == CipherSize.tag ? event.count : nil
        }
    }

    /// Returns the bytes of a reference; nil if they are missing or corrupt.
    func bytes(at tail: EventReference) throws(StoreError) -> [UInt8]? {
        guard let bytes = try read(Int(tail.offset)..<Int(tail.offset) + Int(tail.count), of: tail.segment),
            Checksum.crc32c(bytes) == tail.checksum
        else { return nil }
        return Array(bytes)
    }

    /// The result is valid until the next read.
    private func read(_ range: Range<Int>, of segment: UInt64) throws(StoreError) -> UnsafeRawBufferPointer? {
        guard let file = journal.file(of: segment), range.upperBound <= file.byteCount else { return nil }
        window.reserve(range.count)
        let bytes = UnsafeMutableRawBufferPointer(start: window.base, count: range.count)
        return try file.read(into: bytes, offset: range.lowerBound) == range.count ? UnsafeRawBufferPointer(bytes) : nil
    }
}
