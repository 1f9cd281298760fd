import AWSWire
import Authorization
import BusFeeds
import EventModel
import Explain
import Router
import SansIO

/// Tells the subscriber of a classic bus why its rule did not match an event, if it could have subscribed to every event.
struct SubscriptionExplanations {
    private typealias Call = InspectionService.Call<InspectionService.RuleAddress>

    private static let name: String = "ExplainSubscription"

    unowned let service: InspectionService
    private var router: EventRouter { service.router }

    var operation: DeclaredOperation {
        service.onSubscription(Self.name, .data, fields: ["event"]).limited(calls: 4, bytes: EventStory.reservedBytes)
            .inCallerCell { request, send, respond throws(AWSError) in
                try checkCaller(request)
                send(nil, respond)
            }
            .run(explain)
    }

    /// Only the caller's cell has its policies and guardrails.
    private func checkCaller(_ request: Call) throws(AWSError) {
        let (account, bus): (AccountID, BusAddress) = (request.call.caller.account, request.address.bus)
        try service.requireOwnAction(Self.name, of: request)
        try service.requireWholeEvents(of: request)
        let rule: PolicyResource = request.resource.forIdentityPolicies(of: account)
        try request.access.requireNoDenial(of: "events:PutRule", forAnyEventOf: rule, conditions: [])
        for binding in router.context.roleBindings.all(of: account, rule: rule.arn) {
            guard let target = BusAddress(arn: binding.bus),
                let text = BusHop(rule: rule.arn, of: bus.account, to: target)
                    .refusalToEnter(as: binding.role, in: router.context, work: request.call.work)
            else { continue }
            throw AWSError(.accessDenied, text)
        }
    }

    private func checkEntitlement(_ request: Call) throws(AWSError) {
        let (account, bus): (AccountID, BusAddress) = (request.call.caller.account, request.address.bus)
        let (context, rule): (RouterContext, String) = (router.context, request.resource.arn)
        let targets: [Target] = InspectionService.targets(of: try service.subscribedRule(of: request), in: account)
        guard let target = targets.first.flatMap({ BusAddress(arn: $0.arn) }) else {
            throw AWSError(.resourceNotFound, "The rule has no target in your account.")
        }
        let author: Subscription = context.subscriptions.subscription(by: request.call.caller.subject)
        let work: WorkBudget = request.call.work.successor()
        let refusal: String? =
            context.subscriptions.denial(of: author, rule: rule, target: target.arn, work: work)
            ?? denial(ofEveryEventTo: author, request, work: work)
            ?? BusHop(rule: rule, of: bus.account, to: target).refusalToLeave(in: context, work: work)
        if let refusal {
            throw AWSError(.accessDenied, "Only those who may get every event of the bus can ask: \(refusal)")
        }
        guard !request.access.withoutRemotePolicies.hidesFields(on: router.resources.bus(bus).resource) else {
            throw AWSError(
                .accessDenied,
                "A policy hides fields with busbar:Member, and this operation shows whole events."
            )
        }
    }

    /// Why the policy of the bus would not let the caller give its rule a pattern for every event.
    private func denial(ofEveryEventTo author: Subscription, _ request: Call, work: WorkBudget) -> String? {
        let (name, bus): (String, BusAddress) = request.address
        let question: AccessRequest = EventChoice.any.request(
            by: .remote(
                arn: author.principal,
                session: author.session,
                account: author.account,
                organization: author.organization.map(RemoteOrganization.proven) ?? .unstated
            ),
            action: "events:PutRule",
            on: router.resources.rule(name, on: bus, caller: author.account).resource,
            from: .node(in: bus.region),
            keys: []
        )
        guard case .denied(let text) = router.decider.decide(question, work: work) else { return nil }
        return text
    }

    private func explain(_ request: Call, _ respond: @escaping Respond) throws(AWSError) {
        guard let id = request.call.input["event"]?.string?.lowercased(), EventStory.isID(id) else {
            throw .validation("For a classic bus, the field event must be the ID of an event.")
        }
        try checkEntitlement(request)
        let (name, bus): (String, BusAddress) = request.address
        service.explainer.verdict(ofRule: name, on: bus, by: request.call.caller.account, about: id) { verdict in
            do throws(AWSError) { try checkEntitlement(request) } catch { return respond(.failure(error)) }
            let events: [JSONValue] = [verdict].compactMap(\.self).map { verdict in
                var object: JSONObject = [
                    "id": .string(id), "time": .integer(verdict.time.milliseconds),
                    "matches": .bool(verdict.reasons.isEmpty), "reasons": .array(verdict.reasons.map(JSONValue.string)),
                ]
                object.put("source", verdict.source)
                object.put("detailType", verdict.detailType)
                return .object(object)
            }
            respond(.success(["rule": .string(request.resource.arn), "events": .array(events)]))
        }
    }
}
