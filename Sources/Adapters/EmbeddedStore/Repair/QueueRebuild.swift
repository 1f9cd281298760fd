import SansIO
import StorePorts

/// Derives the indexes, groups and counts of one queue from the contents and states of its messages; see ``RowRebuild``.
final class QueueRebuild {
    private let queue: UInt64
    private let context: RowRebuild
    /// Whether the queue is known to have been empty, so that every message in it is a deleted one.
    private let wasEmpty: Bool
    /// See ``QueueStates/Line/unread``.
    private var unread: MessageKey = MessageKey(major: 0, minor: 0)
    private var tally: RowRebuild.Tally = RowRebuild.Tally()
    private var groups: [UInt64: GroupRow] = [:]

    private var writer: RowWriter { context.writer }
    private var batch: RocksBatch { context.batch }
    private var mayLackStates: Bool { context.incomplete.contains(.message) && !wasEmpty }

    /// Takes the numbers of the queue's count row, or none if it has no such row.
    init(_ queue: UInt64, counts: [UInt64], _ context: RowRebuild) {
        self.queue = queue
        self.context = context
        wasEmpty = counts.isEmpty && !context.incomplete.contains(.count)
        if counts.count == 3 { unread = MessageKey(major: counts[1], minor: counts[2]) }
    }

    func run() throws(StoreError) -> RowRebuild.Tally {
        try checkStates()
        try writer.each(.age, of: queue) { key, _ throws(StoreError) in
            // The index still tells when a message without a state was sent.
            let row = RowKey(queue, RowKey.word(2, of: key), RowKey.word(3, of: key))
            batch.remove(.age, key)
            guard mayLackStates, try !writer.exists(.message, row) else { return }
            let sentAt = Timestamp(ordered: RowKey.word(1, of: key))
            let state = try context.database.read(.content, row) {
                newState(of: $0, key: row.withBytes(RowKey.message), sentAt: sentAt)
            }
            if let state { batch.put(.message, row, state.encoded) }
        }
        try writer.removeAll(.visible, of: queue)
        for (family, owner) in GroupKeys.ranges(queue) where (family, owner) != (.message, GroupKeys.turns(queue)) {
            try writer.removeAll(family, of: owner)
        }
        try writer.each(.content, of: queue, indexContent)
        try writer.each(.line, of: queue, indexLine)
        try writeGroups()
        CountRows.write(QueueStates.kind, queue, tally.kept, unread.major, unread.minor, to: batch)
        CountRows.write(QueueStates.bytesKind, queue, tally.bytes, tally.kept, to: batch)
        return tally
    }

    /// Removes the states whose contents are gone.
    private func checkStates() throws(StoreError) {
        try writer.each(.message, of: queue) { key, value throws(StoreError) in
            let message = QueuedKey(queue: queue, key: RowKey.message(of: key))
            guard !wasEmpty, let row = MessageRow(value) else { return batch.remove(.message, key) }
            let family: RowFamily = row.isInLine ? .line : .content
            if row.isInLine { unread = max(unread, message.key.successor) }
            guard try !writer.exists(family, row.isInLine ? message.line(sentAt: row.sentAt) : message.row) else {
                return
            }
            batch.remove(.message, key)
            if context.incomplete.contains(family) { tally.bodiless += 1 }
        }
    }

    private func state(of key: MessageKey) throws(StoreError) -> MessageRow? {
        try context.database.read(.message, QueuedKey(queue: queue, key: key).row) { MessageRow($0) } ?? nil
    }

    private func newState(of content: UnsafeRawBufferPointer, key: MessageKey, sentAt: Timestamp) -> MessageRow {
        var row = MessageRow(visibleAt: .ready, receiveCount: 0, firstReceivedAt: nil, sentAt: sentAt)
        row.contentBytes = UInt32(clamping: content.plaintextCount)
        row.group = context.catalog.group(of: Array(content), key: key, in: queue)
        return row
    }

    private func indexContent(_ rowKey: UnsafeRawBufferPointer, _ content: UnsafeRawBufferPointer) throws(StoreError) {
        let key = RowKey.message(of: rowKey)
        let found = try state(of: key) ?? (mayLackStates ? newState(of: content, key: key, sentAt: context.now) : nil)
        guard let row = found, !row.isInLine else { return batch.remove(.content, rowKey) }
        batch.put(.age, RowKey(queue, row.sentAt.ordered, key.major, key.minor), [])
        keep(key, row, bytes: content.plaintextCount)
    }

    private func indexLine(_ rowKey: UnsafeRawBufferPointer, _ content: UnsafeRawBufferPointer) throws(StoreError) {
        let key = RowKey.message(of: rowKey)
        if let row = try state(of: key) {
            return row.isInLine ? keep(key, row, bytes: content.plaintextCount) : batch.remove(.line, rowKey)
        }
        guard !wasEmpty, key >= unread || mayLackStates else { return batch.remove(.line, rowKey) }
        var row = MessageRow(
            unreadSentAt: Timestamp(ordered: RowKey.word(3, of: rowKey)),
            contentBytes: content.plaintextCount
        )
        if key < unread { (row.receiveCount, row.firstReceivedAt) = (1, row.sentAt) }
        keep(key, row, bytes: content.plaintextCount)
    }

    private func keep(_ key: MessageKey, _ row: MessageRow, bytes: Int) {
        tally.kept += 1
        tally.bytes += UInt64(bytes)
        guard !row.isUnread else { return }
        batch.put(.message, QueuedKey(queue: queue, key: key).row, row.encoded)
        if let group = row.group { groups[group.number, default: GroupRow()].add(key, row, of: group) }
        if let group = row.group, row.visibleAt == .ready {
            batch.put(.visible, GroupKeys.message(queue, group.number, key), [])
        } else {
            let isReceived: UInt8 = row.firstReceivedAt == nil ? 0 : 1
            batch.put(.visible, RowKey(queue, row.visibleAt.ordered, key.major, key.minor), [isReceived])
        }
    }

    /// Gives the groups new turns, the one with the oldest message first, and indexes the deduplications.
    private func writeGroups() throws(StoreError) {
        var lastTurn: UInt64 = 0
        for (number, var row) in groups.sorted(by: { ($0.value.first, $0.key) < ($1.value.first, $1.key) })
        where row.isKept {
            lastTurn += 1
            if !row.isEmpty { row.turn = lastTurn }
            batch.put(.message, GroupKeys.group(queue, number), row.encoded)
            if row.isReady { batch.put(.visible, GroupKeys.turn(queue, row.turn), RowKey(number).bytes) }
            if !row.returnedAhead.isEmpty { batch.put(.visible, GroupKeys.returned(queue, number), []) }
            try writer.writeIfLarge()
        }
        try writer.each(.message, of: GroupKeys.turns(queue)) { key, value in
            guard let row = DeduplicationRow(value) else { return }
            let digest = WordPair(RowKey.word(1, of: key), RowKey.word(2, of: key))
            batch.put(.age, GroupKeys.deduplicationAge(queue, row.sentAt, digest), [])
            lastTurn = max(1, lastTurn)
        }
        CountRows.write(QueueGroups.kind, queue, lastTurn, 0, to: batch)
    }
}
