import Queues
import SansIO

/// The queues of one event whose consumers wait for the node.
struct LaggingQueues {
    /// With so many, every wait is as long as a response can be delayed.
    private static let maximumCount: Int = 100

    /// The one with the most messages that no consumer has asked for, and their number.
    private(set) var worst: QueueKey
    fileprivate var lag: Int
    private(set) var count: Int = 1

    fileprivate init(_ queue: QueueKey, lag: Int) {
        worst = queue
        self.lag = lag
    }

    fileprivate mutating func add(_ others: LaggingQueues) {
        // Buses that forward to each other would add up their counts without end.
        count = min(count + others.count, Self.maximumCount)
        guard others.lag > lag else { return }
        worst = others.worst
        lag = others.lag
    }
}

extension BusIntake {
    /// Those of the batch's event that reaches the worst queue, directly or through further buses.
    func laggingQueues(of batch: IntakeBatch) -> LaggingQueues? {
        guard context.queues.delaysConsumers(at: batch.now) else { return nil }
        let now: Timestamp = context.clock.now
        var worst: LaggingQueues?
        batch.visitTargets { keys in
            var found: LaggingQueues?
            for case let more? in keys.lazy.map({ self.laggingQueues(behind: $0, at: now) }) {
                if found == nil { found = more } else { found?.add(more) }
            }
            if let found, found.lag > worst?.lag ?? -1 { worst = found }
        }
        return worst
    }

    private func laggingQueues(behind key: UInt64, at now: Timestamp) -> LaggingQueues? {
        guard let kind = targets.target(key) else { return nil }
        let known: LaggingQueues? =
            (kind as? QueueTarget)?.key.map { LaggingQueues($0, lag: 0) } ?? (kind as? LocalBusTarget)?.laggingQueues
        guard var queues = known, let lag = context.queues.lag(of: queues.worst, at: now) else { return nil }
        queues.lag = lag
        return queues
    }
}
