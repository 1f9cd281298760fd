import Authorization
import Delivery
import EventModel
import PeerProtocol
import Queues
import RetryControl
import SansIO
import StorePorts

/// A bus of this cell.
///
/// The write that settles a delivery also appends what the rules of the bus match, so a crash neither loses nor doubles an
/// event. A delivery of the retry queue leaves that queue after the write. A crash in between repeats the delivery, so the
/// duplicate window remembers its id, as it does for deliveries of remote cells.
package final class LocalBusTarget: TargetKind {
    package static let name = "event buses (events)"
    package static let action: String = IntakePath.action

    package let target: RuleTarget
    private let intake: BusIntake
    private var context: RouterContext { intake.context }
    private let destination: BusAddress?
    private var arn: String { target.revision.target.arn }

    package let takesChains: Bool = true
    /// The queues that got the latest events through the bus, and whose consumers waited for the node then.
    private(set) var laggingQueues: LaggingQueues?

    package init(_ target: RuleTarget, host: any TargetHost, backend intake: BusIntake) {
        self.target = target
        self.intake = intake
        destination = BusAddress(arn: target.revision.target.arn)
    }

    package static func covers(_ arn: ARN, backend: BusIntake) -> Bool { isBus(arn) }

    /// Whether an ARN begins like that of a bus.
    package static func isBus(_ arn: ARN) -> Bool {
        arn.service == "events" && arn.resource.utf8.starts(with: "event-bus/".utf8)
    }

    package static func scheduledInput(for arn: ARN) -> InputFormat { .jsonObject }

    package static func check(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn.description
        guard let destination = BusAddress(arn: arn) else { throw .malformed(arn) }
        guard destination != request.bus || !request.isOfRule else {
            throw .invalid("Parameter \(arn) is not valid. Reason: A rule's own event bus cannot be its target.")
        }
        try request.checkBusFields()
    }

    package static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        guard BusAddress(arn: request.arn.description) != nil else { throw .malformedARN }
        try request.checkScheduledEvent()
    }

    /// Events that were accepted before either account came to this cell waited for a remote cell, and keep that retention.
    package func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        let state: CatalogState = context.catalog.state
        guard context.settings.peers != nil, let destination, destination.account != target.account,
            acceptedAt < max(state.arrival(of: destination.account), state.arrival(of: target.account))
        else { return target.retryPolicy }
        let retention = context.retention(for: destination.account, from: target.account)
        return RetryPolicy(unlimitedRetriesWithin: max(retention, target.retryPolicy.maximumEventAge))
    }

    private func path(to destination: BusAddress) -> IntakePath {
        let path = IntakePath(
            from: target.sourceBus,
            to: destination,
            by: target.sender,
            canWait: destination.account != target.account,
            deliverer: RouterContext.ownSender
        )
        path.forwarder = target.isPiped ? nil : target.account
        path.isOrdered = target.order != nil
        return path
    }

    package func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        guard let destination else { return report(.all(attempts.count, .failed(.unknownAccount(arn)))) }
        let path = path(to: destination)
        var batch = IntakeBatch(now: context.clock.now, capacity: attempts.count)
        var results: [DeliveryResult] = []
        var taken: [Int] = []
        taken.reserveCapacity(attempts.count)
        var refused: Set<UInt64> = []
        for (index, attempt) in attempts.enumerated() {
            if let predecessor = attempt.predecessor, refused.contains(predecessor) {
                refused.insert(attempt.ref.event)
                results.append(DeliveryResult(index, .failed(.outOfOrder)))
                continue
            }
            if !attempt.formerIDs.isEmpty, context.hasTaken(attempt, of: target.account, on: path.bus) {
                results.append(DeliveryResult(index, .delivered))
                continue
            }
            guard let head = StoredEvent.Head(of: attempt.event) else {
                context.notice(.unreadableEvent(sequence: attempt.ref.event))
                results.append(DeliveryResult(index, .failed(.unreadable)))
                continue
            }
            var (content, hops) = (attempt.event[head.end...], head.hops)
            if target.putsEvents {
                switch target.event(for: attempt, head, to: destination, in: context) {
                case .success(let bytes): (content, hops) = (bytes[...], [])
                case .failure(let failure):
                    results.append(DeliveryResult(index, .failed(failure)))
                    continue
                }
            }
            var event = path.event(
                content,
                hops: hops,
                traceHeader: context.traceHeader(head, for: attempt),
                delivery: DeliveryID(event: attempt.ref.event, target: attempt.ref.target)
            )
            // Between accounts, the policies are always asked.
            if path.origin != nil, destination.account != target.account {
                event.kind = intake.kinds.kind(ofEvent: attempt.ref.event, attempt.event, from: head.end)
            }
            event.mayRepeat = attempt.mayRepeat
            event.isRemembered = attempt.source != .intake && attempt.source != .log && !target.isPiped
            switch intake.take(event, by: path, into: &batch) {
            case .taken: taken.append(index)
            case .unmatched, .duplicate: results.append(DeliveryResult(index, .delivered))
            case .refused(let refusal):
                let outcome = outcome(of: refusal, attempt)
                if path.isOrdered, case .failed(let failure) = outcome, failure.isRetryable {
                    refused.insert(attempt.ref.event)
                }
                results.append(DeliveryResult(index, outcome))
            }
        }
        if !taken.isEmpty { append(batch, taken, attempts, report: report) }
        if !results.isEmpty { report(results) }
    }

    private func append(
        _ batch: IntakeBatch,
        _ taken: [Int],
        _ attempts: [DeliveryAttempt],
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        laggingQueues = intake.laggingQueues(of: batch)
        let settling: [DeliveryRef] = (taken.count == attempts.count ? attempts : taken.map { attempts[$0] }).settling
        intake.append(batch, settling: settling) { [self] result in
            switch result {
            case .success:
                report(taken.map { DeliveryResult($0, attempts[$0].source == .intake ? .settled : .delivered) })
            case .failure(let error) where error.code == .tooLarge && taken.count > 1:
                // A batch that is too large for one write is split in two.
                let middle = taken.count / 2
                if target.order != nil { report(taken[middle...].map { DeliveryResult($0, .failed(.outOfOrder)) }) }
                for half in target.order == nil ? [taken[..<middle], taken[middle...]] : [taken[..<middle]] {
                    attempt(half.map { attempts[$0] }) { results in
                        report(results.map { DeliveryResult(half[half.startIndex + $0.index], $0.outcome) })
                    }
                }
            case .failure(let error):
                let outcome = DeliveryOutcome.failed(DeliveryFailure(error))
                report(taken.map { DeliveryResult($0, outcome) })
            }
        }
    }

    /// The key of another account is left to the intake, which asks the bus's policy first.
    package var destinationKey: NeededKey? {
        guard let destination, destination.account == target.account,
            let needed = context.keys.needed(by: destination.keyed, on: destination)
        else { return nil }
        return context.catalog.state.bus(destination) == nil ? nil : needed
    }

    private func outcome(of refusal: IntakeRefusal, _ attempt: DeliveryAttempt) -> DeliveryOutcome {
        let peers = context.settings.peers
        switch refusal {
        case .unknownBus: return target.outcome(ofMissingBus: arn, event: "\(attempt.ref.event)", in: context)
        case .notHosted: return .failed(.unknownAccount(arn))
        case .loop(let failure), .denied(let failure): return .failed(failure)
        case .key(let fault): return .failed(DeliveryFailure(fault).waitingForKey())
        case .tooComplex: return .failed(.permanent("INVALID_PARAMETER", IntakeRefusal.complexityReason))
        case .unreadable:
            context.notice(.unreadableEvent(sequence: attempt.ref.event))
            return .failed(.unreadable)
        case .pending:
            return .failed(
                DeliveryFailure(
                    code: "CROSS_ACCOUNT_INGESTION_FAILED",
                    message: IntakeRefusal.pendingText(arn),
                    isRetryable: true,
                    isOwn: true,
                    retryAfter: peers?.retryAfterPending
                )
            )
        case .queueFull(let full): return .failed(.throttled("The queue for \(full) is full.", peers?.retryAfterFull))
        case .overQuota(let excess): return .failed(DeliveryFailure(excess))
        case .later(let delay, _): return .failed(.throttled("There is no capacity for the event now.", delay))
        case .underWay: return .failed(.throttled("The event is being taken in already.", nil))
        }
    }

    package func foresee(_ event: ForeseenEvent) -> TargetForecast {
        guard let destination else { return .failed(.unknownAccount(arn)) }
        let path = path(to: destination)
        let arriving = ArrivingEvent(bytes: event.envelope, start: 0, hops: event.hops)
        let admission = intake.rules.admit(arriving, by: path)
        let lines = { [context] in
            let kind = EnvelopeRewriting.kind(event.envelope)
            let request = path.request(sources: [kind.source], detailTypes: [kind.detailType], context.resources)
            return context.decider.explain(request, work: path.work).lines
        }
        switch admission {
        case .success:
            return .forwarded(to: destination, reasons: lines())
        case .failure(.denied(let failure)):
            return .failed(failure, because: failure.code == "NO_PERMISSIONS" ? lines() : [])
        case .failure(.loop(let failure)): return .failed(failure)
        case .failure(.key(let fault)):
            return fault.isFinal ? .failed(DeliveryFailure(fault)) : .waiting([fault.detail])
        case .failure(.pending):
            return .waiting([IntakeRefusal.pendingText(arn)])
        case .failure(.later): return .waiting(["Account \(destination.account) is moving."])
        case .failure(.unknownBus):
            return target.discardsForMissingBus(in: context) ? .dropped("there is no such bus") : .failed(.missing(arn))
        case .failure: return .failed(.unknownAccount(arn))
        }
    }
}

extension DeliveryFailure {
    fileprivate static func unknownAccount(_ bus: String) -> DeliveryFailure {
        let account = ARN(bus)?.account ?? ""
        let text = "Account \(account) is not hosted by this cell."
        return .permanent("NO_RESOURCE", text)
    }

    fileprivate static func throttled(_ text: String, _ delay: Duration?) -> DeliveryFailure {
        DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true, isOwn: true, retryAfter: delay)
    }
}
