import ArgumentParser
import EventModel
import NodeSettings
import RuleCatalog
import SansIO
import StackCalls

/// Creates a subscription, or makes the calls that an existing or half-finished one lacks.
///
/// The target on the owner's bus comes last, so no event arrives before its whole path exists.
struct SubscriptionSetup {
    private static let everyEvent: JSONValue = #"{"source":[{"exists":true}]}"#

    let parts: SubscriptionParts
    let choices: SubscriptionChoices

    /// What the subscription will have, whether the command names it or not.
    private struct Wanted {
        let pattern: String
        let receiver: SubscriptionReceiver
        let letters: SubscriptionQueue?
    }

    private var home: SubscriptionCalls { parts.home }
    private var role: SubscriptionRole { SubscriptionRole(parts: parts) }

    func run() throws {
        let outer: SubscriptionRule.State? = try onOwnersBus { try readOuterRule() }
        let local: LocalResources = try parts.readLocal()
        let letters: SubscriptionQueue? = choices.letters.value(replacing: parts.letterQueue(of: local.rule?.target))
        let former: String? = local.rule?.target?["Arn"]?.string
        let receiver: SubscriptionReceiver = try choices.receiver(replacing: former, besides: letters, of: parts, local)
        let wanted = Wanted(pattern: try pattern(replacing: outer), receiver: receiver, letters: letters)
        try parts.checkOwnership(of: local, for: receiver)
        try receiver.check(for: parts)
        if case .queue(let queue) = receiver { try queue.refuseIfPull(for: "events of a classic bus") }
        let receiverARN: JSONValue?
        do { receiverARN = try apply(wanted, outer, local) } catch let failure as CallFailure {
            throw AdvisedFailure(
                failure.description,
                "Fix the cause and repeat the command, or remove the subscription with:",
                "  busbar subscription delete \(parts.name) --bus \(parts.bus.arn)"
            )
        }
        let pause: SubscriptionPause = SubscriptionPause(parts: parts)
        for rule in [outer, local.rule] { pause.warnIfDisabled(rule?.fields) }
        if let rule = local.rule {
            try pause.warnIfPaused(hasNewReceiver: rule.target.map { $0["Arn"] != receiverARN } ?? false)
        }
        home.conclude(
            "The subscription \(parts.name) is set up. To see its state:",
            "  busbar subscription show \(parts.name)",
            result: ["rule": .string(parts.outerRule.arn)]
        )
    }

    /// The command renews the role binding, so it keeps a pattern only if the subscriber has agreed to it.
    private func pattern(replacing outer: SubscriptionRule.State?) throws -> String {
        guard let pattern = choices.pattern.value(replacing: outer?.fields["EventPattern"]?.string) else {
            throw ValidationError("A subscription to a classic bus needs --pattern.")
        }
        guard !choices.pattern.isNamed else { return pattern }
        let rule: JSONObject = ["rule": .string(parts.outerRule.arn)]
        let targets: [JSONObject] =
            try home.readIfAllowed(.inspect, "DescribeSubscription", rule)?.objects("targets") ?? []
        guard !targets.isEmpty, targets.allSatisfy({ $0["state"] == "active" || $0["state"] == "disabled" }) else {
            throw ValidationError(
                "Give --pattern, because the owner of the bus may have changed it. It is now: \(pattern)"
            )
        }
        return pattern
    }

    /// Returns the ARN of the receiver.
    private func apply(_ wanted: Wanted, _ outer: SubscriptionRule.State?, _ local: LocalResources) throws -> JSONValue?
    {
        let receiver: SubscriptionReceiver = wanted.receiver
        let letterQueues: [SubscriptionQueue] = parts.letterQueues(named: wanted.letters?.name)
        var rule: JSONObject = ["EventPattern": .string(wanted.pattern), "Description": parts.mark]
        // A rule without a target gets no events. If the owner refuses it, nothing is left behind.
        if outer == nil { try onOwnersBus { try parts.outerRule.put(rule.adding(["OnlyIfNew": true])) } }
        let prepared: SubscriptionReceiver.Prepared = try receiver.prepare(for: parts, local)
        for queue in letterQueues { try queue.createIfMissing() }
        if local.inbox == nil {
            try home.change(.events, "CreateEventBus", parts.named.adding(["Description": parts.mark]))
        }
        let grants: [JSONValue] =
            [EditedPolicy.statement(allowing: ["events:PutEvents"], on: parts.inbox.arn)] + prepared.grants
        let held: [JSONValue] = try role.put(local.role, adding: grants, usedIf: parts.fromItsRules)
        try putInnerRule(local.rule, to: prepared.target, letters: wanted.letters)
        try onOwnersBus {
            if let outer, outer.fields["EventPattern"] != .string(wanted.pattern) {
                // PutRule removes what it is not given.
                for name in ["State", "Description", "RoleArn"] { rule[name] = outer.fields[name] }
                try parts.outerRule.put(rule)
            }
            // Always, because this also repairs a role binding that is void or missing.
            let inbox: JSONObject = ["Arn": .string(parts.inbox.arn)]
            try parts.outerRule.put(target: target(inbox, replacing: outer?.target, letters: letterQueues.last))
        }
        try parts.prune(held, keeping: grants)
        try receiver.deleteLeftovers(of: parts, local)
        return prepared.target["Arn"]
    }

    /// Adds the remedy to a refusal by the policy of the bus.
    private func onOwnersBus<Result>(_ calls: () throws -> Result) throws -> Result {
        do { return try calls() } catch let failure as CallFailure where failure.isDeniedByResource {
            let bus: BusAddress = parts.bus
            throw AdvisedFailure(
                failure.message,
                "Check the ARN of the bus. If it is right, ask its owner, account \(bus.account), to run:",
                "  busbar subscription allow \(bus.name) --account \(home.account) --region \(bus.region)"
            )
        }
    }

    private func readOuterRule() throws -> SubscriptionRule.State? {
        let taken: AdvisedFailure = AdvisedFailure(
            "The bus has a rule \(parts.name) that belongs to another account or was not created by this command.",
            "Choose another name, or check --region. Nothing was changed."
        )
        let rule: SubscriptionRule.State?
        do { rule = try parts.outerRule.read() } catch {
            guard error.isDeniedByResource, try !mayDescribe(parts.name),
                try mayDescribe("\(parts.name)-\(RandomText.make(12, of: RandomText.identifier))")
            else { throw error }
            throw taken
        }
        if let rule, !parts.isOwn(outer: rule) { throw taken }
        return rule
    }

    /// The policy of the bus lets a subscriber describe a rule that does not exist, but none of another account.
    private func mayDescribe(_ name: String) throws(CallFailure) -> Bool {
        let rule: SubscriptionRule = SubscriptionRule(name: name, bus: parts.bus, calls: parts.away)
        do { _ = try parts.away.read(.events, "DescribeRule", rule.named) } catch {
            guard error.kind == .denied else { throw error }
            return false
        }
        return true
    }

    /// A dead-letter queue has the subscription's statement only while this rule's target names it, so a later run can find it.
    private func putInnerRule(_ present: SubscriptionRule.State?, to fields: JSONObject, letters: SubscriptionQueue?)
        throws
    {
        if present == nil {
            try parts.innerRule.put(["EventPattern": Self.everyEvent, "Description": parts.mark, "OnlyIfNew": true])
        }
        if let former = parts.letterQueue(of: present?.target), former.name != letters?.name {
            for queue in parts.letterQueues(named: former.name) { try queue.stopAdmittingLetters(of: parts) }
        }
        let wanted: JSONObject = target(fields, replacing: present?.target, letters: letters)
        if !JSONValue.object(wanted).isEquivalent(to: .object(present?.target ?? [:])) {
            try parts.innerRule.put(target: wanted)
        }
        if wanted["Arn"] != present?.target?["Arn"] {
            parts.warn(ifOtherRole: wanted["RoleArn"]?.string, needs: wanted["Arn"]?.string ?? "")
        }
        for queue in parts.letterQueues(named: letters?.name) { try queue.admitLetters(of: parts) }
    }

    /// Keeps what the user has added to a target, such as a retry policy, an input transformer or another role of the account.
    private func target(_ fields: JSONObject, replacing present: JSONObject?, letters: SubscriptionQueue?) -> JSONObject
    {
        var target: JSONObject = present ?? ["Id": SubscriptionParts.targetID]
        if target["Arn"] != fields["Arn"] {
            target["SqsParameters"] = nil
            target["HttpParameters"] = nil
            target = target.adding(fields)
        }
        if target["RoleArn"]?.string.flatMap({ ARN($0) })?.account != home.account.description {
            target["RoleArn"] = .string(parts.roleARN)
        }
        if choices.letters.isNamed || present == nil {
            target["DeadLetterConfig"] = letters.map { .object(["Arn": .string($0.arn)]) }
        }
        return target
    }
}
