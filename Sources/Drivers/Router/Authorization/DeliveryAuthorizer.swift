import Authorization
import Delivery
import EventModel
import SansIO

/// Decides whether a rule or a schedule may deliver, for deliveries and for explanations.
package struct DeliveryAuthorizer {
    private let context: RouterContext
    private var decider: any AccessDecider { context.decider }
    /// Whether a resource without a policy refuses the rules of its own account, as on AWS.
    private let isStrict: Bool

    /// The action for deliveries to queues, including dead-letter queues.
    package static let sendMessage: String = "sqs:SendMessage"

    /// Allows everything. It stands for the policy of a remote bus, so that only policies of this cell decide.
    package static let openPolicy =
        #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"*","Resource":"*"}}"#

    init(_ context: RouterContext) {
        self.context = context
        isStrict = context.settings.strictCompatibility
    }

    /// Why a rule may not perform an action on its target; nil when it may (spec: control §10.1, patterns §5.6).
    package func refusal(
        of action: String,
        on resource: PolicyResource,
        withoutPolicy access: DefaultAccess = .ownAccount,
        from target: RuleTarget,
        isDeadLetter: Bool = false
    ) -> DeliveryFailure? {
        let role = target.role(forDeadLetter: isDeadLetter)
        // The guardrails see the resource itself, also where no policy decides or that of another resource does.
        if role == nil, resource.policy == nil,
            let failure = guardrailFailure(of: action, on: resource, from: target, isDeadLetter: isDeadLetter)
        {
            return failure
        }
        guard let resource = role == nil ? checked(resource, access, forRuleOf: target.account) : resource else {
            return nil
        }
        let work = context.work(of: target.account)
        if let role, let failure = refusalToAssume(role, work: work) { return failure }
        let request: AccessRequest = Self.request(action, on: resource, from: target, isDeadLetter: isDeadLetter)
        guard case .denied(let text) = decider.decide(request, work: work) else { return nil }
        return .refusal(text)
    }

    /// Why a target that another account has put without a role gets no more events, for a bus that no intake checks.
    package func withdrawal(of target: RuleTarget) -> DeliveryFailure? {
        guard let author = target.author else { return nil }
        let work: WorkBudget = context.work(of: target.account)
        return context.subscriptions.refusal(
            of: author,
            rule: target.rule,
            target: target.revision.target.arn,
            work: work
        )
        .map { .refusal($0.text) }
    }

    /// Why the guardrails refuse a delivery about which no other policy of this cell is asked; nil if they do not.
    package func guardrailFailure(
        of action: String,
        on resource: PolicyResource,
        from target: RuleTarget,
        isDeadLetter: Bool = false
    ) -> DeliveryFailure? {
        guard context.decider.mayBind(target.account, on: resource.account, isInRemoteCell: resource.isInRemoteCell)
        else { return nil }
        let request: AccessRequest = Self.request(action, on: resource, from: target, isDeadLetter: isDeadLetter)
        return context.decider.guardrailRefusal(of: request, work: context.work(of: target.account)).map {
            .refusal($0)
        }
    }

    private static func request(
        _ action: String,
        on resource: PolicyResource,
        from target: RuleTarget,
        isDeadLetter: Bool
    )
        -> AccessRequest
    {
        var resource: PolicyResource = resource
        // A Deny that spells the ARN as the target does holds too.
        if let given = isDeadLetter ? target.deadLetterQueue : target.revision.target.arn, given != resource.arn {
            resource.aliases.append(given)
        }
        let subject: AccessRequest.Subject = target.subject(forDeadLetter: isDeadLetter)
        return AccessRequest(subject: subject, action: action, resource: resource, origin: target.origin)
    }

    /// The resource whose policy decides about a rule without a role; nil if the rule needs no permission, because the resource
    /// belongs to its account and has no policy.
    package func checked(
        _ resource: PolicyResource,
        _ access: DefaultAccess,
        forRuleOf account: AccountID
    ) -> PolicyResource? {
        guard resource.policy == nil, resource.account == account, !isStrict else { return resource }
        guard case .inherited(let parent) = access else { return nil }
        return parent
    }

    /// Why a target may not act as its role or its account, for a kind that asks the policies itself. Another account that has put
    /// the target could send only to its own classic bus.
    package func refusalToAct(for target: RuleTarget) -> DeliveryFailure? {
        guard target.author == nil else {
            return .permanent("NO_PERMISSIONS", "A target that another account has put must be a classic event bus.")
        }
        return target.sender.role.flatMap { refusalToAssume($0, work: context.work(of: target.account)) }
    }

    /// Why the service may not assume a role for a rule or a group of schedules; nil when it may.
    func refusalToAssume(_ role: EventSender.AssumedRole, work: WorkBudget) -> DeliveryFailure? {
        // Only the intake checks bindings, and the configuration can redirect a bus to an external service.
        guard role.boundUse == nil else {
            return .permanent(
                "NO_PERMISSIONS",
                "The role \(role.arn) of another account can only deliver to its buses."
            )
        }
        let verdict = decider.assume(role: role.arn, of: role.account, by: role.service, for: role.rule, work: work)
        guard case .denied(let text) = verdict else { return nil }
        return .refusal(text, code: "FAILED_TO_ASSUME_ROLE")
    }
}

/// What applies to a rule without a role whose target is in the same account and has no resource policy.
package enum DefaultAccess {
    /// The rule needs no permission.
    case ownAccount
    /// The policy of another resource decides.
    case inherited(from: PolicyResource)
}
