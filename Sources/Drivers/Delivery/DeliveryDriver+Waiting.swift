import SansIO
import StorePorts

/// The deliveries of one target that are not complete.
public struct WaitingDeliveries: Sendable, Equatable {
    /// The target's key.
    public var target: UInt64
    /// Deliveries whose first attempt is not complete.
    public var fresh: BacklogSize
    /// Deliveries in the retry queue, those of them that are being attempted included.
    public var parked: BacklogSize
}

extension DeliveryDriver {
    /// The keys of all targets that have a queue here, in no order.
    public var targets: [UInt64] { Array(queues.keys) }

    /// What waits for each target, by key. Targets that nothing waits for are left out.
    public var waiting: [WaitingDeliveries] {
        queues.keys.sorted().compactMap { target in
            guard let queue = queues[target], queue.size != .zero else { return nil }
            return WaitingDeliveries(target: target, fresh: queue.fresh.size, parked: queue.backlog.size)
        }
    }

    /// Whether the retry queue of a target has deliveries.
    package func hasRetries(_ target: UInt64) -> Bool { queues[target]?.backlog.size.count ?? 0 > 0 }

    /// The deliveries in the retry queue of a target.
    package func retries(of target: UInt64) -> UInt64 { queues[target]?.backlog.size.count ?? 0 }

    /// When the oldest event was accepted whose first attempt waits in memory; nil when none waits there.
    public func oldestInMemory(_ target: UInt64) -> Timestamp? { queues[target]?.fresh.next?.acceptedAt }
}
