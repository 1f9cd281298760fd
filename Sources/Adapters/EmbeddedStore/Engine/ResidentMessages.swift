import DequeModule
import StorePorts

/// The messages that are served from memory (decision note 0049). Confined to the RocksDB thread.
///
/// Every change adds a record to the batch, so it is as durable as a change of rows, and is rolled back in the same way.
final class ResidentMessages {
    /// What a message takes in memory besides its content.
    static let overheadBytes: Int = 256

    let log: ResidentLog = ResidentLog()
    let tails: JournalTails
    private(set) var queues: [UInt64: ResidentQueue] = [:]
    private(set) var memoryBytes: Int = 0
    /// How many messages refer to the ciphertext of each event, by its sequence.
    private var sharers: [UInt64: Int] = [:]
    /// Messages of the log that must not be restored.
    var discarded: Set<QueuedKey> = []
    /// Only resident messages need the journal's segments before this one.
    private(set) var releasedBefore: UInt64 = 0
    /// Nothing needs the segments before this one.
    private var freeBefore: UInt64 = 0
    var isReleasePending: Bool { freeBefore < releasedBefore }
    /// When spilling is tried again after a failure.
    var nextSpill: UInt64 = 0
    /// The queues whose sizes the unwritten batch changes; may have duplicates.
    private var resized: [UInt64] = []

    init(_ journal: Journal) { tails = JournalTails(journal) }

    subscript(queue: UInt64) -> ResidentQueue? { queues[queue] }

    func add(_ messages: [QueueMessage], endingWith tails: [EventReference], to number: UInt64, _ batch: RocksBatch) {
        let queue = resize(number)
        for (message, tail) in zip(messages, tails) {
            message.stored.head.withUnsafeBytes { content in
                let head = UnsafeRawBufferPointer(rebasing: content[..<(message.stored.count - Int(tail.count))])
                let key = QueuedKey(queue: number, key: message.key)
                log.append(.added(sentAt: message.sentAt, tail: tail, head: head), for: key, to: batch)
            }
            let resident = ResidentMessage(
                key: message.key,
                sentAt: message.sentAt,
                content: message.stored,
                origin: log.current,
                isInJournal: true
            )
            insert(resident, segment: tail.segment, into: queue)
        }
        if let last = messages.last { log.current.lastKeys.append(QueuedKey(queue: number, key: last.key)) }
    }

    /// Adds messages that the journal lacks. Those that end with the same ciphertext share one record of it.
    func carry(_ messages: [QueueMessage], to number: UInt64, _ batch: RocksBatch) {
        let queue: ResidentQueue = resize(number)
        for message in messages {
            var body: (name: MessageKey, row: ResidentLog.Row) = (ResidentRecord.noBody, log.current)
            if case .composite(_, let event, _) = message.stored { body = log.share(event, in: batch) }
            let key: QueuedKey = QueuedKey(queue: number, key: message.key)
            message.stored.head.withUnsafeBytes {
                log.append(.carried(sentAt: message.sentAt, body: body.name, head: $0), for: key, to: batch)
            }
            let resident: ResidentMessage = ResidentMessage(
                key: message.key,
                sentAt: message.sentAt,
                content: message.stored,
                origin: body.row,
                isInJournal: false
            )
            insert(resident, segment: .max, into: queue)
            if body.row.lastKeys.last?.queue == number { body.row.lastKeys.removeLast() }
            body.row.lastKeys.append(key)
        }
    }

    /// Adds a message that the log has already. `segment` is that of its tail, if the journal has it.
    func restore(_ message: QueuedKey, _ entry: ResidentLog.Entry, tail: [UInt8], segment: UInt64?) {
        let resident = ResidentMessage(
            key: message.key,
            sentAt: entry.sentAt,
            receipt: entry.receipt,
            content: .whole(entry.head + tail),
            origin: entry.origin,
            isInJournal: segment != nil
        )
        insert(resident, segment: segment ?? .max, into: resize(message.queue))
        entry.origin.lastKeys.append(message)
    }

    private func insert(_ message: ResidentMessage, segment: UInt64, into queue: ResidentQueue) {
        message.origin.liveCount += 1
        message.origin.segment = min(message.origin.segment, segment)
        countMemory(of: message, change: 1)
        queue.insert(message)
    }

    private func countMemory(of message: ResidentMessage, change: Int) {
        let (own, shared) = message.content.memoryBytes
        memoryBytes += change * (own + Self.overheadBytes)
        guard shared > 0 else { return }
        let before = sharers[message.key.major] ?? 0
        let after = before + change
        sharers[message.key.major] = after == 0 ? nil : after
        if before == 0 || after == 0 { memoryBytes += change * shared }
    }

    private func resize(_ number: UInt64) -> ResidentQueue {
        if resized.last != number { resized.append(number) }
        if let queue = queues[number] { return queue }
        let queue = ResidentQueue()
        queues[number] = queue
        return queue
    }

    /// Returns whether the journal has a delivery for the message.
    func remove(_ key: QueuedKey, from queue: ResidentQueue, _ batch: RocksBatch) -> Bool {
        guard let message = queue.remove(key.key) else { return false }
        if resized.last != key.queue { resized.append(key.queue) }
        message.origin.liveCount -= 1
        countMemory(of: message, change: -1)
        log.append(.removed, for: key, to: batch)
        return message.isInJournal
    }

    /// Empties the memory before the log is replayed.
    func reset() { (queues, memoryBytes, sharers, resized) = ([:], 0, [:], []) }

    func reportSizes(to states: inout QueueStates) {
        for number in resized {
            guard let queue = queues[number] else { continue }
            states.note(number, resident: queue.size)
            if queue.isEmpty { queues[number] = nil }
        }
        resized.removeAll(keepingCapacity: true)
    }

    func requestRelease(before segment: UInt64) {
        releasedBefore = max(releasedBefore, segment)
    }

    /// Returns the oldest segment that is still needed, if it has changed. Call it only while the database has every change.
    func takeRelease() -> UInt64? {
        guard isReleasePending, !log.live.contains(where: { $0.liveCount > 0 && $0.segment <= freeBefore }) else {
            return nil
        }
        freeBefore = log.live.reduce(releasedBefore) { $1.liveCount > 0 ? min($0, $1.segment) : $0 }
        return freeBefore
    }
}
