import EventModel
import StackCalls

/// The targets of the account's rules and schedules for which deliveries wait.
package struct TargetBacklogs {
    package struct Target {
        package let arn: String
        package let count: Int
    }

    package let targets: [Target]
    /// False if there are more than 50, or if the caller may not see some.
    package let isComplete: Bool
}

extension ResourceSite {
    package func targetBacklogs() throws(CallFailure) -> TargetBacklogs {
        let output: JSONObject = try caller.call(.inspect, "GetMap", ["limit": 1])
        guard let problems = output["problems"]?.array else {
            throw CallFailure(.uncertain, "GetMap returns no problems.")
        }
        let targets: [TargetBacklogs.Target] = problems.compactMap(\.object).map {
            TargetBacklogs.Target(
                arn: $0["target"]?.string ?? "",
                count: $0["waiting"]?.integer ?? 0
            )
        }
        return TargetBacklogs(
            targets: targets.filter { $0.count > 0 },
            isComplete: output["hasMoreProblems"]?.bool == false
        )
    }
}
