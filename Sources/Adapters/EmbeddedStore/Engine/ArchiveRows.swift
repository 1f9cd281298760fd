import StorePorts

/// Archives as rows.
extension RocksEngine {
    /// Adds blocks to an archive, and removes the deliveries that they replace.
    func archive(_ write: ArchiveWrite, _ blocks: [PackedBlock]) throws(StoreError) {
        // Deliveries only move, so they may use the reserve.
        if write.durable { try requireSpace() }
        let key = ArchiveDayRow.Key(archive: write.archive, day: write.day)
        var day = try archiveDay(key) ?? ArchiveDayRow()
        for block in blocks {
            let place = ArchiveCursor(minute: block.minute, day: write.day, sequence: block.sequence)
            batch.put(.archive, place.row(of: write.archive), block.row)
            day.add(block)
        }
        if !blocks.isEmpty {
            batch.put(.count, key.row, day.encoded)
            overlay.archiveDays[key] = day
        }
        archived.removeNoted(until: journal.writtenNotes, from: batch)
        archived.add(write.settling, to: batch)
        try finish(write.finishing.lazy.map(\.ref))
        settleSpilled(write.settling)
        noteWhenSynchronised(write.settling)
    }

    /// Counts the change in the size of a block that is rewritten.
    func resize(_ key: ArchiveDayRow.Key, by bytes: Int) throws(StoreError) {
        guard var day = try archiveDay(key) else { return }
        day.size.bytes = UInt64(clamping: Int(day.size.bytes) + bytes)
        batch.put(.count, key.row, day.encoded)
        overlay.archiveDays[key] = day
    }

    private func archiveDay(_ key: ArchiveDayRow.Key) throws(StoreError) -> ArchiveDayRow? {
        if let known = overlay.archiveDays[key] { return known }
        return try database.read(.count, key.row) { ArchiveDayRow($0) } ?? nil
    }

    /// The summaries of an archive's days, in order.
    func archiveDays(_ archive: UInt64) throws(StoreError) -> [(day: Int64, row: ArchiveDayRow)] {
        try flush(before: .archive(archive))
        let kind = ArchiveDayRow.kind
        let rows = try database.rows(.count, from: RowKey(kind, archive), before: RowKey(kind, archive, .max, .max))
        var days: [(day: Int64, row: ArchiveDayRow)] = []
        while rows.isValid {
            if let row = ArchiveDayRow(rows.value) { days.append((Int64(ordered: RowKey.word(2, of: rows.key)), row)) }
            rows.next()
        }
        try rows.check()
        return days
    }

    /// Removes the days of an archive before one of them, or all.
    func expireArchive(_ archive: UInt64, before: Int64?) throws(StoreError) -> ArchiveSize {
        let expired = try archiveDays(archive).prefix { day in before.map { day.day < $0 } ?? true }
        guard let last = expired.last else { return .zero }
        let blocks = expired.reduce(0) { $0 + $1.row.blocks }
        let end = RowKey(archive, last.day.ordered, .max, .max)
        batch.removeRange(.archive, from: RowKey(archive), before: end, rows: blocks)
        for day in expired { batch.remove(.count, ArchiveDayRow.Key(archive: archive, day: day.day).row) }
        try flush()
        return expired.reduce(into: .zero) { $0 += $1.row.size }
    }

    /// The first day of an archive that has events.
    func firstArchiveDay(_ archive: UInt64) throws(StoreError) -> Int64? {
        let kind = ArchiveDayRow.kind
        let rows = try database.rows(.count, from: RowKey(kind, archive), before: RowKey(kind, archive, .max, .max))
        try rows.check()
        return rows.isValid ? Int64(ordered: RowKey.word(2, of: rows.key)) : nil
    }

    /// The number of blocks of every archive, in the order of the archives.
    var archiveBlocks: [(owner: UInt64, rows: UInt64)] {
        get throws(StoreError) {
            let rows = try database.rows(
                .count,
                from: RowKey(ArchiveDayRow.kind),
                before: RowKey(ArchiveDayRow.kind + 1)
            )
            var blocks: [(owner: UInt64, rows: UInt64)] = []
            while rows.isValid {
                let archive = RowKey.word(1, of: rows.key)
                let count = ArchiveDayRow(rows.value)?.blocks ?? 0
                if blocks.last?.owner == archive {
                    blocks[blocks.count - 1].rows += count
                } else {
                    blocks.append((archive, count))
                }
                rows.next()
            }
            try rows.check()
            return blocks
        }
    }
}
