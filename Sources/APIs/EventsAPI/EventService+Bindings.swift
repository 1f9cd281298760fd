import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import ServiceKit

/// What the cell of a caller does around its changes to a rule of another account (decision 77).
extension EventService {
    /// A role of the caller's account that is given to a rule of another account. The cell of that rule cannot check it.
    func isLent<Fields>(_ role: String?, by request: Request<RuleAddress, Fields>) -> Bool {
        let caller: AccountID = request.call.caller.account
        return request.address.bus.account != caller && Subscription.isRole(role, of: caller)
    }

    /// Whether the cell of a rule must check that the caller may pass a role. A placeholder that stays is not passed anew.
    func isPassed<Fields>(_ role: String?, replacing former: String?, by request: Request<RuleAddress, Fields>) -> Bool
    {
        guard let role, !isLent(role, by: request) else { return false }
        let account: AccountID = request.address.bus.account
        return role != former || request.call.caller.account != account
            || !router.decider.isPlaceholder(role, in: account)
    }

    func checkLending<Fields>(_ text: String, by request: Request<RuleAddress, Fields>) throws(AWSError) {
        let bus: BusAddress = request.address.bus
        guard let role = resources.role(text, in: bus.region) else { throw Self.refusal(ofRole: text, nil) }
        let rule: String = bus.ruleARN(request.address.name)
        try request.access.requirePassing(role.resource, to: ServicePrincipal.events, for: rule)
        let verdict: AccessVerdict = router.decider.assume(
            boundRole: role.address.description,
            of: request.call.caller.account,
            by: ServicePrincipal.events,
            for: RoleSource(
                arn: rule,
                account: bus.account,
                organization: router.context.statedOrganizations[bus.account]
            ),
            work: request.call.work
        )
        if case .denied(let reason) = verdict { throw .validation(reason) }
    }

    /// Checks a caller who may let the bound roles of a rule deliver other events. This cell does not know the present pattern.
    func checkBoundRoles<Fields>(of request: Request<RuleAddress, Fields>, for events: () -> [CausedEvents])
        throws(AWSError)
    {
        let account: AccountID = request.call.caller.account
        let access: CallAuthorizer = request.access
        let region: String = request.address.bus.region
        let rule: String = request.address.bus.ruleARN(request.address.name)
        for binding in router.context.roleBindings.all(of: account, rule: rule) {
            let role: PolicyResource? = resources.role(binding.role, in: region)?.resource
            try access.requireUse(of: role, by: ServicePrincipal.events, for: rule) { () throws(AWSError) in
                let bus: PolicyResource = resources.resource(named: binding.bus, caller: account, region: region)
                var delivery: CausedAction = CausedAction(Initiator.action, on: bus, for: rule)
                delivery.events = events()
                try access.requireCausing(delivery)
            }
        }
    }

    /// Checks the caller's roles, and makes their bindings durable before the targets exist.
    func bindRoles(_ request: NewTargets, send: @escaping ForeignAccess.Send, respond: @escaping Respond)
        throws(AWSError)
    {
        let account: AccountID = request.call.caller.account
        let address: RuleAddress = request.address
        var bindings: [RoleBinding] = []
        for definition in request.fields {
            guard let role = definition["RoleArn"]?.string, isLent(role, by: request) else { continue }
            try checkLending(role, by: request)
            // The cell of the rule refuses any other target.
            guard let binding = RoleBinding(definition, rule: address.name, on: address.bus),
                BusAddress(arn: binding.bus)?.account == account
            else { continue }
            guard !router.isElsewhere(binding.bus) else { throw Self.unboundTarget(binding.bus) }
            bindings.append(binding)
        }
        guard !bindings.isEmpty else { return reviewBindings(after: request, send: send, respond: respond) }
        let keeper: BindingKeeper = router.bindings
        keeper.bind(bindings, of: account) { [self] end in
            send(nil) { [self] result in
                end()
                review(request, after: result)
                respond(result)
            }
        } failure: { error in
            if error == .quotaExceeded { keeper.review(account) }
            respond(.failure(Self.refusal(ofBinding: error)))
        }
    }

    /// Runs a call that may remove or replace targets, and then deletes the bindings that are left over.
    func reviewBindings<Fields>(
        after request: Request<RuleAddress, Fields>,
        send: @escaping ForeignAccess.Send,
        respond: @escaping Respond
    ) {
        send(nil) { [self] result in
            review(request, after: result)
            respond(result)
        }
    }

    private func review<Fields>(_ request: Request<RuleAddress, Fields>, after result: APIResult) {
        // The review could overtake the call.
        if case .failure(let error) = result, error.kind == .outcomeUnknown { return }
        router.bindings.review(request.call.caller.account, rule: request.address.bus.ruleARN(request.address.name))
    }

    /// Checks a target with a role of the caller, in the cell of the rule.
    func checkSubscribing(to destination: BusAddress, by request: NewTargets) throws(AWSError) {
        guard destination.account == request.call.caller.account, !router.isElsewhere(destination.arn) else {
            throw Self.unboundTarget(destination.arn)
        }
        try checkLastingPermission(for: destination, by: request)
    }

    /// Makes the check that each delivery repeats for a target of another account.
    func checkLastingPermission(for destination: BusAddress, by request: NewTargets) throws(AWSError) {
        let authorizer: SubscriptionAuthorizer = router.context.subscriptions
        let denial: String? = authorizer.denial(
            of: authorizer.subscription(by: request.call.caller.subject),
            rule: request.resource.arn,
            target: destination.arn,
            work: request.call.work
        )
        guard let denial else { return }
        let cause: String =
            "Each delivery checks this permission again, so it must name the caller's account, organization or ARN, "
            + "and not depend on its address, session or tags."
        throw AWSError(.accessDenied, "\(denial). \(cause)")
    }

    private static func unboundTarget(_ arn: String) -> AWSError {
        .validation(
            "Parameter \(arn) is not valid. Reason: On a rule of another account, your role can only deliver to an event "
                + "bus of your own account in this cluster. Forward the events from there."
        )
    }

    private static func refusal(ofBinding error: ResourceError) -> AWSError {
        switch error {
        case .quotaExceeded:
            let advice: String = "Remove targets from rules of other accounts, or use `busbar subscription cancel`."
            return AWSError(.limitExceeded, "An account can have \(RoleBindings.perAccount) role bindings. \(advice)")
        case .tooLarge(let text): return AWSError(.limitExceeded, text)
        case .store(let cause): return AWSError(CatalogError.store(cause))
        case .notFound, .tooManyTags, .undecodable, .noSealingKey:
            return .validation("The role binding cannot be stored, because it could not be loaded again.")
        }
    }
}
