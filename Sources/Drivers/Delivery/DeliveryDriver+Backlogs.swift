import SansIO
import StorePorts

/// Targets that are behind, and what their retry queues do when storage is short.
extension DeliveryDriver {
    /// A target lags once its retry queue has held deliveries for this long.
    private static let lagTime: Duration = .seconds(60)

    /// Notes whether the retry queue has deliveries, and tells the dispatcher of a change.
    func reviewLag(of queue: TargetQueue) {
        let isBehind: Bool = queue.backlog.size.count > 0
        guard isBehind != (queue.behindSince != nil) else { return }
        queue.behindSince = isBehind ? clock.now : nil
        queue.evictionLevel = nil
        dispatcher.note(isBehind: isBehind, target: queue.target)
    }

    /// Since when a target is behind; nil unless it lags. A single event that keeps failing does not make a flowing target lag.
    package func laggingSince(_ target: UInt64) -> Timestamp? {
        guard let queue = queues[target], let since = queue.behindSince, clock.now - since >= Self.lagTime,
            queue.backlog.size.count > 1 || queue.lastSuccessBegan < since
        else { return nil }
        return since
    }

    /// The bytes in the retry queue of a target, which ``evict(_:from:)`` can free.
    package func evictableBytes(of target: UInt64) -> Int { Int(queues[target]?.backlog.size.bytes ?? 0) }

    /// Deletes the oldest deliveries of a retry queue until it has so many bytes fewer than now. That begins in a later turn.
    package func evict(_ bytes: Int, from target: UInt64) {
        guard let queue = queues[target] else { return }
        let size: UInt64 = queue.backlog.size.bytes
        queue.evictionLevel = min(queue.evictionLevel ?? .max, size - min(size, UInt64(bytes)))
        _ = clock.schedule(after: .zero, for: queue.line.owner) { [weak self] in self?.trim(queue) }
    }

    /// Writes events straight to the retry queue of a target, which a full disk still allows, and attempts them soon.
    ///
    /// The write is not synchronised, so whatever the events replace must be deleted by a later write of the store.
    package func enqueue(_ events: [[UInt8]], for target: UInt64, completion: @escaping StoreCompletion<[UInt64]>) {
        let (queue, now): (TargetQueue, Timestamp) = (queue(target), clock.now)
        var deliveries: [ParkedDelivery] = events.map { event in
            ParkedDelivery(
                ref: DeliveryRef(event: store.nextSequence(), target: target),
                due: queue.order == nil ? now : .zero,
                attempts: 0,
                acceptedAt: now,
                event: event,
                state: []
            )
        }
        if let error = store.unreserved { return completion(.failure(error)) }
        if let order = queue.order { deliveries = filed(deliveries, on: queue, order) }
        park(filed: deliveries, on: queue) { [deliveries] in completion(.success(deliveries.map { $0.ref.event })) }
    }
}
