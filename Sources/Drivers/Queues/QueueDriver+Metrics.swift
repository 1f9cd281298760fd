import Metrics
import SansIO
import StorePorts

/// What CloudWatch shows of queues (spec: control §14).
extension QueueDriver {
    /// The tally of a queue in which something happens.
    func tally(of state: QueueState) -> Tally {
        if !state.isMeasured { measure(state) }
        return idleTally(of: state)
    }

    private func idleTally(of state: QueueState) -> Tally {
        tallies.tally(.queue(state.queue.number)) {
            let key = state.queue.key
            return MetricSubject(.queue, account: key.account, region: key.region, name: key.name)
        }
    }

    func measure(_ state: QueueState) {
        // Until all queues were looked through, none needs to be remembered.
        guard measured != nil else { return }
        state.isMeasured = true
        measured?.append(state)
    }

    func noteSent(_ sizes: some Collection<Int>, to state: QueueState) {
        let tally = tally(of: state)
        tally.count(.messagesSent, times: sizes.count)
        for size in sizes { tally.add(.sentMessageSize, size) }
    }

    /// Adds the sizes of all queues that have messages, or in which something happened since the last time. The queues come one
    /// after the other, so that the store does other work in between.
    public func measureQueues(then: @escaping () -> Void) {
        guard let due = measured else {
            measured = []
            return clock.inPieces(numbers[...], for: .node) { [self] number in
                if let state = queuesByNumber[number], state.size.count > 0, !state.isMeasured { measure(state) }
            } then: { [self] in
                measureQueues(then: then)
            }
        }
        measured = []
        for state in due { state.isMeasured = false }
        measure(due[...], then: then)
    }

    private func measure(_ due: ArraySlice<QueueState>, then: @escaping () -> Void) {
        let due = due.drop { $0.isRemoved }
        guard !isShutDown, let state = due.first else { return then() }
        knownCounts(of: state) { [self] result in
            // The metrics of a removed queue may have been purged with its account meanwhile.
            if case .success(let counts) = result, !state.isRemoved { note(counts, of: state) }
            measure(due.dropFirst(), then: then)
        }
    }

    private func note(_ counts: QueueCounts, of state: QueueState) {
        let tally = idleTally(of: state)
        tally.add(.messagesVisible, Int(clamping: counts.visible))
        tally.add(.messagesNotVisible, Int(clamping: counts.inFlight))
        tally.add(.messagesDelayed, Int(clamping: counts.delayed))
        let isEmpty = counts.visible + counts.inFlight + counts.delayed == 0
        if !isEmpty, !state.isMeasured { measure(state) }
        let age: Duration? = isEmpty ? nil : ageOfOldestMessage(in: state)
        tally.add(.ageOfOldestMessage, age.map { Int($0.milliseconds / 1_000) } ?? 0)
    }
}

extension OutgoingMessage {
    /// The bytes of the body and the attributes.
    var byteCount: Int { attributes.reduce(body.count) { $0 + $1.byteCount } }
}
