import Accounting
import SansIO
import StorePorts

/// One attempt of a receive from a pull queue. The response has either rows or messages of the view.
struct PullAttempt {
    private let driver: QueueDriver
    private let waiter: QueueWaiter
    private let pull: PullState
    private let view: any QueueView
    /// The version of the queue when the attempt began.
    private let version: UInt64
    private let then: (UInt64, Bool) -> Void
    private var state: QueueState { waiter.state }

    /// Nil unless the queue has a view.
    init?(_ waiter: QueueWaiter, in driver: QueueDriver, version: UInt64, then: @escaping (UInt64, Bool) -> Void) {
        guard let pull = waiter.state.pull, let view = driver.view(of: waiter.state) else { return nil }
        self.driver = driver
        self.waiter = waiter
        self.pull = pull
        self.view = view
        self.version = version
        self.then = then
    }

    private var mayHaveRows: Bool {
        !view.isReplacingRows && pull.rowsIdleUntil.map { $0 <= driver.clock.now } ?? true
    }

    func start() {
        guard mayHaveRows else { return askView() }
        guard pull.isViewsTurn else { return driver.readRows(for: waiter, then: then) }
        pull.isViewsTurn = false
        take(mayWait: false) { driver.readRows(for: waiter, then: then) }
    }

    /// The last step of an attempt. A receive without a wait gives the view a moment to read its log.
    func askView() {
        let mayWait: Bool = waiter.wait <= .zero && !waiter.isExpired
        take(mayWait: mayWait) {
            guard mayWait, mayHaveRows else { return end(.success([])) }
            waiter.isExpired = true
            driver.readRows(for: waiter, then: then)
        }
    }

    private func take(mayWait: Bool, isRepeated: Bool = false, otherwise: @escaping () -> Void) {
        waiter.isAttempting = true
        state.receiving += 1
        state.pace.claim(waiter.limit)
        let finish = { (result: Result<[ReceivedQueueMessage], QueueFault>, wasPromised: Bool) in
            waiter.isAttempting = false
            state.receiving -= 1
            guard case .success(let messages) = result, messages.isEmpty else { return end(result) }
            if let fault = driver.fault(resuming: waiter) { return end(.failure(fault)) }
            // The view reads again what it may no longer hand out.
            guard wasPromised, mayWait, !isRepeated else { return otherwise() }
            take(mayWait: true, isRepeated: true, otherwise: otherwise)
        }
        view.prepare(for: waiter.limit, mayWait: mayWait) { bytes in
            guard bytes > 0 else { return finish(.success([]), false) }
            let budget: ReceiveBudget = driver.budget(reading: 0, from: state).budget
            budget.reserve(bytes) { reservation, _ in
                receive { result in budget.release(reservation, resultBytes: bytes) { finish(result, true) } }
            }
        }
    }

    private func receive(completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>) -> Void) {
        driver.admit(waiter) { admission in
            if let fault = driver.fault(resuming: waiter) { return completion(.failure(fault)) }
            guard case .success(let room) = admission, room > 0 else { return completion(admission.map { _ in [] }) }
            view.receive(limit: room, hiddenFor: waiter.visibilityTimeout, completion: completion)
        }
    }

    private func end(_ result: Result<[ReceivedQueueMessage], QueueFault>) {
        guard case .success(let messages) = result else {
            driver.finish(waiter, result)
            return then(version, true)
        }
        if waiter.isDone {
            for message in messages { view.changeVisibility(of: message.key, receipt: nil, to: .zero) { _ in } }
        } else {
            driver.answer(waiter, with: messages)
        }
        then(version, !messages.isEmpty)
        guard state.isAwaited, !view.isReplacingRows, !pull.isViewsTurn else { return }
        // Without a time, the receive was at the limit of messages in flight, or the rows have changed meanwhile.
        let time: Timestamp = pull.rowsIdleUntil ?? driver.clock.now + .seconds(1)
        if time < .distantFuture { driver.arm(state, at: time) }
    }
}
