import AWSWire
import Authorization
import EventModel
import Explain
import Router
import SansIO
import StorePorts

/// The events of the history.
extension InspectionService {
    /// All accounts share the thread that reads the history.
    private static let maximumSearches: Int = 4

    var eventOperations: [DeclaredOperation] {
        let readers: [DeclaredAction] = [
            .init("busbar:ExplainEvent", on: ["event-bus", "subscriber"]), .listRules, .listTargets,
            .init("events:DescribeRule", on: ["event-bus"]), .queue("GetQueueAttributes"), .describeSubscriber,
        ]
        return [
            operation("ExplainEvent", .data, on: .account, fields: ["id"], asking: readers)
                .limited(calls: Self.maximumSearches, bytes: EventStory.reservedBytes).run(explainEvent)
        ]
    }

    private func explainEvent(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let (account, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let id = input.string("id", required: true) ?? ""
        try input.finish()
        guard EventStory.namesEvent(id) else {
            throw .validation("An event ID looks like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00. PutEvents returns it.")
        }
        let access = access(of: request)
        try access.requireWholeEvents(on: call.anyResource)
        let reader = StoryReader(account: account, principal: call.caller.arn, viewer: access.viewer) { place in
            let resource = access.resource(place)
            if SubscriberARN(place) != nil {
                return access.allows("events:DescribeSubscriber", on: resource)
                    && access.policies.refusal(of: "busbar:ExplainEvent", on: resource, needsAllow: false) == nil
            }
            guard let bus = BusAddress(arn: place) else { return access.allows("sqs:GetQueueAttributes", on: resource) }
            let actions =
                resource.account == account ? ["busbar:ExplainEvent", "events:ListRules"] : ["events:DescribeRule"]
            return actions.allSatisfy { access.allows($0, on: resource) } && access.viewer.seesEvents(of: bus)
        }
        explainer.story(of: id, for: reader) { story in
            do throws(AWSError) {
                try Self.requireTargets(in: story, access)
            } catch {
                return respond(.failure(error))
            }
            guard !call.work.isExhausted else { return respond(.failure(.workExceeded)) }
            var output = story.json
            // As text too, because a browser's JSON parser rounds large numbers.
            output["excerpts"] = .array(story.arrivals.map { .string(JSONValue.object($0.event).text) })
            output["lines"] = .array(story.lines.map(JSONValue.string))
            output["briefLines"] = story.briefLines.map { .array($0.map(JSONValue.string)) }
            respond(.success(output))
        }
    }

    /// The cause, the advice and later hops all name targets, so a story cannot be shown without them.
    private static func requireTargets(in story: EventStory, _ access: CallerAccess) throws(AWSError) {
        for arrival in story.arrivals {
            guard let bus = BusAddress(arn: arrival.bus), bus.account == access.call.caller.account else { continue }
            for rule in arrival.rules where !rule.targets.isEmpty {
                try access.require("events:ListTargetsByRule", on: access.resource(bus.ruleARN(rule.name)))
            }
        }
    }
}
