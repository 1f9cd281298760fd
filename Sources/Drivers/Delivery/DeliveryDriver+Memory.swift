import Accounting
import EventModel
import StorePorts

/// The memory of attempts in flight to targets outside this cell's store, which may take minutes to respond.
extension DeliveryDriver {
    /// A target without attempts may always begin one of this size, so that targets that hang do not stop the others.
    private static let smallAttemptBytes: Int = 16 << 10

    /// Whether a target may begin further attempts, the first of which costs so many bytes. An account gets half of what the
    /// other accounts leave, and a target half of what the account's other targets leave. All targets of a subscriber count as one.
    func hasMemory(for queue: TargetQueue, cost: Int) -> Bool {
        if queue.isLocal || (queue.outboundBytes == 0 && cost <= Self.smallAttemptBytes) { return true }
        guard let memory = queue.line.usage?.memory else { return true }
        let held: Int = queue.subscriber.map { queue.line.outboundBySubscriber[$0] ?? 0 } ?? queue.outboundBytes
        return memory.admits(held + 1, for: .deliveries)
    }

    /// Counts attempts that begin, or with a negative cost those that end.
    func countInFlight(_ cost: Int, of queue: TargetQueue, isLocal: Bool) {
        if isLocal {
            localBytes += cost
            if cost < 0 { resumeTurns() }
        } else {
            if let outbound = queue.line.outbound { outbound.resize(to: outbound.bytes + cost) }
            queue.outboundBytes += cost
            guard let subscriber = queue.subscriber else { return }
            let held: Int = (queue.line.outboundBySubscriber[subscriber] ?? 0) + cost
            queue.line.outboundBySubscriber[subscriber] = held == 0 ? nil : held
        }
    }

    /// What an average delivery in a target's retry queue costs.
    func averageCost(inBacklogOf queue: TargetQueue) -> Int {
        let size = queue.backlog.size
        return dispatcher.growth(of: queue.target).cost(ofEvent: Int(size.bytes / max(1, size.count)))
    }
}
