import Glibc
import StorePorts

/// The folder of a ``LinkedCheckpoint``, and the thread that removes it before its hard links fill the disk. The reader cannot do
/// that, because it may be waiting for a network.
final class CheckpointLinks: Sendable {
    private struct Shared {
        var loss: StoreError?
        var watcher: WorkerThread?
        /// The last of the segments whose files the journal must not reuse.
        var lastSegment: UInt64?
    }

    static let interval: UInt64 = 100_000_000

    let path: String
    private let feed: StoreFeed
    private let purge: UInt64
    private let shared: Monitor<Shared> = Monitor(Shared())

    /// The parent of all such folders. Opening a store removes it.
    static func parent(in data: String) -> String { data + DataDirectory.checkpointLinks }

    init(of feed: StoreFeed) throws(StoreError) {
        self.feed = feed
        purge = feed.integrity.purge.completed
        let parent = Self.parent(in: feed.data)
        path = "\(parent)/\(monotonicNanoseconds())"
        guard !feed.isClosed else { throw StoreError(.closed, "the node is stopping") }
        guard feed.journal.space.hasRoom(for: 0) else { throw feed.journal.space.error }
        guard mkdir(parent, 0o700) == 0 || errno == EEXIST else { throw fileError(errno, "cannot create \(parent)") }
        try FileCopier.makeDirectory(path)
    }

    /// Why the folder is gone; nil while it is there.
    var loss: StoreError? {
        shared.withLock { $0.loss } ?? (feed.isClosed ? StoreError(.closed, "the node is stopping") : nil)
    }

    func watch(_ journal: JournalCopy) throws(StoreError) {
        shared.withLock { $0.lastSegment = journal.extent.lastSegment }
        let tables = try DirectoryEntry.names(in: path + "/rocksdb").filter { TableFile.number(of: $0) != nil }
        let originals = tables.map { "\(feed.data)/rocksdb/\($0)" } + journal.segments.map(\.file.path)
        let watcher = try WorkerThread(name: "busbar-links") { [self] in
            while waits() {
                if let reason = reasonToEnd(originals) { shared.withLock { $0.loss = $0.loss ?? reason } }
            }
            DirectoryEntry.removeTree(path)
        }
        shared.withLock { $0.watcher = watcher }
    }

    private func waits() -> Bool {
        shared.lock()
        if shared.guarded.pointee.loss == nil { shared.wait(until: monotonicNanoseconds() + Self.interval) }
        shared.unlock()
        return loss == nil
    }

    private func reasonToEnd(_ originals: [String]) -> StoreError? {
        guard feed.integrity.purge.completed == purge else {
            return StoreError(.conflict, "the checkpoint was given up, because a purge has replaced its files")
        }
        let (journal, space) = (feed.journal, feed.journal.space)
        let margin = max(Int(clamping: journal.configuration.minimumFreeBytes), 2 * journal.segmentBytes)
        guard !space.hasRoom(for: margin) else { return nil }
        // Links cost nothing while the store has the same files.
        guard !space.hasRoom(for: 0) || originals.contains(where: { access($0, F_OK) != 0 }) else { return nil }
        return StoreError(.full, "the checkpoint was given up, because the disk that holds \(feed.data) is nearly full")
    }

    /// Removes the folder, and lets the journal reuse its files.
    func release() {
        let former = shared.withLock { state in
            defer { state = Shared(loss: state.loss ?? StoreError(.closed, "the checkpoint was released")) }
            return state
        }
        shared.signal()
        former.watcher?.join()
        DirectoryEntry.removeTree(path)
        guard let segment = former.lastSegment else { return }
        feed.journal.shared.withLock { state in
            if let index = state.linked.firstIndex(of: segment) { state.linked.remove(at: index) }
        }
    }
}
