import Accounting
import DequeModule
import EventModel
import SansIO

/// The accounts that have first attempts in memory, and so share it.
final class MemorySharers {
    fileprivate(set) var count = 0
}

/// The targets of one account.
final class AccountLine {
    enum State {
        case idle
        case running
        /// Waits for its next turn, or for a short write of another account. What waits is about to begin.
        case next
        /// Waits for room on the way to the disk.
        case crowdedOut
    }

    /// What the account uses; nil for targets that are no longer known.
    let usage: AccountUsage?
    let owner: WorkOwner
    /// The payloads in flight to targets outside this cell's store.
    private(set) lazy var outbound: MemoryReservation? = usage?.memory.charge(0, for: .deliveries)
    /// The part of them for each subscriber that has any.
    var outboundBySubscriber: [AccountID: Int] = [:]
    /// Those that wait for a turn.
    var queues: TurnRing<TargetQueue>
    var state: State = .idle
    /// Bytes of first attempts that wait in memory or are under way.
    var freshBytes = 0 {
        didSet {
            if oldValue == 0, freshBytes > 0 { sharers.count += 1 }
            if oldValue > 0, freshBytes == 0 { sharers.count -= 1 }
        }
    }
    var shared: SharedEvents = SharedEvents()
    /// The targets that have to spill. While there are any, a turn for that is asked for.
    var overfull: Deque<TargetQueue> = []
    /// The account's part of ``DeliveryDriver/parkingBytes``.
    var parkingBytes: Int = 0
    /// What goes on when that has become less.
    var afterParking: [() -> Void] = []
    private var countedSurplus: Int = 0
    private let sharers: MemorySharers
    /// When the next retry queue of a failing target may be read.
    fileprivate var nextTrial = Timestamp.zero

    init(_ usage: AccountUsage?, _ sharers: MemorySharers, turnBytes: Int) {
        self.usage = usage
        owner = .account(usage?.account)
        self.sharers = sharers
        queues = TurnRing(turnBytes: turnBytes)
    }

    /// Slows the account down by what it has yet to spill, or its events could come faster than they leave the memory.
    func countAsUnwritten(surplus: Int) {
        usage?.write(max(0, surplus) - countedSurplus)
        countedSurplus = max(0, surplus)
    }
}

extension TargetQueue {
    /// Lets the failing targets of an account be tried one after the other, so that thousands that are down cost no more than a
    /// few. A target that is known to be back need not wait.
    ///
    /// - Parameters:
    ///   - now: the time.
    ///   - count: the number of all targets. Each has one place at most.
    ///   - settings: how often targets are tried.
    /// - Returns: when to ask again; nil if the target may be tried now.
    func waitForTrial(now: Timestamp, among count: Int, _ settings: DeliverySettings) -> Timestamp? {
        guard !isBack else { return nil }
        let interval = max(1, 1_000 / Int64(settings.trialsPerSecond))
        // If the clock was set back, later places are wrong.
        let latest = now + min(.milliseconds(interval * Int64(count)), settings.longestWait)
        if trial == nil {
            // Trials that were not used in the last seconds can be made up for.
            let earliest = now + (.zero - settings.trialBurst)
            line.nextTrial = min(max(line.nextTrial, earliest), latest) + .milliseconds(interval)
            trial = line.nextTrial
        }
        guard let place = trial, place > now else {
            trial = nil
            return nil
        }
        trial = min(place, latest)
        return trial
    }
}

/// Whose deliveries begin next: accounts take turns by time (`ShardTurns`), and the targets of each account by bytes.
extension DeliveryDriver {
    /// Lets targets wait for a turn, and begins the deliveries of the accounts that have time.
    func takeTurns(_ queues: [TargetQueue]) {
        for queue in queues where !queue.isWaiting {
            queue.isWaiting = true
            queue.line.queues.enter(queue)
        }
        for queue in queues where queue.line.state == .idle && queue.line.queues.count > 0 { askForTurn(queue.line) }
    }

    /// Begins the new deliveries of a target whose attempts have just ended, without waiting for the end of the turn. The account must
    /// have time, as for any turn. The caller must be ready for the dispatcher to attempt deliveries during this call.
    package func refill(_ target: UInt64) {
        guard !isStopped, let queue: TargetQueue = queues[target], queue.fresh.count > 0 else { return }
        takeTurns([queue])
    }

    private func askForTurn(_ line: AccountLine) {
        line.state = .next
        clock.runOrYield(for: line.owner, as: "deliveries") { [weak self] in self?.takeTurn(line) }
    }

    /// Begins deliveries, new ones and those of retry queues that are due, while there is room for them on the way to the disk.
    private func takeTurn(_ line: AccountLine) {
        line.state = .running
        var hasBegun = false
        while !isStopped, let queue = line.queues.next() {
            if busyBytes >= settings.busyBytes {
                line.state = .crowdedOut
                return crowdedOut.append(line)
            } else if !mayPark(for: line) {
                line.state = .crowdedOut
                return line.afterParking.append { [weak self] in self?.takeTurn(line) }
            } else if let usage = line.usage, usage.givesWay {
                line.state = .next
                return usage.precedence.afterPause { [weak self] in self?.yieldTurn(line) }
            } else if hasBegun, !clock.turns.hasTimeLeft {
                return yieldTurn(line)
            }
            hasBegun = hasBegun || queue.isDue || queue.fresh.count > 0
            if queue.parksBefore > 0 {
                parkEarlier(of: queue)
            } else if queue.isDue {
                queue.isDue = false
                drainNow(queue)
            } else if !pumpOnce(queue) {
                queue.isWaiting = false
                line.queues.leave()
            }
        }
        line.state = .idle
    }

    /// Runs work for a target now if its account has time, and otherwise in a later turn. It gets no dispatcher if the driver has
    /// stopped meanwhile.
    func inTurn(of queue: TargetQueue, as work: String, _ action: @escaping ((any DeliveryDispatcher)?) -> Void) {
        guard !isStopped else { return action(dispatcher) }
        clock.runOrYield(for: queue.line.owner, as: work) { [self, dispatcher] in
            withExtendedLifetime(dispatcher) { action(isStopped ? nil : dispatcher) }
        }
    }

    private func yieldTurn(_ line: AccountLine) {
        line.state = .next
        clock.yield(for: line.owner, as: "deliveries") { [weak self] in self?.takeTurn(line) }
    }

    /// Lets further deliveries begin when there is room again. The accounts that have used the least time get it first.
    func resumeTurns() {
        guard !crowdedOut.isEmpty, busyBytes < settings.busyBytes else { return }
        let lines = crowdedOut
        crowdedOut = []
        for line in lines { yieldTurn(line) }
    }

    /// Bytes of deliveries to targets of this cell that are under way, and of events that the store was asked for.
    var busyBytes: Int { localBytes + readingBytes }

    /// The bytes of new deliveries that the target whose turn it is may begin.
    func allowance(of queue: TargetQueue) -> UInt64 {
        // A batch cannot be interrupted. An account that is alone gets larger ones, which cost less for each event.
        let batch = clock.turns.isShared ? settings.turnBytes : 4 * settings.turnBytes
        let credit = queue.line.queues.count > 1 ? queue.credit : .max
        return UInt64(max(0, min(credit, batch, settings.busyBytes - busyBytes)))
    }

    func line(of target: UInt64) -> AccountLine {
        let usage = dispatcher.usage(of: target)
        if let line = lines[usage?.account] { return line }
        let line = AccountLine(usage, memorySharers, turnBytes: settings.turnBytes)
        lines[usage?.account] = line
        return line
    }
}

extension DeliveryFailure {
    /// The driver has stopped before the turn of an attempt came.
    static let stopping: DeliveryFailure = DeliveryFailure(
        code: "THROTTLING",
        message: "The node is stopping.",
        isRetryable: true,
        isOwn: true
    )
}
