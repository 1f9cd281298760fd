import Accounting
import Metrics
import SansIO
import StorePorts

/// The parameters of a receive; nil stands for the queue's own values.
public struct QueueReceive: Sendable, Equatable {
    /// The most messages to receive, at least one.
    public var limit: Int
    /// How long the messages stay hidden.
    public var visibilityTimeout: Duration?
    /// How long to wait for a first message.
    public var wait: Duration?
    /// The id of a receive of a FIFO queue. A second receive with the same id gets the same messages.
    public var attempt: String?

    /// Creates a request.
    public init(limit: Int = 1, visibilityTimeout: Duration? = nil, wait: Duration? = nil, attempt: String? = nil) {
        self.limit = limit
        self.visibilityTimeout = visibilityTimeout
        self.wait = wait
        self.attempt = attempt
    }
}

/// A received message.
public struct ReceivedQueueMessage: Sendable, Equatable {
    /// The message's key, which makes a receipt together with the queue's number.
    public var key: MessageKey
    /// The number of the queue from which the message was received.
    public var queue: UInt64
    /// When the message was sent, by the wall clock.
    public var sentAt: Timestamp
    /// The number of receipts, this one included.
    public var receiveCount: UInt32
    /// When the message was received for the first time, by the wall clock.
    public var firstReceivedAt: Timestamp
    /// The time of this receipt, by ``QueueDriver/now``.
    public var receivedAt: Timestamp
    /// The ARN of the queue from which a redrive moved the message, if one did.
    public var deadLetterSource: String?
    /// Id, body and attributes.
    public var content: QueueMessageContent
}

extension ReceivedQueueMessage {
    /// The first receipt of a message of a pull queue.
    package init(_ content: QueueMessageContent, key: MessageKey, from queue: Queue, at now: Timestamp, wall: Timestamp)
    {
        self.init(
            key: key,
            queue: queue.number,
            sentAt: content.origin?.time ?? wall,
            receiveCount: 1,
            firstReceivedAt: wall,
            receivedAt: now,
            content: content
        )
    }
}

/// Names a receive for ``QueueDriver/cancel(_:)``.
public struct QueueReceiveToken: Hashable, Sendable {
    /// The driver's own number.
    public let number: UInt64
}

/// An unfinished receive. It is in its queue's line only while it waits.
final class QueueWaiter {
    let number: UInt64
    let state: QueueState
    let limit: Int
    let visibilityTimeout: Duration
    let deadline: Timestamp
    let wait: Duration
    /// The id that the client gave the receive; only for a FIFO queue.
    var attempt: String?
    var completion: ((Result<[ReceivedQueueMessage], QueueFault>) -> Void)?
    var isQueued = false
    /// Whether it counts in ``QueueState/pumping``.
    var isPumped: Bool = false
    /// Whether the store is looking for messages for this receive.
    var isAttempting = false
    /// Whether the deadline passed during an attempt. The result of the attempt is then the answer.
    var isExpired = false

    init(
        number: UInt64,
        state: QueueState,
        limit: Int,
        visibilityTimeout: Duration,
        wait: Duration,
        deadline: Timestamp,
        completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>) -> Void
    ) {
        self.number = number
        self.state = state
        self.limit = limit
        self.visibilityTimeout = visibilityTimeout
        self.wait = wait
        self.deadline = deadline
        self.completion = completion
    }

    /// Whether the receive was answered or cancelled.
    var isDone: Bool { completion == nil }
}

extension QueueDriver {
    /// Receives messages and hides them. With a wait, answers when there is a message, or without messages when the wait is
    /// over.
    ///
    /// A receive joins the line if others wait already, or if the last one has just emptied the queue. Otherwise it looks at once, and waits only if it finds nothing. It can
    /// also fail with ``QueueFault/overLimit(inFlight:)`` or ``QueueFault/busy``.
    ///
    /// - Parameters:
    ///   - request: how many messages, how long hidden, how long to wait.
    ///   - key: the queue.
    ///   - completion: receives the messages; never called after ``cancel(_:)``.
    /// - Returns: a token for ``cancel(_:)``.
    @discardableResult
    public func receive(
        _ request: QueueReceive,
        from key: QueueKey,
        completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>) -> Void
    ) -> QueueReceiveToken {
        lastWaiter += 1
        let token = QueueReceiveToken(number: lastWaiter)
        guard let state = queues[key] else {
            completion(.failure(.noSuchQueue))
            return token
        }
        guard !paused.contains(key.account) else {
            completion(.failure(.busy))
            return token
        }
        state.lastReceive = clock.now
        let wait = isShutDown ? .zero : request.wait ?? state.queue.attributes.receiveWait
        let waiter = QueueWaiter(
            number: lastWaiter,
            state: state,
            limit: max(1, min(request.limit, 1 << 20)),
            visibilityTimeout: request.visibilityTimeout ?? state.queue.attributes.visibilityTimeout,
            wait: wait,
            deadline: clock.now + wait,
            completion: completion
        )
        waiting[waiter.number] = waiter
        if let attempt = request.attempt, state.queue.attributes.isFIFO {
            waiter.attempt = attempt
            if let receipts = state.attempts.attempt(attempt, at: clock.now)?.receipts {
                repeatAttempt(attempt, receipts, for: waiter)
                return token
            }
        }
        begin(waiter)
        return token
    }

    private func repeatAttempt(_ attempt: String, _ receipts: [ReceiveAttempts.Receipt], for waiter: QueueWaiter) {
        let state = waiter.state
        let retry: () -> Void = { [self] in repeatAttempt(attempt, receipts, for: waiter) }
        if view(of: state)?.moveReceivedToRows(then: retry) == true { return }
        let (budget, bytes) = budget(reading: receipts.count, from: state)
        budget.reserve(bytes) { [self] reservation, hasWaited in
            if hasWaited, let fault = fault(resuming: waiter) {
                return budget.release(reservation) { [self] in finish(waiter, .failure(fault)) }
            }
            repeatReceive(attempt, from: state, hiddenFor: waiter.visibilityTimeout, in: reservation) {
                [self] result in
                let hasMessages: Bool = if case .success = result { true } else { false }
                budget.release(reservation, resultBytes: hasMessages ? bytes : 0) { [self] in
                    if let result { return finish(waiter, result) }
                    state.attempts.forget(attempt)
                    if !waiter.isDone { begin(waiter) }
                }
            }
        }
    }

    private func begin(_ waiter: QueueWaiter) {
        let state = waiter.state
        if waiter.wait > .zero, !state.waiters.isEmpty {
            enqueue(waiter)
            startWaiters(of: state)
        } else if waiter.wait > .zero, let drained = state.drained, drained.holds(for: state, at: clock.now),
            state.inFlight < limits.inFlightPerQueue, keyFault(state.queue.key) == nil
        {
            enqueue(waiter)
            if waiter.isQueued { arm(state, at: drained.nextVisibleAt) }
        } else {
            attempt(waiter) { [self] version, _ in
                guard !waiter.isDone else { return }
                enqueue(waiter)
                if version != state.version { pump(state) }
            }
        }
    }

    /// Ends a receive whose client has disconnected. Messages that the store returns afterwards become visible again at once.
    public func cancel(_ token: QueueReceiveToken) {
        guard let waiter = waiting[token.number] else { return }
        leave(waiter)
        waiter.completion = nil
    }

    /// Ends the wait of a receive, whose client has probably gone. A receive that waits is answered without messages at once,
    /// and what the store still returns for it becomes visible again. One that looks for the first time gets what it finds.
    public func endWait(_ token: QueueReceiveToken) {
        guard let waiter = waiting[token.number] else { return }
        if waiter.isQueued { finish(waiter, .success([])) } else { waiter.isExpired = true }
    }

    /// Looks for messages for the receives that wait on a queue.
    func wake(_ state: QueueState) {
        state.pull?.noteChange()
        state.pull?.view?.noteQueueChanged()
        wakeConsumers(of: state)
    }

    /// The same when no row has changed.
    func wakeConsumers(of state: QueueState) {
        state.version += 1
        for watcher in state.watchers { watcher.queueChanged() }
        pump(state)
    }

    func finish(_ waiter: QueueWaiter, _ result: Result<[ReceivedQueueMessage], QueueFault>) {
        leave(waiter)
        let completion = waiter.completion
        waiter.completion = nil
        if case .success(let messages) = result {
            statistics.received += UInt64(messages.count)
            let tally: Tally = tally(of: waiter.state)
            tally.count(messages.isEmpty ? .emptyReceives : .messagesReceived, times: max(1, messages.count))
            tally.count(.messagesReceivedAgain, times: messages.count { $0.receiveCount > 1 })
            if !messages.isEmpty {
                let keys = messages.map(\.key)
                onConsumption?(QueueConsumption(.received, keys, in: waiter.state.arn))
            }
        }
        completion?(result)
    }

    private func leave(_ waiter: QueueWaiter) {
        waiting[waiter.number] = nil
        guard waiter.isQueued else { return }
        waiter.isQueued = false
        statistics.waiters -= 1
        // Mostly the first one leaves.
        let place = waiter.state.waiters.firstIndex { $0 === waiter }
        if let place { waiter.state.waiters.remove(at: place) }
        if waiter.state.waiters.isEmpty, waiter.state.watchers.isEmpty { cancelWakeTimer(waiter.state) }
    }

    private func enqueue(_ waiter: QueueWaiter) {
        let state = waiter.state
        guard !state.isRemoved else { return finish(waiter, .failure(.noSuchQueue)) }
        guard state.waiters.count < limits.waitersPerQueue, statistics.waiters < limits.waiters else {
            return finish(waiter, .failure(.busy))
        }
        waiter.isQueued = true
        statistics.waiters += 1
        state.waiters.append(waiter)
        scheduleEnd(of: waiter)
    }

    /// Serves the waiting receives of a queue from the front, until the store has no more messages.
    private func pump(_ state: QueueState) {
        state.needsPump = !state.waiters.isEmpty
        startWaiters(of: state)
    }

    /// Starts as many receives together as there are new messages for, so that they share a write. Otherwise one looks at a time.
    private func startWaiters(of state: QueueState) {
        while state.pumping == 0 && state.needsPump || state.pumping < Self.maximumPumping && state.pace.unclaimed > 0,
            let waiter = state.waiters.first(where: { !$0.isPumped })
        {
            state.needsPump = false
            state.pumping += 1
            waiter.isPumped = true
            attempt(waiter) { [self] version, mayHaveMore in
                state.pumping -= 1
                waiter.isPumped = false
                // If the waiter was answered or cancelled, the next one is served, unless it would find nothing.
                if state.version != version || (mayHaveMore && !waiter.isQueued) { return pump(state) }
                startWaiters(of: state)
            }
        }
    }

    private static let maximumPumping: Int = 32

    /// Looks once for `waiter`, and answers it if there are messages or if it does not wait.
    ///
    /// - Parameters:
    ///   - waiter: the receive.
    ///   - then: called afterwards with the queue's version at the time of the question, and whether another receive might have
    ///     found more messages.
    private func attempt(_ waiter: QueueWaiter, then: @escaping (UInt64, Bool) -> Void) {
        guard waiter.state.pull != nil,
            let pull = PullAttempt(waiter, in: self, version: waiter.state.version, then: then)
        else { return readRows(for: waiter, then: then) }
        pull.start()
    }

    /// Makes an attempt in the store.
    func readRows(for waiter: QueueWaiter, then: @escaping (UInt64, Bool) -> Void) {
        let state = waiter.state
        waiter.isAttempting = true
        state.receiving += 1
        state.pace.claim(waiter.limit)
        let (budget, bytes) = budget(reading: waiter.limit, from: state)
        let read = { [self] (admission: Result<Int, QueueFault>, reservation: MemoryReservation) -> Void in
            let room: Int
            switch admission {
            case .success(let count): room = count
            case .failure(let fault):
                waiter.isAttempting = false
                state.receiving -= 1
                return budget.release(reservation) { [self] in
                    finish(waiter, .failure(fault))
                    then(state.version, true)
                }
            }
            state.inFlight += room
            let version = state.version
            let changes: UInt64 = state.pull?.changes ?? 0
            let now = clock.now
            let redrive = redrive(of: state)
            let letters = redrive.flatMap { queuesByNumber[$0.deadLetterQueue] }
            letters?.redriving += 1
            store.receive(
                queue: state.queue.number,
                now: now,
                limit: room,
                hiddenUntil: now + waiter.visibilityTimeout,
                redrive: redrive,
                within: ReadReservation(bytes: reservation.bytes, in: reservation)
            ) { [self] result in
                letters?.redriving -= 1
                if let pull = state.pull, case .success(let receipt) = result {
                    pull.note(receipt, limit: room, after: changes, isFIFO: state.queue.attributes.isFIFO)
                    if !receipt.redriven.isEmpty { pull.view?.noteQueueChanged() }
                }
                if let redrive, case .success(let receipt) = result, !receipt.redriven.isEmpty {
                    removeStrays(of: redrive.deadLetterQueue)
                }
                let count = (try? result.get())?.messages.count ?? 0
                state.inFlight = max(0, state.inFlight - room + count)
                let resultBytes = (try? result.get())?.messages.reduce(0) { $0 + $1.content.count } ?? 0
                budget.release(reservation, resultBytes: resultBytes) { [self] in
                    waiter.isAttempting = false
                    state.receiving -= 1
                    settle(waiter, result, receivedAt: now, version: version, then)
                }
            }
        }
        budget.reserve(bytes) { [self] reservation, hasWaited in
            if hasWaited, let fault = fault(resuming: waiter) { return read(.failure(fault), reservation) }
            // The queue may have grown meanwhile.
            if hasWaited { reservation.resize(to: self.budget(reading: waiter.limit, from: state).bytes) }
            admit(waiter) { read($0, reservation) }
        }
    }

    private func settle(
        _ waiter: QueueWaiter,
        _ result: Result<QueueReceipt, StoreError>,
        receivedAt: Timestamp,
        version: UInt64,
        _ then: @escaping (UInt64, Bool) -> Void
    ) {
        let state = waiter.state
        var receipt: QueueReceipt
        switch result {
        case .success(let value): receipt = value
        case .failure(let error):
            finish(waiter, .failure(.store(error)))
            return then(version, true)
        }
        state.pace.note(receipt, at: receivedAt, isCurrent: version == state.version)
        if let next = receipt.nextVisibleAt, !state.queue.attributes.isFIFO, state.pull == nil {
            state.drained = DrainedQueue(version: version, checkedAt: receivedAt, nextVisibleAt: next)
        }
        noteRedriven(receipt.redriven, from: state)
        let nominal: Timestamp = receivedAt + (.zero - state.queue.attributes.retention)
        // Only old messages pay for the question about suspensions.
        if receipt.messages.contains(where: { $0.sentAt < nominal }), !state.isOverdue,
            case let bound = expiry.bound(of: state, at: receivedAt),
            receipt.messages.contains(where: { $0.sentAt < bound })
        {
            // The sweep has not removed expired messages yet. The others are the answer: to read them again would count as another
            // receipt, and might move them to the dead-letter queue.
            receipt.messages.removeAll { $0.sentAt < bound }
            guard !receipt.messages.isEmpty else {
                return expiry.expire(state) { [self] in
                    if waiter.isDone { then(version, true) } else { attempt(waiter, then: then) }
                }
            }
            expiry.expire(state) {}
        }
        if receipt.messages.isEmpty, !waiter.isDone, let next = receipt.nextVisibleAt, next <= receivedAt {
            // The receive moved as much to the dead-letter queue as it may, and there are others behind that.
            return attempt(waiter, then: then)
        }
        var messages: [ReceivedQueueMessage] = []
        messages.reserveCapacity(receipt.messages.count)
        for stored in receipt.messages {
            if let message = message(from: stored, in: state, receivedAt: receivedAt) { messages.append(message) }
        }
        if waiter.isDone {
            handBack(receipt.messages.map { $0.key }, to: state)
        } else if messages.isEmpty, let pull = PullAttempt(waiter, in: self, version: version, then: then) {
            return pull.askView()
        } else {
            answer(waiter, with: messages)
        }
        // The store names this time if the receive has taken everything that was visible.
        let mayHaveMore: Bool = state.pull?.view != nil || receipt.nextVisibleAt.map { $0 <= receivedAt } ?? true
        then(version, mayHaveMore)
        if let time = nextWake(of: state, after: receipt, returned: messages.count) { arm(state, at: time) }
    }

    /// Ends a receive with what an attempt has found, unless that is nothing and the receive waits on.
    func answer(_ waiter: QueueWaiter, with messages: [ReceivedQueueMessage]) {
        guard !messages.isEmpty || waiter.isExpired || waiter.wait <= .zero || isShutDown else { return }
        if let attempt = waiter.attempt, let receivedAt = messages.first?.receivedAt {
            let receipts = messages.map { ReceiveAttempts.Receipt(key: $0.key, receiveCount: $0.receiveCount) }
            let hiddenUntil: Timestamp = receivedAt + waiter.visibilityTimeout
            waiter.state.attempts.note(attempt, receipts, at: receivedAt, hiddenUntil: hiddenUntil)
        }
        finish(waiter, .success(messages))
    }

    func message(
        from stored: ReceivedMessage,
        in state: QueueState,
        receivedAt: Timestamp
    ) -> ReceivedQueueMessage? {
        guard let content = state.content(of: stored.content) else {
            statistics.unreadable += 1
            return nil
        }
        let sentAt: Timestamp = clock.wallTime(of: stored.sentAt)
        let wait: Int64 = stored.firstReceivedAt.milliseconds &- stored.sentAt.milliseconds
        return ReceivedQueueMessage(
            key: stored.key,
            queue: state.queue.number,
            sentAt: content.origin?.time ?? sentAt,
            receiveCount: stored.receiveCount,
            firstReceivedAt: Timestamp(milliseconds: sentAt.milliseconds &+ wait),
            receivedAt: receivedAt,
            deadLetterSource: content.home == state.arn ? nil : content.home,
            content: content
        )
    }
}
