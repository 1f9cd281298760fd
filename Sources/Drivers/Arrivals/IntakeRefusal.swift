import Accounting
import Delivery
import StorePorts

package enum IntakeRefusal: Error {
    /// This cell does not host the account of the bus.
    case notHosted
    /// The account came to this cell lately; the bus, its policy or its rules may still follow.
    case pending
    case unknownBus
    case loop(DeliveryFailure)
    case denied(DeliveryFailure)
    /// Another request is writing the same delivery.
    case underWay
    /// There is no room now; the sender may try again after this time. If a quota is the reason, it is named.
    case later(Duration, QuotaExcess? = nil)
    case queueFull(target: String)
    /// The account of the bus has reached a quota.
    case overQuota(QuotaExcess)
    /// The key of the bus cannot be used.
    case key(KeyFault)
    /// The envelope is not JSON.
    case unreadable
    /// Matching the event takes too many comparisons.
    case tooComplex
}

extension IntakeRefusal {
    /// What ``pending`` means for the sender. Whether the bus exists is told to nobody who may not put events to it.
    package static func pendingText(_ bus: String) -> String {
        "The account of \(bus) is new in its cell, and the bus is not ready there yet: it takes events as soon as it "
            + "has a policy and a rule with a target."
    }
}

package enum IntakeVerdict {
    /// The event is in its batch, and in its bus once the batch is durable.
    case taken
    /// The bus has the event, and no rule matches it.
    case unmatched
    /// The bus accepted the same delivery before.
    case duplicate
    case refused(IntakeRefusal)
}
