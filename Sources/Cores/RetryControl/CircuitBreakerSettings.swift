import SansIO

extension CircuitBreaker {
    /// The settings of a breaker.
    ///
    /// - ``consecutiveFailures``: failures in a row that open the breaker; at least 1, default 5. A lower number reacts
    ///   faster, but mistakes short disturbances for outages more often.
    /// - ``failureRate``: share of failures that opens the breaker; above 0 up to 1, default 0.5. It detects a target that
    ///   fails often but not always. It counts once ``minimumAttempts`` (default 20) attempts have ended within the window.
    /// - ``window``: at least 2 ms, default 10 seconds. The rate covers between half and all of the window.
    /// - ``openTime``: at least 2 ms, default 5 seconds. The n-th opening in a row lasts a random time between half and all
    ///   of `min(openTimeCap, openTime x 2^(n-1))`. Thus breakers that opened together do not probe together, and a dead
    ///   target is not probed early.
    /// - ``openTimeCap``: default 300 seconds. The longest time that a recovered target waits for its probe.
    /// - ``probeLimit``: probes in flight while the breaker is half-open; at least 1, default 1.
    /// - ``probeSuccesses``: successful probes in a row that close the breaker; at least 1, default 2.
    /// - ``probeTimeout``: default 120 seconds. Probes without an outcome after this time count as lost, and new ones may
    ///   start. It must be longer than the time limit of any attempt.
    /// - ``calmTime``: default 60 seconds. After the breaker was closed for this time, its next open time starts from
    ///   ``openTime`` again.
    public struct Settings: Hashable, Sendable {
        /// Failures in a row that open the breaker.
        public let consecutiveFailures: Int
        /// Share of failures that opens the breaker.
        public let failureRate: Double
        /// Attempts that must have ended before the rate counts.
        public let minimumAttempts: Int
        /// The time that the rate covers.
        public let window: Duration
        /// The longest first open time.
        public let openTime: Duration
        /// The longest open time of all.
        public let openTimeCap: Duration
        /// Probes in flight while half-open.
        public let probeLimit: Int
        /// Successful probes that close the breaker.
        public let probeSuccesses: Int
        /// How long to wait for the outcome of a probe.
        public let probeTimeout: Duration
        /// The time in the closed state that resets the open time.
        public let calmTime: Duration

        /// Creates settings; see the type for the meaning of each.
        public init(
            consecutiveFailures: Int = 5,
            failureRate: Double = 0.5,
            minimumAttempts: Int = 20,
            window: Duration = .seconds(10),
            openTime: Duration = .seconds(5),
            openTimeCap: Duration = .seconds(300),
            probeLimit: Int = 1,
            probeSuccesses: Int = 2,
            probeTimeout: Duration = .seconds(120),
            calmTime: Duration = .seconds(60)
        ) {
            precondition(consecutiveFailures >= 1 && minimumAttempts >= 1, "counts that open a breaker are positive")
            precondition(failureRate > 0 && failureRate <= 1, "a failure rate is above 0 and at most 1")
            precondition(window >= .milliseconds(2), "a window is at least 2 ms")
            precondition(openTime >= .milliseconds(2) && openTimeCap >= openTime, "an open time is at least 2 ms")
            precondition(probeLimit >= 1 && probeSuccesses >= 1, "counts of probes are positive")
            precondition(probeTimeout > .zero && calmTime >= .zero, "a probe's time limit is positive")
            self.consecutiveFailures = consecutiveFailures
            self.failureRate = failureRate
            self.minimumAttempts = minimumAttempts
            self.window = window
            self.openTime = openTime
            self.openTimeCap = openTimeCap
            self.probeLimit = probeLimit
            self.probeSuccesses = probeSuccesses
            self.probeTimeout = probeTimeout
            self.calmTime = calmTime
        }
    }
}

/// Counts outcomes in two slots of half a window each, so the counts cover between half and all of the window.
struct OutcomeWindow: Hashable, Sendable {
    private let half: Int64
    private var slot: Int64 = .min
    private var current = (attempts: 0, failures: 0)
    private var previous = (attempts: 0, failures: 0)

    init(_ window: Duration) {
        half = max(1, window.milliseconds / 2)
    }

    var attempts: Int { current.attempts + previous.attempts }
    var failures: Int { current.failures + previous.failures }

    mutating func note(failed: Bool, now: Timestamp) {
        let number = now.milliseconds / half
        if number != slot {
            previous = slot != .max && number == slot + 1 ? current : (0, 0)
            current = (0, 0)
            slot = number
        }
        current.attempts += 1
        if failed { current.failures += 1 }
    }

    mutating func clear() {
        current = (0, 0)
        previous = (0, 0)
    }

    static func == (left: OutcomeWindow, right: OutcomeWindow) -> Bool {
        left.half == right.half && left.slot == right.slot && left.current == right.current
            && left.previous == right.previous
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(half)
        hasher.combine(slot)
        hasher.combine(attempts)
        hasher.combine(failures)
    }
}
