import SansIO

/// Lets accounts that flood a node pause while a short write of another account is under way (decision 25).
///
/// Turns alone give such a write its place in each line. But the flood would use the shard and the disk again between its steps, and each
/// step would wait anew.
public final class Precedence {
    /// A call that goes first.
    public struct Pass {
        fileprivate var pause: UInt64
    }

    private let clock: any ClockPort
    /// The number of the present pause, or of the next one.
    private var pause: UInt64 = 0
    /// When the present pause began, in milliseconds of uptime, and what ends it at the latest; nil between pauses.
    private var present: (began: Int64, timer: TimerToken)?
    private var calls = 0
    /// When floods have run long enough to make up for all pauses.
    private var repaidAt = Int64.min
    private var waiting: [() -> Void] = []

    private static let longestPause = Duration.milliseconds(25)
    /// Pauses take at most one of so many milliseconds, however many calls ask for them.
    private static let period: Int64 = 4
    /// No pause begins while more milliseconds than these are not made up for.
    private static let credit: Int64 = 200

    init(clock: any ClockPort) { self.clock = clock }

    /// Whether floods pause.
    var isActive: Bool { present != nil }

    /// Begins or joins a pause; nil if there were too many lately.
    func begin() -> Pass? {
        if present == nil {
            let now = clock.uptime.milliseconds
            guard repaidAt < now + Self.credit else { return nil }
            present = (now, clock.schedule(after: Self.longestPause) { [weak self] in self?.endPause() })
        }
        calls += 1
        return Pass(pause: pause)
    }

    /// Notes that a call has its answer. After the last one, the pause ends once the answer is sent.
    public func end(_ pass: Pass) {
        guard pass.pause == pause else { return }
        calls -= 1
        guard calls == 0 else { return }
        clock.yield { [weak self] in
            guard let self, pass.pause == pause, calls == 0 else { return }
            endPause()
        }
    }

    /// Runs an action when the present pause is over.
    public func afterPause(_ action: @escaping () -> Void) {
        precondition(isActive, "only an account that gives way waits")
        waiting.append(action)
    }

    private func endPause() {
        guard let (began, timer) = present else { return }
        clock.cancel(timer)
        repaidAt = max(repaidAt, began) + Self.period * (clock.uptime.milliseconds - began)
        (present, calls) = (nil, 0)
        pause += 1
        let actions = waiting
        waiting = []
        for action in actions { action() }
    }
}

/// Floods.
extension AccountUsage {
    /// So many milliseconds after a call had to wait for its turn, its account counts as flooding.
    private static let floodTime: Int64 = 100

    /// The pauses of the node.
    public var precedence: Precedence { node.precedence }

    /// Notes that the account has more calls than may run as they come.
    public func noteFlood() {
        floodsUntil = node.clock.uptime.milliseconds + Self.floodTime
        node.floodsUntil = floodsUntil
    }

    /// Whether the calls and deliveries of the account must wait for the end of a pause.
    public var givesWay: Bool { precedence.isActive && node.clock.uptime.milliseconds < floodsUntil }

    /// Lets a short write go first; nil unless another account floods the node and this one does not.
    public func goFirst() -> Precedence.Pass? {
        guard node.floodsUntil > floodsUntil else { return nil }
        let now = node.clock.uptime.milliseconds
        return now < node.floodsUntil && now >= floodsUntil ? precedence.begin() : nil
    }
}
