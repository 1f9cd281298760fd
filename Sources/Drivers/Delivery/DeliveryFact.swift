import StorePorts

/// Something that happened to deliveries of a target.
public enum DeliveryFact: Sendable, Equatable {
    /// Deliveries reached the target; `retried` of them after a failed attempt.
    case delivered(count: Int, retried: Int)
    /// Deliveries ended because there is nothing where their target leads.
    case discarded(count: Int)
    /// An attempt failed.
    case attemptFailed(DeliveryFailure, willRetry: Bool)
    /// Deliveries went back to their queue untried, for this side had no room to attempt them.
    case heldBack(DeliveryFailure, count: Int)
    /// Deliveries moved to the dead-letter queue.
    case deadLettered(count: Int)
    /// A delivery ended without a dead-letter queue, or without one that takes it; `reason` says why.
    case dropped(ref: DeliveryRef, failure: DeliveryFailure, reason: String)
    /// Deliveries grew too old while their target was down, and had no dead-letter queue.
    case expired(count: UInt64)
    /// Deliveries became kept letters instead of being dropped or, `expired` of them, expiring. The failure and the reason are those
    /// of the last one.
    case kept(count: Int, expired: Int, failure: DeliveryFailure, reason: String)
    /// A full queue pushed deliveries out; each is also told of as dead-lettered, kept or dropped.
    case overflowed(count: Int)
    /// The store could not take a change; the deliveries stay where they are.
    case storeFailed(StoreError)
    /// Nothing waits for the target any more.
    case drained
}
