import DequeModule
import SansIO
import StorePorts

/// Whoever gives the driver events that a log holds. The driver tells of each exactly once: it has ended, or it is handed back.
///
/// The driver is in the middle of its work during these calls, so the reader calls it again only on a later turn.
package protocol LogReader: AnyObject {
    /// The reader needs these events no more. It ignores deliveries of the target that are not its own.
    func finish(_ refs: [DeliveryRef], as ending: LogEnding)

    /// The reader has to offer these events again. For an ordered target, it first waits until it has heard of all others.
    func takeBack(_ refs: [DeliveryRef], because stall: LogStall)

    /// The reader's position behind some events, for the write that puts them into the retry queue.
    func row(afterParking refs: [DeliveryRef]) -> QueueSend.Row?

    /// Events that waited in memory are being attempted.
    func noteRoom()

    /// The target is known to be back.
    func noteReturn()
}

/// Events of a log for one target.
package struct LogOffer {
    package struct Event {
        /// A sequence of the store. Those of one key rise.
        package let sequence: UInt64
        package let bytes: [UInt8]
        /// Whether it was handed back under the same sequence, so that the target may have it.
        package let mayRepeat: Bool
        /// Whether the target has just taken a later event, so that a failure is this one's own.
        package let isBlamed: Bool

        package init(sequence: UInt64, bytes: [UInt8], mayRepeat: Bool, isBlamed: Bool) {
            (self.sequence, self.bytes, self.mayRepeat, self.isBlamed) = (sequence, bytes, mayRepeat, isBlamed)
        }
    }

    /// Events of so many bytes do not wait for their batch to fill.
    package static let gatheredBytes: Int = 512 << 10

    package let events: [Event]
    /// Whether they use up their retries also while the whole target is down.
    package var parksWhileDown: Bool = false
    /// The events of one call to the target, and how long the first waits for the others.
    package var batch: (size: Int, window: Duration) = (1, .zero)

    package init(_ events: [Event]) { self.events = events }
}

/// How the driver is done with an event of a log.
package enum LogEnding {
    /// The write that gave it to the target has also stored the reader's position.
    case settled
    case delivered
    /// It is in the retry queue, or was given up.
    case diverted
}

/// Why the driver hands events back to their log.
package struct LogStall {
    /// Nil if they were not attempted.
    package var failure: DeliveryFailure?
    /// Nothing would be attempted before this time.
    package var until: Timestamp

    /// Whether only the success of another event can tell that the target works.
    package var isInDoubt: Bool { failure?.blame == .unknown }
}

/// What the driver knows of a target whose first attempts come from a log.
final class LogHead {
    weak var reader: (any LogReader)?
    /// Whether the events go to the retry queue while the whole target is down, as those of the journal do.
    var parksWhileDown: Bool = false
    /// The failure of an event with a lower sequence is its own, because a later event has succeeded.
    var blamesBefore: UInt64 = 0
    /// Failed attempts whose cause is not known yet. They keep their keys.
    var undecided: [(attempt: DeliveryAttempt, failure: DeliveryFailure)] = []
    var timer: TimerToken?
    var batch: (size: Int, window: Duration) = (1, .zero)
    /// When the target gets a turn for a batch that has not filled.
    var windowEnd: Timestamp?
    /// Whether events were handed back since the reader offered the last ones. Later ones must not overtake them by being parked.
    var isStalled: Bool = false
    /// The writes to the retry queue that store the position. Only the first has begun.
    var parkings: Deque<() -> Void> = []
}

extension DeliveryFailure {
    enum Blame { case event, target, unknown }

    /// What has caused the failure. A target that is missing or closed is down, although no retry of a rule would help.
    var blame: Blame {
        if isOwn { return self == .outOfOrder ? .unknown : .target }
        if isOfEvent { return .event }
        if isRetryable { return mayBeOfEvent && !isOfLink ? .unknown : .target }
        switch code {
        case "NO_RESOURCE", "FAILED_TO_ASSUME_ROLE": return .target
        // A policy can have conditions on the event.
        case "NO_PERMISSIONS": return .unknown
        default: return .event
        }
    }
}
