import Accounting
import Authorization
import Cluster
import Delivery
import EventModel
import KeyManagement
import PeerProtocol
import SansIO
import StorePorts

/// The checks of an event that depend only on catalog and policies, for the intake and for explanations.
package struct IntakeRules {
    let context: RouterContext

    private var state: CatalogState { context.catalog.state }
    /// When senders may try again whose events are for an account that is moving.
    private static let pauseOfMoves = Duration.seconds(2)

    /// Checks in this order: this cell hosts the account, the bus exists, the hop is allowed, the policies allow the sender,
    /// the key of the bus can be used.
    package func admit(_ event: ArrivingEvent, by path: IntakePath) -> Result<IntakePlace, IntakeRefusal> {
        let place: IntakePlace
        if let found = path.place {
            place = found
        } else {
            switch find(path) {
            case .success(let found): place = found
            case .failure(.unknownBus): return .failure(refusalOfMissingBus(event, by: path))
            case .failure(.pending)
            where path.origin == nil && !path.sender.isRule && context.settings.peers?.isEdge == true:
                // A caller still has its event after a refusal, so a new edge need not hold that back.
                guard let policy = context.catalog.place(path.destination)?.policy, path.asksPolicies,
                    let failure = denial(event, by: path, policy: policy)
                else { return .failure(.pending) }
                return .failure(.denied(failure))
            case .failure(let refusal): return .failure(refusal)
            }
        }
        if let origin = path.origin, path.admittedHops != event.hops {
            if let failure = context.settings.hopFailure(event.hops, from: origin, to: path.destination) {
                return .failure(.loop(failure))
            }
            path.admittedHops = event.hops
        }
        if path.setup?.isChanging == true, awaitsSetup(event, by: path) { return .failure(.pending) }
        if path.asksPolicies, let failure = denial(event, by: path, policy: place.policy) {
            return .failure(awaitsSetup(event, by: path) ? .pending : .denied(failure))
        }
        if let fault = path.keyFault, fault.isFinal || !path.isFromNode { return .failure(.key(fault)) }
        return .success(place)
    }

    /// A sender that may not put events must not learn whether the bus exists. It gets what a bus without a policy would say.
    private func refusalOfMissingBus(_ event: ArrivingEvent, by path: IntakePath) -> IntakeRefusal {
        guard path.isPut && !path.sender.isRoot || concealsMissingBus(on: path), path.asksPolicies,
            let failure = denial(event, by: path, policy: nil)
        else { return .unknownBus }
        if let origin = path.origin,
            let loop = context.settings.hopFailure(event.hops, from: origin, to: path.destination)
        {
            return .loop(loop)
        }
        if path.canWait { path.setup = context.edgeSetup(of: path.destination.account) }
        return awaitsSetup(event, by: path) ? .pending : .denied(failure)
    }

    /// Whether the policies are asked about a missing bus, because another account than its own would learn the outcome: that of
    /// the sender, of the rule that uses a bound role, or of the target's author.
    private func concealsMissingBus(on path: IntakePath) -> Bool {
        guard !context.settings.strictCompatibility else { return false }
        let owner: AccountID = path.destination.account
        if let author = path.sender.author, author.account != owner { return true }
        return path.sender.subject.account != owner || path.sender.role?.boundUse != nil
    }

    /// Replaces `unknownBus` with the verdict of a bus without a policy. A strict cell leaves that to the
    /// sender's cell. A bound role belongs to the account of the bus, so only that cell can decide about it.
    package func concealingMissingBus(in result: Result<PeerVerdict, ForwardFailure>, on entry: ForwardEntry)
        -> Result<PeerVerdict, ForwardFailure>
    {
        guard case .success(.unknownBus) = result, !context.settings.strictCompatibility,
            let bus = BusAddress(arn: entry.bus), ARN(entry.principal)?.account != bus.account.description
        else { return result }
        let sender: AccountID = entry.sourceAccount
        let request: AccessRequest = AccessRequest(
            subject: .remote(arn: entry.principal, session: entry.session, account: sender, organization: .unstated),
            action: IntakePath.action,
            resource: PolicyResource(arn: bus.arn, account: bus.account, region: bus.region),
            origin: .node(in: bus.region)
        )
        let work: WorkBudget = context.work(about: sender)
        guard case .denied(let text) = context.decider.decideResourcePolicy(request, work: work) else { return result }
        return .success(.denied(text))
    }

    /// Whether an event has waited for an edge that is still being set up.
    func awaitsSetup(_ event: ArrivingEvent, by path: IntakePath) -> Bool {
        path.setup?.hasWaited(event.bytes, from: event.start) ?? false
    }

    /// Asks the policies once about all events that a call puts to one bus (spec: patterns §1.8), instead of about each event.
    /// For a remote bus only the caller's own policies are asked; the remote cell asks the policy of the bus.
    package func denial(
        ofCallBy path: IntakePath,
        sources: @autoclosure () -> [String],
        detailTypes: @autoclosure () -> [String]
    ) -> DeliveryFailure? {
        let policy: String?
        if context.isRemote(path.destination.account) {
            guard !path.sender.isRoot || mayBeGuarded(path) else { return nil }
            policy = DeliveryAuthorizer.openPolicy
        } else if case .success(let place) = find(path) {
            guard path.asksPolicies else { return nil }
            policy = place.policy
        } else {
            guard !path.sender.isRoot || concealsMissingBus(on: path) else {
                return guardrailFailure(of: path, sources: sources(), detailTypes: detailTypes())
            }
            // The bus of a paused account refuses each entry as retryable, so only the caller's own policies can deny the call.
            if state.paused.contains(path.destination.account) {
                let open: String = DeliveryAuthorizer.openPolicy
                return denial(of: path, sources: sources(), detailTypes: detailTypes(), policy: open)
            }
            policy = nil
        }
        path.asksPolicies = false
        return denial(of: path, sources: sources(), detailTypes: detailTypes(), policy: policy)
    }

    /// Why this cell does not send an event to a remote cell.
    enum RefusalToLeave {
        case loop(DeliveryFailure)
        case denied(DeliveryFailure)
    }

    /// Checks an event for a remote bus as far as this cell can: may it make another hop, and does the rule's role allow it?
    /// The remote cell asks the policy of the bus. A rule without a role sends as the account's root, which only that policy
    /// and guardrails can refuse.
    func refusalToLeave(_ event: ArrivingEvent, by path: IntakePath) -> RefusalToLeave? {
        if let origin = path.origin, path.admittedHops != event.hops {
            if let failure = context.settings.hopFailure(event.hops, from: origin, to: path.destination) {
                return .loop(failure)
            }
            path.admittedHops = event.hops
        }
        guard path.sender.role != nil || path.sender.author != nil || mayBeGuarded(path) else { return nil }
        return denial(event, by: path, policy: DeliveryAuthorizer.openPolicy).map(RefusalToLeave.denied)
    }

    private func find(_ path: IntakePath) -> Result<IntakePlace, IntakeRefusal> {
        let destination = path.destination
        guard state.accounts.contains(destination.account) else {
            return .failure(path.isPut ? .unknownBus : .notHosted)
        }
        if state.paused.contains(destination.account) { return .failure(.later(Self.pauseOfMoves)) }
        let span = context.settings.peers?.newAccountTime
        // A bus whose last rule a template has removed only looks unfinished.
        let canWait: Bool = path.canWait && !context.formerTargets.awaitsBacklog(on: destination)
        if canWait, state.isPending(destination, span: span, now: context.clock.now), !isReadyWithoutPolicy(path) {
            return .failure(.pending)
        }
        if canWait, context.unfinished.buses.contains(destination), !state.isReady(destination),
            !isReadyWithoutPolicy(path)
        {
            return .failure(.pending)
        }
        guard let place = context.catalog.place(destination) else { return .failure(.unknownBus) }
        if place.policy == nil, path.sender.isRoot(of: destination.account),
            !context.decider.isGuarded(destination.account)
        {
            path.asksPolicies = false
        }
        path.place = place
        if path.canWait { path.setup = context.edgeSetup(of: destination.account) }
        path.keyFault = context.keys.fault(of: destination.keyed, onBus: destination.arn)
        path.usage = context.ledger[destination.account]
        return .success(place)
    }

    /// A bus needs no policy for a role of its own account, so only a rule with a target can still follow.
    private func isReadyWithoutPolicy(_ path: IntakePath) -> Bool {
        guard path.sender.role?.boundUse != nil else { return false }
        let bus: BusAddress = path.destination
        return state.ruleNames(on: bus).contains { state.rule($0, on: bus)?.targets.isEmpty == false }
    }

    func denial(_ event: ArrivingEvent, by path: IntakePath, policy: String?) -> DeliveryFailure? {
        let kind = event.kind ?? EnvelopeRewriting.kind(event.bytes, from: event.start)
        if let allowed = path.allowed, allowed.isSame(as: kind) { return nil }
        let failure = denial(of: path, sources: [kind.source], detailTypes: [kind.detailType], policy: policy)
        if failure == nil { path.allowed = kind }
        return failure
    }

    /// Why the policies refuse events of these kinds; nil when they allow them.
    package func denial(
        of path: IntakePath,
        sources: [String],
        detailTypes: [String],
        policy: String?
    ) -> DeliveryFailure? {
        if policy == nil, path.sender.isRoot(of: path.destination.account), !mayBeGuarded(path) { return nil }
        if path.usage == nil, path.callWork == nil, state.accounts.contains(path.sender.subject.account) {
            path.senderMeter = context.ledger[path.sender.subject.account].work
        }
        if let role = path.sender.role {
            if let use = role.boundUse {
                if use.subscription != nil, context.decider.isGuarded(use.ruleAccount),
                    let text = BusHop(rule: role.rule, of: use.ruleAccount, to: path.destination)
                        .carrying(sources: sources, detailTypes: detailTypes)
                        .refusalToLeave(in: context, work: context.work(of: use.ruleAccount))
                {
                    return .refusal(text)
                }
                if let failure = context.subscriptions.failure(of: role, use, by: path) { return failure }
                // Only the cell of the bus knows the role.
                if context.isRemote(role.account) { return nil }
                if !use.isRedrive, context.decider.isGuarded(role.account),
                    let text = BusHop(rule: role.rule, of: use.ruleAccount, to: path.destination)
                        .carrying(sources: sources, detailTypes: detailTypes)
                        .refusalOfOwner(stating: use.organization, in: context, work: path.work)
                {
                    return .refusal(text)
                }
            } else if let failure = DeliveryAuthorizer(context).refusalToAssume(role, work: path.work) {
                return failure
            }
        }
        if let author = path.sender.author,
            let text = context.subscriptions.refusal(as: author, by: path, sources: sources, detailTypes: detailTypes)
        {
            return .refusal(text)
        }
        var request = path.request(sources: sources, detailTypes: detailTypes, context.resources)
        request.policy = policy
        request.needsAllow = path.needsAllow
        if let use = path.sender.role?.boundUse { request.sourceOrganization = use.organization }
        request.isInRemoteCell = context.isRemote(path.destination.account)
        guard case .denied(var text) = context.decider.decide(request, work: path.work) else { return nil }
        if case .remote(_, _, let account, _) = path.sender.subject, state.accounts.contains(account) {
            let hint = "A node of another cell acts in its name only where the bus's policy allows it."
            text += " (Account \(account) is hosted here. \(hint))"
        }
        return .refusal(text)
    }
}
