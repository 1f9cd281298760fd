import SansIO

/// Adapts the number of calls that a target gets at the same time to what the target bears.
///
/// The limit begins at ``Settings/start`` and grows while it is used and the answers stay fast: by one for each answer until the
/// first sign of overload, then by one for each round of answers. It stays when answers take more than twice as long as the
/// fastest ones. It is halved when the target is overloaded.
public struct ConcurrencyLimit: Hashable, Sendable {
    /// The settings of a limit: each at least 1, in the order `minimum`, `start`, `maximum`.
    public struct Settings: Hashable, Sendable {
        /// The lowest limit; default 1.
        public let minimum: Int
        /// The limit for a target of which nothing is known; default 16.
        public let start: Int
        /// The highest limit; default 512.
        public let maximum: Int

        /// Creates settings.
        public init(minimum: Int = 1, start: Int = 16, maximum: Int = 512) {
            precondition(minimum >= 1 && start >= minimum && maximum >= start, "limits are positive and in order")
            self.minimum = minimum
            self.start = start
            self.maximum = maximum
        }
    }

    private let settings: Settings
    private var limit: Double
    private var hasSeenOverload = false
    /// The time of the fastest answers in milliseconds. It rises slowly, so that a target that became slower is accepted.
    private var fastest: Double?
    /// When the limit was last halved.
    private var lastCut = Timestamp(milliseconds: .min)
    /// Fast answers that have not been set against failures yet; negative from a cut for failures until the next answer.
    private var fastAnswers: Int = 0
    private static let answersPerFailure: Int = 3
    private static let mostExcusedFailures: Int = 64

    /// Creates a limit.
    public init(_ settings: Settings = Settings()) {
        self.settings = settings
        limit = Double(settings.start)
    }

    /// How many calls may be under way.
    public var value: Int { Int(limit) }

    /// Notes an answer.
    ///
    /// - Parameters:
    ///   - latency: how long the call took.
    ///   - underWay: the calls that were under way when the answer came, this one included.
    public mutating func noteAnswer(after latency: Duration, underWay: Int) {
        let time = Double(max(1, latency.milliseconds))
        fastest = min((fastest ?? time) * 1.001, time)
        guard let fastest, time <= 2 * fastest + 10 else {
            hasSeenOverload = true
            fastAnswers = max(0, fastAnswers)
            return
        }
        fastAnswers &+= 1
        // A limit that is not used says nothing about what the target bears. A retry queue uses half of it, rounded down.
        guard underWay >= value / 2 else { return }
        limit = min(Double(settings.maximum), limit + (hasSeenOverload ? 1 / limit : 1))
    }

    /// Notes that the target said that it is overloaded.
    ///
    /// - Parameters:
    ///   - began: when the call began. Calls from before the last cut tell of the same overload, and change nothing.
    ///   - now: the current time.
    public mutating func noteOverload(began: Timestamp, now: Timestamp) {
        hasSeenOverload = true
        cut(began: began, now: now)
    }

    /// Notes a failure that the call itself may have caused, such as a timeout. It counts as overload only if the limit is in use,
    /// and more than a quarter of the calls fail. `underWay` includes this call.
    public mutating func noteFailure(began: Timestamp, now: Timestamp, underWay: Int) {
        guard fastAnswers < Self.answersPerFailure else {
            fastAnswers = min(fastAnswers, Self.answersPerFailure * Self.mostExcusedFailures) - Self.answersPerFailure
            return
        }
        // A target without any answer is down, and needs its slots when it is back.
        guard fastAnswers >= 0, underWay > 1, underWay * 2 >= value else { return }
        fastAnswers = -1
        cut(began: began, now: now)
    }

    private mutating func cut(began: Timestamp, now: Timestamp) {
        guard began >= lastCut else { return }
        lastCut = now
        limit = max(Double(settings.minimum), limit / 2)
    }
}
