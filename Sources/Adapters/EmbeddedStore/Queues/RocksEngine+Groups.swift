import SansIO
import StorePorts

/// Groups and deduplications as rows.
extension RocksEngine {
    /// How many old deduplications a send removes for each of its messages, which add one at most.
    private static let deduplicationsPerMessage = 2

    /// A group of a queue; one without messages has an empty row.
    func group(_ number: UInt64, of queue: UInt64) throws(StoreError) -> GroupRow {
        if let known = groups.group(number, of: queue) { return known }
        var row: GroupRow?
        if groups.isUsed(queue) {
            row = try database.read(.message, GroupKeys.group(queue, number)) { GroupRow($0) } ?? nil
        }
        groups.remember(row, number, of: queue)
        return row ?? GroupRow()
    }

    /// It keeps no group in memory, because most of those that it is asked about never get a message.
    func occupiedGroups(of queue: UInt64, among numbers: [UInt64]) throws(StoreError) -> [UInt64] {
        guard groups.isUsed(queue) else { return [] }
        try flush(before: .queue(queue))
        var occupied: [UInt64] = []
        for number in numbers {
            let isKept: Bool? = try database.read(.message, GroupKeys.group(queue, number)) {
                GroupRow($0)?.isKept == true
            }
            if isKept == true { occupied.append(number) }
        }
        return occupied
    }

    /// When a new message becomes visible. In an ordered group, it stays behind delayed messages, which may have
    /// a longer delay.
    func visibleAt(_ message: QueueMessage, in queue: UInt64) throws(StoreError) -> Timestamp {
        if let group = message.group, group.isOrdered, message.firstReceivedAt == nil {
            let row = try self.group(group.number, of: queue)
            if row.delayed > 0 { return max(message.visibleAt, row.delayedUntil) }
        }
        return message.visibleAt > message.sentAt ? message.visibleAt : .ready
    }

    /// Counts a message for its group, whose state has just been written.
    func enter(_ group: MessageGroup, _ message: QueuedKey, _ row: MessageRow) throws(StoreError) {
        let isVisible = row.visibleAt == .ready
        let isDelayed = !isVisible && row.firstReceivedAt == nil
        guard !isDelayed || group.isOrdered else { return }
        _ = try self.group(group.number, of: message.queue)
        groups.change(group.number, of: message.queue) { $0.add(message.key, row, of: group) }
        guard isVisible else { return }
        let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
        batch.put(.visible, GroupKeys.message(message.queue, group.number, message.key), nothing)
    }

    /// The reverse of ``enter(_:_:_:)``.
    func leave(_ group: MessageGroup, _ message: QueuedKey, _ row: MessageRow) throws(StoreError) {
        let isVisible = row.visibleAt == .ready
        let isDelayed = !isVisible && row.firstReceivedAt == nil
        guard !isDelayed || group.isOrdered else { return }
        _ = try self.group(group.number, of: message.queue)
        groups.change(group.number, of: message.queue) { state in
            if row.firstReceivedAt != nil { state.received.remove(message.key) }
            if isVisible {
                state.waiting -= min(1, state.waiting)
            } else if isDelayed {
                state.delayed -= min(1, state.delayed)
            } else {
                state.inFlight -= min(1, state.inFlight)
            }
        }
        if isVisible { batch.remove(.visible, GroupKeys.message(message.queue, group.number, message.key)) }
    }

    /// Notes the deduplication of a message.
    ///
    /// - Returns: the first message, if the queue took one with the same deduplication a short time ago. Then this one must be left out.
    func firstMessage(like message: QueueMessage, in queue: UInt64) throws(StoreError) -> DeduplicationRow? {
        guard let deduplication = message.deduplication else { return nil }
        let place = QueuedDeduplication(queue: queue, digest: deduplication.digest)
        let known = try deduplicationRow(place)
        if let known, message.sentAt < known.sentAt + Deduplication.period { return known }
        let row = DeduplicationRow(sentAt: message.sentAt, key: message.key, id: deduplication.id)
        remember(row, at: place, insteadOf: known)
        return nil
    }

    private func remember(_ row: DeduplicationRow, at place: QueuedDeduplication, insteadOf known: DeduplicationRow?) {
        let (queue, digest) = (place.queue, place.digest)
        if let known { batch.remove(.age, GroupKeys.deduplicationAge(queue, known.sentAt, digest)) }
        batch.put(.message, GroupKeys.deduplication(queue, digest), row.encoded)
        let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
        batch.put(.age, GroupKeys.deduplicationAge(queue, row.sentAt, digest), nothing)
        overlay.deduplications[place] = .some(row)
        groups.place(queue, deduplication: row.sentAt)
    }

    /// Lets a queue remember messages that it had in another store.
    func remember(_ messages: [RememberedMessage], queue: UInt64) throws(StoreError) {
        for message in messages {
            let place = QueuedDeduplication(queue: queue, digest: message.deduplication.digest)
            let row = DeduplicationRow(sentAt: message.sentAt, key: message.key, id: message.deduplication.id)
            remember(row, at: place, insteadOf: try deduplicationRow(place))
        }
    }

    /// The messages that a queue remembers, in the order of their times.
    func remembered(
        queue: UInt64,
        since: Timestamp,
        after: RememberedMessage?,
        limit: Int
    ) throws(StoreError) -> [RememberedMessage] {
        try flush(before: .queue(queue))
        guard groups.isUsed(queue) else { return [] }
        let owner = GroupKeys.turns(queue)
        let first = after.map { GroupKeys.deduplicationAge(queue, $0.sentAt, $0.deduplication.digest) }
        let rows = try database.rows(.age, from: first ?? RowKey(owner, since.ordered), before: RowKey(owner, .max))
        var found: [RememberedMessage] = []
        while rows.isValid, found.count < limit {
            let digest = WordPair(RowKey.word(2, of: rows.key), RowKey.word(3, of: rows.key))
            let row = try deduplicationRow(QueuedDeduplication(queue: queue, digest: digest))
            if let row, row.sentAt.ordered == RowKey.word(1, of: rows.key) {
                let deduplication = Deduplication(digest: digest, id: row.id)
                let message = RememberedMessage(deduplication, sentAt: row.sentAt, key: row.key)
                if message != after { found.append(message) }
            }
            rows.next()
        }
        try rows.check()
        return found
    }

    private func deduplicationRow(_ place: QueuedDeduplication) throws(StoreError) -> DeduplicationRow? {
        if let known = overlay.deduplications[place] { return known }
        guard groups.isUsed(place.queue) else { return nil }
        return try database.read(.message, GroupKeys.deduplication(place.queue, place.digest)) { DeduplicationRow($0) }
            ?? nil
    }

    /// Removes some old deduplications after messages were sent.
    func removeDeduplications(of queue: UInt64, after messages: [QueueMessage]) throws(StoreError) {
        guard let last = messages.last, messages.contains(where: { $0.deduplication != nil }) else { return }
        let time = last.sentAt + (.zero - Deduplication.period)
        _ = try removeDeduplications(of: queue, before: time, limit: Self.deduplicationsPerMessage * messages.count)
    }

    /// Removes the deduplications that count no more, at most ``removalsPerPiece``. Every change of the queue must be written.
    ///
    /// - Returns: whether there may be more.
    func expireDeduplications(of queue: UInt64, now: Timestamp) throws(StoreError) -> Bool {
        let time = now + (.zero - Deduplication.period)
        guard groups.isUsed(queue), groups[queue].firstDeduplication < time.ordered else { return false }
        let count = try removeDeduplications(of: queue, before: time, limit: Self.removalsPerPiece)
        guard count < Self.removalsPerPiece else { return true }
        let owner = GroupKeys.turns(queue)
        let rows = try database.rows(.age, from: RowKey(owner, time.ordered), before: RowKey(owner, .max))
        try rows.check()
        groups.advance(queue, firstDeduplication: rows.isValid ? RowKey.word(1, of: rows.key) : .max)
        return false
    }

    /// Removes the deduplications of messages that were sent before a time, and returns their number.
    private func removeDeduplications(
        of queue: UInt64,
        before time: Timestamp,
        limit: Int
    ) throws(StoreError) -> Int {
        let first = groups[queue].firstDeduplication
        guard groups.isUsed(queue), first < time.ordered else { return 0 }
        let owner = GroupKeys.turns(queue)
        let rows = try database.rows(.age, from: RowKey(owner, first), before: RowKey(owner, time.ordered))
        var count = 0
        while rows.isValid, count < limit {
            let sentAt = Timestamp(ordered: RowKey.word(1, of: rows.key))
            let digest = WordPair(RowKey.word(2, of: rows.key), RowKey.word(3, of: rows.key))
            let place = QueuedDeduplication(queue: queue, digest: digest)
            // Only the unwritten batch can have given the deduplication to a later message, because that removes this row.
            let isReplaced = overlay.deduplications[place].map { $0?.sentAt != sentAt } ?? false
            if !isReplaced {
                batch.remove(.message, GroupKeys.deduplication(queue, digest))
                overlay.deduplications[place] = .some(nil)
            }
            batch.remove(.age, GroupKeys.deduplicationAge(queue, sentAt, digest))
            count += 1
            rows.next()
        }
        try rows.check()
        groups.advance(queue, firstDeduplication: rows.isValid ? RowKey.word(1, of: rows.key) : time.ordered)
        return count
    }

    /// Removes the groups and deduplications of a queue whose messages are all removed.
    func purgeGroups(of queue: UInt64) {
        guard groups.isUsed(queue) else { return }
        for (family, owner) in GroupKeys.ranges(queue) {
            batch.removeRange(
                family,
                from: RowKey(owner),
                before: RowKey(owner, .max, .max, .max),
                rows: queues[queue].count
            )
        }
        groups.forget(queue, batch)
        overlay.deduplications = overlay.deduplications.filter { $0.key.queue != queue }
    }
}
