import SansIO
import StorePorts

/// Changes of the delay as rows. A piece ends only between two times, so that a time tells where the next one begins.
extension RocksEngine {
    private static let delaysPerPiece: Int = 1_000

    func changeDelay(queue: UInt64, _ change: DelayChange) throws(StoreError) -> DelayChange? {
        // Messages with groups are never resident.
        guard groups.isUsed(queue) else { return nil }
        try flush(before: .queue(queue))
        var rest: DelayChange = change
        switch change.step {
        case .shorten(let start):
            if let next: Timestamp = try shortenDelays(of: queue, from: start, to: change.delay) {
                rest.step = .shorten(from: next)
            } else {
                guard change.delay > .zero else { return nil }
                rest.step = .lengthen(sentBefore: Timestamp(ordered: .max))
            }
        case .lengthen(let end):
            guard let next: Timestamp = try lengthenDelays(of: queue, sentBefore: end, change) else { return nil }
            rest.step = .lengthen(sentBefore: next)
        }
        return rest
    }

    /// Returns where the next piece begins; nil at the end.
    private func shortenDelays(of queue: UInt64, from start: Timestamp, to delay: Duration) throws(StoreError)
        -> Timestamp?
    {
        let rows: RocksRows = try database.rows(
            .visible,
            from: RowKey(queue, start.ordered),
            before: RowKey(queue, .max, .max, .max)
        )
        var piece: DelayPiece = DelayPiece(limit: Self.delaysPerPiece)
        while rows.isValid, piece.take(rows.key) { rows.next() }
        try rows.check()
        // The latest new and former time of each group. New messages stay behind the former one until no message has it.
        var ends: [UInt64: Timestamp] = [:]
        var lastTimes: [UInt64: Timestamp] = [:]
        for key: MessageKey in piece.keys {
            let message: QueuedKey = QueuedKey(queue: queue, key: key)
            guard let (row, number) = try unreceivedRow(message) else { continue }
            let time: Timestamp = min(row.visibleAt, row.sentAt + delay)
            ends[number] = max(ends[number] ?? time, time)
            lastTimes[number] = row.visibleAt
            if time < row.visibleAt { try delayMessage(message, row, until: time) }
        }
        for number: UInt64 in ends.keys.sorted() {
            guard let end: Timestamp = ends[number], let last: Timestamp = lastTimes[number],
                try group(number, of: queue).delayedUntil <= last || piece.nextTime == nil
            else { continue }
            groups.change(number, of: queue) { $0.delayedUntil = end }
        }
        return piece.nextTime
    }

    /// Returns where the next piece ends; nil after the last one.
    private func lengthenDelays(of queue: UInt64, sentBefore end: Timestamp, _ change: DelayChange) throws(StoreError)
        -> Timestamp?
    {
        let start: Timestamp = change.now + (.milliseconds(1) - change.delay)
        var piece: DelayPiece = DelayPiece(limit: Self.delaysPerPiece)
        try database.eachKeyBackwards(.age, from: RowKey(queue, start.ordered), before: RowKey(queue, end.ordered)) {
            piece.take($0)
        }
        for key: MessageKey in piece.keys {
            let message: QueuedKey = QueuedKey(queue: queue, key: key)
            guard let (row, number) = try unreceivedRow(message), row.visibleAt < row.sentAt + change.delay
            else { continue }
            try delayMessage(message, row, until: row.sentAt + change.delay)
            groups.release(number, of: queue)
        }
        return piece.nextTime.map { $0 + .milliseconds(1) }
    }

    /// The state and the group of a message of an ordered group that no queue has handed out yet; nil for any other.
    private func unreceivedRow(_ message: QueuedKey) throws(StoreError) -> (MessageRow, UInt64)? {
        guard let row: MessageRow = try messageRow(message), row.firstReceivedAt == nil, row.receiveCount == 0,
            let group: MessageGroup = row.group, group.isOrdered
        else { return nil }
        return (row, group.number)
    }

    private func delayMessage(_ message: QueuedKey, _ row: MessageRow, until time: Timestamp) throws(StoreError) {
        var changed: MessageRow = row
        changed.visibleAt = time
        try unfile(message, row)
        try file(message, changed)
    }
}

/// Collects messages from rows whose keys have a queue, a time and a message's key.
private struct DelayPiece {
    private let limit: Int
    private var lastTime: UInt64 = 0
    private(set) var keys: [MessageKey] = []
    /// The time of the first row that was left for the next piece.
    private(set) var nextTime: Timestamp?

    init(limit: Int) {
        self.limit = limit
    }

    /// Returns false if the row belongs to the next piece.
    mutating func take(_ key: UnsafeRawBufferPointer) -> Bool {
        let time: UInt64 = RowKey.word(1, of: key)
        guard keys.count < limit || time == lastTime else {
            nextTime = Timestamp(ordered: time)
            return false
        }
        lastTime = time
        keys.append(MessageKey(major: RowKey.word(2, of: key), minor: RowKey.word(3, of: key)))
        return true
    }
}
