import Accounting
import EventModel
import SansIO

/// The calls of one account for one operation: those that run, and those that wait for a place or for memory.
///
/// Waiting calls begin in order, each in a turn of its own, and meet the policies only then. The account's quota of calls bounds
/// their number, and the listener their bodies. The ledger divides the memory between accounts.
final class CallLine {
    /// Less than the minute for which SDKs wait for a response.
    static let longestWait: Duration = .seconds(30)

    private struct Waiter {
        let call: APICall
        let respond: Respond
        let timer: TimerToken
    }

    /// The place of a running call. A handler that drops a cancelled call frees it too.
    private final class Place {
        private weak var line: CallLine?
        private let reservation: MemoryReservation

        init(in line: CallLine, _ reservation: MemoryReservation) {
            self.line = line
            self.reservation = reservation
            line.running += 1
        }

        deinit { leave() }

        func leave() {
            guard let line else { return }
            self.line = nil
            reservation.resize(to: 0)
            line.running -= 1
            line.advance()
        }
    }

    private weak var gate: OperationGate?
    private let allowance: CallAllowance
    private let memory: AccountMemory
    private var running: Int = 0 {
        didSet { assert((0...allowance.calls).contains(running)) }
    }
    private var waiters: [UInt64: Waiter] = [:]
    /// The numbers that may still be in `waiters`.
    private var numbers: Range<UInt64> = 0..<0
    /// A line has one place among the work that waits for memory, so the operations of an account take turns.
    private var isAskingForMemory: Bool = false

    init(at gate: OperationGate, memory: AccountMemory) {
        self.gate = gate
        self.memory = memory
        allowance = gate.allowance
    }

    func add(_ call: APICall, respond: @escaping Respond) {
        guard let gate else { preconditionFailure("only the gate adds calls") }
        if waiters.isEmpty, running < allowance.calls, let reservation = reserve() {
            return Self.run(call, at: gate, in: Place(in: self, reservation), respond: respond)
        }
        let number: UInt64 = numbers.upperBound
        numbers = numbers.lowerBound..<number + 1
        let giveUp: () -> Void = { [weak self] in self?.throttle(number) }
        let owner: WorkOwner = .account(memory.account)
        let timer: TimerToken = gate.clock.schedule(after: Self.longestWait, for: owner, as: gate.name, giveUp)
        waiters[number] = Waiter(call: call, respond: respond, timer: timer)
        advance()
        guard waiters[number] != nil else { return }
        // The response goes nowhere, but it ends the call for its account.
        call.client?.onCancel = { [weak gate] in gate?.clock.yield(for: owner, as: "call", then: giveUp) }
    }

    /// One ordinary call of each operation always runs. So a call that makes another, as CreatePipe does, cannot wait for its own memory.
    private func reserve() -> MemoryReservation? {
        if running == 0, !allowance.isLarge { return memory.charge(allowance.bytes, for: allowance.use) }
        return memory.reserve(allowance.bytes, for: allowance.use)
    }

    private var hasPlaceForWaiter: Bool { !waiters.isEmpty && running < allowance.calls }

    private func advance() {
        while hasPlaceForWaiter, let reservation = reserve() { beginNext(within: reservation) }
        guard !isAskingForMemory else { return }
        if hasPlaceForWaiter {
            isAskingForMemory = true
            memory.reserve(allowance.bytes, for: allowance.use) { [weak self] reservation in
                guard let self else { return }
                isAskingForMemory = false
                if hasPlaceForWaiter { beginNext(within: reservation) }
                advance()
            }
        } else if running == 0 {
            gate?.removeLine(of: memory.account)
        }
    }

    private func beginNext(within reservation: MemoryReservation) {
        numbers = numbers.drop { waiters[$0] == nil }
        guard let waiter = removeWaiter(numbers.lowerBound), let gate else { return }
        let place: Place = Place(in: self, reservation)
        let account: AccountID = memory.account
        gate.clock.yield(for: .account(account), as: gate.name) { [weak gate] in
            guard let gate else { return }
            guard let refusal = gate.refusal(waiter.call) else {
                return Self.run(waiter.call, at: gate, in: place, respond: waiter.respond)
            }
            waiter.respond(.failure(refusal))
            place.leave()
        }
    }

    private static func run(_ call: APICall, at gate: OperationGate, in place: Place, respond: @escaping Respond) {
        gate.run(call) { result in
            respond(result)
            place.leave()
        }
        // It meets its gate in the cell of its resource, so a cell that is away does not hold up local calls.
        if call.hasLeftPipeline { place.leave() }
    }

    private func removeWaiter(_ number: UInt64) -> Waiter? {
        guard let waiter = waiters.removeValue(forKey: number) else { return nil }
        gate?.clock.cancel(waiter.timer)
        waiter.call.client?.onCancel = nil
        return waiter
    }

    private func throttle(_ number: UInt64) {
        guard let waiter = removeWaiter(number), let gate else { return }
        let cause: String =
            running < allowance.calls
            ? "There is no memory for another call of \(gate.name) now."
            : "An account can run \(allowance.calls) calls of \(gate.name) at a time, and too many are waiting."
        advance()
        waiter.respond(.failure(AWSError(gate.throttling, "\(cause) Try again in a moment.")))
    }
}

extension AWSError {
    /// The error for a call of a suspended account.
    package static func suspended(_ account: AccountID, reason: String, as denied: AWSErrorKind) -> AWSError {
        AWSError(denied, "Account \(account) is suspended: \(reason)")
    }
}

extension APIFront {
    /// The error for a call of an account that stands still. Clients retry it for a move, and not for a suspension.
    func refusal(ofPaused account: AccountID, _ throttling: AWSErrorKind, denied: AWSErrorKind) -> AWSError {
        if let reason = suspensionReason(account) { return .suspended(account, reason: reason, as: denied) }
        return AWSError(
            throttling,
            "Account \(account) is moving to another cell, or its data is being purged. Try again in a moment."
        )
    }
}
