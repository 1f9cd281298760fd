import Delivery
import EventModel
import Polling
import Router
import SansIO
import ServiceKit

extension HealthMonitor {
    /// Brings the entries of an account up to date, and does what follows from them.
    func review(_ health: AccountHealth) {
        guard isActive(health) else { return }
        health.isReviewing = true
        health.nextDelay = HealthPace.idle
        let owner: WorkOwner = .account(health.account)
        reviewLetters(of: health)
        context.clock.inPieces(Array(state.index.revisions(of: health.account))[...], for: owner) { [self] key in
            guard backlog(of: key) > 0, let revision = state.revision(key) else { return }
            health[TargetName(revision).key]?.revisions.insert(key)
        } then: { [self] in
            context.clock.inPieces(health.entries[...], for: owner) { [self] entry in
                guard isActive(health) else { return }
                update(entry)
                report(entry)
            } then: { [self] in
                announce(to: health) { [self] in endReview(of: health) }
            }
        }
    }

    private func endReview(of health: AccountHealth) {
        health.isReviewing = false
        guard isActive(health) else { return }
        save(health)
        guard !health.entries.isEmpty || !health.censuses.isEmpty else { return forget(health.account) }
        review(health.account, within: health.nextDelay)
    }

    private func update(_ entry: HealthEntry) {
        if entry.name.kind == .subscription {
            updateSubscription(entry)
        } else {
            updateOwn(entry)
        }
        let isUnsettled: Bool = entry.condition.outage.map { $0.isOver || !$0.isLasting } ?? false
        if entry.hold != nil || isUnsettled { review(entry.name.account, within: HealthPace.unsettled) }
    }

    private func updateOwn(_ entry: HealthEntry) {
        let now: Timestamp = now
        entry.revisions = entry.revisions.filter { backlog(of: $0) > 0 }
        noteLosses(of: entry)
        entry.condition = condition(of: entry, isCurrent: false)
        if entry.condition.outage?.isPaused == true {
            (entry.hold, entry.failingSince) = (nil, nil)
        } else {
            noteObstacles(of: entry)
        }
        if entry.condition.discardedAt?.isOlder(than: HealthPace.memory, at: now) == true {
            entry.condition.discarded = 0
            entry.condition.discardedAt = nil
        }
        guard let outage = entry.condition.outage else { return }
        if entry.failingSince?.isOlder(than: HealthPace.grace, at: now) == true {
            entry.condition.outage?.isLasting = true
        }
        let isWaiting: Bool = !entry.revisions.isEmpty
        if outage.isOver {
            if hasCaughtUp(entry) { entry.endOutage(hasRecovered: true) }
        } else if !isWaiting && !isInUse(entry) || isPaused(entry) {
            entry.endOutage(hasRecovered: false)
        } else if !isWaiting, entry.condition.letters.isEmpty, outage.failedAt.isOlder(than: HealthPace.memory, at: now)
        {
            entry.endOutage(hasRecovered: false)
        }
    }

    private func noteObstacles(of entry: HealthEntry) {
        confirmHold(of: entry)
        if let obstacle = pollers[entry.name.rule]?.obstacle, isInUse(entry) {
            entry.fail(obstacle, count: 0, concernsEvents: true, at: now)
        }
        entry.condition.unattendedQueue = unattendedQueue(of: entry)
        if let standing = standing(of: entry), standing.isRunning { follow(standing, with: entry) }
    }

    private func follow(_ standing: SubscriberStanding, with entry: HealthEntry) {
        if let obstacle = standing.obstacle {
            entry.fail(obstacle, count: 0, concernsEvents: true, at: now)
        } else if let queue = entry.condition.unattendedQueue {
            // A failed delivery comes first.
            guard !entry.isFailing || entry.condition.outage?.hasFailedBatch == false else { return }
            entry.fail(.noConsumer(of: queue), count: 0, concernsEvents: true, at: now)
        } else if entry.condition.outage?.hasFailedBatch == false {
            _ = entry.succeed()
        }
    }

    /// Makes a failure of a wait that has lasted.
    private func confirmHold(of entry: HealthEntry) {
        guard let hold = entry.hold, hold.since.isOlder(than: HealthPace.grace, at: now) else { return }
        entry.hold = nil
        guard backlog(of: hold.revision) > 0,
            let failure = router.targets.obstacle(to: hold.revision, reported: hold.failure), !failure.isPause
        else { return }
        let isNew: Bool = entry.condition.outage == nil
        entry.fail(failure, concernsEvents: hold.concernsEvents, at: now)
        entry.failedRevision = hold.revision
        entry.condition.outage?.isLasting = true
        if isNew { entry.condition.outage?.since = hold.since }
    }

    /// Whether nothing that has failed is still waiting, as far as can be told.
    func hasCaughtUp(_ entry: HealthEntry) -> Bool {
        guard let outage = entry.condition.outage, outage.isOver else { return false }
        if outage.failedAt.isOlder(than: HealthPace.quiet, at: now) { return true }
        return !entry.revisions.contains { router.targets.delivery.hasRetries($0) }
    }

    func isPaused(_ entry: HealthEntry) -> Bool {
        if let standing = standing(of: entry) { return !standing.isRunning }
        return !state.pausedRules.isEmpty
            && entry.name.definition(in: state).map { router.targets.isRulePaused($0.key) } == true
    }

    /// False for a target that was removed, and for a poller that was stopped. Schedules cannot be asked about their targets.
    func isInUse(_ entry: HealthEntry) -> Bool {
        switch entry.name.kind {
        case .rule: entry.name.definition(in: state) != nil
        case .pipe, .mapping: pollers[entry.name.rule]?.definition.isEnabled == true
        case .subscriber: standing(of: entry) != nil
        case .schedule, .function, .source, .subscription, .reader: true
        }
    }
}
