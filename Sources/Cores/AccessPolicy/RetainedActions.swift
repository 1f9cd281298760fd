/// The actions that only retained buses and their subscribers have, with the classic actions that do the same.
package enum RetainedActions {
    /// Stands for all actions on a bus. Only a statement that lists `*` or `events:*` matches it.
    static let everything: String = "events:*"

    /// An action that is not listed is its own counterpart.
    package static let counterparts: [(action: String, classic: [String])] = [
        ("events:PutRawEvents", ["events:PutEvents"]),
        ("events:PutResourcePolicy", ["events:PutPermission"]),
        ("events:DeleteResourcePolicy", ["events:RemovePermission"]),
        ("events:GetResourcePolicy", ["events:DescribeEventBus"]),
        ("events:ListResourcePolicies", ["events:DescribeEventBus"]),
        ("events:RevokeResource", ["events:RemovePermission", "events:DeleteRule", "events:RemoveTargets"]),
        ("events:CreateSubscriber", ["events:PutRule", "events:PutTargets"]),
        (
            "events:UpdateSubscriber",
            ["events:PutRule", "events:PutTargets", "events:EnableRule", "events:DisableRule"]
        ),
        ("events:DeleteSubscriber", ["events:DeleteRule", "events:RemoveTargets"]),
        ("events:DescribeSubscriber", ["events:DescribeRule", "events:ListTargetsByRule"]),
        ("events:ListSubscribers", ["events:ListRules"]),
        ("busbar:GetRetainedBus", ["events:DescribeEventBus"]),
        ("busbar:GetSubscriberStatus", ["events:DescribeRule"]),
        ("busbar:ListBusSubscribers", ["busbar:ListSubscribers"]),
        ("busbar:RetrySubscriber", ["busbar:RetryRule"]),
        ("busbar:RewindSubscriber", ["events:StartReplay"]),
    ]

    /// The actions whose counterparts depend on what they store. A ``SubscriberRule`` names them.
    static let defining: Set<String> = ["events:CreateSubscriber", "events:UpdateSubscriber"]

    /// The classic actions whose resource is a rule.
    static let onRules: Set<String> = Set(
        KnownActions.events.filter { $0.resources == ["rule/"] }.map(\.name) + ["busbar:RetryRule"]
    )

    private static let byName: [[UInt8]: [String]] = Dictionary(
        uniqueKeysWithValues: counterparts.map { (Bytes.lowercasedASCII($0.action), $0.classic) }
    )

    /// A pattern that matches one of these was not written for retained buses.
    private static let classic: [[UInt8]] =
        (KnownActions.events.map(\.name) + counterparts.flatMap(\.classic) + ["busbar:GetMap"])
        .map { Bytes.lowercasedASCII($0) }.filter { byName[$0] == nil }

    /// Nil for an action that classic buses have too.
    static func counterparts(of action: PolicyAction) -> [String]? { byName[action.lowered] }

    /// Whether a value of `Action` or `NotAction` matches such actions, and no classic one.
    static func areNamed(by pattern: String) -> Bool {
        let lowered: [UInt8] = Bytes.lowercasedASCII(pattern)
        let program = GlobProgram(TextTemplate(lowered, wildcards: true, variables: false).outline)
        return byName.keys.contains { program.matches($0.span) } && !classic.contains { program.matches($0.span) }
    }
}

extension PolicyStatement {
    /// Whether it names no action and no ARN of retained buses. In a guardrail, it then covers the counterparts of what it names.
    var isClassic: Bool {
        let names: [String] = resources.values + conditions.flatMap(\.values)
        return !actions.values.contains(where: RetainedActions.areNamed)
            && !names.contains { $0.utf8.firstRange(of: "event-busv2".utf8) != nil }
            && !names.contains { $0.utf8.firstRange(of: ":subscriber/".utf8) != nil }
    }
}
