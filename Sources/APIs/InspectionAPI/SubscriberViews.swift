import AWSWire
import Authorization
import BusFeeds
import Delivery
import EventModel
import EventsV2API
import Explain
import Health
import Router
import SansIO
import Subscribers

/// The status of a subscriber of a retained bus, and its rewind.
struct SubscriberViews {
    private typealias Call = InspectionService.Call<SubscriberARN>

    unowned let service: InspectionService
    private var scope: RetainedScope { service.retained }

    var all: [DeclaredOperation] {
        let subscriber: Resolver<SubscriberARN> = scope.subscriberResolver
        let audit: AuditRule = .change("subscriber to time sequence")
        return [
            service.operation("GetSubscriberStatus", on: subscriber, fields: ["subscriber"])
                .requiring("events:DescribeSubscriber", on: RetainedScope.subscriberType) { $0.resource }
                .checking(.queue("GetQueueAttributes")).run(describe),
            service.operation(
                "RewindSubscriber",
                audit,
                on: subscriber,
                fields: ["subscriber", "to", "time", "sequence"]
            )
            .authorizedAsUpdate(in: scope).run(rewind),
            SubscriberExplanations(service: service).operation, SubscriptionExplanations(service: service).operation,
        ]
    }

    private func rewind(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let end: String? = input.string("to", oneOf: ["start", "latest"])
        let time: Timestamp? = input.time("time")
        let sequence: Int? = input.integer("sequence", range: 1...Int.max)
        try input.finish()
        guard [end != nil, time != nil, sequence != nil].count(where: { $0 }) == 1 else {
            throw .validation("Give one of the fields to, time and sequence.")
        }
        let subscriber: SubscriberARN = request.address
        let point: StartingPoint = time.map(StartingPoint.time) ?? (end == "start" ? .horizon : .latest)
        let finish: SubscriberCatalog.Completion<SubscriberRecord> = { result in
            let output: JSONObject? = ["subscriber": .string(subscriber.description)]
            respond(result.map { _ in output }.mapError { AWSError($0, of: subscriber.name) })
        }
        guard let sequence else { return scope.subscribers.rewind(subscriber, to: point, completion: finish) }
        scope.subscribers.rewind(subscriber, toSequence: UInt64(sequence), completion: finish)
    }

    private func describe(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let record: SubscriberRecord = try scope.existing(request.address)
        let access: CallerAccess = service.access(of: request)
        let monitor: HealthMonitor = service.explainer.health
        scope.subscribers.status(of: record.arn) { result in
            switch result {
            case .failure(let error): respond(.failure(AWSError(error, of: record.arn.name)))
            case .success(var status):
                if let queue = status.queue, !access.allows("sqs:GetQueueAttributes", on: access.resource(queue.arn)) {
                    status.queue = nil
                }
                let health: TargetStatus? = monitor.status(ofSubscriber: record.arn).map(access.limiting)
                access.viewer.render {
                    Self.json(status, of: record, health: health, for: access.viewer)
                } then: {
                    respond(.success($0))
                }
            }
        }
    }

    private static func json(
        _ status: SubscriberStatus,
        of record: SubscriberRecord,
        health: TargetStatus?,
        for viewer: PayloadViewer
    ) -> JSONObject {
        let (state, wait): (String, JSONValue?) = Self.state(status.wait, of: record.arn, for: viewer)
        let gaps: [JSONValue] = status.gaps.map { gap in
            .object([
                "firstSequence": .integer(gap.sequences.lowerBound), "count": .integer(gap.sequences.count),
                "before": .integer(gap.before.milliseconds),
            ])
        }
        var output: JSONObject = [
            "subscriber": .string(record.arn.description), "bus": .string(record.bus.description),
            "target": .string(record.targetARN), "state": .string(state),
            "nextSequence": .integer(status.position.next),
            "isReplaying": .bool(status.isReplaying), "retrying": .integer(status.retrying), "gaps": .array(gaps),
        ]
        output["wait"] = wait
        output["queue"] = status.queue.map(json)
        output["health"] = health.map { .object($0.json(for: viewer)) }
        guard status.wait != .revoked else { return output }
        output["retentionDays"] = status.feed?.retentionDays.map { .integer($0) }
        output["lastMatch"] = status.feed?.lastMatch.map { .integer($0.milliseconds) }
        output["brokenFields"] = status.feed?.brokenFields.json
        if status.isLagCurrent {
            output["headSequence"] = status.head.map { .integer($0) }
            output["lagEvents"] = status.lagEvents.map { .integer($0) }
            output["lagMilliseconds"] = status.lag.map { .integer(Int64($0 / .milliseconds(1))) }
        }
        if status.lagEvents != 0 { output["expiry"] = status.feed?.expiry.map { .integer($0.milliseconds) } }
        return output
    }

    private static func json(_ queue: SubscriberQueue) -> JSONValue {
        var output: JSONObject = [
            "isPull": .bool(queue.isPull), "messages": .integer(queue.messages),
            "idleMilliseconds": .integer(queue.idle.milliseconds), "isUnattended": .bool(queue.isUnattended),
        ]
        output["oldestMilliseconds"] = queue.oldest.map { .integer($0.milliseconds) }
        return .object(output)
    }

    private static func state(_ wait: SubscriberStatus.Wait?, of subscriber: SubscriberARN, for viewer: PayloadViewer)
        -> (String, JSONValue?)
    {
        func waiting(_ cause: String, _ message: String) -> (String, JSONValue?) {
            ("waiting", .object(["cause": .string(cause), "message": .string(message)]))
        }
        switch wait {
        case nil: return ("running", nil)
        case .stopped: return ("paused", nil)
        case .ended: return ("ended", nil)
        case .revoked: return ("revoked", nil)
        case .accountPaused: return waiting("account", "The account is moving or suspended.")
        case .accountFull: return waiting("storage", "The storage of the account is full.")
        case .target(let failure) where failure.isPause:
            return ("paused", waiting("target", failure.message.withoutQuotes).1)
        case .target(let failure):
            return waiting("target", viewer.show(failure, from: PayloadViewer.Origin(rule: subscriber.description)))
        case .owner(let refusal):
            let cause: String =
                switch refusal.code {
                case .denied, .revoked: "permission"
                case .key: "key"
                case .noBus: "bus"
                case .invalid, .limit, .unattached, .unavailable: "owner"
                }
            return waiting(cause, refusal.message)
        }
    }
}
