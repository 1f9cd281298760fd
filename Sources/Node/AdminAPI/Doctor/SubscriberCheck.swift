import Accounting
import Delivery
import EventModel
import Health
import Router
import RuleCatalog
import SansIO
import StorePorts

/// Finds the subscribers whose backlog can make a bus refuse events, and those whose contract is broken.
package enum SubscriberCheck {
    private static let maximumFindings: Int = 20

    /// The owner of a bus and its subscriber can both have a record.
    package static func findings(_ health: HealthMonitor) -> [Finding] {
        var counts: [TextKey: Int] = [:]
        for name in health.troubledAccounts.flatMap(health.names(of:)) {
            guard let fields = health.status(of: name)?.condition.brokenFields, !fields.isEmpty else { continue }
            counts[TextKey(name.rule)] = max(counts[TextKey(name.rule)] ?? 0, fields.count)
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
