import EventModel
import Health
import Router
import SansIO

extension TargetOverview {
    package func json(for viewer: PayloadViewer) -> JSONObject {
        var members: JSONObject = [
            "account": .string(account.description), "target": .string(target),
            "rule": .string(rule), "waiting": .integer(waiting),
            "isFailing": .bool(isFailing),
        ]
        members["oldest"] = oldest.map { .integer($0.milliseconds) }
        if let outage = health?.condition.outage, !outage.isOnlyPause {
            members["error"] = .string(viewer.show(outage.failure, from: PayloadViewer.Origin(rule: rule)))
            members["failures"] = .integer(outage.failures)
            members["failedAt"] = .integer(outage.failedAt.milliseconds)
        }
        members["health"] = health.map { .object($0.json(for: viewer)) }
        return members
    }
}

extension Workload {
    package var json: JSONObject {
        [
            "accepted": .integer(accepted), "delivered": .integer(delivered), "failed": .integer(failed),
            "deadLettered": .integer(deadLettered), "lost": .integer(lost), "kept": .integer(kept),
            "waiting": .integer(waiting),
        ]
    }
}
