import SansIO
import StorePorts

/// What a ``StoreSource`` needs of an open store. The calls block, so they belong on a thread of the caller's own.
///
/// In a cell, the changes are the committed entries of its log. A single node records them from the first checkpoint on
/// (``ChangeTap``). Neither keeps anything on disk for the reader.
package struct StoreFeed: Sendable {
    /// The memory for the unread changes of a single node.
    package static let defaultBufferBytes: Int = 128 << 20

    let data: String
    let journal: Journal
    let integrity: StoreIntegrity
    private let queue: RocksQueue
    private let tapping: ChangeTap.Settings

    /// Called on the store's shard. `clock` dates the marks of a single node, on the store's threads; nil is the wall clock.
    package init(
        of store: EmbeddedStore,
        bufferBytes: Int = StoreFeed.defaultBufferBytes,
        clock: (@Sendable () -> Timestamp)? = nil
    ) {
        (data, journal, integrity, queue) = (store.directory.path, store.journal, store.integrity, store.queue)
        let wall: @Sendable () -> Timestamp = { Timestamp(milliseconds: wallClockMilliseconds()) }
        tapping = ChangeTap.Settings(limitBytes: bufferBytes, clock: clock ?? wall)
    }

    /// Call it when the reader has ended. A single node then records nothing until the next checkpoint.
    package func stopRecording() { journal.tap.stop() }

    /// Whether the numbers of the changes outlast this process.
    var isOfCell: Bool { journal.changes != nil }

    var isClosed: Bool { journal.shared.withLock { $0.ending != nil } }

    /// Reads the changes after a number: at least one if there is any, and no more than `bytes` otherwise. A single node forgets those
    /// up to the number, and can be read after the store has closed.
    ///
    /// - Returns: nil if the next change is not there any more. Only a new checkpoint helps then.
    /// - Throws: the error of a cell's log.
    func changes(after number: UInt64, bytes: Int) throws(StoreError) -> ChangeRun? {
        guard let log = journal.changes?.log else { return journal.tap.changes(after: number, bytes: bytes) }
        return try log.committed(after: number, bytes: bytes)
    }

    /// Has the RocksDB thread link its files into `rocks`, and determine the place among the changes.
    func takeMoment(linkingInto rocks: String) throws(StoreError) -> StoreMoment {
        let answer = Monitor<Result<StoreMoment, StoreError>?>(nil)
        let hear = { @Sendable (result: Result<StoreMoment, StoreError>) in
            answer.withLock { $0 = result }
            answer.signal()
        }
        let operation = RocksOperation(
            // The shard knows no such operation. Zero would have a failed one repeated.
            number: .max,
            completion: .whenWritten,
            work: { engine throws(StoreError) in
                // The mark comes first, so that the moment has everything before it.
                let mark = isOfCell ? nil : try engine.markTap(tapping)
                var moment = try StoreMoment(engine, journal, checkpoint: rocks, isLinked: true)
                // No rows follow the mark yet, and repeating a part of the journal's changes undoes nothing.
                if let mark { moment.log = BackupManifest.LogPlace(mark: mark, end: mark.index) }
                hear(.success(moment))
            },
            fail: { hear(.failure($0)) }
        )
        queue.add(operation, isUrgent: true)
        queue.kick()
        while !isClosed {
            let found = answer.withLock { $0 }
            if let found { return try found.get() }
            answer.lock()
            if answer.guarded.pointee == nil { answer.wait(until: monotonicNanoseconds() + CheckpointLinks.interval) }
            answer.unlock()
        }
        throw StoreError(.closed, "the node is stopping")
    }
}
