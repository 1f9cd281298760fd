import Accounting
import Delivery
import DequeModule
import EventModel
import Queues
import RetryControl
import SansIO

/// Feeds the messages of one queue to a handler (spec: pipes §6, pipes §8).
///
/// A poller is an ordinary consumer and stores nothing: it deletes a message only after its handler has succeeded or its filter
/// has removed it. Whatever it drops or forgets in a crash returns after the visibility timeout.
///
/// Every event only updates the state and schedules ``advance()``, so sources and handlers may complete synchronously.
package final class QueuePoller: QueueWatcher {
    enum Mode {
        case running
        /// Receives nothing, and finishes what it holds.
        case finishing
        /// Starts nothing, because the node does not serve the account.
        case suspended
    }

    private static let initialConcurrency: Int = 5
    /// How often a poller that has messages asks its handler for capacity, and raises its concurrency.
    static let reviewInterval: Duration = .seconds(1)
    private static let backoff: RetryBackoff = RetryBackoff(base: .milliseconds(50), cap: .seconds(10))

    package private(set) var definition: PollerDefinition
    private(set) var source: any QueueSource
    private(set) var handler: any BatchHandler
    let share: PollerShare
    private(set) var mode: Mode = .suspended

    var held: HeldMessages = HeldMessages()
    private let heldMemory: MemoryReservation
    package internal(set) var runningBatches: Int = 0
    /// Grows with successes and with time, and is halved by a failed batch.
    var concurrency: Int = QueuePoller.initialConcurrency
    private var raisedAt: Timestamp = .zero

    var mayHaveMessages: Bool = true
    var receives: Receives = Receives()
    /// No receive begins before this time.
    var resumeAt: Timestamp = .zero
    /// Receipt handles that wait for a call.
    var deletions: Deque<String> = Deque()
    var deleteCalls: Int = 0

    package internal(set) var counts: PollerCounts = PollerCounts()
    var health: Health = Health()

    private var isScheduled: Bool = false
    private var timer: (token: TimerToken, due: Timestamp)?

    var clock: any ClockPort { share.environment.clock }
    var owner: WorkOwner { .account(definition.account) }

    init(_ definition: PollerDefinition, source: any QueueSource, handler: any BatchHandler, share: PollerShare) {
        self.definition = definition
        self.source = source
        self.handler = handler
        self.share = share
        heldMemory = share.memory.charge(0, for: .messages)
    }

    /// Running batches end with the former handler.
    func update(_ definition: PollerDefinition, source: any QueueSource, handler: any BatchHandler) {
        leaveSource()
        (self.definition, self.source, self.handler) = (definition, source, handler)
        resumeAt = .zero
        queueChanged()
    }

    func enter(_ mode: Mode) {
        guard mode != self.mode else { return }
        self.mode = mode
        if mode != .running { leaveSource() }
        queueChanged()
    }

    private func leaveSource() {
        source.unwatch(self)
        source.endWait()
    }

    package func queueChanged() {
        mayHaveMessages = true
        scheduleAdvance()
    }

    func scheduleAdvance() {
        guard !isScheduled else { return }
        isScheduled = true
        clock.yield(for: owner, as: definition.arn) { [self] in
            isScheduled = false
            advance()
        }
    }

    /// Starts the batches, receives and deletions that are due.
    func advance() {
        if mode == .suspended {
            held.dropPending()
            deletions = Deque()
        }
        startDeletions()
        let due = startWork()
        reportObstacle()
        chargeMemory()
        setTimer(due)
        share.resumeWaiting()
    }

    /// Returns when to advance again if nothing else happens.
    private func startWork() -> Timestamp? {
        let now = clock.now
        var wantsMessages: Bool { mode == .running && mayHaveMessages }
        let mayReceive = wantsMessages && now >= resumeAt
        guard mayReceive || held.pendingCount > 0 else { return wantsMessages ? resumeAt : nil }
        let capacity: Int
        switch handler.capacity {
        case .success(let count): capacity = min(count, definition.maximumConcurrency)
        case .failure(let failure):
            held.dropPending()
            if mode == .running { waitForHandler(failure) }
            return nil
        }
        health.handlerFailure = nil
        raiseConcurrency(upTo: capacity, at: now)
        let limit = min(capacity, concurrency)
        chargeMemory()
        startBatches(upTo: limit, at: now)
        if mayReceive { startReceives(forBatches: limit - runningBatches) }
        guard runningBatches < limit else { return now + Self.reviewInterval }
        let windowEnd = held.pendingSince.map { $0 + definition.window }
        return [windowEnd, wantsMessages ? resumeAt : nil].compactMap(\.self).filter { $0 > now }.min()
    }

    private func raiseConcurrency(upTo capacity: Int, at now: Timestamp) {
        guard runningBatches >= concurrency, concurrency < capacity, health.failedBatches == 0 else {
            raisedAt = now
            return
        }
        guard now - raisedAt >= Self.reviewInterval else { return }
        raisedAt = now
        concurrency += Self.initialConcurrency
    }

    /// An empty queue needs no timer, because its next message wakes the poller.
    private func waitForHandler(_ failure: DeliveryFailure) {
        resumeAt = clock.now + Self.reviewInterval
        mayHaveMessages = false
        // An open long poll would use up a receive of its messages.
        source.endWait()
        let isWatched = source.watch(self)
        source.checkEmpty { [self] isEmpty in
            let isIdle = isWatched && isEmpty
            if !isIdle, health.handlerFailure == nil { log(failure) }
            health.handlerFailure = isIdle ? nil : failure
            if isIdle { health.sourceFailure = nil } else { queueChanged() }
        }
    }

    func backOff(afterFailures count: Int) {
        let delay = Self.backoff.delay(beforeRetry: count, using: &share.environment.generator)
        resumeAt = max(resumeAt, clock.now + delay)
    }

    func chargeMemory() { heldMemory.resize(to: held.footprint) }

    /// A timer that is early stays, because advancing is cheaper than replacing it for every message.
    private func setTimer(_ due: Timestamp?) {
        if let timer {
            if let due, timer.due <= due { return }
            clock.cancel(timer.token)
        }
        timer = due.map { due in
            let token = clock.schedule(after: due - clock.now, for: owner) { [weak self] in
                self?.timer = nil
                self?.scheduleAdvance()
            }
            return (token, due)
        }
    }
}
