import Delivery
import PeerProtocol
import SansIO

/// Limits the bytes of events that are sent again after another cell has refused them for a full target.
///
/// Only the receiver knows which events match that target, so each is sent once. Without a limit, their retries would fill a slow link.
/// Each retry that is accepted pays for three, so a backlog follows quickly once the target has room.
struct ResendBudget {
    private var credit: Int = 0
    private var refilledAt: Timestamp?

    /// A tenth of the slowest link.
    private static let bytesPerSecond: Int = 200
    /// The largest event delays the next retry by at most 15 minutes.
    private static let maximumDebt: Int = 900 * bytesPerSecond
    private static let mark: [UInt8] = Array(PeerVerdict.fullTargetReason.utf8)

    static func applies(to attempt: DeliveryAttempt) -> Bool {
        attempt.lastFailure.suffix(mark.count).elementsEqual(mark)
    }

    /// Whether an event of this size may be sent again now.
    mutating func take(_ bytes: Int, now: Timestamp) -> Bool {
        let seconds = Int((now - (refilledAt ?? now)).milliseconds / 1_000)
        if refilledAt == nil || seconds > 0 {
            credit = max(credit, min(1, credit + max(1, seconds) * Self.bytesPerSecond))
            refilledAt = now
        }
        guard credit > 0 else { return false }
        credit = max(-Self.maximumDebt, credit - bytes)
        return true
    }

    mutating func noteAccepted(_ bytes: Int) { credit = max(0, credit) + 3 * bytes }

    mutating func noteRefused() { credit = min(0, credit) }
}
