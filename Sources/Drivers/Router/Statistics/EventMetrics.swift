import Delivery
import EventModel
import Metrics
import Queues
import SansIO

/// Counts for CloudWatch what happens to the events of each rule, bus and account (spec: patterns §9).
final class EventMetrics {
    private let catalog: Catalog
    private let queues: QueueDriver
    private let clock: SteadyClock
    private var tallies: Tallies { queues.tallies }
    /// The bus and the caller that were counted last. Most events have the same ones as those before.
    private var lastBus: (address: BusAddress, tally: Tally)?
    private var lastCaller: (account: AccountID, region: String, tally: Tally)?

    init(catalog: Catalog, queues: QueueDriver, clock: SteadyClock) {
        self.catalog = catalog
        self.queues = queues
        self.clock = clock
    }

    /// Takes the tallies out, so that new ones begin.
    func take() -> TakenTallies {
        (lastBus, lastCaller) = (nil, nil)
        return tallies.take()
    }

    /// Counts so many events that entered a bus with one outcome.
    func enter(_ outcome: BusMatcher.Outcome, times: Int, on bus: BusAddress) {
        let tally = tally(of: bus)
        tally.count(.receivedEvents, times: times)
        guard outcome.matchedRules > 0 else { return }
        for mark in outcome.marks {
            note(matchesIn: tallies.tally(of: mark) { Self.subject(of: mark.rule, on: bus) }, times: times)
        }
        if let target = outcome.scheduled, let revision = catalog.state.revision(target) {
            note(matchesIn: self.tally(of: target, revision), times: times)
        }
        tally.count(.matchedEvents, times: times)
        tally.count(.invocationsCreated, times: outcome.targets.count * times)
    }

    private func note(matchesIn tally: Tally, times: Int) {
        tally.count(.triggeredRules, times: times)
        tally.count(.matchedEvents, times: times)
    }

    /// Counts what became of deliveries.
    func record(_ fact: DeliveryFact, of target: UInt64, _ revision: TargetRevision) {
        let tally = tally(of: target, revision)
        if tally.subject.kind == .subscriber {
            return tally.countForSubscriber(fact, hasQueue: revision.target.definition["DeadLetterConfig"] != nil)
        }
        let isScheduled = tally.subject.kind == .scheduleGroup
        switch fact {
        case .delivered(let count, _), .discarded(let count):
            // For schedules, CloudWatch has no such metric.
            if !isScheduled { tally.count(.invocations, times: count) }
        case .heldBack(_, let count): tally.count(isScheduled ? .scheduleThrottles : .throttledRules, times: count)
        case .deadLettered(let count):
            if isScheduled { return tally.count(.scheduleSentToDLQ, times: count) }
            noteFailure(of: count, in: tally)
            tally.count(.invocationsSentToDLQ, times: count)
        case .dropped, .expired, .kept:
            var lost = 1
            if case .expired(let count) = fact { lost = Int(clamping: count) }
            if case .kept(let count, _, _, _) = fact { lost = count }
            let hadQueue = revision.target.definition["DeadLetterConfig"]?.object?["Arn"] != nil
            if isScheduled {
                tally.count(.scheduleDropped, times: lost)
                if hadQueue { tally.count(.scheduleFailedToBeSentToDLQ, times: lost) }
            } else {
                noteFailure(of: lost, in: tally)
                if hadQueue { tally.count(.invocationsFailedToBeSentToDLQ, times: lost) }
            }
        case .attemptFailed, .overflowed, .storeFailed, .drained: break
        }
    }

    private func noteFailure(of count: Int, in tally: Tally) {
        tally.count(.invocations, times: count)
        tally.count(.failedInvocations, times: count)
    }

    /// Counts the attempts of a batch and their results; returns what must receive the results.
    func watch(
        _ attempts: [DeliveryAttempt],
        of key: UInt64,
        _ target: RuleTarget,
        _ report: @escaping ([DeliveryResult]) -> Void
    ) -> ([DeliveryResult]) -> Void {
        // The attempts themselves have the events, whose memory must become free as soon as each is delivered.
        let starts = attempts.map {
            AttemptStart(acceptedAt: $0.acceptedAt, isRetry: $0.attempts > 0, bytes: Int32(clamping: $0.event.count))
        }
        let begun = clock.now
        let report: ([DeliveryResult]) -> Void = watch(attempts, ifWebhook: target, report)
        return { [self] results in
            count(results, of: starts, begun: begun, in: tally(of: key, target.revision))
            report(results)
        }
    }

    /// Counts the attempts of a batch for their webhook, whoever makes them; returns what must receive the results.
    func watch(
        _ attempts: [DeliveryAttempt],
        ifWebhook target: RuleTarget,
        _ report: @escaping ([DeliveryResult]) -> Void
    ) -> ([DeliveryResult]) -> Void {
        guard let webhook = target.webhook else { return report }
        let starts: [Timestamp] = attempts.map { $0.acceptedAt }
        return { [self] results in
            let tally: Tally = tallies.tally(webhook)
            for result in results {
                if case .failed(let failure) = result.outcome {
                    if failure.isOwn { continue }
                    tally.count(.webhookFailures)
                } else {
                    tally.add(.webhookLatency, Self.time(from: starts[result.index], to: clock.now))
                }
                tally.count(.webhookAttempts)
            }
            report(results)
        }
    }

    private struct AttemptStart {
        var acceptedAt: Timestamp
        var isRetry: Bool
        var bytes: Int32
    }

    private func count(_ results: [DeliveryResult], of starts: [AttemptStart], begun: Timestamp, in tally: Tally) {
        if tally.subject.kind == .subscriber {
            return tally.countForSubscriber(results) { (starts[$0].isRetry, Int(starts[$0].bytes)) }
        }
        let isScheduled = tally.subject.kind == .scheduleGroup
        let now = clock.now
        var (tried, succeeded, retried) = (0, 0, 0)
        for result in results {
            let start = starts[result.index]
            if case .failed(let failure) = result.outcome {
                if failure.isOwn { continue }
                if isScheduled {
                    tally.count(failure.code == "THROTTLING" ? .scheduleErrorsThrottled : .scheduleErrors)
                } else if failure.code == "LOOP_DETECTED" {
                    tally.count(.deadLetterInvocations)
                }
            } else {
                succeeded += 1
                if !isScheduled { tally.add(.successLatency, Self.time(from: start.acceptedAt, to: now)) }
            }
            tried += 1
            if start.isRetry {
                retried += 1
            } else if !isScheduled {
                tally.add(.startLatency, Self.time(from: start.acceptedAt, to: begun))
                tally.add(.completeLatency, Self.time(from: start.acceptedAt, to: now))
            }
        }
        if isScheduled { return tally.count(.scheduleAttempts, times: tried) }
        tally.count(.invocationAttempts, times: tried)
        tally.count(.successfulInvocationAttempts, times: succeeded)
        tally.count(.retryInvocationAttempts, times: retried)
    }

    /// Counts a call of PutEvents with so many entries, which have so many bytes together.
    func putEvents(
        _ entries: Int,
        bytes: Int,
        by putter: EventPutter,
        _ result: Result<[PutEventsResult], PutEventsFailure>
    ) {
        let tally = tally(ofCallerIn: putter.account, putter.region)
        tally.count(.putEventsCalls)
        switch result {
        case .success(let results):
            tally.count(.putEventsSuccesses)
            tally.count(.putEventsEntries, times: entries)
            tally.count(.putEventsFailedEntries, times: results.count(where: \.isRefused))
            tally.add(.putEventsLatency, Self.time(from: putter.now, to: clock.wall))
            tally.add(.putEventsSize, bytes)
        case .failure(let failure):
            tally.count(.putEventsFailures)
            switch failure {
            case .throttled, .overQuota, .draining: tally.count(.putEventsThrottled)
            default: break
            }
        }
    }

    func putPartnerEvents(
        _ outcome: PartnerCallOutcome,
        by account: AccountID,
        in region: String,
        since start: Timestamp
    ) {
        let tally = tally(ofCallerIn: account, region)
        tally.count(.partnerCalls)
        switch outcome {
        case .accepted(let entries, let failed):
            tally.count(.partnerSuccesses)
            tally.count(.partnerEntries, times: entries)
            tally.count(.partnerFailedEntries, times: failed)
            tally.add(.partnerLatency, Self.time(from: start, to: clock.wall))
        case .refused(let isThrottled):
            tally.count(.partnerFailures)
            if isThrottled { tally.count(.partnerThrottled) }
        }
    }

    private static func time(from start: Timestamp, to end: Timestamp) -> Int {
        Int(end.milliseconds - start.milliseconds)
    }

    private func tally(of target: UInt64, _ revision: TargetRevision) -> Tally {
        tallies.tally(.target(target)) {
            if let subscriber = revision.subscriber, let bus = revision.subscribedBus {
                return MetricSubject(subscriber, on: bus)
            }
            guard let group = revision.scheduleGroup else { return Self.subject(of: revision.rule, on: revision.bus) }
            return MetricSubject(
                .scheduleGroup,
                account: revision.bus.account,
                region: revision.bus.region,
                name: group
            )
        }
    }

    private func tally(of bus: BusAddress) -> Tally {
        if let lastBus, lastBus.address == bus { return lastBus.tally }
        let subject = MetricSubject(.bus, account: bus.account, region: bus.region, name: bus.name)
        let tally = tallies.tally(subject)
        lastBus = (bus, tally)
        return tally
    }

    private func tally(ofCallerIn account: AccountID, _ region: String) -> Tally {
        if let lastCaller, lastCaller.account == account, lastCaller.region == region { return lastCaller.tally }
        let tally = tallies.tally(MetricSubject(.events, account: account, region: region))
        lastCaller = (account, region, tally)
        return tally
    }

    private static func subject(of rule: String, on bus: BusAddress) -> MetricSubject {
        MetricSubject(.rule, account: bus.account, region: bus.region, name: rule, bus: bus.name)
    }
}

/// How a call of PutPartnerEvents ended.
package enum PartnerCallOutcome {
    case accepted(entries: Int, failed: Int)
    case refused(isThrottled: Bool)
}
