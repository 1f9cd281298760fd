import Checksums
import StorePorts

/// The place of the last bytes of an event in the frames of the journal that the log of a cell has. A row that ends with the same bytes
/// refers to it.
struct EventReference {
    /// The segment of the journal.
    var segment: UInt64
    /// Where the bytes begin in the segment.
    var offset: UInt32
    var count: UInt32
    /// The checksum of the bytes.
    var checksum: UInt32
}

extension EventReference {
    /// Reads what ``write(to:)`` wrote; nil past the end.
    init?(_ reader: inout RawReader) {
        guard let segment = reader.take(UInt64.self), let offset = reader.take(UInt32.self),
            let count = reader.take(UInt32.self), let checksum = reader.take(UInt32.self)
        else { return nil }
        self.init(segment: segment, offset: offset, count: count, checksum: checksum)
    }

    func write(to writer: inout RawWriter) {
        writer.put(segment)
        writer.put(offset)
        writer.put(count)
        writer.put(checksum)
    }
}

/// The latest frames in the log, which a standby keeps because later rows may refer to them.
///
/// A reference leads to frames behind the latest mark, and less than ``reach`` entries back. So a member that repeats the log from a mark
/// on has everything that it needs.
struct RecentFrames {
    private struct Piece {
        var segment: UInt64
        /// Where the frames begin in the segment.
        var offset: Int
        /// The whole change with the frames.
        var change: [UInt8]
    }

    static let reach: UInt64 = 32

    private var pieces: [Piece] = []

    /// Notes a change that was applied.
    mutating func note(_ change: [UInt8]) {
        guard change.count >= StoreChange.prefixBytes else { return }
        switch ChangeKind(rawValue: change[1]) {
        case .mark: pieces = []
        case .frames:
            guard let place = StoreChange.framePlace(change) else { return }
            if pieces.count >= Int(Self.reach) { pieces.removeFirst() }
            pieces.append(Piece(segment: place.segment, offset: place.offset, change: change))
        default: break
        }
    }

    /// Adds the bytes to which a reference leads; false if they are not there.
    func append(_ reference: EventReference, to value: inout [UInt8]) -> Bool {
        let (offset, count) = (Int(reference.offset), Int(reference.count))
        let place = pieces.lastIndex { $0.segment == reference.segment && $0.offset <= offset }
        guard let place else { return false }
        let start = StoreChange.frameHeadBytes + offset - pieces[place].offset
        return pieces[place].change.withUnsafeBytes { change in
            guard start + count <= change.count else { return false }
            let bytes = UnsafeRawBufferPointer(rebasing: change[start..<start + count])
            guard Checksum.crc32c(bytes) == reference.checksum else { return false }
            value.append(contentsOf: bytes)
            return true
        }
    }
}
