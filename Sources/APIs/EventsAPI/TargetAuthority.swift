import AWSWire
import Authorization
import EventModel
import Router

/// Checks a caller who lets a rule of its own account deliver where neither a role nor a resource's policy authorizes that.
///
/// Such a delivery needs no permission, so the caller must be allowed to send there, or to set the policy that would admit the rule.
struct TargetAuthority {
    /// The actions that set the policy of a target, by its service.
    private static let policyActions: [String: [String]] = [
        "sqs": ["sqs:SetQueueAttributes", "sqs:AddPermission"], "lambda": ["lambda:AddPermission"],
        "sns": ["sns:SetTopicAttributes", "sns:AddPermission"],
    ]

    private let router: EventRouter
    private let access: CallAuthorizer
    private let rule: Rule
    private let bus: BusAddress

    /// Nil for a caller of another account, whose targets have checks of their own, and for the root, which may set any policy.
    init?<Fields>(_ request: Request<EventService.RuleAddress, Fields>, for rule: Rule, in router: EventRouter) {
        let caller: Caller = request.call.caller
        guard caller.account == request.address.bus.account, !PolicyDecider.isRoot(caller.arn) else { return nil }
        self.router = router
        self.rule = rule
        access = request.access
        bus = request.address.bus
    }

    /// Checks a target of PutTargets, unless the rule has it already.
    func check(_ definition: JSONObject) throws(AWSError) {
        let former: JSONObject? = rule.targets.first { $0.id == definition["Id"]?.string }?.definition
        guard former != definition, let arn = definition["Arn"]?.string else { return }
        if let role = definition["RoleArn"]?.string {
            if router.decider.isPlaceholder(role, in: bus.account), let delivery = delivery(to: arn) {
                try access.requireCausing(delivery, isNewForPlaceholder: true)
            }
        } else {
            try requireAuthority(over: arn, access.refusal(toDo:))
        }
        guard let queue = definition["DeadLetterConfig"]?.object?["Arn"]?.string else { return }
        try requireAuthority(over: queue, access.refusal(toDo:))
    }

    /// Checks a stored target without a role that will get other events. Somebody else has chosen it, so only a Deny counts.
    func checkWidening(of target: Target) throws(AWSError) {
        try requireAuthority(over: target.arn, access.denial(of:))
    }

    private func resource(_ arn: String) -> PolicyResource {
        router.resources.resource(named: arn, caller: bus.account, region: bus.region)
    }

    private func delivery(to arn: String) -> CausedAction? {
        guard let action = router.targets.kinds.deliveryAction(to: arn) else { return nil }
        var target: PolicyResource = resource(arn)
        if router.isInAnotherCell(arn) { target = target.inRemoteCell }
        var caused: CausedAction = CausedAction(action, on: target, for: bus.ruleARN(rule.name))
        if action == Initiator.action { caused.events = rule.causedEvents(work: access.work) }
        return caused
    }

    private func requireAuthority(over text: String, _ refusal: (CausedAction) -> String?) throws(AWSError) {
        let target: PolicyResource = resource(text)
        guard target.account == bus.account, let arn = ARN(target.arn), let delivery = delivery(to: text),
            let reason = refusal(delivery), !isAuthorizedByPolicy(arn, target)
        else { return }
        let actions: [String] =
            LocalBusTarget.isBus(arn) ? ["events:PutPermission"] : Self.policyActions[arn.service] ?? []
        guard actions.allSatisfy({ access.refusal(of: $0, on: target) != nil }) else { return }
        let alternative: String = actions.first.map { " or \($0)" } ?? ""
        let remedy: String = actions.isEmpty || LocalBusTarget.isBus(arn) ? "" : "allow the rule in its policy, or "
        throw AWSError(
            .accessDenied,
            "\(reason). No policy or role authorizes the rule to deliver there, so the caller needs that permission"
                + "\(alternative). Otherwise, \(remedy)use a role."
        )
    }

    /// A rule reaches a bus as its account, which needs no statement there.
    private func isAuthorizedByPolicy(_ arn: ARN, _ target: PolicyResource) -> Bool {
        // A log group of this cell takes nothing without a policy, whenever that is set.
        if arn.service == "logs", !router.isElsewhere(target.arn) { return true }
        guard !LocalBusTarget.isBus(arn), let action = router.targets.kinds.deliveryAction(to: target.arn) else {
            return false
        }
        let fallback: DefaultAccess = router.targets.kinds.defaultAccess(to: arn, for: action) ?? .ownAccount
        guard let checked = router.context.authorizer.checked(target, fallback, forRuleOf: bus.account),
            checked.policy != nil
        else { return false }
        let source: String = bus.ruleARN(rule.name)
        let request: AccessRequest = AccessRequest(
            subject: .service(name: ServicePrincipal.events, sourceARN: source, sourceAccount: bus.account),
            action: action,
            resource: checked,
            origin: .service(sourceARN: source, account: bus.account)
        )
        return router.decider.decide(request, work: access.work).isAllowed
    }
}
