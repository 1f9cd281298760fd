import SansIO
import StorePorts

/// One operation that takes old messages out of a queue.
private struct ExpiryPiece {
    let sentBefore: Timestamp
    /// The queue that gets them, and their time there; nil if they are deleted.
    var destination: (queue: UInt64, now: Timestamp)?
    var count: UInt64 = 0
    var movedBytes: Int = 0

    var outcome: MovedMessages { MovedMessages(count: count, bytes: movedBytes) }
    var isOpen: Bool { destination == nil ? count < RocksEngine.removalsPerPiece : !outcome.mayHaveMore }
}

/// Operations on a whole queue: they remove old messages, and count messages.
extension RocksEngine {
    /// The most rows that one operation counts, so that the operations of others wait for a few milliseconds only.
    static let rowsPerPiece = 2_000
    /// The most messages or deduplications that one operation removes, which takes longer than counting.
    static let removalsPerPiece = 250
    /// The number of removed messages after which the first positions of a queue move.
    static let removedPerPass: UInt64 = 4_096

    /// Removes old messages and old deduplications, at most ``removalsPerPiece`` of each.
    ///
    /// - Returns: the number of messages, and whether there may be more to remove.
    func expireMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        now: Timestamp
    ) throws(StoreError) -> (removed: UInt64, mayHaveMore: Bool) {
        try spillResidents(of: queue, through: residents[queue]?.lastKey(sentBefore: sentBefore))
        try flush(before: .queue(queue))
        let remembersMore = try expireDeduplications(of: queue, now: now)
        var piece: ExpiryPiece = ExpiryPiece(sentBefore: sentBefore)
        try expire(queue, &piece)
        return (piece.count, remembersMore || !piece.isOpen)
    }

    func moveMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        to destination: UInt64,
        now: Timestamp
    ) throws(StoreError) -> MovedMessages {
        try requireSpace()
        try spillResidents(of: queue, through: residents[queue]?.lastKey(sentBefore: sentBefore))
        try spillResidents(of: destination)
        try findNewest(of: destination)
        try flush(before: .queue(queue))
        var piece: ExpiryPiece = ExpiryPiece(sentBefore: sentBefore, destination: (destination, now))
        try expire(queue, &piece)
        return piece.outcome
    }

    private func expire(_ queue: UInt64, _ piece: inout ExpiryPiece) throws(StoreError) {
        guard queues[queue].count > 0 else { return }
        try expireLine(queue, &piece)
        if piece.isOpen { try expireOthers(queue, &piece) }
        try flush()
        queues.tellSize(of: queue)
    }

    private func expire(_ message: QueuedKey, _ row: MessageRow, _ piece: inout ExpiryPiece) throws(StoreError) {
        piece.count += 1
        guard let (destination, now) = piece.destination else { return try remove(message, row) }
        let content: [UInt8] = try content(of: message, row)
        let moved: MessageRow = MessageRow(visibleAt: .ready, receiveCount: 0, firstReceivedAt: nil, sentAt: now)
        try move(message, row, content, to: destination, as: moved)
        piece.movedBytes += content.plaintextCount
    }

    /// Takes old messages from the line, which is in the order of sending.
    private func expireLine(_ queue: UInt64, _ piece: inout ExpiryPiece) throws(StoreError) {
        let line = queues[queue].line
        let rows = try database.rows(
            .line,
            from: RowKey(queue, line.first.major, line.first.minor),
            before: RowKey(queue, .max, .max, .max)
        )
        while rows.isValid, piece.isOpen, RowKey.word(3, of: rows.key) < piece.sentBefore.ordered {
            let key = RowKey.message(of: rows.key)
            let message = QueuedKey(queue: queue, key: key)
            let sentAt = Timestamp(ordered: RowKey.word(3, of: rows.key))
            let unread = MessageRow(unreadSentAt: sentAt, contentBytes: rows.value.plaintextCount)
            try expire(message, key < line.unread ? try messageRow(message) ?? unread : unread, &piece)
            rows.next()
            if batch.byteCount > 1 << 20 { try flush() }
        }
        try rows.check()
        advanceLine(of: queue, to: rows)
    }

    /// Notes the first row of the line that is left.
    private func advanceLine(of queue: UInt64, to rows: RocksRows) {
        if rows.isValid {
            queues.advance(queue, firstInLine: RowKey.message(of: rows.key), sentAt: RowKey.word(3, of: rows.key))
        } else {
            let line = queues[queue].line
            queues.advance(queue, firstInLine: max(line.first, line.unread), sentAt: .max)
        }
    }

    /// Moves the first positions of a queue past its removed rows once there are some thousand. Otherwise, a later walk would
    /// pass all of them at once, and the operations of others would wait. Every change of the queue must be written.
    func passRemoved(of queue: UInt64) throws(StoreError) {
        let state = queues[queue]
        guard state.removed >= Self.removedPerPass else { return }
        let end = RowKey(queue, .max, .max, .max)
        let first = state.line.first
        let line = try database.rows(.line, from: RowKey(queue, first.major, first.minor), before: end)
        let others = try database.rows(.age, from: RowKey(queue, state.firstSent), before: end)
        let hidden = try hiddenRows(queue)
        for rows in [line, others, hidden] { try rows.check() }
        advanceLine(of: queue, to: line)
        queues.advance(queue, firstSent: others.isValid ? RowKey.word(1, of: others.key) : .max)
        queues.advance(queue, firstHidden: Self.hiddenPlace(of: hidden))
        queues.notePassed(queue)
    }

    private func expireOthers(_ queue: UInt64, _ piece: inout ExpiryPiece) throws(StoreError) {
        let rows = try database.rows(
            .age,
            from: RowKey(queue, queues[queue].firstSent),
            before: RowKey(queue, .max, .max, .max)
        )
        while rows.isValid, piece.isOpen, RowKey.word(1, of: rows.key) < piece.sentBefore.ordered {
            let key = MessageKey(major: RowKey.word(2, of: rows.key), minor: RowKey.word(3, of: rows.key))
            let message = QueuedKey(queue: queue, key: key)
            if let row = try messageRow(message) { try expire(message, row, &piece) }
            rows.next()
            if batch.byteCount > 1 << 20 { try flush() }
        }
        try rows.check()
        // This also tells when the oldest of the remaining messages was sent.
        queues.advance(queue, firstSent: rows.isValid ? RowKey.word(1, of: rows.key) : .max)
    }

    /// Counts a queue's messages; nil if not all rows were read yet. Then the next call goes on.
    func counts(queue: UInt64, now: Timestamp) throws(StoreError) -> QueueCounts? {
        try flush(before: .queue(queue))
        var counts = residents[queue]?.counts(at: now) ?? QueueCounts(visible: 0, inFlight: 0, delayed: 0)
        let rows = queues[queue].count
        guard rows > 0 else { return counts }
        guard let hidden = try hidden(queue, now.ordered) else { return nil }
        counts.inFlight += hidden.inFlight
        counts.delayed += hidden.delayed
        counts.visible += rows - min(rows, hidden.inFlight + hidden.delayed)
        return counts
    }

    /// The hidden messages that have rows of their own; nil if not all rows were read yet.
    private func hidden(_ queue: UInt64, _ now: UInt64) throws(StoreError) -> HiddenMessages.Count? {
        var known = queues.takeHidden(queue) ?? HiddenMessages(from: now)
        if known.start > now { known = HiddenMessages(from: now) }
        if let unread = known.unread {
            let rows = try database.rows(
                .visible,
                from: RowKey(queue, unread.time, unread.major, unread.minor),
                before: RowKey(queue, .max, .max, .max)
            )
            for _ in 0..<Self.rowsPerPiece where rows.isValid {
                known.read(RowKey.word(1, of: rows.key), isReceived: rows.value.first == 1)
                rows.next()
            }
            try rows.check()
            let key = rows.isValid ? rows.key : nil
            known.advance(to: key.map { (RowKey.word(1, of: $0), RowKey.word(2, of: $0), RowKey.word(3, of: $0)) })
        }
        guard known.unread == nil else {
            queues.note(queue, hidden: known)
            return nil
        }
        let (present, later) = known.hidden(at: now)
        queues.note(queue, hidden: known)
        var count = try hidden(queue, from: now, present)
        count.inFlight += later.inFlight
        count.delayed += later.delayed
        return count
    }

    /// The messages that become visible from `now` until the end of its second. They are read, because `present` contains all
    /// of that second. If they are too many, the result is an estimate.
    private func hidden(
        _ queue: UInt64,
        from now: UInt64,
        _ present: HiddenMessages.Count
    ) throws(StoreError) -> HiddenMessages.Count {
        var count = HiddenMessages.Count()
        guard present != count else { return count }
        let end = HiddenMessages.end(of: now)
        let rows = try database.rows(.visible, from: RowKey(queue, now, .max, .max), before: RowKey(queue, end))
        for _ in 0..<Self.rowsPerPiece where rows.isValid {
            count.add(isReceived: rows.value.first == 1)
            rows.next()
        }
        try rows.check()
        guard rows.isValid else { return count }
        let part = { (all: UInt64, read: UInt64) in max(read, all * (end - now) / 1_000) }
        return HiddenMessages.Count(
            inFlight: part(present.inFlight, count.inFlight),
            delayed: part(present.delayed, count.delayed)
        )
    }
}
