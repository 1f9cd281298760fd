import EventModel
import SansIO
import StorePorts

extension QueueDriver {
    /// Completes with how many messages a receive may take. If the estimate leaves it fewer than it wants, this counts the messages
    /// in flight, because the estimate can be far too high.
    func admit(_ waiter: QueueWaiter, _ completion: @escaping (Result<Int, QueueFault>) -> Void) {
        let state = waiter.state
        if let fault = keyFault(state.queue.key) { return completion(.failure(.key(fault))) }
        let isFIFO = state.queue.attributes.isFIFO
        let limit = isFIFO ? limits.inFlightPerFIFOQueue : limits.inFlightPerQueue
        let wanted: Int = min(waiter.limit, limit)
        guard state.inFlight + wanted > limit else { return completion(.success(wanted)) }
        store.counts(queue: state.queue.number, now: clock.now) { result in
            switch result {
            case .failure(let error): completion(.failure(.store(error)))
            case .success(let counts):
                state.inFlight = Int(min(counts.inFlight, UInt64(Int32.max)))
                guard state.inFlight < limit || isFIFO else {
                    return completion(.failure(.overLimit(inFlight: state.inFlight)))
                }
                completion(.success(max(0, min(waiter.limit, limit - state.inFlight))))
            }
        }
    }

    /// The redrive rule of a queue; nil while the dead-letter queue does not exist, is held empty or is a pull queue.
    func redrive(of state: QueueState) -> QueueRedrive? {
        guard let policy = state.queue.attributes.redrive, let target = self.state(of: policy.deadLetterTarget),
            target !== state, target.deferred == nil, target.pull == nil
        else { return nil }
        return QueueRedrive(
            maxReceiveCount: UInt32(policy.maxReceiveCount),
            deadLetterQueue: target.queue.number
        )
    }

    /// Reports messages that a receive moved to the dead-letter queue, and wakes the receives that wait there.
    func noteRedriven(_ keys: [MessageKey], from state: QueueState) {
        guard !keys.isEmpty else { return }
        statistics.redriven += UInt64(keys.count)
        if let policy = state.queue.attributes.redrive, let target = self.state(of: policy.deadLetterTarget) {
            onConsumption?(QueueConsumption(.receivedTooOften(letters: target.arn), keys, in: state.arn))
            wake(target)
        }
    }

    /// Makes messages visible again that no receive took.
    func handBack(_ keys: [MessageKey], to state: QueueState) {
        for key in keys {
            let now = clock.now
            store.changeVisibility(queue: state.queue.number, key: key, receipt: nil, now: now, visibleAt: now) {
                [weak self] result in
                guard case .success(true) = result else { return }
                state.inFlight = max(0, state.inFlight - 1)
                self?.wake(state)
            }
        }
    }

    /// Wakes the waiting receives when the next message becomes visible. An earlier timer stays, because the receive that it starts
    /// sets the next one.
    func arm(_ state: QueueState, at instant: Timestamp) {
        guard state.wakeTimer == nil || instant < state.wakeTime else { return }
        cancelWakeTimer(state)
        state.wakeTime = instant
        guard !state.isRemoved, !isShutDown else { return }
        let delay = max(.milliseconds(1), instant - clock.now)
        state.wakeTimer = clock.schedule(after: delay, for: .account(state.queue.key.account)) { [weak self] in
            state.wakeTimer = nil
            self?.wake(state)
        }
    }

    func cancelWakeTimer(_ state: QueueState) {
        if let timer = state.wakeTimer { clock.cancel(timer) }
        state.wakeTimer = nil
    }
}
