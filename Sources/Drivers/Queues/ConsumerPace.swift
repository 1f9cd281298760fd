import SansIO
import StorePorts

/// Estimates how the consumers of a standard queue keep up. A wrong estimate only costs time.
struct ConsumerPace {
    private static let maximumLag: Duration = .seconds(2)

    /// New visible messages for which no receive has started.
    private(set) var unclaimed: Int = 0
    private var keepsUpUntil: Timestamp?

    /// Whether a recent receive found no old message.
    func keepsUp(at now: Timestamp) -> Bool { keepsUpUntil.map { now < $0 } ?? false }

    mutating func add(_ count: Int) { unclaimed += count }

    mutating func claim(_ count: Int) { unclaimed -= min(unclaimed, count) }

    /// Takes the result of a receive. `isCurrent` means that no message has arrived since it started.
    mutating func note(_ receipt: QueueReceipt, at now: Timestamp, isCurrent: Bool) {
        if isCurrent, receipt.messages.isEmpty { unclaimed = 0 }
        if now < (receipt.messages.last?.sentAt ?? now) + Self.maximumLag { keepsUpUntil = now + Self.maximumLag }
    }
}

extension QueueState {
    /// How many of the messages any receive can take at once.
    func countAvailable(_ messages: [QueueMessage]) -> Int {
        queue.attributes.isFIFO ? 0 : messages.count { $0.visibleAt <= $0.sentAt }
    }

    /// See ``QueueSend/isShortLived``.
    func expectsConsumer(of send: QueueSend, at now: Timestamp) -> Bool {
        !send.durable && (!waiters.isEmpty || pace.keepsUp(at: now)) && send.messages.allSatisfy { $0.isPlain }
    }
}
