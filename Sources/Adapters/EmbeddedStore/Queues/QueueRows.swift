import SansIO
import StorePorts

/// Queues as rows.
extension RocksEngine {
    private static let received: [UInt8] = [1]
    private static let fresh: [UInt8] = [0]

    /// The state of a message. Whoever walks the line gives its rows, which stand at the message; a search costs much more.
    func messageRow(_ message: QueuedKey, inLine line: RocksRows? = nil) throws(StoreError) -> MessageRow? {
        if let known = overlay.messages[message] { return known }
        let state = queues[message.queue]
        guard state.count > 0 else { return nil }
        if let row = state.line.row(unwritten: message.key) { return row }
        if let row = try database.read(.message, message.row, { MessageRow($0) }) { return row }
        guard message.key >= state.line.unread else { return nil }
        let end = RowKey(message.queue, message.key.major, message.key.minor, .max)
        let rows = if let line { line } else { try database.rows(.line, from: message.row, before: end) }
        try rows.check()
        guard rows.isValid else { return nil }
        let sentAt = Timestamp(ordered: RowKey.word(3, of: rows.key))
        return MessageRow(unreadSentAt: sentAt, contentBytes: rows.value.plaintextCount)
    }

    /// The state of a message that a send may replace. One in a corrupt block is lost, so it counts as absent.
    private func readableRow(_ message: QueuedKey) throws(StoreError) -> MessageRow? {
        do throws(StoreError) { return try messageRow(message) } catch { try tolerate(error) }
        return nil
    }

    /// The size of a message's content. Rows of earlier releases do not contain it, so it is read from the content.
    private func contentBytes(_ message: QueuedKey, _ row: MessageRow) throws(StoreError) -> UInt64 {
        if let bytes = row.contentBytes { return UInt64(bytes) }
        let bytes =
            row.isInLine
            ? try database.read(.line, message.line(sentAt: row.sentAt)) { $0.plaintextCount }
            : try database.read(.content, message.row) { $0.plaintextCount }
        return UInt64(bytes ?? 0)
    }

    /// Writes the rows that contain the state of a message.
    func file(_ message: QueuedKey, _ row: MessageRow) throws(StoreError) {
        let key = message.key
        if let group = row.group { try enter(group, message, row) }
        if row.group == nil || row.visibleAt != .ready {
            batch.put(
                .visible,
                RowKey(message.queue, row.visibleAt.ordered, key.major, key.minor),
                row.firstReceivedAt == nil ? Self.fresh : Self.received
            )
        }
        batch.put(.message, message.row, row.encoded)
        overlay.messages[message] = .some(row)
        queues.place(message.queue, row, key)
        queues.follow(message, row, isAdded: true)
    }

    func unfile(_ message: QueuedKey, _ row: MessageRow) throws(StoreError) {
        guard !row.isUnread else { return }
        if let group = row.group {
            try leave(group, message, row)
            if row.visibleAt == .ready { return }
        }
        queues.follow(message, row, isAdded: false)
        batch.remove(
            .visible,
            RowKey(message.queue, row.visibleAt.ordered, message.key.major, message.key.minor)
        )
    }

    /// Removes the rows that stay unchanged until the message is removed.
    private func removeContent(_ message: QueuedKey, _ row: MessageRow) {
        if row.isInLine {
            batch.remove(.line, message.line(sentAt: row.sentAt))
        } else {
            batch.remove(.age, RowKey(message.queue, row.sentAt.ordered, message.key.major, message.key.minor))
            batch.remove(.content, message.row)
        }
    }

    func remove(_ message: QueuedKey, _ row: MessageRow) throws(StoreError) {
        let bytes = try contentBytes(message, row)
        try unfile(message, row)
        if let group = row.group { groups.release(group.number, of: message.queue) }
        removeContent(message, row)
        if !row.isUnread { batch.remove(.message, message.row) }
        overlay.messages[message] = .some(nil)
        queues.subtract(message.queue, bytes: bytes)
    }

    func add(_ message: QueuedKey, _ row: MessageRow, content: UnsafeRawBufferPointer) throws(StoreError) {
        var row = row
        row.contentBytes = UInt32(clamping: content.plaintextCount)
        // Most new keys are higher than all others, and need no lookup.
        let isNewest = queues[message.queue].newest.map { $0 < message.key } ?? false
        let old = isNewest ? nil : try readableRow(message)
        if let old {
            queues.replace(message.queue, bytes: try contentBytes(message, old), by: content.plaintextCount)
            try unfile(message, old)
            removeContent(message, old)
        } else {
            queues.add(message, bytes: content.plaintextCount)
        }
        batch.put(
            .age,
            RowKey(message.queue, row.sentAt.ordered, message.key.major, message.key.minor),
            UnsafeRawBufferPointer(start: nil, count: 0)
        )
        batch.put(.content, message.row, content)
        try file(message, row)
        if let group = old?.group { groups.release(group.number, of: message.queue) }
    }

    /// Looks up the highest key of a queue once. After that, each new message updates it. Call this before an operation
    /// writes anything, because it writes the batch of earlier operations.
    func findNewest(of queue: UInt64) throws(StoreError) {
        let state = queues[queue]
        guard state.newest == nil else { return }
        var newest = MessageKey(major: 0, minor: 0)
        var newestSent: UInt64 = 0
        if state.count > 0 {
            try flush(before: .queue(queue))
            let lower = RowKey(queue)
            let upper = RowKey(queue, .max, .max, .max)
            let filed = try database.lastKey(.message, from: lower, before: upper)
            filed?.withUnsafeBytes { newest = RowKey.message(of: $0) }
            let last = try database.lastKey(.line, from: lower, before: upper)
            last?.withUnsafeBytes {
                newest = max(newest, RowKey.message(of: $0))
                newestSent = RowKey.word(3, of: $0)
            }
        }
        queues.note(queue, newest: newest, newestSent: newestSent)
    }

    /// With `eventEnds`, the messages may stay in memory.
    func send(_ send: QueueSend, eventEnds: [EventEnd]? = nil) throws(StoreError) -> [RepeatedMessage] {
        if send.needsSpace { try requireSpace() }
        let messages = send.messages
        do throws(StoreError) { try findNewest(of: send.queue) } catch { try tolerate(error) }
        if let eventEnds, keepResident(send, eventEnds: eventEnds) { return [] }
        if carryResident(send) { return [] }
        if residents[send.queue] != nil {
            // Groups take turns with all other messages, whatever their keys.
            try spillResidents(of: send.queue, through: messages.lazy.map { $0.group == nil ? $0.key : .last }.max())
        }
        let repeated = try writeRows(of: messages, to: send.queue, mayRepeat: send.mayRepeat)
        do throws(StoreError) { try removeDeduplications(of: send.queue, after: messages) } catch {
            try tolerate(error)
        }
        if let row = send.row { putNew(row) }
        let retried = try finish(send.finishing.lazy.map(\.ref))
        settleSpilled(send.settling)
        noteWhenSynchronised(send.settling)
        recordDeliveries(send.settling + retried, to: send.queue)
        return repeated
    }

    /// The row gets the first revision, so nothing is read, and the batch need not be written first.
    func putNew(_ row: QueueSend.Row) {
        let value = withUnsafeBytes(of: UInt64(1).littleEndian) { $0 + row.value }
        Array(row.key.utf8).withUnsafeBytes { key in value.withUnsafeBytes { batch.put(.configuration, key, $0) } }
    }

    func writeRows(of messages: [QueueMessage], to queue: UInt64, mayRepeat: Bool) throws(StoreError)
        -> [RepeatedMessage]
    {
        var repeated: [RepeatedMessage] = []
        var index = 0
        while index < messages.count {
            let end = queues.takeInLine(queue, messages, from: index)
            for message in messages[index..<end] { putInLine(queue, message) }
            index = end
            guard index < messages.count else { break }
            if let first = try firstMessage(like: messages[index], in: queue) {
                repeated.append(RepeatedMessage(index: index, first: first.key, id: first.id))
            } else {
                try add(messages[index], to: queue, mayRepeat: mayRepeat)
            }
            index += 1
        }
        return repeated
    }

    private func putInLine(_ queue: UInt64, _ message: QueueMessage) {
        let key = QueuedKey(queue: queue, key: message.key).line(sentAt: message.sentAt)
        message.content.withUnsafeBytes { batch.put(.line, key, $0) }
    }

    private func add(_ message: QueueMessage, to queue: UInt64, mayRepeat: Bool) throws(StoreError) {
        let place = QueuedKey(queue: queue, key: message.key)
        if mayRepeat, try readableRow(place) != nil { return }
        var row = MessageRow(
            visibleAt: try visibleAt(message, in: queue),
            receiveCount: message.receiveCount,
            firstReceivedAt: message.firstReceivedAt,
            sentAt: message.sentAt
        )
        row.earlierReceipts = message.earlierReceipts
        row.group = message.group
        var outcome: Result<Void, StoreError> = .success(())
        message.content.withUnsafeBytes { bytes in
            do throws(StoreError) { try add(place, row, content: bytes) } catch { outcome = .failure(error) }
        }
        try outcome.get()
    }

    func delete(
        queue: UInt64,
        _ messages: [MessageDeletion],
        now: Timestamp
    ) throws(StoreError) -> [MessageDeletion.Outcome] {
        var outcomes: [MessageDeletion.Outcome] = []
        outcomes.reserveCapacity(messages.count)
        let resident = residents[queue]
        for deletion in messages {
            if let resident, let outcome = deleteResident(deletion, of: queue, in: resident, now: now) {
                outcomes.append(outcome)
                continue
            }
            let message = QueuedKey(queue: queue, key: deletion.key)
            guard let row = try messageRow(message) else {
                outcomes.append(.missing)
                continue
            }
            if let receipt = deletion.receipt, row.receiveCount != receipt || row.visibleAt <= now {
                outcomes.append(.expired)
                continue
            }
            try remove(message, row)
            outcomes.append(.deleted)
        }
        return outcomes
    }

    func changeVisibility(
        queue: UInt64,
        key: MessageKey,
        receipt: UInt32?,
        now: Timestamp,
        visibleAt: Timestamp
    ) throws(StoreError) -> Bool {
        try spillResidents(of: queue, through: key)
        let message = QueuedKey(queue: queue, key: key)
        guard var row = try messageRow(message), row.firstReceivedAt != nil else { return false }
        if let receipt, row.receiveCount != receipt { return false }
        try unfile(message, row)
        row.visibleAt = visibleAt > now ? visibleAt : .ready
        try file(message, row)
        return true
    }

    func purge(queue: UInt64) throws(StoreError) {
        try spillResidents(of: queue)
        try flush(before: .queue(queue))
        purgeGroups(of: queue)
        let state = queues[queue]
        guard state.count > 0 else { return try flush() }
        for family in [RowFamily.line, .visible, .age, .message, .content] {
            batch.removeRange(family, from: RowKey(queue), before: RowKey(queue, .max, .max, .max), rows: state.count)
        }
        queues.subtract(queue, state.count, bytes: state.bytes)
        try flush()
    }
}
