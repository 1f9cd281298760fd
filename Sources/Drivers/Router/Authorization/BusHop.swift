import AccessPolicy
import Arrivals
import Authorization
import EventModel
import RuleCatalog
import SansIO

/// The delivery of events from a rule to a bus of another account, as guardrails see it.
///
/// Deliveries, their letters, the state of a subscription and the dry run all ask it, so that they agree.
package struct BusHop {
    private let rule: String
    private let owner: AccountID
    private let destination: BusAddress
    /// Empty for any value.
    private var sources: [String] = []
    private var detailTypes: [String] = []

    /// A hop of any event. `owner` is the account of the rule.
    package init(rule: String, of owner: AccountID, to destination: BusAddress) {
        self.rule = rule
        self.owner = owner
        self.destination = destination
    }

    /// The hop of events with these fields.
    package func carrying(sources: [String], detailTypes: [String]) -> BusHop {
        var hop: BusHop = self
        hop.sources = sources
        hop.detailTypes = detailTypes
        return hop
    }

    /// The hop of one event. A field that cannot be read may have any value.
    package func carrying(_ envelope: [UInt8]) -> BusHop {
        let event: CausedEvents = CausedEvents(envelope: envelope, isFromRule: true)
        return carrying(sources: event.sources, detailTypes: event.detailTypes)
    }

    /// Why the guardrails of the rule's account keep the events in. They hold also if the rule delivers with a subscriber's role.
    package func refusalToLeave(in context: RouterContext, work: WorkBudget) -> String? {
        guard context.decider.isGuarded(owner) else { return nil }
        let request: AccessRequest = request(by: .root(of: owner), in: context)
        return context.decider.guardrailRefusal(of: request, only: .serviceControl, work: work)
    }

    /// Whether ``refusalToLeave(in:work:)`` can differ from event to event.
    func dependsOnEvent(in context: RouterContext) -> Bool {
        let request: AccessRequest = request(by: .root(of: owner), in: context)
        return context.decider.guardrailsUse(["events:source", "events:detail-type"], for: request)
    }

    /// Why the guardrails of a subscriber keep the events out of its bus. `role` is the subscriber's, if the rule delivers with one.
    package func refusalToEnter(as role: String?, in context: RouterContext, work: WorkBudget) -> String? {
        guard context.decider.isGuarded(destination.account) else { return nil }
        let organization: RemoteOrganization = context.hosts(owner) ? .unstated : context.statedOrganizations[owner]
        guard let role else {
            let ofOwner: AccessRequest = request(by: context.root(of: owner), in: context)
            let ofAuthor: AccessRequest = request(by: .root(of: destination.account), in: context)
            return context.decider.guardrailRefusal(of: ofOwner, only: .resourceControl, work: work)
                ?? context.decider.guardrailRefusal(of: ofAuthor, work: work)
        }
        let assumption: String? = context.decider.guardrailRefusal(
            toAssume: role,
            of: destination.account,
            by: ServicePrincipal.events,
            for: RoleSource(arn: rule, account: owner, organization: organization),
            work: work
        )
        if let text = assumption ?? refusalOfOwner(stating: organization, in: context, work: work) { return text }
        let session: String = BusAddress.rule(arn: rule)?.rule ?? ""
        var request: AccessRequest = request(
            by: .role(arn: role, session: session, account: destination.account),
            in: context
        )
        request.sourceOrganization = organization
        return context.decider.guardrailRefusal(of: request, work: work)
    }

    /// Why the guardrails of the bus's account keep the owner's events out, whatever role carries them.
    func refusalOfOwner(stating organization: RemoteOrganization, in context: RouterContext, work: WorkBudget)
        -> String?
    {
        guard context.decider.isGuarded(destination.account) else { return nil }
        let subject: AccessRequest.Subject = context.root(of: owner, stating: organization)
        return context.decider.guardrailRefusal(ofOwner: request(by: subject, in: context), work: work)
    }

    func request(by subject: AccessRequest.Subject, in context: RouterContext) -> AccessRequest {
        var request: AccessRequest = AccessRequest(
            subject: subject,
            action: IntakePath.action,
            resource: context.resources.bus(destination).resource,
            origin: .service(sourceARN: rule, account: owner),
            keys: [
                ("events:eventBusInvocation", ["true"]), ("events:source", sources),
                ("events:detail-type", detailTypes),
            ]
        )
        request.isForAnyEvent = sources.isEmpty || detailTypes.isEmpty
        request.isInRemoteCell = context.isRemote(destination.account)
        return request
    }
}

extension RouterContext {
    /// The root of an account, whichever cell hosts it.
    package func root(of account: AccountID) -> AccessRequest.Subject {
        root(of: account, stating: statedOrganizations[account])
    }

    fileprivate func root(of account: AccountID, stating organization: RemoteOrganization) -> AccessRequest.Subject {
        let own: AccessRequest.Subject = .root(of: account)
        guard !hosts(account) else { return own }
        return .remote(arn: own.name, session: "", account: account, organization: organization)
    }
}
