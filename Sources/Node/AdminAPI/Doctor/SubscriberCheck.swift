import Accounting
import Delivery
import EventModel
import Health
import Router
import RuleCatalog
import SansIO
import StorePorts

/// Finds the subscribers whose backlog can make a bus refuse events, that lack a consumer, hold a log or have a broken contract.
package enum SubscriberCheck {
    private static let maximumFindings: Int = 20

    package static func findings(_ health: HealthMonitor) -> [Finding] {
        let statuses: [TargetStatus] = health.troubledAccounts.flatMap(health.names(of:)).compactMap(health.status(of:))
        let unattended: [Finding] = statuses.compactMap(absentConsumer)
        let holding: [Finding] = statuses.compactMap(hold)
        return brokenContracts(statuses) + unattended.prefix(maximumFindings) + holding.prefix(maximumFindings)
    }

    private static func absentConsumer(_ status: TargetStatus) -> Finding? {
        guard let outage = status.condition.outage, outage.lacksConsumer, status.name.kind == .subscriber else {
            return nil
        }
        let problem: String = "messages wait in its queue, and no consumer asks for them"
        let remedy: String =
            "Account \(status.name.account) starts the consumers, or pauses or deletes the subscription."
        return Finding(.warning, "subscribers", status.name.rule, problem, remedy: remedy)
    }

    private static func hold(_ status: TargetStatus) -> Finding? {
        let condition: TargetCondition = status.condition
        guard let oldest = condition.heldFrom else { return nil }
        let command: String = condition.command(toRevoke: status.name.rule) ?? "busbar subscription revoke SUBSCRIBER"
        let problem: String =
            "it has stalled, so its bus keeps \(condition.waiting) events from \(CivilTime(oldest).iso8601) on, "
            + "and refuses events once the storage of account \(status.name.account) is full"
        let remedy: String =
            "Let it catch up, or set a retention. To end it for ever, the owner of the bus runs: \(command)"
        return Finding(.warning, "subscribers", status.name.rule, problem, remedy: remedy)
    }

    /// The owner of a bus and its subscriber can both have a record.
    private static func brokenContracts(_ statuses: [TargetStatus]) -> [Finding] {
        var counts: [TextKey: Int] = [:]
        for status in statuses where !status.condition.brokenFields.isEmpty {
            let arn = TextKey(status.name.rule)
            counts[arn] = max(counts[arn] ?? 0, status.condition.brokenFields.count)
        }
        return counts.sorted { $0.key < $1.key }.prefix(maximumFindings).map { arn, count in
            let fields: String = count == 1 ? "a field" : "\(count) fields"
            let remedy: String =
                "The publisher sends what it sent before, or the filter, the expression or the grant is changed. "
                + "The owner of the bus sees the fields with: busbar subscription subscribers BUS"
            return Finding(
                .warning,
                "subscribers",
                arn.text,
                "its contract is broken: events have lost \(fields) that it relies on",
                remedy: remedy
            )
        }
    }

    package static func findings(_ router: EventRouter) -> [Finding] {
        let targets: TargetDispatcher = router.targets
        let largest: [UInt64] = targets.room.evictions.obstructing.sorted {
            (targets.delivery.backlog(of: $0).bytes, $1) > (targets.delivery.backlog(of: $1).bytes, $0)
        }
        return largest.prefix(maximumFindings).compactMap { key -> Finding? in
            guard let revision = router.catalog.state.revision(key), let subscriber = targets.subscriber(of: key),
                let since = targets.delivery.laggingSince(key)
            else { return nil }
            let backlog: BacklogSize = targets.delivery.backlog(of: key)
            let limit: String = targets.share(of: key)?.limit.map { "its share of \($0 >> 20) MB" } ?? "the storage"
            let problem: String =
                "subscriber \(subscriber) has lagged since \(CivilTime(router.clock.wallTime(of: since)).iso8601), and "
                + "\(backlog.count) events with \(backlog.bytes >> 10) KB wait for it; the bus \(revision.bus.name) "
                + "refuses events once it has filled \(limit)"
            let isDeleted: Bool = router.catalog.state.rule(revision.rule, on: revision.bus) == nil
            let remedy: String =
                "Repair the subscriber, or let its oldest events be evicted. The owner of the bus "
                + (isDeleted ? "creates a disabled rule with the name of this deleted one, and runs: " : "runs: ")
                + "busbar subscription when-full \(revision.ruleARN) \(WhenFull.dropOldest.rawValue)"
            return Finding(.warning, "subscribers", revision.ruleARN, problem, remedy: remedy)
        }
    }
}
