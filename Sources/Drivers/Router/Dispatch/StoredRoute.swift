import AccessPolicy
import Authorization
import Delivery
import EventModel
import SansIO
import Scheduler

/// One action that a stored resource, such as a rule or a pipe, performs without a caller.
package struct StoredRoute {
    package let account: AccountID
    /// The ARN of the stored resource.
    package let arn: String
    /// The ARN of what it acts on.
    package let target: String
    package let action: String
    /// Asks the policies that are in force, and returns their refusal. Nil if only the input of each run tells what is asked.
    package let refusal: (() -> String?)?

    package init(_ arn: String, of account: AccountID, _ action: String, on target: String, refusal: (() -> String?)?) {
        self.account = account
        self.arn = arn
        self.target = target
        self.action = action
        self.refusal = refusal
    }
}

extension TargetDispatcher {
    /// The routes to a target and to its dead-letter queue. `events` is what a bus would get from it.
    package func routes(of kind: any TargetKind, named arn: String, events: [CausedEvents]) -> [StoredRoute] {
        let target: RuleTarget = kind.target
        let destination: String = target.revision.target.arn
        var found: [StoredRoute] = []
        if target.revision.target.definition["EventBridgePutRawEventsParameters"]?.object != nil {
            found.append(rawRoute(of: target, named: arn))
        } else if let action = kinds.deliveryAction(to: destination) {
            let isExternal: Bool = type(of: kind).isExternal
            let isBus: Bool = action == Initiator.action && !isExternal
            found.append(
                StoredRoute(arn, of: target.account, action, on: destination) { [self] in
                    if isBus { return refusal(toPut: events, by: target) }
                    let resource: PolicyResource = resource(destination, of: target, isExternal: isExternal)
                    return context.authorizer.refusal(of: action, on: resource, from: target)?.message.withoutQuotes
                }
            )
            if target.revision.subscriber != nil, target.revision.leadsToRetainedBus {
                found.append(rawRoute(of: target, named: arn))
            }
        } else if ARN(destination).flatMap(OperationName.init) != nil {
            found.append(StoredRoute(arn, of: target.account, "*", on: destination, refusal: nil))
        }
        guard let queue = target.deadLetterQueue else { return found }
        let action: String = DeliveryAuthorizer.sendMessage
        let letters: StoredRoute = StoredRoute(arn, of: target.account, action, on: queue) { [self] in
            let resource: PolicyResource = resource(queue, of: target, isExternal: false)
            return context.authorizer.refusal(of: action, on: resource, from: target, isDeadLetter: true)?
                .message.withoutQuotes
        }
        return found + [letters]
    }

    /// The routes of a schedule.
    package func routes(of schedule: Schedule, at address: ScheduleAddress) -> [StoredRoute] {
        guard let given = schedule.members["Target"]?.object, let arn = given["Arn"]?.string else { return [] }
        let definition: JSONObject = ScheduledTarget.deliveryFields(of: given)
        let revision: TargetRevision = TargetRevision(
            bus: BusAddress(address),
            rule: TargetRevision.rule(ofGroup: address.group),
            target: Target(key: 0, id: "schedule", arn: arn, definition: definition)
        )
        return routes(of: kinds.prepare(revision), named: address.arn, events: [CausedEvents(ofScheduled: definition)])
    }

    /// The route by which a schedule or a subscriber sends data without an envelope to a retained bus.
    private func rawRoute(of target: RuleTarget, named arn: String) -> StoredRoute {
        let destination: String = target.revision.target.arn
        let action: String = "events:PutRawEvents"
        return StoredRoute(arn, of: target.account, action, on: destination) { [self] in
            let work: WorkBudget = context.work(of: target.account)
            if let role = target.sender.role, let failure = context.authorizer.refusalToAssume(role, work: work) {
                return failure.message.withoutQuotes
            }
            let request = AccessRequest(
                subject: target.sender.subject,
                action: action,
                resource: resource(destination, of: target, isExternal: false),
                origin: target.origin,
                keys: [("events:eventBusInvocation", [target.isScheduled ? "false" : "true"])]
            )
            return context.decider.guardrailRefusal(of: request, work: work)
        }
    }

    private func resource(_ arn: String, of target: RuleTarget, isExternal: Bool) -> PolicyResource {
        let region: String = target.revision.bus.region
        let found: PolicyResource = context.resources.resource(named: arn, caller: target.account, region: region)
        return !isExternal && context.isRemote(found.account) ? found.inRemoteCell : found
    }

    private func refusal(toPut events: [CausedEvents], by target: RuleTarget) -> String? {
        let work: WorkBudget = context.work(of: target.account)
        let bus: PolicyResource = resource(target.revision.target.arn, of: target, isExternal: false)
        if target.sender.role?.boundUse != nil, let destination = BusAddress(arn: target.revision.target.arn) {
            // What the subscriber's role may do is the route of its binding.
            return BusHop(rule: target.rule, of: target.account, to: destination).refusalToLeave(
                in: context,
                work: work
            )
        }
        if let role = target.sender.role, let failure = context.authorizer.refusalToAssume(role, work: work) {
            return failure.message.withoutQuotes
        }
        let author: AccessRequest.Subject? = target.author.map { .root(of: $0.account) }
        for case let subject? in [target.sender.subject, author] {
            let sender: Initiator = Initiator(subject: subject, origin: target.origin)
            for kind in events {
                if let text = sender.denial(of: kind, on: bus, by: context.decider, work: work) { return text }
            }
        }
        return nil
    }

    /// The route by which a rule of another account delivers with a role of this one.
    package func routes(of binding: RoleBinding, in account: AccountID) -> [StoredRoute] {
        guard let rule = BusAddress.rule(arn: binding.rule), let bus = BusAddress(arn: binding.bus) else { return [] }
        let owner: AccountID = rule.bus.account
        let route: StoredRoute = StoredRoute(binding.rule, of: account, Initiator.action, on: binding.bus) {
            [context] in
            let work: WorkBudget = context.work(of: account)
            let organization: RemoteOrganization = context.hosts(owner) ? .unstated : context.statedOrganizations[owner]
            let verdict: AccessVerdict = context.decider.assume(
                boundRole: binding.role,
                of: account,
                by: ServicePrincipal.events,
                for: RoleSource(arn: binding.rule, account: owner, organization: organization),
                work: work
            )
            if case .denied(let text) = verdict { return text }
            return BusHop(rule: binding.rule, of: owner, to: bus)
                .refusalToEnter(as: binding.role, in: context, work: work)
        }
        return [route]
    }
}
