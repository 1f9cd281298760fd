import SansIO
import StorePorts

/// Retry queues as rows.
extension RocksEngine {
    /// The most deliveries that one operation removes from a retry queue. They are cheaper, because neighbours go together.
    static let deliveriesPerPiece = 8_192

    private static var noBytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: nil, count: 0) }
    /// Up to this many neighbouring rows are removed one by one, because a range deletion slows down reads that cross it.
    private static let rangeThreshold = 256

    /// How many deliveries in corrupt blocks one read passes to reach the others.
    private static let skipLimit: Int = 256

    func parkedRow(_ ref: DeliveryRef) throws(StoreError) -> ParkedRow? {
        if let known = overlay.parked[ref] { return known }
        guard backlogs[ref.target].count > 0 else { return nil }
        if let known = recentlyRead[ref] { return known }
        return try database.read(.parked, RowKey(ref.target, ref.event)) { ParkedRow($0) } ?? nil
    }

    /// Parks a delivery. Replaces the row that has the same reference.
    func park(_ ref: DeliveryRef, _ row: ParkedRow, event: UnsafeRawBufferPointer) throws(StoreError) {
        if !backlogs.isLater(ref.target, event: ref.event), let old = try parkedRow(ref) {
            batch.remove(.due, RowKey(ref.target, old.due.ordered, ref.event))
            backlogs.replace(ref.target, bytes: try eventBytes(ref, old), by: UInt64(event.plaintextCount))
        } else {
            backlogs.add(ref.target, bytes: UInt64(event.plaintextCount))
        }
        batch.put(.payload, RowKey(ref.target, ref.event), event)
        file(ref, row)
    }

    func park(_ deliveries: [ParkedDelivery]) throws(StoreError) {
        for delivery in deliveries {
            let row = ParkedRow(
                due: delivery.due,
                attempts: delivery.attempts,
                acceptedAt: delivery.acceptedAt,
                state: delivery.state,
                eventBytes: UInt32(clamping: delivery.event.plaintextCount)
            )
            var outcome: Result<Void, StoreError> = .success(())
            delivery.event.withUnsafeBytes { bytes in
                do throws(StoreError) { try park(delivery.ref, row, event: bytes) } catch { outcome = .failure(error) }
            }
            try outcome.get()
        }
        for delivery in deliveries { if let row = delivery.row { putNew(row) } }
        settleSpilled(deliveries.lazy.map(\.ref))
        noteWhenSynchronised(deliveries.map(\.ref))
    }

    private func file(_ ref: DeliveryRef, _ row: ParkedRow) {
        batch.put(.due, RowKey(ref.target, row.due.ordered, ref.event), Self.noBytes)
        batch.put(.parked, RowKey(ref.target, ref.event), row.encoded)
        overlay.parked[ref] = .some(row)
        recentlyRead.remove(ref)
        backlogs.place(ref.target, due: row.due, event: ref.event)
    }

    /// Removes parked deliveries. Skips those that do not exist.
    ///
    /// - Returns: those that were parked.
    @discardableResult
    func finish(_ refs: some Sequence<DeliveryRef>) throws(StoreError) -> [DeliveryRef] {
        var finished: [DeliveryRef] = []
        for ref in refs {
            guard let row = try parkedRow(ref) else { continue }
            backlogs.subtract(ref.target, BacklogSize(count: 1, bytes: try eventBytes(ref, row)))
            remove(ref, due: row.due)
            finished.append(ref)
        }
        return finished
    }

    /// The size of a delivery's event. Rows of earlier releases do not contain it, so it is read from the event.
    private func eventBytes(_ ref: DeliveryRef, _ row: ParkedRow) throws(StoreError) -> UInt64 {
        if let bytes = row.eventBytes { return UInt64(bytes) }
        return try database.read(.payload, RowKey(ref.target, ref.event)) { UInt64($0.plaintextCount) } ?? 0
    }

    private func remove(_ ref: DeliveryRef, due: Timestamp) {
        batch.remove(.due, RowKey(ref.target, due.ordered, ref.event))
        batch.remove(.parked, RowKey(ref.target, ref.event))
        batch.remove(.payload, RowKey(ref.target, ref.event))
        overlay.parked[ref] = .some(nil)
        recentlyRead.remove(ref)
    }

    /// Gives deliveries new due times. Skips those that do not exist.
    func reschedule(_ changes: [Reschedule]) throws(StoreError) {
        for change in changes {
            let ref = change.parked.ref
            guard let old = try parkedRow(ref) else { continue }
            batch.remove(.due, RowKey(ref.target, old.due.ordered, ref.event))
            let row = ParkedRow(
                due: change.due,
                attempts: change.attempts,
                acceptedAt: old.acceptedAt,
                state: change.state,
                eventBytes: old.eventBytes
            )
            file(ref, row)
        }
    }

    func due(
        target: UInt64,
        from: Timestamp?,
        firstEvent: UInt64,
        now: Timestamp,
        limit: Int,
        bytes: UInt64
    ) throws(StoreError) -> [ParkedDelivery] {
        try flush(before: .target(target))
        guard backlogs[target].count > 0, limit > 0 else { return [] }
        let first = backlogs[target].firstDue
        var start = first
        if let from, (from.ordered, firstEvent) > first { start = (from.ordered, firstEvent) }
        let upper = RowKey(target, now.ordered, .max)
        let rows = try database.rows(.due, from: RowKey(target, start.due, start.event), before: upper)
        try rows.check()
        // A read that starts later does not show where the first row is.
        if start == first {
            if rows.isValid {
                backlogs.advance(target, firstDue: (RowKey.word(1, of: rows.key), RowKey.word(2, of: rows.key)))
            } else if (now.ordered, UInt64.max) > first {
                backlogs.advance(target, firstDue: (now.ordered, .max))
            }
        }
        var deliveries: [ParkedDelivery] = []
        var size: UInt64 = 0
        var skipped: [StoreError] = []
        while rows.isValid, deliveries.count < limit, skipped.count < Self.skipLimit {
            let ref = DeliveryRef(event: RowKey.word(2, of: rows.key), target: target)
            do throws(StoreError) {
                if let row = try parkedRow(ref) {
                    let total = size + (try eventBytes(ref, row))
                    guard deliveries.isEmpty || total <= bytes else { break }
                    deliveries.append(try delivery(ref, row))
                    size = total
                    recentlyRead.insert(ref, row)
                }
            } catch {
                try tolerate(error)
                skipped.append(error)
            }
            rows.next()
        }
        try rows.check()
        // Unreadable deliveries stay due, and must not look like an empty retry queue.
        if deliveries.isEmpty, let error = skipped.first { throw error }
        return deliveries
    }

    private func delivery(_ ref: DeliveryRef, _ row: ParkedRow) throws(StoreError) -> ParkedDelivery {
        guard let event = try database.read(.payload, RowKey(ref.target, ref.event), { Array($0) }) else {
            throw StoreError(.corrupt, "the event of delivery \(ref.event) to target \(ref.target) is missing")
        }
        return ParkedDelivery(
            ref: ref,
            due: row.due,
            attempts: row.attempts,
            acceptedAt: row.acceptedAt,
            event: event,
            state: row.state
        )
    }

    func nextDue(target: UInt64) throws(StoreError) -> Timestamp? {
        if changes != nil, batch.changes?.contains(.target(target)) == true {
            return try nextUnwrittenDue(target: target)
        }
        try flush(before: .target(target))
        guard backlogs[target].count > 0 else { return nil }
        let first = backlogs[target].firstDue
        let rows = try database.rows(
            .due,
            from: RowKey(target, first.due, first.event),
            before: RowKey(target, .max, .max, .max)
        )
        guard rows.isValid else {
            try rows.check()
            return nil
        }
        let found = (due: RowKey.word(1, of: rows.key), event: RowKey.word(2, of: rows.key))
        backlogs.advance(target, firstDue: found)
        return Timestamp(ordered: found.due)
    }

    /// The same while the batch has rows of the target. After each attempt that fails, this is asked for: with a commit for each, many
    /// targets that fail would hold up everything else in a cell.
    private func nextUnwrittenDue(target: UInt64) throws(StoreError) -> Timestamp? {
        let backlog = backlogs[target]
        guard backlog.count > 0 else { return nil }
        var next: Timestamp?
        for case (let ref, let row?) in overlay.parked where ref.target == target {
            next = min(next ?? row.due, row.due)
        }
        let rows = try database.rows(
            .due,
            from: RowKey(target, backlog.firstDue.due, backlog.firstDue.event),
            before: RowKey(target, .max, .max, .max)
        )
        while rows.isValid {
            // The batch replaces or removes the rows of deliveries that it contains.
            let ref = DeliveryRef(event: RowKey.word(2, of: rows.key), target: target)
            guard overlay.parked.keys.contains(ref) else { break }
            rows.next()
        }
        try rows.check()
        guard rows.isValid else { return next }
        let written = Timestamp(ordered: RowKey.word(1, of: rows.key))
        return min(next ?? written, written)
    }

    func backlogTargets() throws(StoreError) -> [TargetBacklog] {
        try flush()
        var found: [TargetBacklog] = []
        for target in backlogs.targets {
            guard let next = try nextDue(target: target) else { continue }
            found.append(TargetBacklog(target: target, size: backlogs[target].size, nextDue: next))
        }
        return found
    }

    /// Rows of `target` in the order of their events, up to the first that was not accepted before `acceptedBefore`.
    private func eachOld(
        target: UInt64,
        after: UInt64? = nil,
        acceptedBefore: Timestamp,
        _ body: (DeliveryRef, ParkedRow) throws(StoreError) -> Bool
    ) throws(StoreError) {
        guard after != .max else { return }
        let first = backlogs[target].firstEvent
        let start = after.map { max($0 + 1, first) } ?? first
        let rows = try database.rows(.parked, from: RowKey(target, start), before: RowKey(target, .max, .max))
        if rows.isValid, start == first { backlogs.advance(target, firstEvent: RowKey.word(1, of: rows.key)) }
        while rows.isValid {
            guard let row = ParkedRow(rows.value) else {
                throw StoreError(.corrupt, "a row of target \(target)'s retry queue does not parse")
            }
            guard row.acceptedAt < acceptedBefore else { break }
            guard try body(DeliveryRef(event: RowKey.word(1, of: rows.key), target: target), row) else { break }
            rows.next()
        }
        try rows.check()
    }

    func oldest(
        target: UInt64,
        after: UInt64?,
        acceptedBefore: Timestamp,
        limit: Int,
        bytes: UInt64
    ) throws(StoreError) -> [ParkedDelivery] {
        try flush(before: .target(target))
        guard backlogs[target].count > 0, limit > 0 else { return [] }
        var deliveries: [ParkedDelivery] = []
        var size: UInt64 = 0
        try eachOld(target: target, after: after, acceptedBefore: acceptedBefore) { ref, row throws(StoreError) in
            size += try eventBytes(ref, row)
            guard deliveries.isEmpty || size <= bytes else { return false }
            deliveries.append(try delivery(ref, row))
            return deliveries.count < limit
        }
        return deliveries
    }

    /// Removes old deliveries, at most ``deliveriesPerPiece``. If a write fails, the result counts those that were removed
    /// before; the next call can remove the rest.
    func expire(target: UInt64, acceptedBefore: Timestamp) throws(StoreError) -> BacklogSize {
        try flush(before: .target(target))
        guard backlogs[target].count > 0 else { return .zero }
        var removed = BacklogSize.zero
        do throws(StoreError) {
            try expire(target: target, acceptedBefore: acceptedBefore, removed: &removed)
        } catch {
            guard removed != .zero else { throw error }
            abandonBatch(error)
        }
        return removed
    }

    private func expire(
        target: UInt64,
        acceptedBefore: Timestamp,
        removed: inout BacklogSize
    ) throws(StoreError) {
        var chunk: [DeliveryRef] = []
        var bytes: UInt64 = 0
        try eachOld(target: target, acceptedBefore: acceptedBefore) { ref, row throws(StoreError) in
            batch.remove(.due, RowKey(target, row.due.ordered, ref.event))
            chunk.append(ref)
            bytes += try eventBytes(ref, row)
            return chunk.count < Self.deliveriesPerPiece
        }
        removed += try removeBodies(&chunk, &bytes)
    }

    /// Removes the rows of neighbouring deliveries, whose events have `bytes` bytes in total, and writes the batch. Returns
    /// what was removed.
    private func removeBodies(_ chunk: inout [DeliveryRef], _ bytes: inout UInt64) throws(StoreError) -> BacklogSize {
        guard let first = chunk.first, let last = chunk.last else { return .zero }
        let size = BacklogSize(count: UInt64(chunk.count), bytes: bytes)
        recentlyRead.removeAll()
        if chunk.count > Self.rangeThreshold {
            let lower = RowKey(first.target, first.event)
            let upper = RowKey(last.target, last.event, 0)
            batch.removeRange(.parked, from: lower, before: upper, rows: size.count)
            batch.removeRange(.payload, from: lower, before: upper, rows: size.count)
        } else {
            for ref in chunk {
                batch.remove(.parked, RowKey(ref.target, ref.event))
                batch.remove(.payload, RowKey(ref.target, ref.event))
            }
        }
        backlogs.subtract(first.target, size)
        bytes = 0
        chunk.removeAll(keepingCapacity: true)
        try flush()
        return size
    }

    func dropTarget(_ target: UInt64) throws(StoreError) -> UInt64 {
        try flush(before: .target(target))
        let size = backlogs[target].size
        guard size.count > 0 else { return 0 }
        let upper = RowKey(target, .max, .max, .max)
        recentlyRead.removeAll()
        batch.removeRange(.due, from: RowKey(target), before: upper, rows: size.count)
        batch.removeRange(.parked, from: RowKey(target), before: upper, rows: size.count)
        batch.removeRange(.payload, from: RowKey(target), before: upper, rows: size.count)
        backlogs.subtract(target, size)
        try flush()
        return size.count
    }
}
