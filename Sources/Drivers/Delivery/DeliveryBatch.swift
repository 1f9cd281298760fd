import RetryControl
import SansIO

/// Attempts of one target that went to the dispatcher together, and what is known of them so far.
final class DeliveryBatch {
    let pass: CircuitBreaker.Pass
    /// How often it had been heard that the target is back when the batch began.
    let returns: Int
    let began: Timestamp
    /// Whether the deliveries end on this cell's own disk.
    let isLocal: Bool
    /// The estimate with which the attempts were counted. The target's may change before they end.
    let growth: PayloadGrowth
    private(set) var attempts: [DeliveryAttempt]
    private var isUnderWay: [Bool]
    /// Attempts without an outcome.
    private(set) var remaining: Int
    /// What the outcomes so far say of the target.
    var verdict = Verdict()
    /// Whether it may take long because of a large or bad event, which says nothing about the target.
    var isLong: Bool = false
    /// What counts its suspects, and as which kind of probe it counts there.
    var suspicion: Suspicion?
    var probe: Suspicion.ProbeSource?

    /// A batch counts as one attempt for the breaker. It succeeded with the first attempt that the target did its part in, and
    /// failed when all have ended and nothing but the target's troubles came of them.
    struct Verdict {
        /// Attempts that were made, without the excused ones.
        var tried = 0
        /// Attempts that failed for the target's troubles.
        var troubles = 0
        /// See ``Failures/excused``.
        var excused: Int = 0
        /// Whether the troubles have followed enough successes to be no sign of overload.
        var isIsolated: Bool = false
        /// Whether the troubles have held their slots for long. Each then counts for the breaker.
        var hasHung: Bool = false
        /// Whether the breaker has heard of the batch.
        var isGiven = false
        /// When the troubles will be over, if that is known.
        var passesWithin: Duration?

        mutating func add(_ part: Verdict) {
            tried += part.tried
            troubles += part.troubles
            excused += part.excused
            hasHung = hasHung || part.hasHung
            passesWithin = [passesWithin, part.passesWithin].compactMap(\.self).min()
        }
    }

    init(
        _ attempts: [DeliveryAttempt],
        pass: CircuitBreaker.Pass,
        returns: Int,
        isLocal: Bool = false,
        growth: PayloadGrowth = .unchanged,
        now: Timestamp
    ) {
        self.isLocal = isLocal
        self.growth = growth
        self.attempts = attempts
        self.pass = pass
        self.returns = returns
        began = now
        isUnderWay = [Bool](repeating: true, count: attempts.count)
        remaining = attempts.count
    }

    /// Whether the attempts are of deliveries in the retry queue; those of one batch all are, or none is.
    var isRetry: Bool { attempts.areParked }

    var underWay: [DeliveryAttempt] {
        zip(attempts, isUnderWay).compactMap { $1 ? $0 : nil }
    }

    /// Ends an attempt and returns it.
    func end(_ index: Int) -> DeliveryAttempt {
        precondition(isUnderWay[index], "a dispatcher reports each attempt once")
        isUnderWay[index] = false
        remaining -= 1
        return attempts[index]
    }

    /// Forgets the events of attempts that have ended, lest one that takes long keep all of them in memory.
    func forgetEvents(of results: [DeliveryResult]) {
        guard remaining > 0 else { return }
        for result in results { attempts[result.index].event = [] }
    }
}
