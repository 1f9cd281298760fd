import AWSWire
import Authorization
import EventModel
import EventPattern
import Router

/// Who may call what (spec: control §8.4, §8.7).
extension EventService {
    var resources: ResourceResolver { router.resources }

    /// Refuses unless the caller may do `action` on a resource, and returns the address on which to do it.
    @discardableResult
    func authorize<Address>(
        _ call: APICall,
        _ action: String,
        on resolved: Resolved<Address>,
        context: ConditionValues = [],
        aliases: ConditionValues = []
    ) throws(AWSError) -> Address {
        try ask(call, action, resolved.resource, context, aliases: aliases)
        return resolved.address
    }

    /// Like ``authorize(_:_:on:context:aliases:)``, but only the caller's own policies decide, whoever owns the resource.
    @discardableResult
    func authorizeOwn<Address>(
        _ call: APICall,
        _ action: String,
        on resolved: Resolved<Address>
    ) throws(AWSError) -> Address {
        try ask(call, action, resolved.resource.forIdentityPolicies(of: call.caller.account))
        return resolved.address
    }

    /// Refuses unless the caller's own policies let it do `action`, which has no resource that a policy could be attached
    /// to (spec: control §8.4).
    func authorizeWithoutResource(_ call: APICall, _ action: String) throws(AWSError) {
        try ask(call, action, call.anyResource)
    }

    /// Refuses unless the caller may pass the role and the service may assume it for the rule (spec: control §4.2, §8.4).
    func authorizeRole(_ text: String?, _ call: APICall, rule: String, bus: BusAddress) throws(AWSError) {
        guard let text else { return }
        let service = "events.amazonaws.com"
        let ruleARN = bus.ruleARN(rule)
        guard let resolved = resources.role(text, in: bus.region) else {
            throw .validation("Provided role '\(text)' cannot be assumed by principal '\(service)'.")
        }
        let context = [("iam:PassedToService", [service]), ("iam:AssociatedResourceArn", [ruleARN])]
        let role = try authorize(call, "iam:PassRole", on: resolved, context: context)
        let verdict = router.decider.assume(role: role.description, of: bus.account, by: service, for: ruleARN)
        if case .denied(let text) = verdict { throw .validation(text) }
    }

    private func ask(
        _ call: APICall,
        _ action: String,
        _ resource: PolicyResource,
        _ context: ConditionValues = [],
        aliases: ConditionValues = []
    ) throws(AWSError) {
        let (subject, context) = (call.caller.subject, context + call.conditionContext)
        for var request in AccessRequest.checks(subject: subject, action: action, resource: resource, context: context)
        {
            request.contextAliases += aliases
            if case .denied(let text) = router.decider.decide(request) { throw AWSError(.accessDenied, text) }
        }
    }

    /// The condition keys that the pattern of PutRule gives.
    func patternContext(_ pattern: String?) -> ConditionValues {
        var context: ConditionValues = []
        guard let pattern, let parsed = try? Pattern.parse(pattern) else { return context }
        let places = [
            ("events:source", "source"),
            ("events:detail-type", "detail-type"),
            ("events:detail.userIdentity.principalId", "detail.userIdentity.principalId"),
            ("events:detail.service", "detail.service"),
            ("events:detail.eventTypeCode", "detail.eventTypeCode"),
        ]
        for (key, path) in places {
            let values = parsed.literalStrings(at: path)
            if !values.isEmpty { context.append((key, values)) }
        }
        return context
    }
}
