import SansIO
import StorePorts

/// One attempt to bring one event to one target.
public struct DeliveryAttempt: Sendable, Equatable {
    /// Where the delivery waits while it is attempted; what the outcome must remove.
    public enum Source: Sendable, Equatable {
        /// The intake journal: the first attempt.
        case intake
        /// The target's retry queue.
        case parked(ParkedRef)
        /// Nowhere in the store: a pipe calls the target itself, and its source queue keeps the message.
        case unstored
        /// The log of a retained bus: the first attempt. Its ``LogReader`` hears of the outcome.
        case log
    }

    /// Which delivery.
    public var ref: DeliveryRef
    /// Where it waits.
    public var source: Source
    /// When the event was accepted.
    public var acceptedAt: Timestamp
    /// The event as the store holds it.
    public var event: [UInt8]
    /// Attempts made before this one.
    public var attempts: UInt32
    /// True when the delivery may have succeeded before a restart.
    public var mayRepeat: Bool
    /// The start of the code and message of the previous failure; empty for a first attempt.
    package var lastFailure: [UInt8] = []
    /// For an ordered target: the sequence of an earlier event of this batch, without which this one must not take effect.
    package var predecessor: UInt64?
    /// The ``KeyLanes/slot(of:)`` of the event's key; zero until it is known.
    var slot: Timestamp = .zero
    /// Whether later events of its key wait for the outcome.
    var holdsKey: Bool = false

    /// See ``ParkedDelivery/setFormerIDs(_:)``.
    package var formerIDs: ArraySlice<UInt8> { lastFailure.formerIDs }
}

extension DeliveryAttempt {
    /// The only attempt of a delivery that the store does not have.
    package init(unstored event: [UInt8], ref: DeliveryRef, at now: Timestamp) {
        self.init(ref: ref, source: .unstored, acceptedAt: now, event: event, attempts: 0, mayRepeat: false)
    }

    /// The next attempt of a parked delivery.
    init(parked delivery: ParkedDelivery) {
        self.init(
            ref: delivery.ref,
            source: .parked(ParkedRef(ref: delivery.ref, due: delivery.due)),
            acceptedAt: delivery.acceptedAt,
            event: delivery.event,
            attempts: delivery.attempts,
            mayRepeat: true
        )
        (lastFailure, slot) = (delivery.state, delivery.due)
    }

    /// The attempt of a delivery that was to be parked and still waits in the intake journal.
    init(fresh delivery: ParkedDelivery) {
        self.init(
            ref: delivery.ref,
            source: .intake,
            acceptedAt: delivery.acceptedAt,
            event: delivery.event,
            attempts: delivery.attempts,
            mayRepeat: true
        )
    }
}

extension Sequence<DeliveryAttempt> {
    /// The references of the attempts that wait in the intake journal.
    public var settling: [DeliveryRef] {
        var refs: [DeliveryRef] = []
        for attempt in self where attempt.source == .intake {
            if refs.isEmpty { refs.reserveCapacity(underestimatedCount) }
            refs.append(attempt.ref)
        }
        return refs
    }

    /// The retry-queue rows of the attempts that wait there.
    public var finishing: [ParkedRef] {
        compactMap { attempt in
            guard case .parked(let parked) = attempt.source else { return nil }
            return parked
        }
    }
}

extension [DeliveryAttempt] {
    /// Whether the attempts of a batch come from the retry queue. All do, or none.
    package var areParked: Bool {
        guard case .parked? = first?.source else { return false }
        return true
    }
}

/// Why an attempt failed, in the words of the dead-letter attributes (spec: patterns §5.4, §5.5).
public struct DeliveryFailure: Error, Sendable, Equatable {
    /// `ERROR_CODE`, e.g. `NO_PERMISSIONS`.
    public var code: String
    /// `ERROR_MESSAGE`.
    public var message: QuotingText
    /// Whether another attempt may help.
    public var isRetryable: Bool
    /// Whether this side had no room to attempt it, or was not ready to: the delivery waits on as if it had not been attempted,
    /// and the target is not held to have failed.
    public var isOwn: Bool
    /// Whether the target works, and only this event failed there. The other deliveries of the target then go on as before.
    public var isOfEvent = false
    /// Whether the event may be the cause, because it may have reached the target. Other events then show whether that works.
    public var mayBeOfEvent: Bool = false
    /// Whether the attempt ended on the way to a target of another cell. That opens the circuit breaker, but uses up no retry.
    public var isOfLink: Bool = false
    /// How long to wait, as the target asked or as this side knows.
    public var retryAfter: Duration?
    /// The longest wait before the next attempt, where the failure is known to pass soon; nil for the backoff's own.
    public var retryWithin: Duration?
    /// What to put in the dead letter instead of the payload, e.g. the text that is not JSON.
    public var body: [UInt8]?

    /// Messages quote events and responses, and are copied into logs, the history and dead letters.
    private static let maximumMessageBytes: Int = 8 << 10
    private static let plainCodes: Set<String> = [
        "BATCH_ITEM_FAILURES", "CONNECTION_FAILURE", "CROSS_ACCOUNT_INGESTION_FAILED", "FAILED_TO_ASSUME_ROLE",
        "FILTER_TOO_COMPLEX", "INVALID_BATCH_RESPONSE", "LOOP_DETECTED",
    ]

    /// Creates a failure. A message of more than 8 KB is truncated.
    ///
    /// The message counts as quoting, unless the failure is this side's own, or its code never comes with a quote.
    public init(
        code: String,
        message: String,
        isRetryable: Bool,
        isOwn: Bool = false,
        retryAfter: Duration? = nil,
        retryWithin: Duration? = nil,
        body: [UInt8]? = nil
    ) {
        self.code = CombiningMarks.limited(code)
        let isPlain: Bool = isOwn || Self.plainCodes.contains(self.code) || code.utf8.starts(with: "KMS".utf8)
        let text: QuotingText = isPlain ? QuotingText(plain: message) : QuotingText(message, code: self.code)
        self.message = text.truncated(toBytes: Self.maximumMessageBytes)
        self.isRetryable = isRetryable
        self.isOwn = isOwn
        self.retryAfter = retryAfter
        self.retryWithin = retryWithin
        self.body = body
    }
}

extension DeliveryFailure {
    /// Creates a failure whose message is already known to be plain or quoting.
    package init(code: String, text: QuotingText, isRetryable: Bool) {
        self.code = CombiningMarks.limited(code)
        message = text.truncated(toBytes: Self.maximumMessageBytes).named(self.code)
        self.isRetryable = isRetryable
        isOwn = false
    }

    /// The target has not taken the ``DeliveryAttempt/predecessor``, so the event waits for it.
    package static let outOfOrder: DeliveryFailure = DeliveryFailure(
        code: "THROTTLING",
        message: "The event waits for an earlier one of its key.",
        isRetryable: true,
        isOwn: true
    )
}

/// What became of an attempt.
public enum DeliveryOutcome: Sendable, Equatable {
    /// The target has the event, and the write that gave it removed the delivery from the store.
    case settled
    /// The target has the event; the store still holds the delivery.
    case delivered
    /// There is nothing where the target leads, and what is for it is let go (spec: patterns §6.4); the store still holds the
    /// delivery.
    case discarded
    /// The target does not have the event.
    indirect case failed(DeliveryFailure)
}

/// What became of one attempt of a batch.
public struct DeliveryResult: Sendable, Equatable {
    /// The attempt's place in the batch.
    public var index: Int
    /// What became of it.
    public var outcome: DeliveryOutcome

    /// Creates a result.
    public init(_ index: Int, _ outcome: DeliveryOutcome) {
        self.index = index
        self.outcome = outcome
    }
}

extension [DeliveryResult] {
    /// The same outcome for each attempt of a batch of `count`.
    public static func all(_ count: Int, _ outcome: DeliveryOutcome) -> [DeliveryResult] {
        (0..<count).map { DeliveryResult($0, outcome) }
    }
}
