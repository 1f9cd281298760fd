/// A delivery that is given up, on its way to the dead-letter queue.
public struct DeadLetter: Sendable, Equatable {
    /// The attribute `EXHAUSTED_RETRY_CONDITION` (spec: patterns §5.5).
    public enum Exhausted: String, Sendable {
        /// All retries were made.
        case attempts = "MaximumRetryAttempts"
        /// The event became too old.
        case age = "MaximumEventAgeInSeconds"
    }

    /// The last attempt.
    public var attempt: DeliveryAttempt
    /// Why it failed.
    public var failure: DeliveryFailure
    /// Which limit ended the retries; nil for a failure that is not retried.
    public var exhausted: Exhausted?
    /// Retries made.
    public var retries: UInt32
    /// Whether a sweep found it too old, without an attempt.
    var isSwept: Bool = false
    /// Whether a full queue evicts it.
    package var isOverflow: Bool = false
    /// Whether it is deleted to make room, because its owner has chosen that. It goes to no queue, and is not kept.
    var isEvicted: Bool = false
}

extension DeadLetter {
    /// The letter of a delivery that never began.
    package init(unattempted attempt: DeliveryAttempt, failure: DeliveryFailure) {
        self.init(attempt: attempt, failure: failure, exhausted: nil, retries: 0)
    }
}

/// What became of a dead letter.
public enum DeadLetterOutcome: Sendable, Equatable {
    /// It is in the dead-letter queue, and the same write removed the delivery.
    case settled
    /// The target has no dead-letter queue.
    case noQueue
    /// The queue does not take it, and never will.
    case refused(String)
    /// It could not be written now.
    case retryLater(String)
    /// No dead-letter queue took it, for this reason. It is a kept letter, and the same write removed the delivery.
    case kept(String)
    /// No dead-letter queue took it, and it could not be kept now.
    case keepLater(String)

    /// Whether the delivery ends.
    package var isFinal: Bool {
        switch self {
        case .settled, .kept, .noQueue, .refused: true
        case .retryLater, .keepLater: false
        }
    }

    /// Nil unless the delivery ends without a letter.
    package var reasonForDrop: String? {
        switch self {
        case .noQueue: "the target has no dead-letter queue"
        case .refused(let reason): reason
        case .settled, .kept, .retryLater, .keepLater: nil
        }
    }
}
