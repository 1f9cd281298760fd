import StorePorts

/// The way of a store's changes through the log of a cell into the store's files. Both threads of the store use it.
///
/// The first failure that is not a full disk ends the store: nothing is committed or written after it, because this node's files
/// may miss what the other members have.
final class CommittedChanges: Sendable {
    let log: any ChangeLog
    private let gate: ShardGate
    private let ending = Monitor<StoreError?>(nil)
    private let packer = ChangePacker()
    private let events = Monitor(RecentEvents())

    /// How many other entries may get into the log while rows wait for the journal.
    private static let entriesMeanwhile: UInt64 = 8

    init(_ log: any ChangeLog, gate: ShardGate) {
        self.log = log
        self.gate = gate
    }

    /// Why the store has ended, or nil.
    var failure: StoreError? { ending.withLock { $0 } }

    /// Everything up to this entry is in the store's files.
    var appliedIndex: UInt64 { log.appliedIndex }
    /// The last entry that a restart does not need any more, once everything is on disk that is in the store's files now.
    var restartIndex: UInt64 {
        let applied = appliedIndex
        return format < StoreMark.formatWithReferences ? applied : latestMark?.index ?? 0
    }
    /// See ``ChangeLog/latestIndex``.
    var latestIndex: UInt64 { log.latestIndex }
    /// See ``ChangeLog/latestMark``.
    var latestMark: PlacedMark? { log.latestMark }
    /// See ``ChangeLog/format``.
    var format: UInt8 { log.format }

    /// Commits changes, and then has them written to the store's files.
    ///
    /// - Throws: `full` when nothing was done and it may be tried again. After any other error, the store has ended.
    func commit(_ changes: [[UInt8]], _ write: () throws(StoreError) -> Void) throws(StoreError) {
        let index = try enter(write) { () throws(StoreError) in try log.commit(pack(changes)) }
        guard format >= StoreMark.formatWithReferences else { return }
        events.withLock { $0.note(changes, upTo: index) }
    }

    /// Commits rows, and then has them written. In the log, rows refer to events in earlier frames of the journal: otherwise each event
    /// would be encrypted, sent and written twice.
    func commit(_ rows: RowChanges, _ write: () throws(StoreError) -> Void) throws(StoreError) {
        _ = try enter(write) { () throws(StoreError) -> UInt64 in
            if let short = shorten(rows) {
                do throws(StoreError) {
                    return try log.commit(pack([short.bytes]), referringTo: short.earliest)
                } catch {
                    // A mark may have come in between.
                    guard error.code == .conflict else { throw error }
                }
            }
            return try log.commit(pack([rows.bytes]))
        }
    }

    private func pack(_ changes: [[UInt8]]) -> [[UInt8]] {
        format < ChangePacker.format ? changes : changes.map { packer.pack($0) }
    }

    private func shorten(_ rows: RowChanges) -> RowChanges.Short? {
        guard format >= StoreMark.formatWithReferences else { return nil }
        // If one reference leads too far back, the log refuses all of them.
        let next = latestIndex + Self.entriesMeanwhile
        let tooOld = next - min(next, RecentFrames.reach)
        return rows.shortened(by: events.withLock { $0 }, after: max(latestMark?.index ?? 0, tooOld))
    }

    /// Lets `commit` put changes into the log, and then `write` into the store's files. Returns the index of the last change.
    private func enter(
        _ write: () throws(StoreError) -> Void,
        _ commit: () throws(StoreError) -> UInt64
    ) throws(StoreError) -> UInt64 {
        if let failure { throw failure }
        let index: UInt64
        do throws(StoreError) { index = try commit() } catch {
            guard error.code != .full else { throw error }
            throw end(error)
        }
        // The other thread may have ended the store meanwhile.
        if let failure { throw failure }
        do throws(StoreError) { try write() } catch {
            throw end(
                StoreError(.failed, "this node's files miss a change that its cell has committed: \(error.message)")
            )
        }
        log.wrote(upTo: index)
        return index
    }

    /// Ends the store.
    ///
    /// - Returns: why it has ended, which may be an earlier error.
    func end(_ error: StoreError) -> StoreError {
        let first = ending.withLock { ending in
            defer { ending = ending ?? error }
            return ending
        }
        if let first { return first }
        gate.post(failure: error)
        return error
    }
}

extension SequenceFile {
    /// Records it through the log of a cell if there is one. `note` runs when the record is written,
    /// and before the change counts as written.
    func reserve(
        below limit: UInt64,
        turn: UInt64,
        through changes: CommittedChanges?,
        _ note: () -> Void = {}
    ) throws(StoreError) {
        guard let changes else {
            let code = reserve(below: limit, turn: turn)
            guard code == 0 else { throw fileError(code, "cannot reserve sequences") }
            return note()
        }
        try changes.commit([StoreChange.encode(sequencesBelow: limit)]) { () throws(StoreError) in
            let code = reserve(below: limit, turn: turn)
            guard code == 0 else { throw fileError(code, "cannot write \(path)") }
            note()
        }
    }
}
