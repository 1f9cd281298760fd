import Accounting
import SansIO

/// The accounts that have first attempts in memory, and so share it.
final class MemorySharers {
    fileprivate(set) var count = 0
}

/// The targets of one account.
final class AccountLine: TurnTaker {
    /// What the account uses; nil for targets that are no longer known.
    let usage: AccountUsage?
    var credit = 0
    /// The account's part of ``DeliveryDriver/outboundBytes``.
    var outboundBytes: Int = 0
    /// Those that wait for a turn.
    var queues: TurnRing<TargetQueue>
    /// Whether the account waits for a turn.
    var isWaiting = false
    /// Whether the account waits outside of the ring, for a short write of another one.
    var isPaused = false
    /// Bytes of first attempts that wait in memory or are under way.
    var freshBytes = 0 {
        didSet {
            if oldValue == 0, freshBytes > 0 { sharers.count += 1 }
            if oldValue > 0, freshBytes == 0 { sharers.count -= 1 }
        }
    }
    private let sharers: MemorySharers
    /// When the next retry queue of a failing target may be read.
    fileprivate var nextTrial = Timestamp.zero

    init(_ usage: AccountUsage?, _ sharers: MemorySharers, turnBytes: Int) {
        self.usage = usage
        self.sharers = sharers
        queues = TurnRing(turnBytes: turnBytes)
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

/// Whose deliveries begin next: accounts take turns by bytes, and so do the targets of each account.
struct DeliveryTurns {
    private var lines: TurnRing<AccountLine>

    init(turnBytes: Int) { lines = TurnRing(turnBytes: turnBytes) }

    /// Accounts that wait for a turn.
    var accounts: Int { lines.count }

    /// Lets a target wait for a turn.
    mutating func enter(_ queue: TargetQueue) {
        guard !queue.isWaiting else { return }
        queue.isWaiting = true
        queue.line.queues.enter(queue)
        guard !queue.line.isWaiting else { return }
        queue.line.isWaiting = true
        lines.enter(queue.line)
    }

    /// The target whose turn it is.
    mutating func next() -> TargetQueue? {
        while let line = lines.next() {
            if let queue = line.queues.next() { return queue }
            line.isWaiting = false
            lines.leave()
        }
        return nil
    }

    /// Ends the wait of the target whose turn it is.
    func leave(_ queue: TargetQueue) {
        queue.isWaiting = false
        queue.line.queues.leave()
    }

    /// Takes the account whose turn it is out of the ring until ``resume(_:)``. Its targets keep their places.
    mutating func pause(_ line: AccountLine) {
        line.isPaused = true
        lines.leave()
    }

    mutating func resume(_ line: AccountLine) {
        line.isPaused = false
        lines.enter(line)
    }

    /// The bytes that the target whose turn it is may use; any number if no other target waits.
    func allowance(of queue: TargetQueue) -> Int {
        guard lines.count > 1 || queue.line.queues.count > 1 else { return .max }
        return min(queue.credit, queue.line.credit)
    }
}

extension DeliveryDriver {
    /// Begins deliveries, new ones and those of retry queues that are due, while there is room for them on the way to the disk.
    ///
    /// After some of them the shard takes in what came meanwhile, so that the calls of others do not wait for a flood of
    /// events.
    func takeTurns() {
        guard !isYielding else { return }
        isTakingTurns = true
        begunBytes = 0
        while !isStopped, busyBytes < settings.busyBytes, let queue = turns.next(), begunBytes < partBytes(of: queue) {
            if let usage = queue.line.usage, usage.givesWay {
                giveWay(queue.line, usage.precedence)
            } else if queue.isDue {
                queue.isDue = false
                drainNow(queue)
            } else if !pumpOnce(queue) {
                turns.leave(queue)
            }
        }
        isTakingTurns = false
        guard begunBytes >= settings.turnBytes, turns.accounts > 0 else { return }
        isYielding = true
        clock.yield { [weak self] in
            self?.isYielding = false
            self?.takeTurns()
        }
    }

    /// Lets the deliveries of a flood wait for a short write of another account. Those of all other accounts go on.
    private func giveWay(_ line: AccountLine, _ precedence: Precedence) {
        turns.pause(line)
        precedence.afterPause { [weak self] in
            self?.turns.resume(line)
            self?.scheduleFlush()
        }
    }

    /// Lets further deliveries begin when there is room again.
    func resumeTurns() {
        guard !isTakingTurns, !isYielding, turns.accounts > 0, busyBytes < settings.busyBytes else { return }
        scheduleFlush()
    }

    /// Bytes of deliveries that may begin before the shard takes in what came from outside. An account that is alone gets more, to
    /// keep up with its calls.
    private func partBytes(of queue: TargetQueue) -> Int {
        let isAlone = turns.accounts == 1 && queue.line.usage?.hasNeighbours == false
        return isAlone ? 4 * settings.turnBytes : settings.turnBytes
    }

    /// Bytes of deliveries to targets of this cell that are under way, and of events that the store was asked for.
    var busyBytes: Int { localBytes + readingBytes }

    /// The bytes of new deliveries that the target whose turn it is may begin.
    func allowance(of queue: TargetQueue) -> UInt64 {
        let room = min(settings.busyBytes - busyBytes, partBytes(of: queue) - begunBytes)
        return UInt64(max(0, min(turns.allowance(of: queue), room)))
    }

    func line(of target: UInt64) -> AccountLine {
        let usage = dispatcher.usage(of: target)
        if let line = lines[usage?.account] { return line }
        let line = AccountLine(usage, memorySharers, turnBytes: settings.turnBytes)
        lines[usage?.account] = line
        return line
    }
}
