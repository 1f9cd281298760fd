import Accounting
import DequeModule
import EventModel
import SansIO
import StorePorts

/// Bounds the messages that the receives of one account read at a time, and lets other work run between large results.
final class ReceiveBudget {
    /// A result of this size takes about a millisecond to hash and encode.
    private static let largeBytes: Int = 256 << 10

    private let clock: any ClockPort
    private let memory: AccountMemory
    private var results: Deque<() -> Void> = Deque()
    private var isShutDown: Bool = false
    private var owner: WorkOwner { .account(memory.account) }

    init(clock: any ClockPort, memory: AccountMemory) { (self.clock, self.memory) = (clock, memory) }

    /// Starts a read when there is room. It must end with ``release(_:resultBytes:after:)``.
    func reserve(_ bytes: Int, _ run: @escaping (MemoryReservation, _ hasWaited: Bool) -> Void) {
        if let reservation = memory.reserve(bytes, for: .receives) { return run(reservation, false) }
        memory.reserve(bytes, for: .receives) { [weak self] in if self?.isShutDown == false { run($0, true) } }
    }

    /// Handles the result of a read, a large one when its account has time, and then frees its reservation.
    func release(_ reservation: MemoryReservation, resultBytes: Int = 0, after handle: @escaping () -> Void) {
        guard resultBytes < Self.largeBytes else {
            results.append { [weak self] in self?.release(reservation, after: handle) }
            return clock.runOrYield(for: owner, as: "ReceiveMessage") { [weak self] in self?.results.popFirst()?() }
        }
        clock.turns.run(for: owner, as: "ReceiveMessage", handle)
        reservation.resize(to: 0)
    }

    /// Drops the reads that wait, and handles the results while the store is still open.
    func shutDown() {
        isShutDown = true
        while let handle = results.popFirst() { handle() }
    }
}

extension QueueDriver {
    /// The budget of a queue's owner, and the most that `count` messages can take: 1 MiB each, or all that the queue may hold.
    func budget(reading count: Int, from state: QueueState) -> (budget: ReceiveBudget, bytes: Int) {
        let bytes: Int = min(count << 20, QueueReceipt.maximumBytes, Int(state.size.bytes) + state.usage.unwrittenBytes)
        if let budget = receiveBudgets[state.usage.account] { return (budget, bytes) }
        let budget = ReceiveBudget(clock: clock, memory: state.usage.memory)
        receiveBudgets[state.usage.account] = budget
        return (budget, bytes)
    }

    /// Why a receive that has waited for its budget must not read any more; nil if it may.
    func fault(resuming waiter: QueueWaiter) -> QueueFault? {
        if waiter.state.isRemoved { return .noSuchQueue }
        return waiter.isDone || paused.contains(waiter.state.usage.account) ? .busy : nil
    }
}
