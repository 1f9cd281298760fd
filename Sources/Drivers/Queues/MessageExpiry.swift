import Accounting
import EventModel
import SansIO
import StorePorts

/// Takes messages out of their queues at the end of the retention. Unless somebody has set it, they become kept letters.
package final class MessageExpiry {
    /// What happens to the expired messages of a queue whose retention nobody has set.
    package enum Handling {
        case keep
        case delete
        /// They stay in their queue for now.
        case postpone
    }

    package enum Outcome: Equatable {
        case kept(count: UInt64)
        case deleted(count: UInt64)
        /// They cannot be kept now, so they stay in their queue, where consumers can receive them.
        case postponed(StoreError)
    }

    package var handling: (AccountID) -> Handling = { _ in .keep }
    /// Hears what has become of expired messages of a queue.
    package var onOutcome: (QueueKey, Outcome) -> Void = { _, _ in }
    private unowned let driver: QueueDriver
    /// Who waits for the expiry that is under way, by the number of its queue.
    private var running: [UInt64: [() -> Void]] = [:]

    private static let beforeAll: Timestamp = Timestamp(milliseconds: .min)

    init(_ driver: QueueDriver) { self.driver = driver }

    /// The time before which the messages of a queue were sent that have expired.
    func bound(of state: QueueState, at now: Timestamp) -> Timestamp {
        now + (.zero - driver.lifetime(state.queue.attributes.retention, state.queue.key.account))
    }

    /// The age at which the messages of a queue are deleted; nil if they are kept then.
    package func deletionAge(in key: QueueKey) -> Duration? {
        driver.queue(key).flatMap { handling(in: $0) == .delete ? $0.attributes.retention : nil }
    }

    private func handling(in queue: Queue) -> Handling {
        queue.attributes.hasOwnRetention ? .delete : handling(queue.key.account)
    }

    /// Takes the expired messages out of a queue, and forgets what the queue need not know any more.
    func expire(_ state: QueueState, then: @escaping () -> Void) {
        let number: UInt64 = state.queue.number
        running[number, default: []].append(then)
        guard running[number]?.count == 1 else { return }
        state.usage.forgetQuietGroups(&state.rates)
        let now: Timestamp = driver.clock.now
        let bound: Timestamp = bound(of: state, at: now)
        let handling: Handling = handling(in: state.queue)
        // This also tells the time of the oldest message.
        driver.store.expireMessages(queue: number, sentBefore: handling == .delete ? bound : Self.beforeAll, now: now) {
            [weak driver] result in
            guard let expiry = driver?.expiry else { return }
            if case .success(let count) = result, count > 0 { expiry.note(.deleted(count: count), of: state) }
            let oldest: Timestamp = state.size.oldest ?? Self.beforeAll
            let isDue: Bool = handling != .delete && state.size.count > 0 && oldest < bound
            guard isDue, handling == .keep else { return expiry.end(state, isOverdue: isDue) }
            expiry.keep(state, sentBefore: bound)
        }
    }

    private func keep(_ state: QueueState, sentBefore bound: Timestamp) {
        guard mayMove(from: state) else { return end(state, isOverdue: true) }
        let (driver, key): (QueueDriver, QueueKey) = (driver, state.queue.key.keptQueue)
        driver.createKeptQueue(key) { [self] result in
            if case .failure(let error) = result {
                note(.postponed(error), of: state)
                return end(state, isOverdue: true)
            }
            // As a change, this comes before or after a removal of the kept queue, and not during one.
            driver.changes.run(for: key.account.number) { [self] endChange in
                let kept: QueueState? = driver.stateIncludingKept(key)
                kept?.redriving += 1
                endChange { [self] in
                    guard let kept else { return end(state, isOverdue: true) }
                    move(from: state, to: kept, sentBefore: bound, after: 0)
                }
            }
        }
    }

    /// A move of the account copies one queue after the other, and would miss a message that changes its place.
    private func mayMove(from state: QueueState) -> Bool {
        !state.isRemoved && !driver.isShutDown && !driver.paused.contains(state.queue.key.account)
    }

    private func move(from state: QueueState, to kept: QueueState, sentBefore bound: Timestamp, after moved: UInt64) {
        let finish = { [self] (count: UInt64, isOverdue: Bool) in
            kept.redriving -= 1
            if count > 0 { note(.kept(count: count), of: state) }
            end(state, isOverdue: isOverdue)
        }
        guard mayMove(from: state), !kept.isRemoved else { return finish(moved, true) }
        state.receiving += 1
        driver.store.moveMessages(
            queue: state.queue.number,
            sentBefore: bound,
            to: kept.queue.number,
            now: driver.clock.now
        ) { [self, driver] result in
            state.receiving -= 1
            switch result {
            case .failure(let error):
                note(.postponed(error), of: state)
                finish(moved, true)
            case .success(let piece):
                guard piece.mayHaveMore else { return finish(moved + piece.count, false) }
                driver.clock.yield(for: .account(state.queue.key.account)) { [weak driver] in
                    driver?.expiry.move(from: state, to: kept, sentBefore: bound, after: moved + piece.count)
                }
            }
        }
    }

    private func note(_ outcome: Outcome, of state: QueueState) {
        if case .deleted(let count) = outcome { driver.statistics.expired += count }
        // A consumer may have had the first message of a group, and the next one may follow now.
        if state.queue.attributes.isFIFO || state.pull != nil { driver.wake(state) }
        onOutcome(state.queue.key, outcome)
    }

    private func end(_ state: QueueState, isOverdue: Bool) {
        state.isOverdue = isOverdue
        for then in running.removeValue(forKey: state.queue.number) ?? [] { then() }
    }

    /// Puts kept letters back into the queue in which they have expired, for another retention period. They have their former places in
    /// the order, so that a repetition adds no second message. The write is durable with the removal of the letters, which must follow.
    package func putBack(
        _ letters: [(place: MessageKey, content: QueueMessageContent)],
        into key: QueueKey,
        completion: @escaping (Result<Void, QueueFault>) -> Void
    ) {
        guard let state = driver.queues[key] else { return completion(.failure(.noSuchQueue)) }
        guard !driver.paused.contains(key.account), state.deferred == nil else { return completion(.failure(.busy)) }
        guard driver.mayAddRows(to: state, else: { [self] in putBack(letters, into: key, completion: completion) })
        else {
            return
        }
        let now: Timestamp = driver.clock.now
        let messages: [QueueMessage] = letters.map { place, content in
            let group: MessageGroup? = state.group(content.groupID)
            return QueueMessage(key: place, sentAt: now, visibleAt: now, group: group, content: content.encoded)
        }
        let send: QueueSend = QueueSend(queue: state.queue.number, messages: messages, mayRepeat: true, durable: false)
        driver.store.send(send) { [driver] result in
            driver.wake(state)
            completion(result.map { _ in }.mapError { .store($0) })
        }
    }
}
