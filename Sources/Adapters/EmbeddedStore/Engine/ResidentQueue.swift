import DequeModule
import SansIO
import StorePorts

/// A message that has no rows. Its content is in memory, and can be rebuilt from the ``ResidentLog`` and the journal.
struct ResidentMessage {
    var key: MessageKey
    var sentAt: Timestamp
    /// Its only receive. A message spills to rows before a second one.
    var receipt: ResidentRecord.Receipt?
    var content: StoredContent
    /// The first row of the log that it needs.
    let origin: ResidentLog.Row
    /// Whether the journal keeps its delivery. Otherwise the log is its only copy.
    let isInJournal: Bool

    /// The message with its state, as a send writes it to rows.
    var spilled: QueueMessage {
        QueueMessage(
            key: key,
            sentAt: sentAt,
            visibleAt: receipt?.hiddenUntil ?? sentAt,
            receiveCount: receipt == nil ? 0 : 1,
            firstReceivedAt: receipt?.time,
            content: content.bytes
        )
    }

    /// The message as its first receive returns it.
    func received(at time: Timestamp) -> ReceivedMessage {
        let plaintext = content.plaintext
        var message = ReceivedMessage(
            key: key,
            sentAt: sentAt,
            receiveCount: 1,
            firstReceivedAt: time,
            content: plaintext ?? content.bytes
        )
        message.isDecrypted = plaintext != nil
        return message
    }
}

/// The resident messages of one queue. Their keys are higher than those of all its rows.
final class ResidentQueue {
    /// Both are in key order.
    private var waiting: Deque<ResidentMessage> = []
    private var inFlight: Deque<ResidentMessage> = []
    private var bytes: Int = 0
    /// No visibility timeout ends earlier.
    private var firstTimeout: Timestamp = .distantFuture

    var isEmpty: Bool { waiting.isEmpty && inFlight.isEmpty }
    var hasUnreceived: Bool { !waiting.isEmpty }

    /// The lowest key counts as the oldest message, which is exact to within the time that messages stay resident.
    var size: QueueSize {
        let oldest = min(waiting.first?.sentAt ?? .distantFuture, inFlight.first?.sentAt ?? .distantFuture)
        return QueueSize(
            count: UInt64(waiting.count + inFlight.count),
            bytes: UInt64(bytes),
            oldest: isEmpty ? nil : oldest
        )
    }

    subscript(key: MessageKey) -> ResidentMessage? {
        inFlight.index(of: key).map { inFlight[$0] } ?? waiting.index(of: key).map { waiting[$0] }
    }

    func insert(_ message: ResidentMessage) {
        bytes += message.content.plaintextCount
        guard let receipt = message.receipt else { return waiting.insertInOrder(message) }
        firstTimeout = min(firstTimeout, receipt.hiddenUntil)
        inFlight.insertInOrder(message)
    }

    func remove(_ key: MessageKey) -> ResidentMessage? {
        guard let message = inFlight.remove(key) ?? waiting.remove(key) else { return nil }
        bytes -= message.content.plaintextCount
        return message
    }

    /// Hides and returns the first message that was never received.
    func receive(_ receipt: ResidentRecord.Receipt) -> ResidentMessage? {
        guard var message = waiting.popFirst() else { return nil }
        message.receipt = receipt
        firstTimeout = min(firstTimeout, receipt.hiddenUntil)
        inFlight.insertInOrder(message)
        return message
    }

    /// The messages up to and including a key, in key order.
    func messages(through last: MessageKey) -> [QueueMessage] {
        let found = [inFlight, waiting].flatMap { part in part.prefix { $0.key <= last }.map { $0.spilled } }
        return found.sorted { $0.key < $1.key }
    }

    /// When the next visibility timeout ends.
    func nextTimeout() -> Timestamp? {
        firstTimeout = inFlight.reduce(.distantFuture) { min($0, $1.receipt?.hiddenUntil ?? $0) }
        return inFlight.isEmpty ? nil : firstTimeout
    }

    /// The highest key whose visibility timeout has ended.
    func lastTimedOut(at now: Timestamp) -> MessageKey? {
        guard firstTimeout <= now, let next = nextTimeout(), next <= now else { return nil }
        return inFlight.last { $0.receipt?.hiddenUntil ?? now <= now }?.key
    }

    func lastKey(sentBefore time: Timestamp) -> MessageKey? {
        [inFlight, waiting].compactMap { part in part.last { $0.sentAt < time }?.key }.max()
    }

    func counts(at now: Timestamp) -> QueueCounts {
        let hidden = UInt64(inFlight.count { $0.receipt?.hiddenUntil ?? now > now })
        return QueueCounts(visible: size.count - hidden, inFlight: hidden, delayed: 0)
    }
}

extension Deque<ResidentMessage> {
    /// Nearly all searches end at the front or the back.
    private func position(of key: MessageKey) -> Int {
        if isEmpty || key <= self[0].key { return 0 }
        return self[count - 1].key < key ? count : indices.orderedIndex { self[$0].key < key }
    }

    fileprivate func index(of key: MessageKey) -> Int? {
        let index = position(of: key)
        return index < count && self[index].key == key ? index : nil
    }

    fileprivate mutating func insertInOrder(_ message: ResidentMessage) {
        insert(message, at: position(of: message.key))
    }

    fileprivate mutating func remove(_ key: MessageKey) -> ResidentMessage? {
        guard let index = index(of: key) else { return nil }
        return remove(at: index)
    }
}
