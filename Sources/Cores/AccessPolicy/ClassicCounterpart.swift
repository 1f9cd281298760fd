import EventModel

/// A request about a retained bus or a subscriber, as it would be for a classic bus or a rule.
///
/// The statements of guardrails that name nothing retained deny a request if they deny one of its counterparts.
package struct ClassicCounterpart {
    /// Its ``AuthorizationRequest/resourceAliases`` are names of equal rank: one in `NotResource` exempts it.
    package let request: AuthorizationRequest
    /// What the classic request would have, and this one cannot tell.
    let lacking: SubscriberRule.Facts

    /// The counterparts of a request; none if it has nothing to do with retained buses.
    ///
    /// - Parameters:
    ///   - request: the request as guardrails see it.
    ///   - rule: what a request of CreateSubscriber or UpdateSubscriber defines.
    ///   - busOfSubscriber: finds the ARN of the bus that a subscriber reads.
    /// - Returns: one for each classic action that would have the effect of the request.
    package static func all(
        of request: AuthorizationRequest,
        defining rule: SubscriberRule?,
        busOfSubscriber: (String) -> String?
    ) -> [ClassicCounterpart] {
        let resource: RetainedName? = RetainedName(request.resource)
        let listed: [String]? = RetainedActions.counterparts(of: request.action)
        guard resource != nil || listed != nil || request.context.hasRetainedName else { return [] }
        let translation = Translation(request, of: resource, rule: rule, busOfSubscriber: busOfSubscriber)
        return translation.actions(listed: listed).map(translation.counterpart(for:))
    }

    /// Whether the action and the resource of a statement match.
    func isNamed(by statement: CompiledStatement, in tables: PolicyTables) -> Bool {
        if statement.notActions, request.action.name == RetainedActions.everything { return false }
        guard tables.actionMatches(statement, request) else { return false }
        guard statement.notResources else { return tables.resourceMatches(statement, request) }
        return !([request.resource] + request.resourceAliases).contains { name in
            statement.resources.range.contains { tables.patternMatches($0, name.utf8.span, request) }
        }
    }
}

/// Gives a request the actions, resources and condition values of classic buses.
private struct Translation {
    private static let putEvents: String = PolicyAction.putEvents.name
    /// The kept letters of a classic bus need the permission to tail it.
    private static let readingLetters: Set<String> = ["busbar:PeekDeadLetters", "busbar:ExportDeadLetters"]

    private var request: AuthorizationRequest
    private let resource: RetainedName?
    private let rule: SubscriberRule?
    /// The subscriber and the bus that the request is about, as far as they are known.
    private let subscriber: RetainedName?
    private let bus: RetainedName?

    init(
        _ original: AuthorizationRequest,
        of resource: RetainedName?,
        rule: SubscriberRule?,
        busOfSubscriber: (String) -> String?
    ) {
        request = original
        self.resource = resource
        self.rule = rule
        let isOnSubscriber: Bool = resource?.isBus == false
        subscriber = isOnSubscriber ? resource : original.resourceAliases.lazy.compactMap(RetainedName.init).first
        bus = isOnSubscriber ? (rule?.bus ?? busOfSubscriber(original.resource)).flatMap(RetainedName.init) : resource
        guard original.context.hasRetainedName else { return }
        let receiver: RetainedName? = isOnSubscriber && original.action.name == Self.putEvents ? resource : nil
        request.context = original.context.rewritten { key, value in
            guard let named = RetainedName(value) else { return value }
            guard named.isBus else {
                return named.rule(named.name, on: busOfSubscriber(value).flatMap(RetainedName.init)?.name ?? "*")
            }
            // A classic bus sends to another account through a rule.
            guard key == .sourceARN, let receiver else { return named.bus(named.name) }
            return named.rule(receiver.name, on: named.name)
        }
    }

    func actions(listed: [String]?) -> [String] {
        let own: String = request.action.name
        guard RetainedActions.defining.contains(own) else {
            let readsLetters: Bool = resource?.isBus == false && Self.readingLetters.contains(own)
            return listed ?? (readsLetters ? [own, "busbar:TailEvents"] : [own])
        }
        guard let rule else { return [] }
        return rule.actions + (resource?.isBus == true ? [RetainedActions.everything] : [])
    }

    func counterpart(for action: String) -> ClassicCounterpart {
        var classic: AuthorizationRequest = request
        if action != request.action.name { classic.action = PolicyAction(action) }
        guard let resource else { return ClassicCounterpart(request: classic, lacking: []) }
        let isOnRule: Bool = RetainedActions.onRules.contains(action)
        let isTagging: Bool = !resource.isBus && action.hasPrefix("events:") && action.contains("Resource")
        let names: [String] = isOnRule || isTagging ? ruleNames(of: resource) : busNames(of: resource, for: action)
        classic.resource = names[0]
        classic.resourceAliases = Array(names.dropFirst())
        var lacking: SubscriberRule.Facts = []
        if rule != nil {
            // Here, these keys would choose single events. For a rule, they describe its pattern.
            classic.context = classic.context.rewritten { $0 == .source || $0 == .detailType ? nil : $1 }
            classic.unknownKeys.subtract([.eventKind, .favourableEventKind])
        }
        if isOnRule, let rule {
            describe(rule, in: &classic)
            lacking = SubscriberRule.Facts.all.subtracting(rule.known)
        } else if isOnRule, resource.isBus {
            lacking = .resourceTags
        }
        if isOnRule || isTagging, let creator = rule?.creator.description ?? subscriber?.account {
            classic.context.add(.creatorAccount, creator)
        }
        return ClassicCounterpart(request: classic, lacking: lacking)
    }

    /// A subscriber of another account's bus is like two rules: one on that bus, and one in its own account.
    private func ruleNames(of resource: RetainedName) -> [String] {
        let name: String = rule?.name ?? subscriber?.name ?? "*"
        let own: String = resource.rule(name, on: bus?.name ?? "*")
        guard let bus, bus.account != resource.account else { return [own] }
        return [own, bus.rule(name, on: bus.name)]
    }

    private func busNames(of resource: RetainedName, for action: String) -> [String] {
        if resource.isBus { return [resource.bus(resource.name)] }
        // The events enter the subscriber's account, where a classic subscription would have a bus of any name.
        guard action != Self.putEvents, let bus else { return [resource.bus("*")] }
        return [resource.bus(bus.name), bus.bus(bus.name)]
    }

    private func describe(_ rule: SubscriberRule, in classic: inout AuthorizationRequest) {
        classic.context = classic.context.rewritten { SubscriberRule.Facts(in: $0.description).isEmpty ? $1 : nil }
        classic.unknownKeys.remove(.resourceTags)
        for (name, values) in rule.keys {
            let key = ConditionKey(name)
            for value in values {
                let target: RetainedName? = key == .targetARN ? RetainedName(value) : nil
                classic.context.add(key, target.map { $0.bus($0.name) } ?? value)
            }
        }
    }
}

extension RequestContext {
    /// Whether a value may be the ARN of a retained bus or of a subscriber.
    fileprivate var hasRetainedName: Bool {
        for entry in entries where RetainedName.isOne(pool.span.extracting(entry.value.range)) { return true }
        return false
    }

    /// The context with other values, and without those for which `transform` gives nil.
    fileprivate func rewritten(_ transform: (ConditionKey, String) -> String?) -> RequestContext {
        var result = RequestContext()
        for entry in entries {
            let key: ConditionKey =
                KnownConditionKey(rawValue: entry.code).map { ConditionKey($0) }
                ?? ConditionKey(String(decoding: pool[entry.name.range], as: UTF8.self))
            guard let value = transform(key, String(decoding: pool[entry.value.range], as: UTF8.self)) else { continue }
            result.add(key, value)
        }
        return result
    }
}
