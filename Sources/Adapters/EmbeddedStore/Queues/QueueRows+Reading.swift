import StorePorts

/// Reading a queue without receiving its messages.
extension RocksEngine {
    /// The messages behind a key, in order. The contents of a queue are in two families, which are read side by side.
    func messages(
        queue: UInt64,
        after: MessageKey?,
        limit: Int,
        bytes: UInt64
    ) throws(StoreError) -> [QueueMessage] {
        try spillResidents(of: queue)
        try flush(before: .queue(queue))
        guard queues[queue].count > 0, limit > 0 else { return [] }
        let start = after?.successor ?? MessageKey(major: 0, minor: 0)
        let first = max(start, queues[queue].line.first)
        let end = RowKey(queue, .max, .max, .max)
        let line = try database.rows(.line, from: RowKey(queue, first.major, first.minor), before: end)
        let others = try database.rows(.content, from: RowKey(queue, start.major, start.minor), before: end)
        var found: [QueueMessage] = []
        var size: UInt64 = 0
        while found.count < limit, line.isValid || others.isValid {
            let isNextInLine =
                line.isValid && (!others.isValid || RowKey.message(of: line.key) < RowKey.message(of: others.key))
            let rows = isNextInLine ? line : others
            let key = RowKey.message(of: rows.key)
            size += UInt64(rows.value.plaintextCount)
            if !found.isEmpty, size > bytes { break }
            guard let row = try messageRow(QueuedKey(queue: queue, key: key), inLine: isNextInLine ? line : nil) else {
                throw StoreError(.corrupt, "message \(key.major) of queue \(queue) has no row")
            }
            found.append(
                QueueMessage(
                    key: key,
                    sentAt: row.sentAt,
                    visibleAt: row.visibleAt == .ready ? row.sentAt : row.visibleAt,
                    receiveCount: row.receiveCount,
                    earlierReceipts: row.firstReceivedAt == nil ? 0 : row.earlierReceipts,
                    firstReceivedAt: row.firstReceivedAt,
                    group: row.group,
                    content: Array(rows.value)
                )
            )
            rows.next()
        }
        try line.check()
        try others.check()
        return found
    }
}
