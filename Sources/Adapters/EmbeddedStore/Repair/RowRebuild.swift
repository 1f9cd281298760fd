import SansIO
import StorePorts

/// Makes the families agree again after rows were lost, and counts the losses.
///
/// Bodies and states are the truth; indexes and counts are derived from them. A body without a state was deleted if the family of the
/// states is complete. Otherwise it is delivered again, because a duplicate is better than a loss.
struct RowRebuild {
    /// The items of one queue, target or archive.
    struct Tally {
        var kept: UInt64 = 0
        var bytes: UInt64 = 0
        /// States whose bodies are gone.
        var bodiless: UInt64 = 0

        /// The stored count tells the loss, unless deleted items have come back. States without bodies are a lower bound.
        func lost(of recorded: UInt64) -> UInt64 { max(recorded - min(recorded, kept), bodiless) }
    }

    let writer: RowWriter
    let incomplete: Set<RowFamily>
    private(set) var catalog: any RepairCatalog
    let now: Timestamp

    var database: RocksDatabase { writer.database }
    var batch: RocksBatch { writer.batch }

    init(
        _ database: RocksDatabase,
        incomplete: Set<RowFamily>,
        catalog: any RepairCatalog,
        now: Timestamp
    ) throws(StoreError) {
        writer = RowWriter(database)
        (self.incomplete, self.catalog, self.now) = (incomplete, catalog, now)
        let restored = try self.catalog.prepare { key throws(StoreError) in
            try database.configuration(prefix: key).first { $0.key == key }
        }
        for entry in restored {
            let row = withUnsafeBytes(of: entry.revision.littleEndian) { Array($0) } + entry.value
            Array(entry.key.utf8).withUnsafeBytes { key in row.withUnsafeBytes { batch.put(.configuration, key, $0) } }
        }
        try writer.write()
        let rows = database.rows(.configuration, from: [], before: nil)
        while rows.isValid {
            try self.catalog.add(RocksDatabase.entry(String(decoding: rows.key, as: UTF8.self), rows.value))
            rows.next()
        }
        try rows.check()
    }

    func run() throws(StoreError) -> [RepairReport.Loss] {
        var losses: [RepairReport.Loss?] = []
        for (queue, counts) in try owners(in: RowFamily.allCases.filter(\.isOfQueues), countedBy: QueueStates.kind) {
            let tally = try QueueRebuild(queue, counts: counts, self).run()
            losses.append(loss(.queue(queue), tally, recorded: counts.first ?? 0))
        }
        for (target, counts) in try owners(in: [.due, .parked, .payload], countedBy: Backlogs.kind) {
            let tally = target == 0 ? try rebuildSpilled() : try rebuild(target: target)
            losses.append(loss(.target(target), tally, recorded: counts.first ?? 0))
        }
        if !incomplete.isDisjoint(with: [.archive, .count, .configuration]) {
            for (archive, _) in try owners(in: [.archive], countedBy: ArchiveDayRow.kind) {
                let (tally, recorded) = try rebuild(archive: archive)
                losses.append(loss(.archive(archive), tally, recorded: recorded))
            }
        }
        try writer.write()
        return losses.compactMap { $0 }
    }

    /// The owners that have rows or a count, each with the numbers of its count row.
    private func owners(
        in families: [RowFamily],
        countedBy kind: UInt64
    ) throws(StoreError) -> [(key: UInt64, value: [UInt64])] {
        var owners: [UInt64: [UInt64]] = [:]
        for family in families {
            for owner in try database.owners(in: family) {
                owners[family.isOfQueues ? GroupKeys.queue(of: owner) : owner] = []
            }
        }
        for (owner, count, more) in try CountRows.load(kind, database) { owners[owner] = [count] + more }
        return owners.sorted { $0.key < $1.key }
    }

    private func loss(_ place: StorePlace, _ tally: Tally, recorded: UInt64) -> RepairReport.Loss? {
        var loss = RepairReport.Loss(
            place: place,
            name: catalog.name(of: place),
            lost: tally.lost(of: recorded),
            kept: tally.kept
        )
        if loss.name == nil, place != .target(0), incomplete.contains(.configuration) {
            (loss.lost, loss.kept) = (loss.lost + loss.kept, 0)
        }
        return loss.lost > 0 ? loss : nil
    }

    private func rebuild(target: UInt64) throws(StoreError) -> Tally {
        var tally = Tally(bodiless: try removeBodilessDeliveries(of: target))
        try writer.removeAll(.due, of: target)
        try writer.each(.payload, of: target) { key, event throws(StoreError) in
            guard let row = try deliveryState(RowKey(key), event) else { return }
            batch.put(.due, RowKey(target, row.due.ordered, RowKey.word(1, of: key)), [])
            tally.kept += 1
            tally.bytes += UInt64(event.plaintextCount)
        }
        CountRows.write(Backlogs.kind, target, tally.kept, tally.bytes, to: batch)
        return tally
    }

    /// Returns how many of the removed states belonged to deliveries that are lost.
    private func removeBodilessDeliveries(of target: UInt64) throws(StoreError) -> UInt64 {
        var count: UInt64 = 0
        try writer.each(.parked, of: target) { key, _ throws(StoreError) in
            guard try !writer.exists(.payload, RowKey(key)) else { return }
            batch.remove(.parked, key)
            if incomplete.contains(.payload) { count += 1 }
        }
        return count
    }

    /// The stored or a new state of a delivery; nil if the delivery had ended, and its event is removed.
    private func deliveryState(_ key: RowKey, _ event: UnsafeRawBufferPointer) throws(StoreError) -> ParkedRow? {
        if let row = try database.read(.parked, key, { ParkedRow($0) }) ?? nil { return row }
        guard incomplete.contains(.parked) else {
            batch.remove(.payload, key)
            return nil
        }
        let row = ParkedRow(
            due: now,
            attempts: 0,
            acceptedAt: now,
            state: [],
            eventBytes: UInt32(clamping: event.plaintextCount)
        )
        batch.put(.parked, key, row.encoded)
        return row
    }

    /// For spilled events, the family `due` is no index: only it has their targets (``SpillKey``).
    private func rebuildSpilled() throws(StoreError) -> Tally {
        var tally = Tally(bodiless: try removeBodilessDeliveries(of: 0))
        try writer.each(.payload, of: 0) { key, event throws(StoreError) in
            guard try deliveryState(RowKey(key), event) != nil else { return }
            let targets = database.rows(.due, from: RowKey(key), before: SpillKey.event(RowKey.word(1, of: key) + 1))
            try targets.check()
            guard !targets.isValid else { return tally.kept += 1 }
            batch.remove(.parked, key)
            batch.remove(.payload, key)
            if incomplete.contains(.due) { tally.bodiless += 1 }
        }
        try writer.each(.due, of: 0) { key, _ throws(StoreError) in
            if try !writer.exists(.payload, SpillKey.event(RowKey.word(1, of: key))) { batch.remove(.due, key) }
        }
        return tally
    }

    private func rebuild(archive: UInt64) throws(StoreError) -> (tally: Tally, recorded: UInt64) {
        var recorded: [Int64: UInt64] = [:]
        let kind = ArchiveDayRow.kind
        let rows = database.rows(.count, from: RowKey(kind, archive), before: RowKey(kind, archive + 1))
        while rows.isValid {
            recorded[Int64(ordered: RowKey.word(2, of: rows.key))] = ArchiveDayRow(rows.value)?.size.events
            batch.remove(.count, rows.key)
            rows.next()
        }
        try rows.check()
        var days: [Int64: ArchiveDayRow] = [:]
        try writer.each(.archive, of: archive) { key, value in
            let place = ArchiveCursor(key)
            // A day without a summary had expired.
            guard recorded[place.day] != nil || incomplete.contains(.count) else { return batch.remove(.archive, key) }
            days[place.day, default: ArchiveDayRow()].add(PackedBlock(stored: value, at: place))
        }
        for (day, row) in days { batch.put(.count, ArchiveDayRow.Key(archive: archive, day: day).row, row.encoded) }
        return (Tally(kept: days.values.reduce(0) { $0 + $1.size.events }), recorded.values.reduce(0, +))
    }
}
