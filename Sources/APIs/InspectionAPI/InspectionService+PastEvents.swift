import AWSWire
import Authorization
import EventModel
import Explain
import Router
import SansIO

/// The list of past events.
extension InspectionService {
    private static let maximumLists: Int = 4
    private static let listBytes: Int = 4 << 20

    var pastEventsOperation: DeclaredOperation {
        let readers: [DeclaredAction] = [
            .init("busbar:ListEvents", on: ["event-bus"]), .init("busbar:ExplainEvent", on: ["event-bus"]), .listRules,
            .listTargets, .queue("GetQueueAttributes"),
        ]
        let fields: [String] = ["bus", "rule", "target", "outcome", "from", "before", "fields", "after", "limit"]
        return operation("ListEvents", .data, on: .account, fields: fields, asking: readers)
            .limited(calls: Self.maximumLists, bytes: Self.listBytes).run(listEvents)
    }

    /// A row shows what a story shows. So `busbar:List*` must not allow it, and a Deny of stories must hold.
    private static let listActions: [String] = ["busbar:ListEvents", "busbar:ExplainEvent", "events:ListRules"]

    private func listEvents(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let call: APICall = request.call
        let access: CallerAccess = access(of: request)
        try access.require("busbar:ExplainEvent", on: call.anyResource)
        try access.requireWholeEvents(on: call.anyResource)
        let list: EventListRequest = try EventListRequest(call, origin: router.context.origin)
        if let bus = list.query.bus {
            let resource: PolicyResource = router.resources.bus(bus).resource
            for action in Self.listActions { try access.require(action, on: resource) }
            try access.requireWholeEvents(on: resource)
            if let rule = list.query.rule {
                try access.require("events:ListTargetsByRule", on: access.resource(bus.ruleARN(rule)))
            }
        }
        let reader = StoryReader(account: request.address, principal: call.caller.arn, viewer: access.viewer) { place in
            let resource: PolicyResource = access.resource(place)
            guard let bus = BusAddress(arn: place) else { return access.allows("sqs:GetQueueAttributes", on: resource) }
            return Self.listActions.allSatisfy { access.allows($0, on: resource) } && access.viewer.seesEvents(of: bus)
        }
        explainer.events(list.query, after: list.cursor, for: reader, work: call.work) { rule in
            access.allows("events:ListTargetsByRule", on: access.resource(rule))
        } completion: { page in
            respond(call.work.isExhausted ? .failure(.workExceeded) : .success(page.json(of: list.search)))
        }
    }
}
