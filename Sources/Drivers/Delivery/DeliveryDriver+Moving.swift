import SansIO
import StorePorts

/// Retry queues that move to another cell with their account.
extension DeliveryDriver {
    /// Whether everything that waits for a target is in its retry queue on disk, and nothing is attempted.
    public func isAtRest(_ target: UInt64) -> Bool {
        guard let queue = queues[target] else { return true }
        return queue.fresh.size.count == 0 && queue.inFlight == 0 && queue.backlog.arriving.count == 0
    }

    /// Puts deliveries into retry queues. Their events were appended to the store for these targets, and are attempted when the
    /// deliveries are due.
    public func adopt(_ deliveries: [ParkedDelivery]) {
        for (target, group) in Dictionary(grouping: deliveries, by: \.ref.target).sorted(by: { $0.key < $1.key }) {
            var group = group
            // The due time is a slot, which the move has shifted.
            if queue(target).order != nil { for index in group.indices { group[index].due = .zero } }
            park(group, on: queue(target))
        }
    }
}
