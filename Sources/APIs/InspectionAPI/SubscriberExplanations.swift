import AWSWire
import Authorization
import BusFeeds
import EventModel
import EventsV2API
import Explain
import RetainedBuses
import Router
import SansIO
import Subscribers

/// Tells a subscriber why events do not match its filter. The cell of the bus decides which events it may see.
struct SubscriberExplanations {
    private typealias Call = Request<SubscriberARN, String?>

    unowned let service: InspectionService
    private var scope: RetainedScope { service.retained }

    var operation: DeclaredOperation {
        AWSOperation("ExplainSubscriber", action: "busbar:ExplainEvent", on: scope.subscriberResolver, audit: .data) {
            (input: inout ConstraintChecker) -> String? in input.string("event", length: 1...36)
        }
        .requiring("events:DescribeSubscriber", on: RetainedScope.subscriberType) { $0.resource }
        .checking { request throws(AWSError) in
            try InspectionService.refuseUnknownFields(of: request.call.input, known: ["subscriber", "event"])
        }
        .limited(calls: 4, bytes: 1 << 20).run(explain)
    }

    private func explain(_ request: Call, _ respond: @escaping Respond) throws(AWSError) {
        let record: SubscriberRecord = try scope.existing(request.address)
        let event: String? = request.fields?.lowercased()
        guard event.map({ UInt64($0) != nil || EventStory.isID($0) }) ?? true else {
            throw .validation("The field event must be the ID of an event, or its sequence number.")
        }
        var bus: PolicyResource = scope.buses.resource(record.bus)
        if record.bus.account != record.arn.account {
            bus = bus.forIdentityPolicies(of: record.arn.account).inRemoteCell
        }
        guard !request.access.hidesFields(on: bus) else {
            throw AWSError(
                .accessDenied,
                "A policy hides fields with busbar:Member, and this operation shows whole events."
            )
        }
        try RetainedTail.requireKey(of: record.bus, request.call, in: service)
        let keys: [String]
        do throws(FeedRefusal) {
            keys = try FeedFilter(metadata: record.filter.metadata).conditionKeys().dropFirst().map(\.key)
        } catch {
            throw AWSError(.refused(error), of: record.arn.name)
        }
        // The caller's own policies may tie it to the events with this metadata.
        let isTied: Bool = !keys.isEmpty && request.access.dependsOn(keys, for: "events:CreateSubscriber", on: bus)
        scope.subscribers.explain(event, to: record.arn, by: request.call.keyUser) { result in
            let shown: Result<JSONObject?, SubscriberError> = result.map { verdicts in
                let events: [JSONValue] = verdicts.filter { !isTied || !$0.lacksMetadata }.map(Self.json)
                return ["subscriber": .string(record.arn.description), "events": .array(events)]
            }
            respond(shown.mapError { AWSError($0, of: record.arn.name) })
        }
    }

    private static func json(_ verdict: FeedVerdict) -> JSONValue {
        var object: JSONObject = [
            "id": .string(verdict.id), "sequence": .integer(verdict.sequence),
            "time": .integer(verdict.time.milliseconds), "matches": .bool(verdict.reasons.isEmpty),
            "reasons": .array(verdict.reasons.map(JSONValue.string)),
        ]
        object.put("source", verdict.source)
        object.put("detailType", verdict.detailType)
        return .object(object)
    }
}
