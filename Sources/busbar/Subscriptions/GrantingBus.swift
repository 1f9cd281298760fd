import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls

/// What the permission to subscribe looks like on one kind of bus.
protocol GrantingBus {
    var name: String { get }
    /// Its ARN.
    var identifier: String { get }
    /// The `Action`, `Resource` and `Condition` of the statement for subscribers.
    var subscriberTerms: JSONObject { get }
    /// The action without which a subscription stops.
    var subscribingAction: String { get }
    /// For messages: the command that shows the policy, the call that sets it, and what becomes of a withdrawn subscription.
    var policyCommand: String { get }
    var policyCall: String { get }
    var afterWithdrawal: String { get }

    func readPolicy(_ calls: SubscriptionCalls) throws -> EditedPolicy
    /// Fails if the policy has changed since it was read.
    func write(_ policy: EditedPolicy, _ calls: SubscriptionCalls) throws(CallFailure)
}

extension BusAddress: GrantingBus {
    private static let actions: [String] = [
        "PutRule", "DescribeRule", "EnableRule", "DisableRule", "DeleteRule", "PutTargets", "ListTargetsByRule",
        "RemoveTargets", "TagResource", "UntagResource", "ListTagsForResource",
    ]

    var identifier: String { arn }
    var subscribingAction: String { "events:PutTargets" }
    var policyCommand: String { "aws events describe-event-bus --name \(name)" }
    var policyCall: String { "`aws events put-permission`" }
    var afterWithdrawal: String { "Its rules stay until you delete them" }

    /// Subscribers manage only the rules that they have created, and only with their own buses as targets.
    var subscriberTerms: JSONObject {
        let ownBuses: String = "arn:\(ARN.partition(of: region)):events:*:${aws:PrincipalAccount}:event-bus/*"
        let condition: JSONObject = [
            "StringEquals": .object(["events:creatorAccount": "${aws:PrincipalAccount}"]),
            "ForAllValues:ArnLike": .object(["events:TargetArn": .string(ownBuses)]),
        ]
        return [
            "Action": .strings(Self.actions.map { "events:\($0)" }), "Resource": .string(ruleARN("*")),
            "Condition": .object(condition),
        ]
    }

    func readPolicy(_ calls: SubscriptionCalls) throws -> EditedPolicy {
        guard let found: JSONObject = try calls.read(.events, "DescribeEventBus", ["Name": .string(name)]) else {
            throw AdvisedFailure(
                "Account \(account) has no bus \(name) in \(region).",
                "Create it with `busbar bus create \(name)` or `aws events create-event-bus --name \(name)`, or check --profile and --region."
            )
        }
        return try EditedPolicy(parsing: found["Policy"]?.string)
    }

    func write(_ policy: EditedPolicy, _ calls: SubscriptionCalls) throws(CallFailure) {
        let isEmpty: Bool = policy.statements.isEmpty
        var input: JSONObject = ["EventBusName": .string(name)]
        if isEmpty { input["RemoveAllPermissions"] = true } else { input["Policy"] = .string(policy.text) }
        input["ExpectedPolicy"] = .string(policy.original)
        try calls.change(.events, isEmpty ? "RemovePermission" : "PutPermission", input)
    }
}

extension RetainedBusARN: GrantingBus {
    var identifier: String { description }
    var subscribingAction: String { "events:CreateSubscriber" }
    var policyCommand: String { "busbar bus show \(self) --json" }
    var policyCall: String { "PutResourcePolicy" }
    var afterWithdrawal: String { "Its subscribers wait at their positions until you allow them again or revoke them" }

    var subscriberTerms: JSONObject {
        let actions: [String] = [subscribingAction, "events:UpdateSubscriber", "events:DescribeEventBus"]
        return ["Action": .strings(actions), "Resource": .string(description)]
    }

    func readPolicy(_ calls: SubscriptionCalls) throws -> EditedPolicy {
        let bus: JSONObject = ["ResourceArn": .string(description)]
        let found: JSONObject? = try calls.read(.eventsV2, "GetResourcePolicy", bus)
        // A missing policy and a missing bus have the same error, but only the bus fails this call.
        if found == nil { _ = try calls.caller.call(.eventsV2, "ListResourcePolicies", bus) }
        var policy: EditedPolicy = try EditedPolicy(parsing: found?["PolicyDocument"]?.string)
        policy.revision = found?["RevisionId"]?.string
        return policy
    }

    func write(_ policy: EditedPolicy, _ calls: SubscriptionCalls) throws(CallFailure) {
        var input: JSONObject = ["ResourceArn": .string(description)]
        if !policy.statements.isEmpty { input["PolicyDocument"] = .string(policy.text) }
        input["ExpectedRevisionId"] = .string(policy.revision ?? "NO_POLICY")
        try calls.change(.eventsV2, policy.statements.isEmpty ? "DeleteResourcePolicy" : "PutResourcePolicy", input)
    }
}
