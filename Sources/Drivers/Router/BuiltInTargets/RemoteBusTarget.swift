import Cluster
import Delivery
import EventModel
import PeerProtocol
import RetryControl
import SansIO
import StorePorts

/// A bus of a remote cell (spec: patterns §6).
///
/// Each delivery stays in the store until the remote cell has answered with a verdict.
final class RemoteBusTarget: TargetKind {
    static let name = LocalBusTarget.name
    static let action = LocalBusTarget.action
    static let isLocal = false

    let target: RuleTarget
    let isPipelined: Bool = true
    private let intake: BusIntake
    private var context: RouterContext { intake.context }
    private let destination: BusAddress?
    private let arn: String
    private var resends: ResendBudget = ResendBudget()
    let takesChains: Bool = true
    private var pace: ReceiverPace = ReceiverPace()
    /// The receiver's latest reason for that pace.
    private var paceReason: String = ""

    init(_ target: RuleTarget, host: any TargetHost, backend intake: BusIntake) {
        self.target = target
        self.intake = intake
        destination = BusAddress(arn: target.revision.target.arn)
        arn = destination?.arn ?? target.revision.target.arn
    }

    static func covers(_ arn: ARN, backend: BusIntake) -> Bool {
        guard LocalBusTarget.isBus(arn), let account = AccountID(arn.account) else { return false }
        return backend.context.isRemote(account)
    }

    static func scheduledInput(for arn: ARN) -> InputFormat { .jsonObject }

    static func check(_ request: TargetRequest) throws(TargetFault) { try LocalBusTarget.check(request) }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        try LocalBusTarget.checkScheduled(request)
    }

    /// Events wait as long as the retention says, whatever the number of attempts.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        // Schedules have a retry policy of their own, and subscribers can have one.
        guard !target.isScheduled, target.subscriber == nil || !target.revision.hasRetryPolicy,
            context.settings.peers != nil
        else { return target.retryPolicy }
        return RetryPolicy(unlimitedRetriesWithin: context.retention(for: destination?.account, from: target.account))
    }

    var limits: BacklogLimits? { context.backlogs?.limits }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        guard let forwarder = context.forwarder, let destination else {
            let failure = DeliveryFailure(
                code: "CONNECTION_FAILURE",
                message: "This cell has no connection to other cells.",
                isRetryable: true
            )
            return report(.all(attempts.count, .failed(failure)))
        }
        let (path, epoch) = (path(to: destination), context.epoch(of: target))
        var refused: [DeliveryResult] = []
        var entries: [ForwardEntry] = []
        entries.reserveCapacity(attempts.count)
        // For each entry the index of its attempt; nil as long as the indices are equal, because no attempt was refused.
        var places: [Int]?
        var previous: ForwardEntry?
        for (index, attempt) in attempts.enumerated() {
            switch entry(for: attempt, by: path, after: previous) {
            case .failure(let failure):
                refused.append(DeliveryResult(index, .failed(failure)))
                if places == nil { places = Array(0..<index) }
            case .success(var entry):
                (entry.epoch, entry.predecessor) = (epoch, attempt.predecessor)
                if attempt.mayRepeat { entry.formerIDs = context.formerIDs(of: entry.id, moved: attempt.formerIDs) }
                // One entry stands for all that have the same hops, so that it is not copied for each.
                if previous?.hasSameClaims(as: entry) != true { previous = entry }
                entries.append(entry)
                places?.append(index)
            }
        }
        let answers = TurnResults(entries.count, context.clock, report)
        let resent = Set(attempts.indices.lazy.filter { ResendBudget.applies(to: attempts[$0]) })
        let isBacklog: Bool = attempts.areParked
        forwarder.forward(entries, to: destination.account, isBacklog: isBacklog) {
            [self, entries, places] place, result in
            let index = places?[place] ?? place
            if !resent.isEmpty, resent.contains(index), case .success(let verdict) = result {
                if verdict.isTaken { resends.noteAccepted(entries[place].size) } else { resends.noteRefused() }
            }
            // Most events are taken, and need no look at their entry.
            if case .success(let verdict) = result, verdict.isTaken {
                pace.noteAccepted(entries[place].content.count)
                return answers.add(DeliveryResult(index, .delivered))
            }
            let told: Result<PeerVerdict, ForwardFailure> =
                intake.rules.concealingMissingBus(in: result, on: entries[place])
            answers.add(DeliveryResult(index, outcome(of: told, entries[place])))
        }
        if !refused.isEmpty { report(refused) }
    }

    private var beyondRate: DeliveryFailure {
        DeliveryFailure(code: "THROTTLING", message: paceReason, isRetryable: true, isOwn: true)
    }

    private func path(to destination: BusAddress) -> IntakePath {
        IntakePath(from: target.sourceBus, to: destination, by: target.sender)
    }

    /// The entry for an attempt, if this cell's own rules allow it.
    private func entry(
        for attempt: DeliveryAttempt,
        by path: IntakePath,
        after previous: ForwardEntry?
    ) -> Result<ForwardEntry, DeliveryFailure> {
        if ResendBudget.applies(to: attempt), !resends.take(attempt.event.count, now: context.clock.now) {
            return .failure(.fullTarget(retryAfter: .seconds(5)))
        }
        guard pace.take(attempt.event.count, now: context.clock.now) else { return .failure(beyondRate) }
        guard let head = StoredEvent.Head(of: attempt.event) else {
            context.notice(.unreadableEvent(sequence: attempt.ref.event))
            return .failure(.unreadable)
        }
        let id = DeliveryID(event: attempt.ref.event, target: attempt.ref.target)
        if target.putsEvents { return put(attempt, head, id, by: path) }
        var event = ArrivingEvent(bytes: attempt.event, start: head.end, hops: head.hops)
        if target.subscriber != nil { return subscribed(attempt, event, head, by: path) }
        if target.roleARN != nil { event.kind = intake.kinds.kind(ofEvent: id.event, attempt.event, from: head.end) }
        if let refusal = intake.rules.refusalToLeave(event, by: path) { return .failure(count(refusal, event)) }
        let trace = context.traceHeader(head, for: attempt)
        // Entries of a batch with equal hops differ only in id, trace header and content.
        if let previous, previous.hops.dropLast().elementsEqual(head.hops) {
            let content = attempt.event[head.end...]
            return .success(ForwardEntry(id: id, like: previous, traceHeader: trace, content: content))
        }
        return .success(entry(id, Array(attempt.event[head.end...]), head.hops, trace))
    }

    /// The entry for the event of a subscriber, whose last hop is its retained bus already.
    private func subscribed(
        _ attempt: DeliveryAttempt,
        _ event: ArrivingEvent,
        _ head: StoredEvent.Head,
        by path: IntakePath
    ) -> Result<ForwardEntry, DeliveryFailure> {
        if let refusal = intake.rules.refusalToLeave(event, by: path) { return .failure(count(refusal, event)) }
        return .success(
            ForwardEntry(
                id: DeliveryID(event: attempt.ref.event, target: attempt.ref.target),
                sourceAccount: target.account,
                principal: target.principal,
                session: target.session,
                rule: target.rule,
                bus: arn,
                hops: head.hops,
                traceHeader: context.traceHeader(head, for: attempt),
                envelope: Array(attempt.event[head.end...])
            )
        )
    }

    /// The entry for the event of a schedule or a pipe, which comes as if a caller had put it.
    private func put(
        _ attempt: DeliveryAttempt,
        _ head: StoredEvent.Head,
        _ id: DeliveryID,
        by path: IntakePath
    ) -> Result<ForwardEntry, DeliveryFailure> {
        target.event(for: attempt, head, to: path.destination, in: context).flatMap { envelope in
            let event = ArrivingEvent(bytes: envelope, start: 0)
            if let refusal = intake.rules.refusalToLeave(event, by: path) { return .failure(count(refusal, event)) }
            return .success(directEntry(id, envelope, head.traceHeader))
        }
    }

    private func directEntry(_ id: DeliveryID, _ envelope: [UInt8], _ traceHeader: String) -> ForwardEntry {
        ForwardEntry(
            id: id,
            sourceAccount: target.account,
            principal: target.principal,
            session: target.session,
            bus: arn,
            traceHeader: traceHeader,
            envelope: envelope
        )
    }

    private func entry(_ id: DeliveryID, _ envelope: [UInt8], _ hops: [String], _ traceHeader: String) -> ForwardEntry {
        ForwardEntry(
            id: id,
            sourceAccount: target.account,
            principal: target.principal,
            session: target.roleARN == nil ? target.sender.author?.session ?? "" : target.revision.rule,
            rule: target.rule,
            bus: arn,
            hops: hops + [target.revision.bus.arn],
            traceHeader: traceHeader,
            envelope: envelope
        )
    }

    private func count(_ refusal: IntakeRules.RefusalToLeave, _ event: ArrivingEvent) -> DeliveryFailure {
        switch refusal {
        case .loop(let failure):
            context.statistics.loops += 1
            context.notice(.loop(bus: arn, hops: event.hops + [target.revision.bus.arn]))
            return failure
        case .denied(let failure):
            if !failure.isRetryable { context.books[target.revision.book, default: BusBook()].denied += 1 }
            context.notice(.denied(bus: arn, reason: failure.message.withoutQuotes))
            return failure
        }
    }

    /// What a remote cell's answer means for the delivery (spec: patterns §5.3, §5.4, §6.4).
    private func outcome(of result: Result<PeerVerdict, ForwardFailure>, _ entry: ForwardEntry) -> DeliveryOutcome {
        if result == .success(.target(.resend, "")) {
            return .failed(context.failure(ofResent: entry, isFirst: entry.predecessor == nil, to: target))
        }
        context.recentVerdicts.note(result, of: arn, at: context.clock.now)
        switch result {
        case .failure(let failure): return .failed(DeliveryFailure(failure))
        case .success(.throttled(let delay, let reason)) where ReceiverPace.isExceeded(by: reason):
            pace.noteExceeded(retryAfter: delay, now: context.clock.now)
            paceReason = reason
            return .failed(beyondRate)
        case .success(.unknownBus):
            context.statistics.unknownBus += 1
            return target.outcome(ofMissingBus: arn, event: "\(entry.id)", in: context)
        case .success(.loop):
            context.statistics.loops += 1
            context.notice(.loop(bus: arn, hops: entry.hops))
        case .success(.denied(let reason)): context.notice(.denied(bus: arn, reason: reason))
        case .success: break
        }
        guard case .success(let verdict) = result, let failure = DeliveryFailure(verdict, bus: arn) else {
            return .delivered
        }
        return .failed(failure)
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        guard let destination else { return .failed(.unreadable) }
        let arriving = ArrivingEvent(bytes: event.envelope, start: 0, hops: event.hops)
        switch intake.rules.refusalToLeave(arriving, by: path(to: destination)) {
        case .loop(let failure), .denied(let failure): return .failed(failure)
        case nil: break
        }
        if target.isPiped { return .remote(destination, directEntry(.hypothetical, event.envelope, "")) }
        return .remote(destination, entry(.hypothetical, event.envelope, event.hops, ""))
    }
}
