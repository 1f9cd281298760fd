import EventModel
import RuleCatalog
import SansIO
import StackCalls

/// Deletes what ``SubscriptionSetup`` has created, in the direction of the events. Queues stay, because they hold data.
struct SubscriptionRemoval {
    private enum Outer {
        case deleted, missing, denied
    }

    let parts: SubscriptionParts

    private var home: SubscriptionCalls { parts.home }

    func run() throws {
        let local: LocalResources = try parts.readLocal()
        let all: [JSONObject?] = [local.inbox, local.rule?.fields, local.role, local.connection, local.destination]
        let hasLocalParts: Bool = all.contains { parts.isOwn($0) }
        let outer: Outer = try deleteOuterRule(hasLocalParts: hasLocalParts)
        if outer == .denied, parts.isOwn(local.role) {
            try home.change(.inspect, "DeleteRoleBindings", ["rule": .string(parts.outerRule.arn)])
        }
        try deleteInbox(local)
        try parts.deleteReceiverAndRole(local)
        if outer == .denied { sayThatTheRuleStays() }
        guard hasLocalParts || outer == .deleted else {
            return home.conclude(
                "Account \(home.account) has no subscription \(parts.name) to this bus in \(home.region). Nothing was changed."
            )
        }
        home.conclude("The subscription \(parts.name) is deleted. Its queues and dead letters stay.")
    }

    private func deleteOuterRule(hasLocalParts: Bool) throws -> Outer {
        do throws(CallFailure) {
            guard let rule: SubscriptionRule.State = try parts.outerRule.read() else { return .missing }
            if parts.isOwn(outer: rule) {
                try parts.outerRule.delete(rule)
                return .deleted
            }
        } catch {
            if error.isDeniedByResource { return .denied }
            throw AdvisedFailure(
                error.description,
                "Repeat the command when the cause is fixed. To stop the events without the owner, run:",
                "  busbar subscription cancel \(parts.outerRule.arn)"
            )
        }
        let foreign: String = "The rule \(parts.outerRule.arn) stays, because this command has not created it."
        guard hasLocalParts else { throw AdvisedFailure(foreign, "Check the name and --region.") }
        home.warn(foreign)
        return .missing
    }

    private func deleteInbox(_ local: LocalResources) throws {
        var isRuleGone: Bool = local.rule == nil
        if let rule = local.rule, parts.isOwn(rule.fields) {
            for queue in parts.letterQueues(named: parts.letterQueue(of: rule.target)?.name) {
                try queue.stopAdmittingLetters(of: parts)
            }
            try parts.innerRule.delete(rule)
            isRuleGone = !rule.hasOtherTargets
        }
        guard parts.isOwn(local.inbox) else { return }
        let rules: [JSONValue] = try home.list(
            .events,
            "ListRules",
            ["EventBusName": .string(parts.localName)],
            "Rules"
        )
        // A dry run still sees the rule.
        guard isRuleGone, rules.allSatisfy({ $0.object?["Name"] == .string(parts.localName) }) else {
            return home.warn("The bus \(parts.localName) stays, because it still has rules.")
        }
        try home.change(.events, "DeleteEventBus", parts.named)
    }

    private func sayThatTheRuleStays() {
        let bus: String = "--event-bus-name \(parts.bus.name) --region \(parts.bus.region)"
        home.warn(
            "The policy of the bus does not let you delete a rule \(parts.name). If yours is there, ask the owner to run:"
        )
        StandardStreams.say("  aws events remove-targets \(bus) --rule \(parts.name) --ids subscription")
        StandardStreams.say("  aws events delete-rule \(bus) --name \(parts.name)")
    }
}
