import Delivery
import EventModel
import Router
import SansIO

/// The health of a target that is not fine, as every page and command shows it.
package struct TargetStatus: Equatable, Sendable {
    /// The worst comes first.
    package enum State: String, CaseIterable, Sendable {
        /// The latest attempts have failed, or none can be made.
        case failing
        /// Events have lost a field that its subscription reads.
        case broken
        /// It works again, and events that have failed still wait.
        case recovering
        /// It works, but has letters, or has lost events lately.
        case letters
        /// A subscriber has stalled, and its bus keeps events for it that would expire.
        case holding
        /// Its owner has paused the destination, and the events wait for that to end.
        case paused
    }

    /// The deliveries that wait for an earlier definition of the target.
    package struct Former: Equatable, Sendable {
        package let target: String
        package var waiting: UInt64
    }

    package let name: TargetName
    package var condition: TargetCondition
    package var former: [Former] = []
    /// The revisions for which deliveries wait.
    package var revisions: [UInt64] = []
    /// When the oldest waiting event was accepted. ``HealthMonitor/addingOldest(to:completion:)`` sets it.
    package var oldest: Timestamp?
    /// The notices that wait for their rate limit, or until the account is within its quotas.
    package var pendingNotices: [NoticeKind] = []
    /// For a subscription, when the cell of its bus made the report.
    package var reportedAt: Timestamp?

    package var state: State {
        if condition.outage?.isPaused == true { return condition.brokenFields.isEmpty ? .paused : .broken }
        if condition.outage?.isOver == false { return .failing }
        if !condition.brokenFields.isEmpty { return .broken }
        if condition.heldFrom != nil { return .holding }
        return condition.outage == nil ? .letters : .recovering
    }

    /// The ARN to name for the trouble: that of a former definition, if only such ones have a backlog.
    package var troubledTarget: String {
        former.reduce(0) { $0 + $1.waiting } == condition.waiting
            ? former.first?.target ?? condition.target : condition.target
    }

    /// Without a viewer, the message of the failure quotes nothing.
    package func json(for viewer: PayloadViewer?) -> JSONObject {
        var object: JSONObject = [
            "kind": .string(name.kind.rawValue), "rule": .string(name.rule), "target": .string(condition.target),
            "state": .string(state.rawValue),
        ]
        object["id"] = name.targetID.map(JSONValue.string)
        object["schedule"] = condition.schedule.map(JSONValue.string)
        object["since"] = condition.outage.map { .time($0.since) }
        if let outage = condition.outage, !outage.isOnlyPause {
            let message: String? = viewer?.show(outage.message, from: PayloadViewer.Origin(rule: name.rule))
            object["failure"] = .object([
                "code": .string(outage.code), "message": .string(message ?? outage.message.withoutQuotes),
                "time": .time(outage.failedAt), "count": .integer(outage.failures),
            ])
        }
        object["brokenFields"] = condition.brokenFields.json
        object["waiting"] = .integer(condition.waiting)
        object["oldest"] = (condition.heldFrom ?? oldest).map(JSONValue.time)
        object["command"] = condition.command(toRevoke: name.rule).map(JSONValue.string)
        object["former"] = .array(
            former.map { .object(["target": .string($0.target), "waiting": .integer($0.waiting)]) }
        )
        object["letters"] = .array(condition.letters.map { $0.json })
        object["discarded"] = .integer(condition.discarded)
        object["pendingNotices"] = .array(pendingNotices.map { .string($0.rawValue) })
        object["reportedAt"] = reportedAt.map(JSONValue.time)
        return object
    }
}
