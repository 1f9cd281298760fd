import StorePorts
import Synchronization

/// The ``ChangeSource`` of an open store, on a single node or on the leader of a cell.
package final class StoreSource: ChangeSource {
    private struct Cursor {
        var stream: UInt64
        /// The reader has the changes up to this one.
        var number: UInt64
    }

    private let feed: StoreFeed
    private let origin: BackupManifest.Origin
    private let others: @Sendable () -> [String]
    private let random: @Sendable () -> UInt64
    /// Nil while no stream is running. Locked during reads, because they make the feed forget changes.
    private let cursor: Mutex<Cursor?> = Mutex(nil)

    /// `others` names further files for each checkpoint, relative to the data directory, and `random` names streams.
    package init(
        _ feed: StoreFeed,
        origin: BackupManifest.Origin,
        others: @escaping @Sendable () -> [String] = { [] },
        random: @escaping @Sendable () -> UInt64 = { .random(in: 1 ... .max >> 1) }
    ) {
        (self.feed, self.origin, self.others, self.random) = (feed, origin, others, random)
    }

    package func checkpoint(begun: (_ stream: UInt64, _ start: UInt64) -> Void) throws(StoreError) -> SourceCheckpoint {
        var stream: UInt64 = 0
        let files = try LinkedCheckpoint(of: feed, origin: origin, others: others()) { mark throws(StoreError) in
            stream = try cursor.withLock { cursor throws(StoreError) in
                if let cursor, try feed.changes(after: cursor.number, bytes: 0) != nil { return cursor.stream }
                let new = Cursor(stream: random(), number: mark.index - 1)
                cursor = new
                return new.stream
            }
            begun(stream, mark.index - 1)
        }
        return SourceCheckpoint(stream: stream, files: files)
    }

    package func changes(of stream: UInt64, after number: UInt64, bytes: Int) throws(StoreError) -> ChangeRun? {
        try cursor.withLock { cursor throws(StoreError) in
            guard cursor?.stream == stream else { return nil }
            guard var run = try feed.changes(after: number, bytes: bytes) else {
                cursor = nil
                return nil
            }
            cursor?.number = number
            // Fillers alone would cost an upload, and would not identify the log to the next leader.
            if run.isComplete, run.changes.allSatisfy({ $0 == ChangeRun.filler }) { run.changes = [] }
            return run
        }
    }

    package func resume(_ stream: UInt64, after tail: ChangeRun) throws(StoreError) -> Bool {
        // Terms and indices repeat in another log, but a mark has the time to the millisecond. The log may lack what precedes it.
        let skipped = tail.changes.lastIndex { StoreMark($0) != nil } ?? 0
        var expected = tail.changes[skipped...]
        guard feed.isOfCell, tail.first > 0, expected.contains(where: { $0 != ChangeRun.filler }) else { return false }
        while !expected.isEmpty {
            let bytes = expected.reduce(0) { $0 + $1.count }
            let run = try feed.changes(after: tail.last - UInt64(expected.count), bytes: bytes)
            guard let found = run?.changes.prefix(expected.count), !found.isEmpty, expected.starts(with: found) else {
                return false
            }
            expected = expected.dropFirst(found.count)
        }
        cursor.withLock { $0 = Cursor(stream: stream, number: tail.last) }
        return true
    }
}
