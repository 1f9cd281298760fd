import AWSWire
import AccessPolicy
import Authorization
import BusFeeds
import EventModel
import KeyManagement
import RetainedBuses
import Router
import SansIO
import Subscribers

/// What the caller's own cell checks of a subscriber, beside the action on the subscriber itself.
///
/// The cell of the bus asks the bus's policy when the subscriber attaches, and for as long as it reads.
struct SubscriberAuthority {
    /// A policy of the bus can also name sources and detail types, to keep single events from subscribers.
    static let filterKeys: [String] = [
        "events:ContentFilterPresent", "events:Metadata/", "events:source", "events:detail-type",
    ]

    /// A subscriber as a call leaves it.
    struct Definition {
        let name: String
        let bus: RetainedBusARN
        let filter: FeedFilter
        let configuration: JSONObject
        let tags: [Tag]
        /// The classic actions that would have the effect of the call.
        let actions: [String]
        /// Whether the call needs a permission on the bus.
        let choosesEvents: Bool
        /// The keys of the call's tags; nil if it cannot have any.
        var requestTags: ConditionValues?
    }

    private let scope: RetainedScope
    private let access: CallAuthorizer
    /// The subscriber.
    private let resource: PolicyResource
    private var router: EventRouter { scope.router }

    init<Address, Fields>(_ request: Request<Address, Fields>, in scope: RetainedScope) {
        (self.scope, access, resource) = (scope, request.access, request.resource)
    }

    /// The keys of a filter. One that is not valid has none, and is refused after the policies were asked.
    static func conditions(of filter: FeedFilter?) -> ConditionValues {
        guard let filter else { return [] }
        do throws(FeedRefusal) { return try filter.conditionKeys() } catch { return [] }
    }

    static func roleUser<Address>(in router: EventRouter, arn: @escaping (Address) -> String) -> RoleUser<Address> {
        RoleUser(ServicePrincipal.events, resolve: router.resources.role) {
            (arn($0), arn($0))
        } refusal: { role, reason in
            .validation(
                reason ?? "Provided role '\(role)' cannot be assumed by principal '\(ServicePrincipal.events)'."
            )
        }
    }

    /// Checks a caller who chooses which events of a bus are read.
    func checkReading(_ bus: RetainedBusARN, with filter: FeedFilter, as action: String) throws(AWSError) {
        do throws(FeedRefusal) { try filter.validate(work: access.work) } catch { throw AWSError(refusal: error) }
        let conditions: ConditionValues = Self.conditions(of: filter)
        var seen: PolicyResource = scope.buses.resource(bus)
        if bus.account != resource.account { seen = seen.inRemoteCell }
        try access.require(action, on: seen, conditions: conditions)
        // Only the owner's policy is asked for each event, so a Deny of the caller must cover none.
        seen.policy = nil
        try access.requireNoDenial(of: action, forAnyEventOf: seen, conditions: conditions)
        try checkDecrypting(bus)
    }

    /// Asks the guardrails about the rule that would do what a call makes the subscriber do, on the subscriber and on its bus.
    ///
    /// The filter is valid, and `conditions` are those of the call's own action.
    func checkAsRule(_ definition: Definition, for action: String, conditions: ConditionValues) throws(AWSError) {
        guard !router.decider.guardrails.isEmpty, !definition.actions.isEmpty else { return }
        let bus: RetainedBusARN = definition.bus
        var rule = SubscriberRule(
            named: definition.name,
            of: resource.account,
            on: bus.description,
            actions: definition.actions
        )
        .knowing(.resourceTags, definition.tags.map { ("aws:ResourceTag/\($0.key)", [$0.value]) })
        do throws(FeedRefusal) { rule = try rule.filtered(by: definition.filter) } catch {
            throw AWSError(refusal: error)
        }
        if let tags = definition.requestTags { rule = rule.knowing(.requestTags, tags) }
        let written: String = definition.configuration["InvokeConfiguration"]?.object?["TargetArn"]?.string ?? ""
        let target: [String] = router.resources.targetNames([written], caller: resource.account).arns
        let whole: SubscriberRule = rule.knowing(.target, [("events:TargetArn", target)])
        try access.require(action, on: resource.defining(whole), conditions: conditions, needsAllow: false)
        // For the owner of the bus, the target is in the subscriber's account. Its cell asks about that.
        var seen: PolicyResource = scope.buses.resource(bus).defining(rule)
        if bus.account != resource.account { seen = seen.inRemoteCell }
        guard definition.choosesEvents else { return }
        try access.require(action, on: seen, conditions: Self.conditions(of: definition.filter), needsAllow: false)
    }

    /// Checks a caller who has the events of a bus decrypted and sent elsewhere. Only the cell of the bus knows its key.
    func checkDecrypting(_ bus: RetainedBusARN) throws(AWSError) {
        let key: String? = scope.buses.keyARN(of: bus)
        try access.requireCausing(keyUse: .init(to: .receive, key: key, for: .bus(bus.description), in: router.keys))
    }

    /// Checks what the role will do for the caller. With `isPassed`, the caller has been allowed to pass it.
    func checkDeliveries(of configuration: JSONObject, isPassed: Bool, hasNewEnds: Bool) throws(AWSError) {
        let invocation: JSONObject = configuration["InvokeConfiguration"]?.object ?? [:]
        let role: String = invocation["RoleArn"]?.string ?? ""
        let ends: [String?] = [
            invocation["TargetArn"]?.string, configuration["OnFailureConfiguration"]?.object?["Arn"]?.string,
        ]
        let isNewForPlaceholder: Bool = hasNewEnds && router.decider.isPlaceholder(role, in: resource.account)
        func checkEnds() throws(AWSError) {
            for case let arn? in ends {
                guard let delivery = delivery(to: arn) else { continue }
                try access.requireCausing(delivery, isNewForPlaceholder: isNewForPlaceholder)
            }
        }
        if isNewForPlaceholder { try checkEnds() }
        guard !isPassed else { return }
        let stored: PolicyResource? = router.resources.role(role, in: resource.region)?.resource
        try access.requireUse(of: stored, by: ServicePrincipal.events, for: resource.arn, effects: checkEnds)
    }

    private func delivery(to arn: String) -> CausedAction? {
        guard let action = router.targets.kinds.deliveryAction(to: arn) else { return nil }
        var target: PolicyResource = router.resources.resource(
            named: arn,
            caller: resource.account,
            region: resource.region
        )
        if router.isInAnotherCell(arn) { target = target.inRemoteCell }
        var caused: CausedAction = CausedAction(action, on: target, for: resource.arn)
        if action == Initiator.action { caused.events = [CausedEvents(isFromRule: true)] }
        return caused.usingKey(to: .send, in: router.keys)
    }
}

extension AWSOperation where Address == SubscriberARN {
    /// Requires what UpdateSubscriber needs to choose the events of a subscriber and have them delivered.
    package func authorizedAsUpdate(in scope: RetainedScope) -> Self {
        let action: String = "events:UpdateSubscriber"
        let types: [String] = [RetainedScope.subscriberType, RetainedScope.busType]
        let declared: DeclaredAction = DeclaredAction(action, on: types, keys: SubscriberAuthority.filterKeys)
        return checking(declared, .passRole, CausedAction.ofTargets) { request throws(AWSError) in
            let filter: FeedFilter? = scope.subscribers.record(request.address)?.filter
            let conditions: ConditionValues = SubscriberAuthority.conditions(of: filter)
            try request.access.require(action, on: request.resource, conditions: conditions)
            let record: SubscriberRecord = try scope.existing(request.address)
            let authority: SubscriberAuthority = SubscriberAuthority(request, in: scope)
            try authority.checkReading(record.bus, with: record.filter, as: action)
            try authority.checkDeliveries(of: record.configuration, isPassed: false, hasNewEnds: false)
        }
    }
}
