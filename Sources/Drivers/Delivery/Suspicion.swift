import SansIO

/// What the driver knows of a target whose failures may be those of single events (decision note 0068).
///
/// A **suspect** is a delivery that has failed before, and any other is **untried**. A healthy target has no such state.
final class Suspicion {
    /// Attempts that find out whether the target works. They become rarer until one succeeds.
    struct Probes {
        var inFlight: Int = 0
        private var count: Int = 0
        /// A range, so that a clock that is set back ends it.
        private(set) var pause: Range<Timestamp> = Timestamp.zero..<Timestamp.zero

        private static let step: Duration = .milliseconds(100)
        private static let longestPause: Duration = .seconds(30)

        mutating func begin(now: Timestamp) {
            inFlight += 1
            count += 1
            pause = now..<now + min(Self.longestPause, Self.step * count)
        }

        mutating func reset() {
            count = 0
            pause = Timestamp.zero..<Timestamp.zero
        }
    }

    /// What a probe is made with.
    enum ProbeSource {
        /// An event that has arrived since the last such probe.
        case arrival
        case backlog
    }

    /// Suspects get one of so many slots.
    static let slotsPerSuspect: Int = 4
    /// A quarter of the connections of an HTTP target, and half of the attempts beside which a retry queue is read on.
    private static let largestShare: Int = 16
    private static let mostArrivalProbes: Int = 4
    private static let failuresUntilSilent: Int = 5
    private static let creditToClear: Int = 128

    var arrivalProbes: Probes = Probes()
    var backlogProbes: Probes = Probes()
    /// Whether events have gone to the retry queue since the last probe with an arrival.
    var hasArrival: Bool = false
    var untried: UntriedRows = UntriedRows()
    var suspectsInFlight: Int = 0
    /// No suspect is attempted in this time.
    var rest: Range<Timestamp> = Timestamp.zero..<Timestamp.zero
    /// The due time of the first suspect in the retry queue, while suspects wait long for their slots.
    var overdueSince: Timestamp?
    /// Successes since the last failure of an untried delivery; nil before the first such failure.
    var successes: Int?
    /// Slots beyond the share. They grow while more than a third of the suspects succeed, as after an outage.
    private(set) var credit: Int = 0
    private var failuresInRow: Int = 0

    /// Whether suspects keep failing, and nothing else shows that the target works.
    var isSilent: Bool { failuresInRow >= Self.failuresUntilSilent }

    /// Whether so many suspects have succeeded that the events were not the cause.
    var isCleared: Bool { credit >= Self.creditToClear }

    /// Notes that the target has done its part in some attempts.
    func noteSuccesses(_ count: Int, ofSuspects suspects: Int) {
        credit += 2 * suspects
        successes = successes.map { $0 + count }
        failuresInRow = 0
        arrivalProbes.reset()
        backlogProbes.reset()
    }

    /// Notes that suspects have failed again. For `unexplained` of them, the target may be the cause.
    func noteFailures(ofSuspects count: Int, unexplained: Int) {
        failuresInRow += unexplained
        credit = isSilent ? 0 : max(0, credit - count)
    }

    func mayProbe(with source: ProbeSource, now: Timestamp) -> Bool {
        switch source {
        case .arrival: arrivalProbes.inFlight < Self.mostArrivalProbes && !arrivalProbes.pause.contains(now)
        case .backlog: backlogProbes.inFlight == 0 && !backlogProbes.pause.contains(now) && !rest.contains(now)
        }
    }

    /// How many further suspects may be attempted while the breaker is closed.
    func room(among slots: Int, now: Timestamp) -> Int {
        if isSilent { return suspectsInFlight == 0 && mayProbe(with: .backlog, now: now) ? 1 : 0 }
        guard credit > 0 || !rest.contains(now) else { return 0 }
        let share: Int = max(1, min(Self.largestShare, slots / Self.slotsPerSuspect))
        return max(0, share + credit - suspectsInFlight)
    }

    /// When the next of the present pauses ends.
    func endOfPause(now: Timestamp) -> Timestamp? {
        [arrivalProbes.pause, backlogProbes.pause, rest].filter { $0.contains(now) }.map(\.upperBound).min()
    }
}
