import SansIO

/// Limits the rate of attempts on a target that has just recovered, and increases it in steps, so that the backlog does not
/// overload the target again.
///
/// From ``begin(now:)`` on, the rate in step `k` (from 0) is `startRate x growth^k`. When it reaches `endRate`, the ramp
/// ends and limits nothing more. A failure before that halves the rate, but not below `startRate`.
/// - ``Settings/startRate``: attempts per second; at least 0.1, default 10.
/// - ``Settings/endRate``: attempts per second; at least the start rate, default 5,000. Choose a rate that the target is
///   known to bear, because above it only the concurrency limit protects the target.
/// - ``Settings/growth``: above 1 up to 10, default 1.5. With the defaults, the ramp has 16 steps.
/// - ``Settings/step``: at least 10 ms, default 1 second. Longer steps give the target more time to show that it is
///   overloaded.
public struct RecoveryRamp: Hashable, Sendable {
    /// The settings of a ramp.
    public struct Settings: Hashable, Sendable {
        /// The rate at the beginning.
        public let startRate: Double
        /// The rate at which the ramp ends.
        public let endRate: Double
        /// The factor between steps.
        public let growth: Double
        /// How long a rate holds.
        public let step: Duration

        /// Creates settings; see ``RecoveryRamp``.
        public init(
            startRate: Double = 10,
            endRate: Double = 5000,
            growth: Double = 1.5,
            step: Duration = .seconds(1)
        ) {
            precondition(startRate >= 0.1 && endRate >= startRate && endRate <= 1e9, "rates are 0.1 to 10^9, in order")
            precondition(growth >= 1.01 && growth <= 10, "a growth is between 1.01 and 10")
            precondition(step >= .milliseconds(10), "a step is at least 10 ms")
            self.startRate = startRate
            self.endRate = endRate
            self.growth = growth
            self.step = step
        }
    }

    private struct Climb: Hashable, Sendable {
        var rate: Double
        /// The rate from which the ramp began, and below which it does not fall.
        var floor: Double
        var nextStep: Timestamp
        var bucket: TokenBucket
    }

    private let settings: Settings
    private var climb: Climb?

    /// Creates a ramp that limits nothing until it begins.
    public init(_ settings: Settings = Settings()) {
        self.settings = settings
    }

    /// True between ``begin(now:)`` and the end of the ramp, as of the last call.
    public var isActive: Bool { climb != nil }

    /// The rate in attempts per second as of the last call, or nil when nothing is limited.
    public var rate: Double? { climb?.rate }

    /// Starts the ramp from ``Settings/startRate``, or from a lower rate of at least 0.1.
    public mutating func begin(now: Timestamp, from rate: Double = .infinity) {
        let floor = max(0.1, min(settings.startRate, rate))
        set(floor, floor: floor, now)
    }

    /// Halves the rate after a failed attempt. Does nothing without an active ramp.
    public mutating func noteFailure(now: Timestamp) {
        advance(now)
        guard let climb else { return }
        set(max(climb.floor, climb.rate / 2), floor: climb.floor, now)
    }

    /// Takes permission for up to `wanted` attempts, and returns the number granted; all of them if no ramp is active.
    public mutating func take(upTo wanted: Int, now: Timestamp) -> Int {
        let wanted = max(0, wanted)
        advance(now)
        guard var climb else { return wanted }
        climb.bucket.refill(now)
        let granted = min(Int64(wanted), max(0, climb.bucket.available) / TokenBucket.unit)
        _ = climb.bucket.take(granted * TokenBucket.unit)
        self.climb = climb
        return Int(granted)
    }

    /// When the next attempt is allowed; `now` if one is allowed already.
    public mutating func nextPermission(now: Timestamp) -> Timestamp {
        advance(now)
        guard var climb else { return now }
        climb.bucket.refill(now)
        self.climb = climb
        let earned = climb.bucket.time(of: TokenBucket.unit) ?? climb.nextStep
        return max(now, min(earned, climb.nextStep))
    }

    /// Sets the rate. Tokens for a tenth of a second can be saved up, so that a slow loop does not lose its share.
    private mutating func set(_ rate: Double, floor: Double, _ now: Timestamp) {
        let bucket = TokenBucket(rate: rate, burst: max(1, rate / 10), available: 1, now: now)
        climb = Climb(rate: rate, floor: floor, nextStep: now + settings.step, bucket: bucket)
    }

    /// Takes the next step if it is due, at most one for each call. After a long pause, the ramp therefore does not jump
    /// ahead: only attempts show that the target bears the rate.
    private mutating func advance(_ now: Timestamp) {
        guard var climb else { return }
        guard now >= climb.nextStep else {
            // If the clock was set back, the ramp must still continue.
            climb.nextStep = min(climb.nextStep, now + settings.step)
            self.climb = climb
            return
        }
        climb.rate *= settings.growth
        guard climb.rate < settings.endRate else {
            self.climb = nil
            return
        }
        climb.bucket.change(rate: climb.rate, burst: max(1, climb.rate / 10), now: now)
        climb.nextStep = now + settings.step
        self.climb = climb
    }
}
