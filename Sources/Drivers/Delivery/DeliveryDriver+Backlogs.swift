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

    /// The bytes of a target that ``evict(_:from:)`` can free: those in its retry queue, and those in memory once they get there.
    /// Attempts over a link that has gone silent take long to fail.
    package func evictableBytes(of target: UInt64) -> Int { Int(backlog(of: target).bytes) }

    /// Deletes the oldest deliveries of a retry queue until it has so many bytes fewer than now. That begins in a later turn.
    package func evict(_ bytes: Int, from target: UInt64) {
        guard let queue = queues[target] else { return }
        let size: UInt64 = queue.backlog.size.bytes
        queue.evictionLevel = min(queue.evictionLevel ?? .max, size - min(size, UInt64(bytes)))
        _ = clock.schedule(after: .zero, for: queue.line.owner) { [weak self] in self?.trim(queue) }
    }

    /// Writes events straight to the retry queues of their targets, which a full disk still allows, and attempts them soon.
    ///
    /// Completes with the sequences of the events once they are durable.
    package func enqueue(_ records: [IntakeRecord], completion: @escaping StoreCompletion<[UInt64]>) {
        let sequences: [UInt64] = records.map { _ in store.nextSequence() }
        if let error = store.unreserved { return completion(.failure(error)) }
        var byTarget: [UInt64: [ParkedDelivery]] = [:]
        for (record, sequence) in zip(records, sequences) {
            for target in record.targets {
                let delivery: ParkedDelivery = ParkedDelivery(
                    ref: DeliveryRef(event: sequence, target: target),
                    due: dispatcher.isOrdered(target) ? .zero : clock.now,
                    attempts: 0,
                    acceptedAt: record.acceptedAt,
                    event: record.event,
                    state: []
                )
                byTarget[target, default: []].append(delivery)
            }
        }
        assert(!byTarget.isEmpty, "the events have targets")
        var missing: Int = byTarget.count
        for (target, deliveries) in byTarget.sorted(by: { $0.key < $1.key }) {
            park(deliveries, on: queue(target)) { [self] in
                missing -= 1
                // Parking is lazy, and an empty configuration write synchronises it.
                if missing == 0 { store.configure([]) { completion($0.map { sequences }) } }
            }
        }
    }
}
