import Assembly
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts

/// The workers that consume one pull queue. In a storm they are slow, crash, stay away and never delete some group.
final class PullConsumers {
    /// The tick of a calm until which a group stays stuck.
    static let stuckTicks: Int = 80

    private typealias Receipt = (
        message: ReceivedQueueMessage, arrival: PullLedger.Arrival, start: PullLedger.Moment, moves: Int
    )

    private let queue: QueueKey
    private let cells: RetainedCells
    private let checker: PullChecker
    private var generator: SeededGenerator
    /// Whether they make only short polls in a calm, six seconds apart when they find nothing.
    private let pollsRarely: Bool
    private var idleWorkers: Int
    private var isActive: Bool = false
    /// The ticks since the faults have ended.
    private var calm: Int = 0
    /// The ticks for which all workers stay away.
    private var absence: Int
    private var stuckGroup: Int?
    private var isCounting: Bool = false

    init(of queue: QueueKey, _ cells: RetainedCells, _ checker: PullChecker, seed: UInt64) {
        self.queue = queue
        self.cells = cells
        self.checker = checker
        generator = SeededGenerator(seed: seed)
        pollsRarely = generator.chance(0.3)
        idleWorkers = 1 + generator.below(3)
        absence = generator.chance(0.2) ? .max : 0
    }

    private var world: World { cells.world }

    private var ledger: PullLedger { checker.ledger }

    private var now: PullLedger.Moment { ledger.moment(at: world.steadyElapsed, life: cells.lives(of: queue.account)) }

    func tick(isActive: Bool) {
        self.isActive = isActive
        calm = isActive ? 0 : calm + 1
        absence = isActive ? max(absence - 1, generator.chance(0.005) ? generator.below(200) : 0) : 0
        if isActive, generator.chance(0.01) {
            stuckGroup = generator.chance(0.7) ? generator.below(RetainedWorkload.groups) : nil
        }
        if calm >= Self.stuckTicks, let group = stuckGroup {
            if calm == Self.stuckTicks { checker.checkProgress(besides: group) }
            stuckGroup = nil
        }
        if generator.chance(0.05) || calm % 10 == 9 { count() }
        if absence == 0, idleWorkers > 0, !pollsRarely || calm % 3 == 0 { receive() }
    }

    private func call<Value>(
        _ action: @escaping (QueueDriver, @escaping (Result<Value, QueueFault>) -> Void) -> Void,
        completion: @escaping (Value?) -> Void
    ) {
        cells.perform(for: queue.account) { parts, end in
            action(parts.router.queues, end)
        } completion: { (result: Result<Value, QueueFault>?) in
            if case .success(let value)? = result { completion(value) } else { completion(nil) }
        }
    }

    private func receive() {
        guard let home = cells.home(of: queue.account) else { return }
        idleWorkers -= 1
        let limit: Int = generator.pick(isActive ? [1, 3, 10, 10, 100, 1_000] : [100, 1_000]) ?? 1
        let timeout: Duration = .seconds(generator.pick(isActive ? [0, 2, 10, 10, 30, 70] : [10, 20]) ?? 0)
        let wait: Duration = .seconds(generator.pick(isActive ? [0, 0, 3, 20] : [pollsRarely ? 0 : 20]) ?? 0)
        let request = QueueReceive(limit: limit, visibilityTimeout: timeout, wait: wait)
        let receive: PullLedger.Receive = checker.willReceive(limit: limit, timeout: timeout, at: now)
        let hasBus: Bool = cells.home(of: cells.owner) == home
        let moves: Int = cells.moves(of: queue.account)
        call { [queue] queues, end in
            queues.receive(request, from: queue, completion: end)
        } completion: { [self] (messages: [ReceivedQueueMessage]?) in
            guard let messages else {
                idleWorkers += 1
                return checker.lost(receive)
            }
            let arrivals: [PullLedger.Arrival?] = checker.received(messages, by: receive, at: now, hasBus: hasBus)
            let receipts: [Receipt] = zip(messages, arrivals).compactMap { message, arrival in
                arrival.map { (message, $0, receive.start, moves) }
            }
            process(receipts, timeout: timeout) { [self] in
                idleWorkers += 1
                if !receipts.isEmpty, absence == 0, !isActive || timeout > .zero && generator.chance(0.7) {
                    self.receive()
                }
            }
        }
    }

    private func process(_ receipts: [Receipt], timeout: Duration, then: @escaping () -> Void) {
        let good: [Receipt] = receipts.filter { $0.arrival.group != stuckGroup }
        guard isActive, !receipts.isEmpty else { return delete(good, then: then) }
        let delay: Duration = .milliseconds(generator.below(Int(timeout.milliseconds) * 3 / 2 + 1))
        let some: [Receipt] = receipts.filter { _ in generator.chance(0.7) }
        switch generator.below(12) {
        case 0: then()
        case 1: delete(Array(good.prefix(generator.below(good.count + 1))), then: then)
        case 2: delete(good.filter { _ in generator.chance(0.5) }, then: then)
        case 3, 4: world.after(delay) { [self] in delete(good, then: then) }
        case 5: changeVisibility(of: some, to: .zero, then: then)
        case 6, 7:
            let extended: Int = generator.pick([1, 20, 70]) ?? 0
            let work: Duration = .seconds(generator.below(extended + 5))
            world.after(min(delay, .seconds(20))) { [self] in
                changeVisibility(of: some, to: .seconds(extended)) { [self] in
                    world.after(work) { [self] in delete(good, then: then) }
                }
            }
        default: delete(good, then: then)
        }
    }

    /// The key that the API finds in the receipt handle.
    private func key(of receipt: Receipt, in queues: QueueDriver) -> MessageKey? {
        queues.queue(queue).flatMap {
            queues.messageKey(receipt.message.key, receivedFrom: receipt.message.queue, in: $0)
        }
    }

    /// Receipts are translated only in memory, and only for the last move.
    private func mayBeForgotten(_ receipt: Receipt) -> Bool {
        let moves: Int = cells.moves(of: queue.account) - receipt.moves
        let hasCrashed: Bool = cells.lives(of: queue.account) != receipt.start.life
        return moves > 1 || moves > 0 && hasCrashed
    }

    private func delete(_ receipts: [Receipt], then: @escaping () -> Void) {
        guard !receipts.isEmpty else { return then() }
        for receipt in receipts { ledger.willDelete(receipt.arrival.id) }
        call { [self] queues, end in
            let deletions: [MessageDeletion] = receipts.compactMap { receipt in
                let count: UInt32? = queue.name.hasSuffix(".fifo") ? receipt.message.receiveCount : nil
                return key(of: receipt, in: queues).map { MessageDeletion(key: $0, receipt: count) }
            }
            guard deletions.count == receipts.count else { return end(.failure(.noSuchQueue)) }
            queues.delete(deletions, from: queue, completion: end)
        } completion: { [self] (outcomes: [MessageDeletion.Outcome]?) in
            let end: PullLedger.Moment = now
            for (place, receipt) in receipts.enumerated() {
                // For the client, the deletion of a missing message succeeds too.
                let outcome: MessageDeletion.Outcome? = outcomes?[place]
                let isKnown: Bool = outcome != nil && (outcome != .missing || !mayBeForgotten(receipt))
                ledger.deleted(
                    receipt.arrival.id,
                    isAcknowledged: isKnown ? outcome != .expired : nil,
                    received: receipt.start,
                    at: end
                )
            }
            then()
        }
    }

    private func changeVisibility(of receipts: [Receipt], to timeout: Duration, then: @escaping () -> Void) {
        var open: Int = receipts.count
        guard open > 0 else { return then() }
        for receipt in receipts {
            let start: PullLedger.Moment = now
            ledger.willChangeVisibility(of: receipt.arrival.id, to: timeout, at: start)
            call { [self] queues, end in
                guard let key = key(of: receipt, in: queues) else { return end(.failure(.noSuchQueue)) }
                let count: UInt32? = queue.name.hasSuffix(".fifo") ? receipt.message.receiveCount : nil
                queues.changeVisibility(of: key, receipt: count, in: queue, to: timeout, completion: end)
            } completion: { [self] (isDone: Bool?) in
                ledger.changedVisibility(
                    of: receipt.arrival.id,
                    to: timeout,
                    isDone: isDone == true,
                    from: start,
                    to: now
                )
                open -= 1
                if open == 0 { then() }
            }
        }
    }

    /// Asks for the number of messages, as an autoscaler does, and looks how many rows the store has.
    private func count() {
        guard !isCounting, let home = cells.home(of: queue.account),
            let number = cells.parts(home)?.router.queues.queue(queue)?.number
        else { return }
        let bound: Int = checker.mostRows
        cells.machines[home].store.counts(queue: number, now: world.now) { [checker] result in
            guard case .success(let rows) = result else { return }
            checker.counted(rows: Int(rows.visible + rows.inFlight + rows.delayed), bound: bound)
        }
        isCounting = true
        call { [queue] queues, end in
            queues.counts(of: queue, completion: end)
        } completion: { [self] (counts: QueueCounts?) in
            isCounting = false
            if let counts { checker.counted(messages: counts.visible + counts.inFlight + counts.delayed) }
        }
    }
}

extension World {
    /// The time of the checks of pull queues. A visibility timeout ends earlier by each step that a steady clock follows.
    var steadyElapsed: Duration { machines.reduce(elapsed) { $0 + $1.steadyClockGain } }
}
