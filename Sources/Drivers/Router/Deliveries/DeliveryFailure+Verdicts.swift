import Cluster
import Delivery
import PeerProtocol

extension PeerVerdict {
    /// The reason of `throttled` when the bus works, but a target of the event is full. The sender may belong to another
    /// account, so the target is not named.
    package static let fullTargetReason: String = "A target of the receiving bus has a full backlog."

    /// The reason of `throttled` while the gate of an edge is closed.
    package static let catchingUpReason: String = "The receiving edge is catching up with its template."

    static func fullDisk(retryAfter delay: Duration) -> PeerVerdict {
        .throttled(retryAfter: delay, reason: "The store of the receiving cell is full.")
    }
}

extension DeliveryFailure {
    static func missing(_ arn: String) -> DeliveryFailure { .permanent("NO_RESOURCE", "\(arn) does not exist.") }

    /// Events for other targets of the bus go on. The ``ResendBudget`` keeps most retries off the link, so they can be frequent.
    static func fullTarget(retryAfter delay: Duration) -> DeliveryFailure {
        var failure = DeliveryFailure(
            code: "THROTTLING",
            message: PeerVerdict.fullTargetReason,
            isRetryable: true,
            retryAfter: delay,
            retryWithin: .seconds(120)
        )
        failure.isOfEvent = true
        return failure
    }

    /// A forward that got no verdict. All of these failures may be temporary.
    init(_ failure: ForwardFailure) {
        let code =
            switch failure.code {
            case .timedOut: "TIMEOUT"
            case .overloaded: "THROTTLING"
            case .unreachable, .offline: "CONNECTION_FAILURE"
            case .noRoute, .misunderstood, .untrusted, .refused: "CROSS_ACCOUNT_INGESTION_FAILED"
            }
        self.init(
            code: code,
            message: failure.message,
            isRetryable: true,
            isOwn: failure.isOwn,
            retryWithin: failure.retryWithin
        )
        if failure == .guardrailsChanged { isOfLink = true }
    }

    /// The failure for a remote cell's verdict; nil for a verdict that ends the delivery.
    init?(_ verdict: PeerVerdict, bus: String) {
        let retried = "CROSS_ACCOUNT_INGESTION_FAILED"
        switch verdict {
        case .accepted, .duplicate: return nil
        case .unknownBus: self = .missing(bus)
        case .loop(let reason): self.init(code: "LOOP_DETECTED", message: reason, isRetryable: false)
        case .denied(let reason): self = .refusal(reason)
        case .malformed(let reason), .tooLarge(let reason):
            self.init(code: "INVALID_PARAMETER", message: reason, isRetryable: false)
        case .throttled(let delay, PeerVerdict.fullTargetReason): self = .fullTarget(retryAfter: delay)
        case .throttled(let delay, let reason)
        where reason == PeerVerdict.catchingUpReason || SuspensionNotice.matches(reason):
            self.init(code: "THROTTLING", message: reason, isRetryable: true, retryWithin: delay)
            self = quotingNothing
            isOfLink = true
        case .throttled(let delay, let reason):
            let text = reason.isEmpty ? "The receiving cell has too much to do." : reason
            self.init(code: "THROTTLING", message: text, isRetryable: true, retryAfter: delay)
            self = waitingForKey()
            // Earlier releases give no reason for a full target, and ask for 5 s.
            isOfEvent = reason.isEmpty && delay == .seconds(5)
        case .busPending(let delay):
            // A moved account arrives before its buses. If the bus never follows, the remote cell answers `unknownBus` later.
            self.init(
                code: retried,
                message: IntakeRefusal.pendingText(bus),
                isRetryable: true,
                retryAfter: delay,
                // Whoever sets up the bus then expects the events soon.
                retryWithin: .seconds(60)
            )
        case .notHosted:
            let text = "The cell that was asked does not host the account of \(bus)."
            self.init(code: retried, message: text, isRetryable: true)
        case .notCovered(let reason), .failed(let reason), .target(_, let reason):
            // Only the operator can replace a certificate that does not cover the account. The tenant's event waits until then.
            self.init(code: retried, message: reason, isRetryable: true)
        }
    }

    /// The failure of a delivery to a queue or a function of another cell; nil if it has succeeded. Only what could also fail
    /// within one cell uses up a retry.
    package init?(_ result: Result<PeerVerdict, ForwardFailure>, fromTarget arn: String) {
        switch result {
        case .success(.accepted), .success(.duplicate): return nil
        case .success(.target(let verdict, let reason)):
            self.init(verdict, reason)
            if verdict != .functionFailed, verdict != .functionTimedOut { self = quotingNothing }
            return
        case .success(let verdict):
            self = DeliveryFailure(verdict, bus: arn) ?? .missing(arn)
        case .failure(let failure): self.init(failure)
        }
        self = quotingNothing
        isOfLink = isRetryable
    }

    private init(_ verdict: TargetVerdict, _ reason: String) {
        switch verdict {
        case .noResource: self = .permanent("NO_RESOURCE", reason)
        case .overQuota:
            self.init(code: "RESOURCE_LIMIT_EXCEEDED", message: reason, isRetryable: true, retryWithin: .seconds(60))
        case .noWorker:
            // Nothing tells this cell when a worker starts.
            self.init(code: "CONNECTION_FAILURE", message: reason, isRetryable: true, retryWithin: .seconds(5))
            isOfLink = true
        case .functionFailed, .functionTimedOut:
            self.init(
                code: verdict == .functionFailed ? "ERROR_FROM_TARGET" : "TIMEOUT",
                message: reason,
                isRetryable: true
            )
            isOfEvent = true
        case .running, .resend:
            self.init(code: "TIMEOUT", message: "The other cell did not report an outcome in time.", isRetryable: true)
            mayBeOfEvent = true
        }
    }
}
