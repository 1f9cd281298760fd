import Delivery
import EventModel
import Polling
import Queues
import Router
import SansIO
import StorePorts

extension HealthMonitor: DeliveryObserver {
    package func noteSuccess(of revision: TargetRevision) {
        // A queue takes messages also without consumers.
        guard let entry = self[TargetName(revision)], entry.condition.outage?.lacksConsumer != true else { return }
        // A corrected target works, while its former definition goes on failing with the events that wait for it.
        if let failed = entry.failedRevision, failed != revision.target.key, backlog(of: failed) > 0 { return }
        if let held = entry.hold?.revision, held != revision.target.key, backlog(of: held) > 0 { return }
        // Schedules share their record, so one with another role proves nothing.
        if let role = entry.condition.outage?.role, revision.role != role { return }
        if entry.succeed() { review(entry.name.account, within: HealthPace.soon) }
    }

    package func note(_ results: [DeliveryResult], of attempts: [DeliveryAttempt], to revision: TargetRevision) {
        let isFine: Bool = results.allSatisfy {
            $0.outcome == .settled || $0.outcome == .delivered || $0.outcome == .failed(.pausedRule)
        }
        guard let entry = isFine ? self[TargetName(revision)] : entry(of: revision) else { return }
        var isChange: Bool = false
        for result in results {
            let event: [UInt8] = attempts[result.index].event
            switch result.outcome {
            case .settled, .delivered:
                if entry.condition.outage?.role != nil, Self.schedule(of: event) == entry.condition.schedule {
                    entry.condition.outage?.role = nil
                }
            case .discarded:
                isChange = isChange || entry.condition.discarded == 0
                if noteEvent(event, of: entry) { entry.condition.discard(1, at: now) }
            case .failed(let failure) where failure.isOwn:
                guard entry.hold?.failure == nil || entry.hold?.concernsEvents == false else { continue }
                hold(entry, revision, by: failure, concernsEvents: noteEvent(event, of: entry))
            case .failed(let failure):
                let concernsEvents: Bool = entry.condition.outage?.concernsEvents == true || noteEvent(event, of: entry)
                entry.failedRevision = revision.target.key
                isChange = entry.fail(failure, concernsEvents: concernsEvents, at: now) || isChange
                if entry.name.kind == .subscriber { entry.condition.outage?.hasFailedBatch = true }
                guard entry.name.kind == .schedule else { continue }
                entry.condition.schedule = Self.schedule(of: event)
                entry.condition.outage?.role = revision.role
            }
        }
        if isChange { review(entry.name.account, within: HealthPace.unsettled) }
    }

    package func notePause(of revision: TargetRevision) {
        guard !context.isPaused(revision.bus.account), let entry = entry(of: revision), entry.hold == nil else {
            return
        }
        let takesNotices: Bool = context.catalog.matcher(revision.bus)?.noticeRules.contains(revision.rule) == true
        hold(entry, revision, by: nil, concernsEvents: !takesNotices)
    }

    private func hold(
        _ entry: HealthEntry,
        _ revision: TargetRevision,
        by failure: DeliveryFailure?,
        concernsEvents: Bool
    ) {
        if router.targets.destinationPause(of: revision.target.key) != nil {
            if entry.condition.outage?.isPaused != true { review(entry.name.account, within: HealthPace.unsettled) }
            return
        }
        // The reason of a target that is known to fail is renewed only now and then.
        if let outage = entry.condition.outage, !outage.isOver, outage.concernsEvents || !concernsEvents,
            !outage.failedAt.isOlder(than: HealthPace.refresh, at: now)
        {
            return
        }
        entry.hold = HealthEntry.Hold(
            since: entry.hold?.since ?? now,
            revision: revision.target.key,
            failure: failure,
            concernsEvents: concernsEvents || entry.hold?.concernsEvents == true
        )
        review(entry.name.account, within: HealthPace.unsettled)
    }

    package func note(
        _ outcomes: [DeadLetterOutcome],
        of letters: [DeadLetter],
        to revision: TargetRevision,
        queue: String?
    ) {
        guard outcomes.contains(where: { $0.isFinal }), let entry = entry(of: revision) else { return }
        let former: TargetCondition = entry.condition
        for (letter, outcome) in zip(letters, outcomes) where outcome.isFinal {
            let isEvent: Bool = noteEvent(letter.attempt.event, of: entry)
            // Deliveries can expire, or give way, without an attempt.
            if entry.condition.outage?.isOnlyPause != false, !letter.isOverflow {
                entry.fail(letter.failure, concernsEvents: isEvent, at: now)
            }
            switch outcome {
            case .kept: add(letterOf: entry, to: router.targets.ruleTarget(revision.target.key)?.keptQueue)
            case .settled:
                let counted: QueueKey? = queue.flatMap { countedQueue($0, of: entry.name.account) }
                add(letterOf: entry, to: counted)
                if isEvent { entry.condition.uncountedQueue = counted == nil ? queue : nil }
            default:
                if isEvent { entry.condition.discard(1, at: now) }
                continue
            }
            if isEvent { entry.condition.keptAt = now }
        }
        let isChange: Bool = former.state != entry.condition.state
        review(entry.name.account, within: isChange ? HealthPace.soon : HealthPace.unsettled)
    }

    package func noteChange(ofLettersIn queue: QueueKey, lost: UInt64) {
        guard state.accounts.contains(queue.account) else { return }
        let census: LetterCensus = census(of: queue)
        census.hasChanged = true
        census.lost &+= lost
        census.count?.lost &+= lost
        census.minimumRest = HealthPace.soon
        review(queue.account, within: HealthPace.soon)
    }

    package func noteExpiry(of count: UInt64, in queue: QueueKey, areKept: Bool) {
        expiries.note(count, in: queue, areKept: areKept)
        // Only a dead-letter queue has letters to count.
        guard accounts[queue.account]?.censuses[queue] != nil else { return }
        noteChange(ofLettersIn: queue, lost: areKept ? 0 : count)
        if areKept { noteChange(ofLettersIn: queue.keptQueue, lost: 0) }
    }

    package func noteRenaming(ofLettersIn queue: QueueKey) {
        accounts[queue.account]?.censuses[queue]?.isStale = true
        review(queue.account, within: HealthPace.soon)
    }

    package func noteTrouble(ofSubscriber revision: TargetRevision, lost: UInt64) {
        let name: TargetName = TargetName(revision)
        // The review of the record asks for the rest.
        guard let entry = entry(name, target: revision.target.arn),
            lost > 0 || entry.condition.brokenFields != brokenFields(of: entry)
                || entry.condition.unattendedQueue == nil && standing(of: entry)?.queue?.isUnattended == true
        else { return }
        entry.condition.discard(lost, at: now)
        review(name.account, within: HealthPace.soon)
    }

    package func sample(_ event: ArrivingEvent, on bus: BusAddress, at time: Timestamp) {
        contracts.note(event, on: bus, at: time)
    }

    package func noteContract(of subscriber: SubscriberARN, on bus: RetainedBusARN) {
        noteHold(of: subscriber, on: bus)
        let (arn, owner): (String, AccountID) = (subscriber.description, bus.account)
        let name: TargetName = TargetName(kind: .reader, rule: arn, id: "", account: owner, region: bus.region)
        let fields: [BrokenField] = context.subscribers.brokenFields(arn, owner)
        // The owner's own subscribers have their records already.
        guard subscriber.account != owner, fields != self[name]?.condition.brokenFields ?? [] else { return }
        entry(name, target: bus.description)?.condition.brokenFields = fields
        review(owner, within: HealthPace.soon)
    }

    func standing(of entry: HealthEntry) -> SubscriberStanding? {
        entry.name.kind == .subscriber ? context.subscribers.standing(entry.name.rule) : nil
    }

    package func lastFailure(of revision: TargetRevision) -> DeliveryFailure? {
        self[TargetName(revision)]?.condition.outage.flatMap { $0.lacksConsumer ? nil : $0.failure }
    }

    func backlog(of revision: UInt64) -> UInt64 { router.targets.delivery.backlog(of: revision).count }

    private func entry(of revision: TargetRevision) -> HealthEntry? {
        let entry: HealthEntry? = entry(TargetName(revision), target: revision.target.arn)
        entry?.revisions.insert(revision.target.key)
        return entry
    }

    private static func schedule(of stored: [UInt8]) -> String? {
        StoredEvent.Head(of: stored).flatMap { StoredOccurrence($0) }?.schedule
    }

    /// Keeps the metadata of a stored event as the sample. Returns false for a notice.
    private func noteEvent(_ stored: [UInt8], of entry: HealthEntry) -> Bool {
        guard entry.name.kind == .rule, let head = StoredEvent.Head(of: stored),
            let sample = EventHeading(stored, from: head.end)
        else { return true }
        guard !sample.isNotice else { return false }
        entry.condition.sample = sample
        return true
    }
}

extension HealthMonitor: PollerObserver {
    package func note(_ failure: DeliveryFailure, of poller: PollerDefinition) {
        fail(poller, failure)?.condition.outage?.hasFailedBatch = true
    }

    package func note(obstacle: DeliveryFailure?, of poller: PollerDefinition) {
        if let obstacle {
            fail(poller, obstacle)
        } else if self[TargetName(poller)]?.condition.outage?.hasFailedBatch == false {
            noteSuccess(of: poller)
        }
    }

    @discardableResult private func fail(_ poller: PollerDefinition, _ failure: DeliveryFailure) -> HealthEntry? {
        guard let entry = entry(TargetName(poller), target: poller.target) else { return nil }
        if entry.fail(failure, concernsEvents: true, at: now) { review(poller.account, within: HealthPace.unsettled) }
        return entry
    }

    package func noteSuccess(of poller: PollerDefinition) {
        guard accounts[poller.account] != nil, self[TargetName(poller)]?.succeed() == true else { return }
        review(poller.account, within: HealthPace.soon)
    }

    package func noteRemoval(of poller: PollerDefinition) { self[TargetName(poller)]?.endOutage(hasRecovered: false) }

    package func lastFailure(of poller: PollerDefinition) -> DeliveryFailure? {
        guard accounts[poller.account] != nil, let entry = self[TargetName(poller)], entry.isFailing else { return nil }
        return entry.condition.outage?.failure
    }
}

extension TargetRevision {
    fileprivate var role: String? { target.definition["RoleArn"]?.string }
}

extension TargetName {
    fileprivate init(_ poller: PollerDefinition) {
        let kind: Kind = poller.kind == .pipe ? .pipe : .mapping
        self.init(kind: kind, rule: poller.arn, id: "", account: poller.account, region: poller.region)
    }
}

extension EventHeading {
    var isNotice: Bool { source.utf8.elementsEqual(NoticeSource.name.utf8) }
}
