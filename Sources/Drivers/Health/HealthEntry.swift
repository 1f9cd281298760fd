import Delivery
import EventModel
import Router
import SansIO
import ServiceKit

/// The health of one target in memory, ahead of the store.
final class HealthEntry {
    /// Whose limit of records it counts for, so that subscribers cannot crowd out the owner.
    enum Share: Hashable {
        case own
        case subscribers
        case subscriptions
    }

    /// Deliveries wait for a reason on this side. That is common under load, so it is a failure only if it lasts.
    struct Hold {
        let since: Timestamp
        let revision: UInt64
        var failure: DeliveryFailure?
        var concernsEvents: Bool
    }

    /// What the subscriber has heard. In the subscriber's own entry, `confirmedAt` is when it last heard from the owner, or asked.
    struct Reporting {
        var confirmed: TargetCondition?
        var confirmedAt: Timestamp = .zero
        var isInFlight: Bool = false
        /// Whether a review has passed while a report was in flight.
        var wasSkipped: Bool = false
        var failures: Int = 0
        var failedAt: Timestamp = .zero
    }

    let name: TargetName
    let key: ResourceKey
    let share: Share
    var record: HealthRecord
    /// The revisions that have failed or have a backlog.
    var revisions: Set<UInt64> = []
    /// The revision of the latest failure; nil after a restart.
    var failedRevision: UInt64?
    /// The first failure since the last success.
    var failingSince: Timestamp?
    /// Whether this process has seen a success.
    private(set) var hasSucceeded: Bool = false
    var hold: Hold?
    var writtenAt: Timestamp?
    var isAnnouncing: Bool = false
    var reporting: Reporting = Reporting()

    init(_ name: TargetName, _ record: HealthRecord, share: Share) {
        self.name = name
        self.record = record
        self.share = share
        key = name.key
        if let outage = record.condition.outage, !outage.isOver { failingSince = outage.since }
    }

    var condition: TargetCondition {
        get { record.condition }
        set { record.condition = newValue }
    }

    var isFailing: Bool { condition.outage?.isOver == false }

    /// Notes failed attempts. Returns whether the target was not failing before.
    @discardableResult
    func fail(_ failure: DeliveryFailure, count: Int = 1, concernsEvents: Bool, at now: Timestamp) -> Bool {
        // The next review finds the pause.
        if failure.isPause {
            hold = nil
            return condition.outage?.isPaused != true
        }
        let former: Outage? = condition.outage?.isOnlyPause == true ? nil : condition.outage
        var outage: Outage = Outage(failure, at: now)
        outage.since = former?.since ?? now
        outage.failures = (former?.failures ?? 0) &+ UInt64(count)
        outage.isLasting = former?.isLasting ?? false
        outage.concernsEvents = concernsEvents || former?.concernsEvents == true
        outage.hasFailedBatch = former.map { $0.hasFailedBatch && !$0.isOver } ?? false
        condition.outage = outage
        condition.hasRecovered = false
        failingSince = failingSince ?? now
        hold = nil
        return former?.isOver ?? true
    }

    /// Notes a success. Returns whether the target was failing before.
    func succeed() -> Bool {
        hasSucceeded = true
        hold = nil
        failingSince = nil
        condition.outage?.isPaused = false
        if condition.outage?.isOnlyPause == true {
            condition.outage = nil
            return true
        }
        guard isFailing else { return false }
        condition.outage?.isOver = true
        return true
    }

    func endOutage(hasRecovered: Bool) {
        condition.outage = nil
        condition.hasRecovered = hasRecovered
        failingSince = nil
        failedRevision = nil
    }
}
