import AWSWire
import AccessPolicy
import Authorization
import EventModel
import Explain
import Router

/// Which policy statement lets a rule deliver to a target.
extension InspectionService {
    /// The action that reads the policy of a resource, by its service.
    private static let policyReaders: [String: String] = [
        "sqs": "sqs:GetQueueAttributes", "events": "events:DescribeEventBus", "lambda": "lambda:GetPolicy",
        "iam": "iam:GetRolePolicy",
    ]

    /// A rule on a bus of the caller's account, by the fields `bus` and `rule`.
    var ownRule: Resolver<RuleAddress> {
        Resolver(["rule"], name: Self.ruleName) { [router] name, call in
            let bus = BusAddress(region: call.region, account: call.caller.account, name: name.bus)
            return router.resources.rule(name.rule, on: bus, caller: call.caller.account)
        }
    }

    var linkOperation: DeclaredOperation {
        let readers: [DeclaredAction] = [
            .queue("GetQueueAttributes"), .describeBus, .init("lambda:GetPolicy", on: ["function"]),
            .init("iam:GetRolePolicy", on: ["role"]),
        ]
        return operation("GetLinkPolicy", on: ownRule, fields: ["bus", "rule", "target"], asking: readers)
            .requiring("events:ListTargetsByRule", on: "rule") { $0.resource }.run(getLinkPolicy)
    }

    static func ruleName(_ input: inout ConstraintChecker) -> (bus: String, rule: String) {
        let bus = input.string("bus", length: 1...256, pattern: .busName) ?? BusAddress.defaultName
        return (bus, input.string("rule", required: true, length: 1...64, pattern: .name) ?? "")
    }

    private func getLinkPolicy(_ request: Call<(name: String, bus: BusAddress)>, respond: @escaping Respond)
        throws(AWSError)
    {
        let (rule, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let id = input.string("target", required: true, length: 1...256) ?? ""
        try input.finish()
        let targets = (try? router.catalog.state.existingRule(rule.name, on: rule.bus))?.targets
        guard let target = targets?.first(where: { $0.id == id }) else {
            throw AWSError(.resourceNotFound, "Rule \(rule.name) has no target \(id).")
        }
        respond(.success(link(to: target, from: rule.name, on: rule.bus, access(of: request))))
    }

    private func link(to target: Target, from rule: String, on bus: BusAddress, _ access: CallerAccess) -> JSONObject {
        let plain = { (verdict: String, text: String) -> JSONObject in
            ["verdict": .string(verdict), "lines": .array([.string(text)])]
        }
        let role = target.definition["RoleArn"]?.string
        for case let arn? in [target.arn, role] {
            guard let action = Self.policyReaders[ARN(arn)?.service ?? ""],
                !access.allows(action, on: access.resource(arn))
            else { continue }
            return plain("unknown", "The policy of \(arn) decides. To see it, you need \(action) there.")
        }
        let resource = access.resource(target.arn)
        if ARN(target.arn)?.service == "sqs", router.resources.queue(target.arn) == nil {
            return plain("unknown", "This cell has no such queue.")
        }
        guard let action = router.targets.kinds.action(for: target.arn) else {
            return plain(
                "unknown",
                "No single action covers this kind of target. The timeline of an event shows a refusal."
            )
        }
        var question = AccessQuestion(delivery: action, to: target.arn, by: rule, on: bus, role: role)
        if role == nil, action == "events:PutEvents" {
            guard resource.account != bus.account else {
                return plain("allowed", "The target belongs to the account of the rule, so it needs no statement.")
            }
            question.principal = bus.account.description
        }
        if action == "events:PutEvents" { question.context.append(("events:eventBusInvocation", ["true"])) }
        guard let explanation = try? explainer.explain(question, work: access.call.work), !explanation.isOpen else {
            return plain("unknown", "The policy of the target decides, in another cell.")
        }
        var output: JSONObject = [
            "verdict": explanation.verdict.isAllowed ? "allowed" : "denied",
            "lines": .array(explanation.lines.map(JSONValue.string)),
        ]
        if let place = explanation.statement, place.policy == "\(PolicyKind.resource)",
            let statements = resource.policy.flatMap({ PolicyTree(stored: $0) })?.statements
        {
            output["statement"] = statements.dropFirst(place.index).first
        }
        return output
    }
}
