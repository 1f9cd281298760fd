import SansIO
import StorePorts

/// Operations that may concern millions of rows. The RocksDB thread handles some rows at a time, and then turns to the
/// operations of others that wait. Operations of the same queue that come meanwhile see the part that is done.
extension EmbeddedStore {
    /// Removes messages sent before a time, in whatever order they were sent, and what the queue need not remember any more.
    public func expireMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        now: Timestamp,
        completion: @escaping StoreCompletion<UInt64>
    ) {
        removeInPieces(
            at: .queue(queue),
            { engine throws(StoreError) in
                let (count, mayHaveMore) = try engine.expireMessages(queue: queue, sentBefore: sentBefore, now: now)
                return (BacklogSize(count: count, bytes: 0), mayHaveMore)
            },
            completion: { completion($0.map(\.count)) }
        )
    }

    /// Moves some old messages to another queue.
    public func moveMessages(
        queue: UInt64,
        sentBefore: Timestamp,
        to destination: UInt64,
        now: Timestamp,
        completion: @escaping StoreCompletion<MovedMessages>
    ) {
        submit(
            .whenWritten,
            at: .queue(queue),
            bytes: Self.turnBytes,
            { engine throws(StoreError) in
                try engine.moveMessages(queue: queue, sentBefore: sentBefore, to: destination, now: now)
            },
            completion: completion
        )
    }

    /// Removes the oldest deliveries of a target's retry queue.
    public func expire(target: UInt64, acceptedBefore: Timestamp, completion: @escaping StoreCompletion<BacklogSize>) {
        removeInPieces(
            at: .target(target),
            { engine throws(StoreError) in
                let size = try engine.expire(target: target, acceptedBefore: acceptedBefore)
                return (size, size.count >= RocksEngine.deliveriesPerPiece)
            },
            completion: completion
        )
    }

    /// Repeats an operation as long as there may be more to remove. After a failure, the result counts what was removed before;
    /// the next call can remove the rest.
    private func removeInPieces(
        at place: StorePlace,
        _ work: @escaping @Sendable (RocksEngine) throws(StoreError) -> (removed: BacklogSize, mayHaveMore: Bool),
        _ former: BacklogSize = .zero,
        completion: @escaping StoreCompletion<BacklogSize>
    ) {
        submit(.whenWritten, at: place, bytes: Self.turnBytes, work) { [unowned self] result in
            switch result {
            case .failure(let error): completion(former == .zero ? .failure(error) : .success(former))
            case .success(let piece):
                guard piece.mayHaveMore else { return completion(.success(former + piece.removed)) }
                removeInPieces(at: place, work, former + piece.removed, completion: completion)
            }
        }
    }

    /// Counts a queue's messages.
    public func counts(queue: UInt64, now: Timestamp, completion: @escaping StoreCompletion<QueueCounts>) {
        submit(
            .whenWritten,
            at: .queue(queue),
            { engine throws(StoreError) in try engine.counts(queue: queue, now: now) },
            completion: { [unowned self] result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let found?): completion(.success(found))
                case .success(nil): counts(queue: queue, now: now, completion: completion)
                }
            }
        )
    }
}
