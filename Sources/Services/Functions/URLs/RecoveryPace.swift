import Delivery
import RetryControl
import SansIO

/// Paces the calls of a service that is back after an outage: they begin at the former rate, and then go faster and faster.
struct RecoveryPace {
    private var rate: FreshRate
    private var answeredAt: Timestamp
    private var ramp = RecoveryRamp()
    /// When the outage began; nil while the service works.
    private var downSince: Timestamp?
    /// When the ramp began, or held a call back last.
    private var heldAt: Timestamp
    /// Whether the ramp was still holding calls back when the outage began.
    private var wasCatchingUp = false

    /// Services pause for a shorter time also when they are only a little too busy.
    private static let shortOutage = Duration.seconds(5)
    /// A ramp that has held no call back for this long is over.
    private static let caughtUp = Duration.seconds(5)
    /// The ramp ends at this multiple of the former rate.
    private static let growth = 1_000.0

    init(now: Timestamp) {
        rate = FreshRate(now: now)
        (answeredAt, heldAt) = (now, now)
    }

    var isDown: Bool { downSince != nil }

    mutating func beginOutage(now: Timestamp) {
        downSince = now
        wasCatchingUp = ramp.isActive && now - heldAt < Self.caughtUp
        // Calls that hang show an outage only minutes after its beginning.
        rate.outageBegan(now: answeredAt)
    }

    /// Notes that the function has run, which ends an outage.
    mutating func noteAnswer(now: Timestamp) {
        if let downSince { endOutage(since: downSince, now: now) }
        rate.note(1, now: now)
        answeredAt = now
    }

    private mutating func endOutage(since began: Timestamp, now: Timestamp) {
        let start = min(max(1, rate.former), 1e6)
        rate = FreshRate(now: now)
        downSince = nil
        heldAt = now
        // Otherwise, a service that often asks for a short pause would never catch up.
        if wasCatchingUp, now - began < Self.shortOutage { return }
        ramp = RecoveryRamp(RecoveryRamp.Settings(startRate: start, endRate: start * Self.growth))
        ramp.begin(now: now)
        // For the call that has succeeded.
        _ = ramp.take(upTo: 1, now: now)
    }

    /// Takes the permission for a call. During an outage, the pauses decide instead.
    mutating func take(now: Timestamp) -> PacerDecision {
        guard ramp.isActive, !isDown else { return .go }
        guard now - heldAt < Self.caughtUp else {
            ramp = RecoveryRamp()
            return .go
        }
        guard ramp.take(upTo: 1, now: now) == 0 else { return .go }
        heldAt = now
        return .wait(until: ramp.nextPermission(now: now))
    }
}
