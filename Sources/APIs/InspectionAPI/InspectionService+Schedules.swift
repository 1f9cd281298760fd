import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import Scheduler

extension InspectionService {
    func schedule(_ call: APICall) throws(AWSError) -> Resolved<ScheduleAddress> {
        var input = ConstraintChecker(call.input)
        let group = input.string("group", length: 1...64, pattern: .name) ?? ScheduleAddress.defaultGroup
        let name = input.string("schedule", required: true, length: 1...64, pattern: .name) ?? ""
        try input.finish()
        return router.resources.schedule(
            ScheduleAddress(region: call.region, account: call.caller.account, group: group, name: name)
        )
    }

    func getScheduleTimes(_ address: ScheduleAddress, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        try access(of: call).require("scheduler:GetSchedule", on: router.resources.schedule(address).resource)
        router.schedules.forecast(address, after: call.now, count: 5) { result in
            switch result {
            case .success(let (schedule, times)):
                let output: JSONObject = [
                    "expression": .string(schedule.expression), "zone": .string(schedule.zone),
                    "times": .array(times.map { .integer($0.milliseconds) }),
                ]
                respond(.success(output))
            case .failure(.noSuchGroup), .failure(.noSuchSchedule):
                respond(.failure(AWSError(.resourceNotFound, "Schedule \(address.name) does not exist.")))
            case .failure: respond(.failure(AWSError(.internalFailure, "Schedule \(address.name) cannot be read.")))
            }
        }
    }
}
