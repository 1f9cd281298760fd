import SansIO
import StorePorts

extension QueueDriver {
    /// Ends a hold. It must be called exactly once.
    package typealias Release = () -> Void

    /// Keeps an empty queue empty until the caller releases it, so that deleting it loses nothing.
    ///
    /// Completes with nil if the queue has a visible, delayed, in-flight or kept message, or if one is on its way. Writes that come
    /// during the hold are not acknowledged: they run after it, and fail if the queue is gone by then.
    package func holdIfEmpty(_ key: QueueKey, completion: @escaping (Result<Release?, QueueFault>) -> Void) {
        guard let state = queues[key] else { return completion(.failure(.noSuchQueue)) }
        guard state.deferred == nil else { return completion(.failure(.busy)) }
        // A count sees all earlier sends, but the store keeps no order with the receives of other queues.
        guard state.redriving == 0 else { return completion(.success(nil)) }
        state.deferred = []
        let release: Release = {
            for write in state.deferred.take() ?? [] { write() }
        }
        counts(of: key) { [self] result in
            let outcome = result.flatMap { counts -> Result<Release?, QueueFault> in
                guard !state.isRemoved else { return .failure(.noSuchQueue) }
                guard stateIncludingKept(key.keptQueue)?.isOccupied != true else { return .success(nil) }
                let isEmpty = counts.visible + counts.inFlight + counts.delayed == 0 && state.deferred?.isEmpty == true
                return .success(isEmpty ? release : nil)
            }
            if (try? outcome.get()) == nil { release() }
            completion(outcome)
        }
    }
}
