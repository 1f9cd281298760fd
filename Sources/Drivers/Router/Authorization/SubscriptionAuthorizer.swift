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

/// Checks the deliveries of targets that another account has put on a rule, with its role (decision 77) or without one.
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
        let resource: PolicyResource = context.resources.rule(place.rule, on: place.bus, caller: account).resource
        let organization: RemoteOrganization = organization(of: account, recorded: subscription.organization)
        func verdict(on principal: String, session: String) -> AccessVerdict {
            let request: AccessRequest = AccessRequest(
                subject: .remote(arn: principal, session: session, account: account, organization: organization),
                action: "events:PutTargets",
                resource: resource,
                origin: .node(in: place.bus.region),
                keys: [("events:TargetArn", [target])]
            )
            return context.decider.decide(request, work: work)
        }
        guard case .denied(let text) = verdict(on: subscription.principal, session: subscription.session) else {
            return nil
        }
        guard subscription.isPresumed, let policy = resource.policy else { return text }
        let named: [String] = context.decider.principals(of: account, allowedBy: policy, work: work)
        return named.contains { verdict(on: $0, session: place.rule).isAllowed } ? nil : text
    }

    private func organization(of account: AccountID, recorded: OrganizationPlace?) -> RemoteOrganization {
        let stated: RemoteOrganization = context.statedOrganizations[account]
        guard stated == .unheard else { return stated }
        return (recorded ?? context.decider.place(of: account).organization).map(RemoteOrganization.proven) ?? .unstated
    }

    /// Why the author of a target without a role may not have these events delivered; nil if it may.
    ///
    /// The rule's cell checks the subscription, and the cell of the bus whether the author could put the events there itself.
    func refusal(as author: EventSender.Author, by path: IntakePath, sources: [String], detailTypes: [String])
        -> String?
    {
        if let subscription = author.subscription,
            let refusal = refusal(of: subscription, rule: path.sender.name, target: path.bus, work: path.work)
        {
            return refusal.text
        }
        var request: AccessRequest = path.request(sources: sources, detailTypes: detailTypes, context.resources)
        request.isInRemoteCell = context.isRemote(path.destination.account)
        return denial(of: request, asAuthor: author, work: path.work)
    }

    /// Why the author of a target may not put a sample of its rule's events to the bus; nil if it may.
    package func denial(
        ofRule rule: String,
        of owner: AccountID,
        to destination: BusAddress,
        asAuthor author: Subscription,
        work: WorkBudget
    ) -> String? {
        guard let place = BusAddress.rule(arn: rule), let stored = context.catalog.state.rule(place.rule, on: place.bus)
        else { return nil }
        return stored.causedEvents(work: work).lazy.compactMap { events in
            let hop: BusHop = BusHop(rule: rule, of: owner, to: destination)
                .carrying(sources: Array(events.sources.prefix(1)), detailTypes: Array(events.detailTypes.prefix(1)))
            return denial(of: hop.request(by: .root(of: owner), in: context), asAuthor: .init(author), work: work)
        }.first
    }

    /// Repeats the request of a rule's account for the author of its target.
    private func denial(of owners: AccessRequest, asAuthor author: EventSender.Author, work: WorkBudget) -> String? {
        let account: AccountID = author.account
        var request: AccessRequest = owners
        request.subject = .root(of: account)
        var text: String?
        if request.isInRemoteCell || !context.hosts(account) {
            // The author's own cell may not see the event at all.
            text = context.decider.guardrailRefusal(of: request, only: .serviceControl, work: work)
            let stated: RemoteOrganization = organization(of: account, recorded: author.subscription?.organization)
            request.subject = .remote(arn: request.subject.name, session: "", account: account, organization: stated)
        }
        if text == nil, !request.isInRemoteCell, case .denied(let denial) = context.decider.decide(request, work: work)
        {
            text = denial
        }
        return text.map { "\($0) (account \(account) has put the target without a role, so it must be allowed too)" }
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

    /// Why a rule sends nothing to a bus, as far as that depends neither on the event nor on the bus; nil if it sends.
    package func refusal(of target: Target, rule name: String, on bus: BusAddress, work: WorkBudget) -> Refusal? {
        let destination: BusAddress? = BusAddress(arn: target.arn)
        if let subscription = context.catalog.state.subscription(of: target, rule: name, on: bus),
            let found = refusal(
                of: subscription,
                rule: bus.ruleARN(name),
                target: destination?.arn ?? target.arn,
                work: work
            )
        {
            return found
        }
        // A target with a role of the rule's own account is not sent by its root.
        guard let destination, target.subscription != nil || target.definition["RoleArn"] == nil else { return nil }
        return guardrailRefusal(ofRule: name, on: bus, to: destination, work: work)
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
        let bus: String = path.bus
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
