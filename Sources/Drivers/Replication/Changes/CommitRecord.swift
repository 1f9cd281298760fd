import Consensus
import SansIO

/// Records how far the log of a member is committed, before its store gets the changes. Belongs to the event loop of the cell.
///
/// The store has its latest rows only in memory. With the record, the next process repeats the changes without the other members, who may
/// be lost.
///
/// The record is never synchronised. After a power failure it may be older than the store's files, and to repeat the log up to it would
/// mix old rows with new ones. So it counts only until the machine starts again.
final class CommitRecord {
    /// The last entry that is known to be committed; zero if none is.
    private(set) var index: UInt64 = 0

    private let log: CellLog
    private let boot: UInt64
    /// Nil if the file cannot be written.
    private var file: (any CommitRecordPort)?

    private static let byteCount = 24

    /// Reads the record of a log, or begins one. `boot` tells this start of the machine from others.
    init(file: (any CommitRecordPort)?, log: CellLog, boot: UInt64) {
        (self.file, self.log, self.boot) = (file, log, boot)
        if let bytes = file?.read(count: Self.byteCount) {
            var reader = ByteReader(bytes)
            if let found = reader.integer(UInt64.self), record(of: found) == bytes { index = found }
        }
    }

    /// The index, the term and the start of the machine; nil if the log lacks the entry.
    private func record(of index: UInt64) -> [UInt8]? {
        guard let term = log.term(at: index) else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.byteCount)
        for number in [index, term, boot] { bytes.appendInteger(number) }
        return bytes
    }

    /// Records that an entry is committed, unless a later one is.
    func note(_ committed: UInt64) {
        guard committed > index, let file else { return }
        guard let bytes = record(of: committed), file.write(bytes) else {
            return remove()
        }
        index = committed
    }

    /// Ends the record for this process, because the store gets further than the record.
    func remove() {
        file?.remove()
        (file, index) = (nil, 0)
    }
}
