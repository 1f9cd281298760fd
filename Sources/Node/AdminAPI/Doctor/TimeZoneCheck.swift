import Scheduler
import StorePorts

/// Finds the schedules that do not run, because their time zone was known where they were created but is not known here.
package enum TimeZoneCheck {
    private static let check: String = "schedules"

    package static func run(_ schedules: ScheduleDriver, cell: String, completion: @escaping ([Finding]) -> Void) {
        schedules.waitingForZones(limit: 20) { result in
            switch result {
            case .success(let waiting): completion(waiting.map { finding(arn: $0.arn, zone: $0.zone) })
            case .failure(let error):
                let problem: String = "the schedules cannot be read: \(error.reason)"
                completion([Finding(.warning, check, cell, problem, remedy: "Run `busbar store scrub`.")])
            }
        }
    }

    private static func finding(arn: String, zone: String) -> Finding {
        Finding(
            .error,
            check,
            arn,
            "it does not run, because this machine lacks the time zone \(zone)",
            remedy: "Install or update the package tzdata on every member. The node needs no restart."
        )
    }
}
