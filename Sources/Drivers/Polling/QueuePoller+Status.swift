import Delivery
import EventModel
import Queues
import Router
import SansIO

extension QueuePoller {
    struct Health {
        /// Why the handler takes nothing although messages may wait.
        var handlerFailure: DeliveryFailure?
        var sourceFailure: DeliveryFailure?
        var batchFailure: DeliveryFailure?
        /// The code of the obstacle that the observer knows.
        var reportedObstacle: String?
        var lastFiltered: (id: String, reason: String)?
        /// Consecutive failures, for the backoff.
        var failedReceives: Int = 0
        var failedBatches: Int = 0
        var failedDeletes: Int = 0
    }

    /// Those that need attention come first.
    package enum State: String, CaseIterable {
        /// It cannot read its queue, or its handler takes nothing.
        case blocked
        /// Its last batch failed wholly or in part.
        case failing
        case active
        case idle
        /// Its account is moving, or the node is draining.
        case paused
        case stopped
    }

    package var state: State {
        guard mode == .running else { return definition.isEnabled ? .paused : .stopped }
        if health.handlerFailure != nil || health.sourceFailure != nil { return .blocked }
        if problem != nil { return .failing }
        return held.count > 0 || receives.hasBacklog ? .active : .idle
    }

    /// Why the poller is blocked. One that is blocked by its queue has no message to quote.
    package var obstacle: DeliveryFailure? { health.handlerFailure ?? health.sourceFailure?.quotingNothing }

    /// Why the poller is blocked or failing.
    package var problem: DeliveryFailure? {
        guard mode == .running else { return nil }
        return obstacle ?? share.environment.observer?.lastFailure(of: definition)
    }

    /// The code and the message of the problem.
    package func problemText(for viewer: PayloadViewer) -> String? { problem.map { viewer.show($0, from: .anyBus) } }

    /// The form of the admin API and the inspection API.
    package func json(for viewer: PayloadViewer) -> JSONValue {
        var fields: JSONObject = [
            "kind": .string(definition.kind.rawValue), "arn": .string(definition.arn), "name": .string(definition.name),
            "account": .string(definition.account.description), "queue": .string(definition.queue.description),
            "target": .string(definition.target), "state": .string(state.rawValue), "inFlight": .integer(held.count),
            "received": .integer(counts.received), "filtered": .integer(counts.filtered),
            "succeeded": .integer(counts.succeeded), "failed": .integer(counts.failed),
        ]
        fields["enrichment"] = definition.enrichment.map(JSONValue.string)
        fields["error"] = problemText(for: viewer).map(JSONValue.string)
        fields["lastFiltered"] = health.lastFiltered.map {
            .object(["messageId": .string($0.id), "reason": .string($0.reason)])
        }
        return .object(fields)
    }
}
