import AccessPolicy
import Authorization
import EventModel
import RetainedModel
import Router
import SansIO

/// The events that a question to the policies is about.
package enum EventChoice: Hashable {
    /// A permission holds for every event.
    case any
    /// A refusal holds for every event.
    case some
    /// An event of PutRawEvents has neither field.
    case kind(source: TextKey?, detailType: TextKey?)

    /// The condition keys that tell events apart.
    package static let keys: [String] = ["events:source", "events:detail-type"]

    /// The kind of an event.
    package init(_ event: RetainedEvent) {
        guard let document = event.document else {
            self = .any
            return
        }
        let source: TextKey? = document[.source].map { TextKey($0) }
        self = .kind(source: source, detailType: document[.detailType].map { TextKey($0) })
    }

    /// A request about these events.
    package func request(
        by subject: AccessRequest.Subject,
        action: String,
        on resource: PolicyResource,
        from origin: RequestOrigin,
        keys others: ConditionValues
    ) -> AccessRequest {
        var keys: ConditionValues = others
        if case .kind(let source, let detailType) = self {
            if let source { keys.append(("events:source", [source.text])) }
            if let detailType { keys.append(("events:detail-type", [detailType.text])) }
        }
        var request: AccessRequest = .init(
            subject: subject,
            action: action,
            resource: resource,
            origin: origin,
            keys: keys
        )
        request.isForAnyEvent = self == .any
        request.isForSomeEvent = self == .some
        return request
    }
}

/// What the policies let one subscriber have. It holds only during the turn in which it was made.
package struct Entitlement {
    /// Why the policies refuse events; nil if they allow them.
    package typealias Question = (EventChoice, WorkBudget) -> String?

    /// The limits that may apply to events; nil if the policy cannot be asked.
    package typealias LimitQuestion = (EventChoice, WorkBudget) -> [EventLimit]?

    /// What the policy of the bus may withhold of the events that it allows. Equal limits give equal views.
    package private(set) var limits: [EventLimit] = []
    private var limiter: (views: GrantViews, question: LimitQuestion)?
    private var grants: [EventChoice: GrantViews.Grant] = [:]
    private let question: Question
    private let work: WorkBudget
    private let isComplete: Bool
    private var verdicts: [EventChoice: Bool] = [:]

    /// Throws if no event can be allowed, so that the subscriber must wait.
    package init(work: WorkBudget, question: @escaping Question) throws(FeedRefusal) {
        (self.question, self.work) = (question, work)
        isComplete = question(.any, work.successor()) == nil
        guard !isComplete, let text = try Self.denial(of: .some, question, work) else { return }
        throw FeedRefusal(.denied, text)
    }

    package mutating func limit(with views: GrantViews, by question: @escaping LimitQuestion) throws(FeedRefusal) {
        limits = try Self.limits(on: .any, question, work)
        limiter = limits.isEmpty ? nil : (views, question)
    }

    /// What the subscriber may see of an event. Throws if that cannot be decided yet.
    package mutating func view(of event: RetainedEvent) throws(FeedRefusal) -> EventView {
        guard try includes(event) else { return .withheld }
        guard let (views, question) = limiter else { return .shown(event) }
        let kind: EventChoice = limits.contains(where: \.dependsOnKind) ? EventChoice(event) : .any
        if let grant = grants[kind] { return views.view(of: event, under: grant, work: work) }
        let applying: [EventLimit] = kind == .any ? limits : try Self.limits(on: kind, question, work)
        let grant: GrantViews.Grant = views.grant(of: applying, work: work)
        grants[kind] = grant
        return views.view(of: event, under: grant, work: work)
    }

    /// Whether the subscriber may have events of the kind of this one. Throws if that cannot be decided yet.
    package mutating func includes(_ event: RetainedEvent) throws(FeedRefusal) -> Bool {
        guard !isComplete else { return true }
        let kind: EventChoice = EventChoice(event)
        if let known = verdicts[kind] { return known }
        let isAllowed: Bool = try Self.denial(of: kind, question, work) == nil
        verdicts[kind] = isAllowed
        return isAllowed
    }

    /// How many kinds of events have needed a decision of their own.
    package var decisions: Int { max(verdicts.count, grants.count) }

    /// The steps that its views have taken.
    package var steps: Int { work.total }

    private static func limits(on events: EventChoice, _ question: LimitQuestion, _ work: WorkBudget)
        throws(FeedRefusal) -> [EventLimit]
    {
        if let limits = question(events, work.successor()) { return limits }
        throw FeedRefusal(.unavailable, "The policy of the event bus cannot be asked what the subscriber may see.")
    }

    private static func denial(of events: EventChoice, _ question: Question, _ work: WorkBudget) throws(FeedRefusal)
        -> String?
    {
        let budget: WorkBudget = work.successor()
        guard let text = question(events, budget) else { return nil }
        if budget.isExhausted || GuardrailRefusal.isUndecided(text) { throw FeedRefusal(.unavailable, text) }
        return text
    }
}

/// The way of events from a retained bus to a subscriber of another account, as guardrails see it.
///
/// As in a subscription to a classic bus, Busbar puts the events for the bus's owner. The resource is the subscriber.
package struct FeedHop {
    package static let action: String = "events:PutEvents"

    private let link: FeedLink
    private let context: RouterContext

    package init(_ link: FeedLink, in context: RouterContext) { (self.link, self.context) = (link, context) }

    /// Why the guardrails of the owner keep the events in.
    package func refusalToLeave(_ events: EventChoice, work: WorkBudget) -> String? {
        guard isGuarded(by: link.bus.account) else { return nil }
        let request: AccessRequest = request(events, by: .root(of: link.bus.account))
        return context.decider.guardrailRefusal(of: request, only: .serviceControl, work: work)
    }

    /// Why the guardrails of the subscriber keep the events out.
    package func refusalToEnter(_ events: EventChoice, work: WorkBudget) -> String? {
        guard isGuarded(by: link.subscriber.account) else { return nil }
        let request: AccessRequest = request(events, by: context.root(of: link.bus.account))
        return context.decider.guardrailRefusal(ofOwner: request, work: work)
    }

    private func isGuarded(by account: AccountID) -> Bool {
        link.bus.account != link.subscriber.account && context.decider.isGuarded(account)
    }

    private func request(_ events: EventChoice, by subject: AccessRequest.Subject) -> AccessRequest {
        let subscriber: SubscriberARN = link.subscriber
        var resource: PolicyResource = .init(
            arn: subscriber.description,
            account: subscriber.account,
            region: subscriber.region
        )
        resource.isInRemoteCell = context.isRemote(subscriber.account)
        return events.request(
            by: subject,
            action: Self.action,
            on: resource,
            from: .service(sourceARN: link.bus.description, account: link.bus.account),
            keys: [("events:eventBusInvocation", ["true"])]
        )
    }
}
