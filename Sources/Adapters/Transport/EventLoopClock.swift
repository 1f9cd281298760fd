import NIOCore
import SansIO
import TLS

/// Wall-clock time, and timers on one NIO event loop.
///
/// Belongs to that loop: every call must come from it, and actions run on it.
public final class EventLoopClock: ClockPort {
    private let eventLoop: any EventLoop
    private var lastNumber: UInt64 = 0
    private var timers: [UInt64: Scheduled<Void>] = [:]
    /// The timers without a delay, in the order of their numbers. A timer of SwiftNIO takes five times the instructions of a task.
    private var immediate: CircularBuffer<Immediate> = []
    /// What runs when the loop has read from its sockets, in order.
    private var yielded: [Yielded] = []
    /// Whether several accounts use the loop. It then reads from its sockets between results (``take(_:)``).
    public var isShared = false
    /// The round of the loop in which it took results last, and when it took the first of them.
    private var taking: (round: UInt64?, since: NIODeadline) = (nil, .distantPast)

    private struct Immediate {
        let number: UInt64
        /// Nil after a cancellation.
        var action: (() -> Void)?
    }

    private struct Yielded {
        /// The rounds of the loop that had ended before (``LoopRounds``).
        var rounds: UInt64?
        var action: () -> Void
    }

    /// Creates a clock for a loop. May be called from anywhere.
    public init(eventLoop: any EventLoop) {
        self.eventLoop = eventLoop
    }

    /// The turns that accounts take on the loop.
    public private(set) lazy var turns: ShardTurns = ShardTurns(clock: self) {
        Int64(NIODeadline.now().uptimeNanoseconds)
    }

    /// The system's wall-clock time, which an administrator can set back.
    public var now: Timestamp { .system() }

    /// The time since the system was started.
    public var uptime: Uptime { .system() }

    /// Runs `action` once on the loop, no earlier than `delay` from now and never inside this call.
    public func startTimer(after delay: Duration, _ action: @escaping () -> Void) -> TimerToken {
        lastNumber += 1
        let number = lastNumber
        let nanoseconds = max(0, delay.milliseconds).multipliedReportingOverflow(by: 1_000_000)
        guard nanoseconds.overflow || nanoseconds.partialValue > 0 else {
            immediate.append(Immediate(number: number, action: action))
            eventLoop.assumeIsolated().execute { [self] in
                if let action = immediate.removeFirst().action { turns.run(for: .node, as: "timer", action) }
            }
            return TimerToken(number: number)
        }
        // The loop cannot count delays of centuries; half of its longest is long enough.
        let amount = TimeAmount.nanoseconds(nanoseconds.overflow ? Int64.max / 2 : nanoseconds.partialValue)
        timers[number] = eventLoop.assumeIsolated().scheduleTask(in: amount) { [self] in
            // The loop takes all due tasks at once, and runs them even if one of them cancels another.
            guard timers.removeValue(forKey: number) != nil else { return }
            turns.run(for: .node, as: "timer", action)
        }
        return TimerToken(number: number)
    }

    /// Cancels a timer. A token whose timer has run or was cancelled is ignored.
    public func stopTimer(_ token: TimerToken) {
        eventLoop.preconditionInEventLoop()
        if let timer = timers.removeValue(forKey: token.number) { return timer.cancel() }
        let index = (0..<immediate.count).orderedIndex { immediate[offset: $0].number < token.number }
        guard index < immediate.count, immediate[offset: index].number == token.number else { return }
        immediate[offset: index].action = nil
    }

    /// Runs `action` when the loop has read from its sockets. The loop does that only after everything that is due, however long
    /// that takes.
    public func afterReading(_ action: @escaping () -> Void) {
        yielded.append(Yielded(rounds: LoopRounds.ended, action: action))
        if yielded.count == 1 { lookSoon() }
    }

    /// Runs the action that handles a result of another thread. Call it on the loop.
    ///
    /// Results may come all the time, and each can bring more work that is due at once, so the loop would not read from its sockets for
    /// long. If the loop is shared, it handles results for two milliseconds, and the next one waits until the loop has read.
    public func take(_ result: @escaping () -> Void) {
        guard isShared else { return turns.run(for: .node, as: "store result", result) }
        let round = LoopRounds.ended
        let now = NIODeadline.now()
        if taking.round != round { taking = (round, now) }
        guard round != nil, now - taking.since >= longestTaking else {
            return turns.run(for: .node, as: "store result", result)
        }
        afterReading { [self] in take(result) }
    }

    /// A crowd begins more work in a round than two milliseconds complete, and each result that waits would lose a long round.
    var longestTaking: TimeAmount { .milliseconds(turns.isCrowded ? 8 : 2) }

    /// There is one timer for all actions. With one for each, some would always be due, and the loop would never read.
    private func lookSoon() {
        _ = eventLoop.assumeIsolated().scheduleTask(in: Self.pause) { [self] in runYielded() }
    }

    private func runYielded() {
        let rounds = LoopRounds.ended
        let ready = yielded.prefix { $0.rounds == nil || $0.rounds != rounds }
        yielded.removeFirst(ready.count)
        if !yielded.isEmpty { lookSoon() }
        for one in ready { one.action() }
    }

    private static let pause = TimeAmount.microseconds(200)
}
