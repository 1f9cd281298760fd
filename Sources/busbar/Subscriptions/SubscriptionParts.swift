import EventModel
import RuleCatalog
import SansIO
import StackCalls

/// The names of the resources that make up a subscription. The console's `subscriptions/parts.js` uses the same.
///
/// The rule on the owner's bus sends to an inbox: a bus of the subscriber for this subscription alone, so that overlapping patterns
/// cannot mix. One rule there sends everything on. Both rules use one role, so the receiver needs no policy.
struct SubscriptionParts: SubscriptionResources {
    static let prefix: String = ResourceSearch.inboxPrefix
    static let targetID: JSONValue = "subscription"

    let name: String
    let bus: BusAddress
    let home: SubscriptionCalls
    /// Calls in the region of the owner's bus.
    let away: SubscriptionCalls

    var localName: String { Self.prefix + name }
    var inbox: BusAddress { BusAddress(region: home.region, account: home.account, name: localName) }
    var outerRule: SubscriptionRule { SubscriptionRule(name: name, bus: bus, calls: away) }
    var innerRule: SubscriptionRule { SubscriptionRule(name: localName, bus: inbox, calls: home) }

    var mark: JSONValue { .string("Created by busbar subscription for \(outerRule.arn) in \(home.region)") }

    /// The owner of the bus may have changed the description.
    func isOwn(outer rule: SubscriptionRule.State) -> Bool {
        rule.fields["CreatedBy"] == .string(home.account.description)
            && (isOwn(rule.fields) || rule.target?["Arn"] == .string(inbox.arn))
    }

    func readLocal() throws(CallFailure) -> LocalResources {
        try readLocal(inbox: home.read(.events, "DescribeEventBus", named), rule: innerRule.read())
    }

}

/// One of the two rules of a subscription.
struct SubscriptionRule {
    struct State {
        let fields: JSONObject
        /// The target of the subscription.
        let target: JSONObject?
        let hasOtherTargets: Bool
    }

    let name: String
    let bus: BusAddress
    let calls: SubscriptionCalls

    var arn: String { bus.ruleARN(name) }
    var named: JSONObject { ["Name": .string(name), "EventBusName": .string(bus.arn)] }
    private var ofTargets: JSONObject { ["Rule": .string(name), "EventBusName": .string(bus.arn)] }

    func read() throws(CallFailure) -> State? {
        guard let fields: JSONObject = try calls.read(.events, "DescribeRule", named) else { return nil }
        let targets: [JSONValue] = try calls.list(.events, "ListTargetsByRule", ofTargets, "Targets")
        let own: JSONObject? = targets.compactMap(\.object).first { $0["Id"] == SubscriptionParts.targetID }
        return State(fields: fields, target: own, hasOtherTargets: targets.count > (own == nil ? 0 : 1))
    }

    func put(_ fields: JSONObject) throws(CallFailure) { try calls.change(.events, "PutRule", named.adding(fields)) }

    func put(target: JSONObject) throws(CallFailure) {
        try calls.change(.events, "PutTargets", ofTargets.adding(["Targets": .array([.object(target)])]))
    }

    /// Removes the target of the subscription, and the rule unless it has others.
    func delete(_ state: State) throws(CallFailure) {
        if state.target != nil {
            try calls.change(.events, "RemoveTargets", ofTargets.adding(["Ids": .array([SubscriptionParts.targetID])]))
        }
        guard !state.hasOtherTargets else { return calls.warn("The rule \(arn) stays, because it has other targets.") }
        try calls.change(.events, "DeleteRule", named)
    }
}

extension JSONObject {
    /// The fields of both, with the values of `other` where they have the same name.
    func adding(_ other: JSONObject) -> JSONObject {
        var sum: JSONObject = self
        for member in other.members { sum[member.key] = member.value }
        return sum
    }
}
