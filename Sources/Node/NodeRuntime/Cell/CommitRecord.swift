import Consensus
import Glibc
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

    private let path: String
    private let log: CellLog
    private let boot: UInt64
    /// Nil if the file cannot be written.
    private var file: Int32?

    private static let byteCount = 24

    /// Reads the record of a log, or begins one. `boot` tells this start of the machine from others.
    init(path: String, log: CellLog, boot: UInt64) {
        (self.path, self.log, self.boot) = (path, log, boot)
        if let bytes = try? FilePart.read(path, from: 0, count: Self.byteCount) {
            var reader = ByteReader(bytes)
            if let found = reader.integer(UInt64.self), record(of: found) == bytes { index = found }
        }
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        if descriptor >= 0 { file = descriptor } else { remove() }
    }

    deinit { if let file { close(file) } }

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
        guard let bytes = record(of: committed), pwrite(file, bytes, bytes.count, 0) == bytes.count else {
            return remove()
        }
        index = committed
    }

    /// Ends the record for this process, because the store gets further than the record.
    func remove() {
        unlink(path)
        if let file { close(file) }
        (file, index) = (nil, 0)
    }
}
