import Accounting
import Delivery
import EventModel
import Polling
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts

extension HealthMonitor {
    /// The accounts that may have a target that is not fine, in order.
    package var troubledAccounts: [AccountID] { accounts.keys.sorted() }

    /// Whether an account has so many records that further targets get none.
    package func isFull(_ account: AccountID) -> Bool { accounts[account]?.isFull == true }

    /// The targets of an account that may not be fine, in the order in which that began.
    package func names(of account: AccountID) -> [TargetName] { accounts[account]?.entries.map { $0.name } ?? [] }

    /// Nil for a subscriber of a retained bus that is fine.
    package func status(ofSubscriber arn: SubscriberARN) -> TargetStatus? {
        let name: TargetName =
            TargetName(kind: .subscriber, rule: arn.description, id: "", account: arn.account, region: arn.region)
        return self[name].flatMap { status(of: $0.name) }
    }

    /// Nil for a target that is fine.
    package func status(of name: TargetName) -> TargetStatus? {
        guard let entry = self[name] else { return nil }
        var status: TargetStatus = TargetStatus(name: name, condition: entry.condition)
        status.reportedAt = entry.record.reportedAt
        if name.kind != .subscription {
            status.condition = condition(of: entry, isCurrent: true)
            if hasCaughtUp(entry) || hasConsumerAgain(entry) { status.condition.outage = nil }
            status.revisions = waitingRevisions(of: entry)
            status.former = formerDefinitions(among: status.revisions, of: name)
        }
        status.pendingNotices = owedNotices(of: entry)
        return status.condition.isFine ? nil : status
    }

    private func hasConsumerAgain(_ entry: HealthEntry) -> Bool {
        entry.condition.outage?.lacksConsumer == true && unattendedQueue(of: entry) == nil
    }

    /// The subscribers whose queues have no consumer, and those that hold a log of this cell, as of the last reviews.
    package var subscriberProblems: (unattended: Int, holding: Int) {
        let entries = accounts.values.lazy.flatMap(\.entries)
        return (entries.count { $0.condition.unattendedQueue != nil }, entries.count { $0.condition.heldFrom != nil })
    }

    /// The status of a rule's target as its subscriber may see it.
    package func subscriberStatus(of name: TargetName) -> TargetStatus? {
        guard let status = status(of: name), let target = name.definition(in: state) else { return nil }
        let condition: TargetCondition = subscriberView(of: name, status.condition, target)
        let own: TargetName = TargetName(
            kind: .subscription,
            rule: name.rule,
            id: name.id,
            account: name.account,
            region: name.region
        )
        return condition.isFine ? nil : TargetStatus(name: own, condition: condition)
    }

    /// The condition with what this cell knows at this moment. See ``bound(of:isCurrent:)``.
    func condition(of entry: HealthEntry, isCurrent: Bool) -> TargetCondition {
        var condition: TargetCondition = entry.condition
        let poller: PollerDefinition? = pollers[entry.name.rule]?.definition
        condition.target = entry.name.definition(in: state)?.arn ?? poller?.target ?? condition.target
        condition.waiting = waitingRevisions(of: entry).reduce(0) { $0 + backlog(of: $1) }
        if let queue = poller?.queue, queue.account == entry.name.account { condition.waiting = size(of: queue) }
        condition.waiting += standing(of: entry)?.lag ?? 0
        if entry.name.isHold { condition.follow(context.subscribers.logHold?(entry.name.rule, entry.name.account)) }
        condition.brokenFields = brokenFields(of: entry)
        condition.outage = outage(of: entry)
        for var tally in condition.letters {
            guard let queue = ARN(tally.queue).flatMap({ QueueKey($0) }) else { continue }
            tally.count = min(tally.count, bound(of: queue, isCurrent: isCurrent))
            tally.expires = retention(of: queue).map { tally.oldest + context.lifetime($0, of: queue.account) }
            condition.set(tally)
        }
        return condition
    }

    /// The record of a classic subscription keeps them itself. For a retained bus, it follows what the owner's side knows.
    func brokenFields(of entry: HealthEntry) -> [BrokenField] {
        switch entry.name.kind {
        case .rule: contracts.lasting(entry.condition.brokenFields, of: entry.name)
        case .subscriber: standing(of: entry).map { $0.brokenFields ?? entry.condition.brokenFields } ?? []
        case .reader where !entry.name.isHold: context.subscribers.brokenFields(entry.name.rule, entry.name.account)
        default: entry.condition.brokenFields
        }
    }

    /// The outage with a pause of the destination that has begun or ended since the last review.
    private func outage(of entry: HealthEntry) -> Outage? {
        guard let pause = destinationPause(of: entry) else {
            var outage: Outage? = entry.condition.outage
            outage?.isPaused = false
            return outage?.isOnlyPause == true ? nil : outage
        }
        var outage: Outage = entry.condition.outage ?? Outage(pause, at: now)
        outage.isPaused = true
        // Only what lasts is stored, and reported to a subscriber.
        outage.isLasting = outage.isLasting || outage.isOnlyPause
        return outage
    }

    /// Set if all that waits or has failed is for a paused destination. A former target can fail meanwhile.
    private func destinationPause(of entry: HealthEntry) -> DeliveryFailure? {
        guard isInUse(entry), !isPaused(entry) else { return nil }
        if let obstacle = pollers[entry.name.rule]?.obstacle ?? standing(of: entry)?.obstacle {
            return obstacle.isPause ? obstacle : nil
        }
        var keys: [UInt64] = waitingRevisions(of: entry)
        if keys.isEmpty, entry.condition.outage?.isOnlyPause == false,
            let key = entry.name.definition(in: state)?.key ?? entry.failedRevision
        {
            keys = [key]
        }
        let pauses: [DeliveryFailure] = keys.compactMap(router.targets.destinationPause)
        return pauses.count == keys.count ? pauses.first : nil
    }

    /// The deliveries that wait for paused destinations, and not for a paused rule too.
    package var pausedDeliveries: [BusAddress: UInt64] {
        var counts: [BusAddress: UInt64] = [:]
        for entry in accounts.values.lazy.flatMap(\.entries) where entry.condition.outage?.isPaused == true {
            for key in entry.revisions where !router.targets.isRulePaused(key) {
                if let bus = state.revision(key)?.book { counts[bus, default: 0] += backlog(of: key) }
            }
        }
        return counts
    }

    private func retention(of queue: QueueKey) -> Duration? {
        queue.isKept ? router.keptLetters.retention(of: queue.account) : context.queues.expiry.deletionAge(in: queue)
    }

    private func waitingRevisions(of entry: HealthEntry) -> [UInt64] {
        var keys: Set<UInt64> = entry.revisions
        if let present = entry.name.definition(in: state) { keys.insert(present.key) }
        return keys.filter { backlog(of: $0) > 0 }.sorted()
    }

    private func formerDefinitions(among revisions: [UInt64], of name: TargetName) -> [TargetStatus.Former] {
        guard name.kind == .rule else { return [] }
        let present: UInt64? = name.definition(in: state)?.key
        var former: [TargetStatus.Former] = []
        for key in revisions where key != present {
            guard let arn = state.revision(key)?.target.arn else { continue }
            if let place = former.firstIndex(where: { $0.target == arn }) {
                former[place].waiting += backlog(of: key)
            } else {
                former.append(TargetStatus.Former(target: arn, waiting: backlog(of: key)))
            }
        }
        return former
    }

    /// Asks the store when the oldest waiting event of each target was accepted.
    package func addingOldest(to statuses: [TargetStatus], completion: @escaping ([TargetStatus]) -> Void) {
        var result: [TargetStatus] = statuses
        Array(statuses.indices)[...].forEachInTurn { [self] index, next in
            findOldest(among: statuses[index].revisions, of: statuses[index].name.account) { time in
                result[index].oldest = time
                next(.success(()))
            }
        } completion: { (_: Result<Void, Never>) in
            completion(result)
        }
    }

    /// When the oldest event was accepted that waits for these revisions, by the wall clock; nil if none waits.
    package func findOldest(
        among revisions: [UInt64],
        of account: AccountID?,
        completion: @escaping (Timestamp?) -> Void
    ) {
        var times: [Timestamp] = revisions.compactMap(router.targets.delivery.oldestInMemory)
        revisions[...].forEachInTurn { [context] key, next in
            context.ledger.memory.reserveRead(0, for: .account(account)) { reservation in
                context.store.oldest(
                    target: key,
                    after: nil,
                    acceptedBefore: .distantFuture,
                    limit: 1,
                    within: reservation
                ) {
                    result in
                    switch result {
                    case .success(let deliveries): times += deliveries.map { $0.acceptedAt }
                    case .failure(let error): context.notice(.storeFailed(error))
                    }
                    next(.success(()))
                }
            }
        } completion: { [context] (_: Result<Void, Never>) in
            completion(times.min().map { context.clock.wallTime(of: $0) })
        }
    }
}
