import StorePorts

/// An incomplete checkpoint of a ``StandbyStore``. It no longer depends on the store, which may go on or close.
///
/// Its journal is not verified: after a power failure, frames below the watermark are missing until the log is replayed. The member
/// that installs it replays the same entries, and then scrubs.
package struct StandbyCheckpoint: Sendable {
    let work: StoreCheckpoint
    let moment: StoreMoment
    let segments: [BackupManifest.File]
    let integrity: StoreIntegrity

    /// Reads all tables, so it takes long. Any thread may call it, once.
    package func complete() throws(StoreError) { try work.complete(moment, segments: segments, integrity) }
}

extension StandbyStore {
    /// Begins a checkpoint in a new directory, like ``EmbeddedStore/checkpoint(to:completion:)``. It contains all that was applied.
    package func beginCheckpoint(at path: String) throws(StoreError) -> StandbyCheckpoint {
        let database: RocksDatabase = try usable
        let copy: JournalCopy = JournalCopy(
            segments: journal.files.map { JournalCopy.Segment(file: $0, end: $0.byteCount, size: $0.byteCount) },
            sequenceLimit: max(sequenceLimit, 1),
            extent: watermark.extent
        )
        let moment: StoreMoment = StoreMoment(changes: database.latestSequence, journal: copy)
        try persistRows()
        let work: StoreCheckpoint = StoreCheckpoint(at: path, data: directory.path, files: files)
        let segments: [BackupManifest.File] = try work.begin(database, copy)
        return StandbyCheckpoint(work: work, moment: moment, segments: segments, integrity: scrubber.integrity)
    }
}
