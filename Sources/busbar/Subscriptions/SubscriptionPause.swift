import EventModel
import RuleCatalog
import SansIO
import StackCalls

/// Pauses the rule of a subscription's inbox, so that the owner's bus goes on delivering to the subscriber's account.
struct SubscriptionPause {
    let parts: SubscriptionParts

    private var resource: JSONObject { ["ResourceARN": .string(parts.innerRule.arn)] }
    private var resumeCommand: String { "busbar subscription resume \(parts.name) --bus \(parts.bus.arn)" }

    func begin() throws {
        try checkRule()
        let tag: JSONValue = .object(["Key": .string(RulePause.tag), "Value": "true"])
        try parts.home.change(.events, "TagResource", resource.adding(["Tags": .array([tag])]))
        parts.home.conclude(
            "The subscription \(parts.name) is paused. Its events wait in your account until you run:",
            "  \(resumeCommand)"
        )
    }

    func end() throws {
        try checkRule()
        try parts.home.change(.events, "UntagResource", resource.adding(["TagKeys": .array([.string(RulePause.tag)])]))
        let rule: JSONObject = ["Rule": .string(parts.localName), "EventBusName": .string(parts.inbox.arn)]
        let targets: [JSONValue] =
            try parts.home.readIfAllowed(.events, "ListTargetsByRule", rule)?["Targets"]?.array ?? []
        try parts.home.concludeResuming(parts.name, to: targets.compactMap { $0.object?["Arn"]?.string })
    }

    func warnIfPaused(hasNewReceiver: Bool) throws(CallFailure) {
        let tags: [JSONValue]
        do { tags = try parts.home.list(.events, "ListTagsForResource", resource, "Tags") } catch {
            // Creating a subscription needs no permission to read tags.
            guard error.kind == .denied else { throw error }
            return
        }
        let isPaused: Bool = tags.contains {
            $0.object?["Key"] == .string(RulePause.tag) && $0.object?["Value"] == "true"
        }
        guard isPaused else { return }
        parts.home.warn("The subscription stays paused until you run `\(resumeCommand)`.")
        guard hasNewReceiver else { return }
        parts.home.warn(
            "The events that wait for the former receiver then become dead letters. `busbar dlq list` shows where, and "
                + "`busbar dlq redrive` delivers them to the new one."
        )
    }

    func warnIfDisabled(_ rule: JSONObject?) {
        guard let rule, rule["State"] == "DISABLED" else { return }
        parts.home.warn(
            "The rule \(rule["Arn"]?.string ?? "") is disabled, so it matches nothing, and `aws events enable-rule` brings "
                + "no event back. To hold events instead, enable it and use `busbar subscription pause`."
        )
    }

    private func checkRule() throws {
        let rule: JSONObject? = try parts.home.read(.events, "DescribeRule", parts.innerRule.named)
        guard parts.isOwn(rule) else {
            throw AdvisedFailure(
                "Account \(parts.home.account) has no subscription \(parts.name) to this bus in \(parts.home.region).",
                "Check the name and --region. If `create` has not made it, tag the rules of your own bus with "
                    + "\(RulePause.tag)=true."
            )
        }
        warnIfDisabled(rule)
    }
}
