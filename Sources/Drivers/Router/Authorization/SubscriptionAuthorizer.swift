import AccessPolicy
import Authorization
import Delivery
import EventModel
import SansIO

/// Why a rule does not deliver with the role of another account.
package enum SubscriptionFault: String, CaseIterable {
    /// Another account than the subscriber has changed the rule.
    case void
    /// The policy of the bus would refuse the target now.
    case withdrawn
    /// The subscriber's cell has no binding.
    case unbound
    /// A guardrail of the operator refuses the subscription or its deliveries, or cannot decide about them yet.
    case guardrail

    /// How the message of the failure begins. The history and the verdicts of other cells keep only that message.
    package var opening: String {
        switch self {
        case .void: "The role binding is void"
        case .withdrawn: "The permission to subscribe is withdrawn"
        case .unbound: "The role binding is missing"
        case .guardrail: "A guardrail stops the subscription"
        }
    }

    package init?(message: String) {
        guard let fault = Self.allCases.first(where: { message.utf8.starts(with: $0.opening.utf8) }) else { return nil }
        self = fault
    }
}

/// Checks the deliveries of targets that have a role of another account than their rule (decision 77).
///
/// The rule's cell checks the subscription, and the role's cell the binding. Every refusal is `NO_PERMISSIONS`, which is all
/// that a verdict can say, so that the result does not depend on where the accounts are.
package struct SubscriptionAuthorizer {
    package struct Refusal {
        package let fault: SubscriptionFault
        package let text: String

        /// The name of the guardrail that denies the subscription, if one does.
        package var guardrail: String? {
            guard case .denied(let name)? = GuardrailRefusal(message: text) else { return nil }
            return name
        }

        /// For the text of a ``SubscriptionAuthorizer/denial(of:rule:target:work:)``.
        package init(denial: String) {
            self.init(GuardrailRefusal(message: denial) == nil ? .withdrawn : .guardrail, denial)
        }

        fileprivate init(_ fault: SubscriptionFault, _ reason: String) {
            self.fault = fault
            text = GuardrailRefusal.isUndecided(reason) ? reason : "\(fault.opening): \(reason)"
        }
    }

    let context: RouterContext

    /// The subscription that a caller makes. It names the caller as another cell would see it, because either account may move.
    package func subscription(by caller: AccessRequest.Subject) -> Subscription {
        var place: OrganizationPlace? = context.decider.organization(of: caller.account)
        var session: String = context.decider.remoteSession(of: caller)
        if case .remote(_, let stated, _, let organization) = caller {
            session = stated
            if case .proven(let proven) = organization { place = proven }
        }
        return Subscription(account: caller.account, principal: caller.name, session: session, organization: place)
    }

    /// Why the policy of a rule's bus does not let the subscriber have a target now; nil if it does.
    package func denial(of subscription: Subscription, rule: String, target: String, work: WorkBudget) -> String? {
        guard let place = BusAddress.rule(arn: rule) else { return "\(rule) is not the ARN of a rule." }
        let account: AccountID = subscription.account
        var organization: RemoteOrganization = context.statedOrganizations[account]
        if organization == .unheard {
            organization = subscription.organization.map(RemoteOrganization.proven) ?? .unstated
        }
        let request: AccessRequest = AccessRequest(
            subject: .remote(
                arn: subscription.principal,
                session: subscription.session,
                account: account,
                organization: organization
            ),
            action: "events:PutTargets",
            resource: context.resources.rule(place.rule, on: place.bus, caller: account).resource,
            origin: .node(in: place.bus.region),
            keys: [("events:TargetArn", [target])]
        )
        guard case .denied(let text) = context.decider.decide(request, work: work) else { return nil }
        return text
    }

    /// Why the cell of the rule sends nothing to a target; nil if it sends.
    package func refusal(of subscription: Subscription, rule: String, target: String, work: WorkBudget) -> Refusal? {
        let account: AccountID = subscription.account
        guard !subscription.isVoid else {
            let reason: String =
                "another account has changed or enabled the rule since account \(account) put the target."
            return Refusal(.void, reason)
        }
        return denial(of: subscription, rule: rule, target: target, work: work).map { Refusal(denial: $0) }
    }

    /// Why the guardrails of a rule's account let no event go to a bus; nil if they do, or if that depends on the event.
    package func guardrailRefusal(ofRule name: String, on bus: BusAddress, to target: BusAddress, work: WorkBudget)
        -> Refusal?
    {
        guard context.decider.isGuarded(bus.account) else { return nil }
        let hop: BusHop = BusHop(rule: bus.ruleARN(name), of: bus.account, to: target)
        guard !hop.dependsOnEvent(in: context) else { return nil }
        return hop.refusalToLeave(in: context, work: work).map { Refusal(.guardrail, $0) }
    }

    /// Checks all that this cell knows, except the permissions of the role.
    func failure(of role: EventSender.AssumedRole, _ use: EventSender.BoundUse, by path: IntakePath)
        -> DeliveryFailure?
    {
        text(against: role, use, by: path).map { .refusal($0) }
    }

    private func text(against role: EventSender.AssumedRole, _ use: EventSender.BoundUse, by path: IntakePath)
        -> String?
    {
        let bus: String = path.destination.arn
        guard path.destination.account == role.account else {
            return "The role \(role.arn) can only deliver to a bus of its own account."
        }
        if let subscription = use.subscription {
            if let refusal = refusal(of: subscription, rule: role.rule, target: bus, work: path.work) {
                return refusal.text
            }
            if context.isRemote(role.account) { return nil }
        } else if !use.isRedrive, context.catalog.state.accounts.contains(use.ruleAccount) {
            // The new cell of an account delivers before the former one learns that the move is committed.
            return context.catalog.state.moving.contains(use.ruleAccount)
                ? GuardrailRefusal.undecidedText(because: "account \(use.ruleAccount) is moving to another cell.")
                : "Account \(use.ruleAccount) is hosted here, so no other cell can deliver for its rules."
        }
        guard context.roleBindings.contains(RoleBinding(rule: role.rule, role: role.arn, bus: bus), of: role.account)
        else {
            let reason: String = "account \(role.account) has not bound \(role.arn) to \(role.rule) for \(bus)."
            return Refusal(.unbound, reason).text
        }
        let verdict: AccessVerdict = context.decider.assume(
            boundRole: role.arn,
            of: role.account,
            by: role.service,
            for: RoleSource(arn: role.rule, account: use.ruleAccount, organization: use.organization),
            work: path.work
        )
        guard case .denied(let text) = verdict else { return nil }
        return text
    }
}

extension RouterContext {
    package var subscriptions: SubscriptionAuthorizer { SubscriptionAuthorizer(context: self) }
}
