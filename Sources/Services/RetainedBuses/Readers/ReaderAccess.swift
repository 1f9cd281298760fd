import AccessPolicy
import Authorization
import BusFeeds
import EventModel
import KeyManagement
import Router
import SansIO

/// Asks the policy of a bus and the guardrails of its owner about subscribers. It keeps no answer, so a change holds at once.
struct ReaderAccess {
    private static let action: String = "events:CreateSubscriber"
    private static let lasting: [String] = ["events:PutTargets"]
    private static let maximumTextBytes: Int = 2_048

    let buses: RetainedBusCatalog
    let context: RouterContext
    let views: GrantViews = GrantViews()

    /// The log of a bus whose owner serves subscribers now.
    func log(of bus: RetainedBusARN) throws(FeedRefusal) -> BusLog {
        let state: AccountState = context.accounts[bus.account]
        // Only the cell of an account can say that a bus is gone, which is final for its subscribers.
        guard context.isServing, state == .active || state == .absent && !context.isRemote(bus.account) else {
            throw FeedRefusal(.unavailable, "Account \(bus.account), which has the bus, is not available now.")
        }
        guard let log = buses.log(of: bus) else { throw FeedRefusal(.noBus, "Event bus \(bus) does not exist.") }
        return log
    }

    /// An attachment without what the caller cannot prove.
    func believed(_ claimed: FeedAttachment, on link: FeedLink) throws(FeedRefusal) -> FeedAttachment {
        let (author, account): (Subscription, AccountID) = (claimed.author, link.subscriber.account)
        let texts: [String] = [link.subscriber.description, author.principal, author.session, claimed.targetARN]
        guard texts.allSatisfy({ $0.utf8.count <= Self.maximumTextBytes }),
            (texts[0] + texts[1]).utf8.allSatisfy({ (0x21..<0x7F).contains($0) }),
            SubscriberARN(texts[0]) == link.subscriber
        else { throw FeedRefusal(.invalid, "The name of the subscriber, of its author or of its target is not valid.") }
        guard claimed.readFields.joined().count <= FeedAttachment.maximumReadFields,
            !claimed.readFields.contains([]),
            claimed.readFields.joined().allSatisfy({ $0.text.utf8.count <= BrokenField.maximumNameBytes })
        else { throw FeedRefusal(.invalid, "The subscriber names too many fields, or too long ones.") }
        guard author.account == account, ARN(author.principal).flatMap({ AccountID($0.account) }) == account else {
            throw FeedRefusal(.denied, "The author of a subscriber must belong to its account, \(account).")
        }
        var attachment: FeedAttachment = claimed
        var place: OrganizationPlace?
        if case .proven(let proven) = organization(of: account, recorded: nil) { place = proven }
        attachment.author = Subscription(
            account: account,
            principal: author.principal,
            session: author.session,
            organization: place
        )
        return attachment
    }

    /// Throws unless an author may create a subscriber, or with `isUpdate` change its filter.
    func admit(_ attachment: FeedAttachment, on link: FeedLink, isUpdate: Bool) throws(FeedRefusal) {
        let keys: ConditionValues = try attachment.filter.conditionKeys()
        let author: Subscription = attachment.author
        let bus: PolicyResource = buses.resource(link.bus)
        // The API has asked all policies about the owner's own principals, with their whole request.
        guard link.subscriber.account != link.bus.account else { return }
        _ = try entitlement(ofNew: author, filter: attachment.filter, on: link)
        let origin: RequestOrigin = .node(in: link.bus.region)
        _ = try Entitlement(work: context.work(about: author.account)) { events, work in
            let action: String = isUpdate ? "events:UpdateSubscriber" : Self.action
            var request: AccessRequest = events.request(
                by: subject(author),
                action: action,
                on: bus,
                from: origin,
                keys: keys
            )
            request.needsAllow = false
            if case .denied(let text) = context.decider.decide(request, work: work) { return text }
            guard let key = buses.keyARN(of: link.bus) else { return nil }
            let user: KeyUser = KeyUser(subject(author), from: origin, work: work)
            return context.keys.denial(of: .receive, to: key, for: .bus(bus.arn), by: user)
        }
    }

    /// What a subscriber may have now. It notes whether the subscriber is withdrawn.
    func entitlement(of reader: Reader) throws(FeedRefusal) -> Entitlement {
        do throws(FeedRefusal) {
            let keys: ConditionValues = try reader.filter.conditionKeys.get()
            let found: Entitlement = try entitlement(of: reader.record.attachment.author, keys: keys, on: reader.link)
            (reader.progress.withdrawn, reader.limits) = (nil, found.limits)
            return found
        } catch {
            reader.limits = nil
            if error.code == .denied, reader.progress.withdrawn == nil { reader.progress.withdrawn = context.clock.now }
            throw error
        }
    }

    /// Only the limits of that, for all kinds of events.
    func limits(of reader: Reader) throws(FeedRefusal) -> Entitlement {
        try limits(
            of: reader.record.attachment.author,
            keys: try reader.filter.conditionKeys.get(),
            on: reader.link.bus
        )
    }

    func limits(of author: Subscription, keys: ConditionValues, on bus: RetainedBusARN) throws(FeedRefusal)
        -> Entitlement
    {
        var entitlement: Entitlement = try Entitlement(work: context.work(about: author.account)) { _, _ in nil }
        try limit(&entitlement, of: author, keys: keys, on: bus)
        return entitlement
    }

    /// What a tail shows an author. It needs no permission to subscribe, but where the policies choose events for the author's
    /// subscribers, it shows only those.
    func tail(by author: Subscription, on bus: RetainedBusARN) throws(FeedRefusal) -> Entitlement {
        let work: WorkBudget = context.work(about: author.account)
        let keys: ConditionValues = try FeedFilter().conditionKeys()
        let (resource, caller): (PolicyResource, AccessRequest.Subject) = (buses.resource(bus), subject(author))
        let request: (EventChoice) -> AccessRequest = {
            $0.request(by: caller, action: Self.action, on: resource, from: .node(in: bus.region), keys: keys)
        }
        guard author.account != bus.account,
            context.decider.dependsOn(EventChoice.keys, for: request(.any), work: work.successor())
        else { return try limits(of: author, keys: keys, on: bus) }
        let refusal: (EventChoice, Bool, WorkBudget) -> String? = { [context] events, needsAllow, work in
            var request: AccessRequest = request(events)
            request.needsAllow = needsAllow
            guard case .denied(let text) = context.decider.decide(request, work: work) else { return nil }
            return text
        }
        let maySubscribe: Bool = refusal(.some, true, work.successor()) == nil
        var entitlement: Entitlement = try Entitlement(work: work) { refusal($0, maySubscribe, $1) }
        try limit(&entitlement, of: author, keys: keys, on: bus)
        return entitlement
    }

    /// What a subscriber could have without its filter on metadata; nil if the policies demand that filter.
    func entitlementWithoutMetadata(of reader: Reader) -> Entitlement? {
        var filter: FeedFilter = reader.filter.filter
        filter.metadata = nil
        do throws(FeedRefusal) {
            return try entitlement(
                of: reader.record.attachment.author,
                keys: try filter.conditionKeys(),
                on: reader.link
            )
        } catch {
            return nil
        }
    }

    /// Why a subscriber may have no event now.
    func refusal(of reader: Reader) -> FeedRefusal? {
        do throws(FeedRefusal) { _ = try entitlement(of: reader) } catch { return error }
        return nil
    }

    /// Stands for a subscriber that an author could create.
    func link(of author: Subscription, to bus: RetainedBusARN) -> FeedLink {
        FeedLink(bus: bus, subscriber: SubscriberARN(region: bus.region, account: author.account, name: "*", id: "*"))
    }

    /// Adds what the policy of a bus withholds from an author. It withholds nothing from the owner.
    private func limit(
        _ entitlement: inout Entitlement,
        of author: Subscription,
        keys: ConditionValues,
        on bus: RetainedBusARN
    )
        throws(FeedRefusal)
    {
        guard author.account != bus.account else { return }
        let (resource, caller): (PolicyResource, AccessRequest.Subject) = (buses.resource(bus), subject(author))
        let origin: RequestOrigin = .node(in: bus.region)
        try entitlement.limit(with: views) { [context] events, work in
            let request = events.request(by: caller, action: Self.action, on: resource, from: origin, keys: keys)
            return context.decider.limits(on: request, work: work)
        }
    }

    /// What an author would get with a new subscriber, or with a new filter.
    func entitlement(ofNew author: Subscription, filter: FeedFilter, on link: FeedLink) throws(FeedRefusal)
        -> Entitlement
    {
        let keys: ConditionValues = try filter.conditionKeys()
        let rule: SubscriberRule? = try rule(of: link, actions: SubscriberRule.creating)?.filtered(by: filter)
        return try entitlement(of: author, keys: keys, on: link, as: rule)
    }

    /// A subscription to a classic bus lasts while its author could put its target.
    private func entitlement(of author: Subscription, keys: ConditionValues, on link: FeedLink) throws(FeedRefusal)
        -> Entitlement
    {
        try entitlement(of: author, keys: keys, on: link, as: rule(of: link, actions: Self.lasting))
    }

    /// For the guardrails of the owner, a subscriber of another account is a rule whose target is a bus of that account.
    private func rule(of link: FeedLink, actions: [String]) -> SubscriberRule? {
        let subscriber: SubscriberARN = link.subscriber
        guard subscriber.account != link.bus.account, context.decider.isGuarded(link.bus.account) else { return nil }
        let inbox = ARN(
            service: "events",
            region: subscriber.region,
            account: "\(subscriber.account)",
            resource: "event-bus/*"
        )
        return SubscriberRule(
            named: subscriber.name,
            of: subscriber.account,
            on: link.bus.description,
            actions: actions
        )
        .knowing(.target, [("events:TargetArn", [inbox.description])])
    }

    private func entitlement(
        of author: Subscription,
        keys: ConditionValues,
        on link: FeedLink,
        as rule: SubscriberRule?
    )
        throws(FeedRefusal) -> Entitlement
    {
        let work: WorkBudget = context.work(about: author.account)
        let isOwn: Bool = link.subscriber.account == link.bus.account
        let bus: PolicyResource = buses.resource(link.bus).defining(rule)
        let caller: AccessRequest.Subject = subject(author)
        let origin: RequestOrigin =
            isOwn
            ? .service(sourceARN: link.subscriber.description, account: author.account) : .node(in: link.bus.region)
        let request: (EventChoice) -> AccessRequest = {
            var request: AccessRequest = $0.request(by: caller, action: Self.action, on: bus, from: origin, keys: keys)
            request.needsAllow = !isOwn
            return request
        }
        // Within the owner's account, a route outlives its author. Only a Deny of single events could not be asked at its creation.
        if isOwn,
            bus.policy == nil && !context.decider.isGuarded(author.account)
                || !context.decider.dependsOn(EventChoice.keys, for: request(.any), work: work.successor())
        {
            return try Entitlement(work: work) { _, _ in nil }
        }
        var entitlement: Entitlement = try Entitlement(work: work) { [context] events, work in
            if case .denied(let text) = context.decider.decide(request(events), work: work) { return text }
            return FeedHop(link, in: context).refusalToLeave(events, work: work)
        }
        try limit(&entitlement, of: author, keys: keys, on: link.bus)
        return entitlement
    }

    /// What the guardrails of the owner decide about a subscriber.
    func routes(of reader: Reader) -> [StoredRoute] {
        let (link, owner): (FeedLink, AccountID) = (reader.link, reader.link.bus.account)
        guard link.subscriber.account != owner, !reader.isRevoked, case .success(let keys) = reader.filter.conditionKeys
        else { return [] }
        let request: AccessRequest = EventChoice.any.request(
            by: subject(reader.record.attachment.author),
            action: Self.action,
            on: buses.resource(link.bus).defining(rule(of: link, actions: Self.lasting)),
            from: .node(in: link.bus.region),
            keys: keys
        )
        let (bus, subscriber): (String, String) = (link.bus.description, link.subscriber.description)
        return [
            StoredRoute(bus, of: owner, FeedHop.action, on: subscriber) { [context] in
                FeedHop(link, in: context).refusalToLeave(.any, work: context.work(of: owner))
            },
            StoredRoute(bus, of: owner, Self.action, on: subscriber) { [context] in
                context.decider.guardrailRefusal(of: request, only: .resourceControl, work: context.work(of: owner))
            },
        ]
    }

    /// An author as another cell would see it, because either account may move.
    private func subject(_ author: Subscription) -> AccessRequest.Subject {
        let known: RemoteOrganization = organization(of: author.account, recorded: author.organization)
        return .remote(arn: author.principal, session: author.session, account: author.account, organization: known)
    }

    /// What is proven for an account now, or else was when its subscriber attached.
    private func organization(of account: AccountID, recorded: OrganizationPlace?) -> RemoteOrganization {
        let isHosted: Bool = context.hosts(account)
        let stated: RemoteOrganization = isHosted ? .unheard : context.statedOrganizations[account]
        guard stated == .unheard else { return stated }
        let place: OrganizationPlace? = (isHosted ? nil : recorded) ?? context.decider.place(of: account).organization
        return place.map(RemoteOrganization.proven) ?? .unstated
    }
}
