import StorePorts

/// One look of the janitor at RocksDB's files, with the work that follows. Confined to the janitor's thread.
struct JanitorRound {
    /// How much work a byte is worth.
    enum Urgency {
        /// Rows are being removed, and more work would soon be due again.
        case busy
        /// The work is done once, and nobody waits for the disk.
        case quiet
        /// The disk is full.
        case full
    }

    let rocks: RocksSpace
    let janitor: Janitor
    let urgency: Urgency
    let memtableBytes: UInt64

    private(set) var reclaimedBytes: UInt64 = 0
    private(set) var deadBytes: UInt64 = 0
    /// Whether everything that was worth the work is done.
    private(set) var isDone = false

    init(rocks: RocksSpace, janitor: Janitor, urgency: Urgency, memtableBytes: UInt64) {
        self.rocks = rocks
        self.janitor = janitor
        self.urgency = urgency
        self.memtableBytes = memtableBytes
    }

    private var fileBytes: UInt64 { RocksTuning.fileBytes(memtableBytes: memtableBytes) }

    private var limits: SpacePlan.Limits {
        SpacePlan.Limits(
            share: urgency == .full ? 16 : 4,
            minimumBytes: urgency == .busy ? memtableBytes : memtableBytes / 16,
            fileBytes: fileBytes
        )
    }

    /// Gives back the space of removed rows, as far as it is worth the work.
    ///
    /// - Parameters:
    ///   - removed: the rows that were counted.
    ///   - takesStock: whether to find in the files also those that were not counted.
    ///   - freeBytes: the free space of the disk.
    /// - Returns: the removed rows that are still in files.
    mutating func run(_ removed: RemovedRows, takesStock: Bool, freeBytes: UInt64) -> RemovedRows {
        var files = rocks.files()
        let before = Self.size(of: files) + rocks.logBytes
        let failures = rocks.failures
        var removed = removed
        if urgency == .quiet, rocks.unflushedBytes > memtableBytes / 16 {
            // Removed rows that are still in memory would reach a file after this look, and no other look may follow.
            try? rocks.flush()
            files = rocks.files()
        }
        if takesStock, let found = takeStock(files) { removed.add(found) }
        // Without any room, even a small write would fail, and RocksDB would have to be opened again.
        let canWrite = urgency != .full || freeBytes >= memtableBytes / 4
        if canWrite, deleteFiles(files, removed) { files = rocks.files() }
        let plan = SpacePlan(files: files, removed: removed, limits: limits)
        isDone = rewrite(plan.parts, freeBytes: freeBytes)
        files = rocks.files()
        // A compaction of RocksDB's own may have moved rows below the marks that hide them, which then were rewritten without the
        // rows. A second time brings them together.
        let kept = plan.parts.filter { $0.isKept(in: files) }
        if isDone, !kept.isEmpty {
            isDone = rewrite(kept, freeBytes: freeBytes)
            files = rocks.files()
        }
        isDone = isDone && rocks.failures == failures
        let rest = isDone ? plan.rest : removed
        let after = Self.size(of: files) + rocks.logBytes
        reclaimedBytes = before - min(before, after)
        deadBytes = SpacePlan(files: files, removed: rest, limits: limits).deadBytes
        return rest
    }

    /// - Returns: false when there was no room for a part of the work, or RocksDB is to be closed.
    private func rewrite(_ parts: [SpacePlan.Part], freeBytes: UInt64) -> Bool {
        let isFull = urgency == .full
        // The rows in memory are written first.
        guard !isFull || freeBytes >= memtableBytes * 2 else { return false }
        // The old files are deleted only after the remaining rows have been written to new ones.
        let fitting = isFull ? parts.filter { $0.liveBytes <= freeBytes / 2 } : parts
        for part in fitting where janitor.isAttached { rocks.compact(part) }
        let limit = urgency == .busy ? memtableBytes * 2 : memtableBytes / 16
        // If this fails, the next write to RocksDB fails too, and the database is opened again.
        if janitor.isAttached, rocks.logBytes > limit { try? rocks.flush() }
        return janitor.isAttached && fitting.count == parts.count
    }

    private static func size(of files: [RowFile]) -> UInt64 { files.reduce(0) { $0 + $1.byteCount } }

    /// Deletes whole files of queues and targets whose rows were all removed. This needs neither room nor time, however large
    /// they are.
    ///
    /// The marks in a deleted file may have hidden rows in another file. So the RocksDB thread first writes a mark that hides
    /// the whole range. Because nothing is compacted meanwhile, this mark stays above all files that are deleted.
    ///
    /// - Returns: whether files may have been deleted.
    private func deleteFiles(_ files: [RowFile], _ removed: RemovedRows) -> Bool {
        let minimum = urgency == .full ? 1 : 2 * fileBytes
        var places: [RemovedRows.Place] = []
        for (family, spans) in removed.spans where family.holdsBodies {
            let whole = files.filter { $0.family == family && $0.level > 0 && $0.first.owner == $0.last.owner }
            let sizes = Dictionary(grouping: whole, by: \.first.owner).mapValues(Self.size)
            let owners = Set(spans.map(\.first.owner)).filter { sizes[$0, default: 0] >= minimum }
            places += owners.map { RemovedRows.Place(family: family, owner: $0) }
        }
        guard !places.isEmpty, let ranges = ask(places, hiding: false) else { return false }
        places = ranges.filter { Self.size(of: $0, in: files) >= minimum }.map { range in
            RemovedRows.Place(family: range.family, owner: range.first.owner)
        }
        guard !places.isEmpty else { return false }
        let families = Set(places.map(\.family))
        defer { for family in families { try? rocks.setCompaction(of: family, isAutomatic: true) } }
        do throws(StoreError) {
            for family in families { try rocks.setCompaction(of: family, isAutomatic: false) }
            guard let hidden = ask(places, hiding: true) else { return false }
            // After a power failure, the marks must be there if the files are not.
            try rocks.synchronise()
            for range in hidden { try rocks.deleteFiles(range.family, from: range.first, to: range.last) }
        } catch {
            // What is left is compacted.
        }
        return true
    }

    private func ask(_ places: [RemovedRows.Place], hiding: Bool) -> [RemovedRange]? {
        janitor.ask { engine throws(StoreError) in
            hiding ? try engine.hideRemoved(places) : try engine.removedRanges(places)
        }
    }

    /// The size of the files that can be deleted with a range.
    private static func size(of range: RemovedRange, in files: [RowFile]) -> UInt64 {
        files.reduce(0) { sum, file in
            let isInside = file.family == range.family && range.first <= file.first && file.last <= range.last
            return isInside && file.level > 0 ? sum + file.byteCount : sum
        }
    }

    /// Determines from the files which rows were removed before the store was opened.
    private func takeStock(_ files: [RowFile]) -> RemovedRows? {
        guard let existing = janitor.ask({ engine throws(StoreError) in try engine.existingRows }) else { return nil }
        return RemovedRows(files, existing)
    }
}
