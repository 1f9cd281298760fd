import AWSWire
import EventModel
import Router
import SansIO
import Scheduler

extension InspectionService {
    var scheduleOperation: DeclaredOperation {
        let schedule = Resolver(["schedule"]) { input in
            let group = input.string("group", length: 1...64, pattern: .name) ?? ScheduleAddress.defaultGroup
            return (group, input.string("schedule", required: true, length: 1...64, pattern: .name) ?? "")
        } resolve: { [router] names, call in
            router.resources.schedule(
                ScheduleAddress(region: call.region, account: call.caller.account, group: names.0, name: names.1)
            )
        }
        return operation("GetScheduleTimes", on: schedule, fields: ["group", "schedule"])
            .requiring("scheduler:GetSchedule", on: "schedule") { $0.resource }.run(getScheduleTimes)
    }

    private func getScheduleTimes(_ request: Call<ScheduleAddress>, respond: @escaping Respond) {
        let (address, call) = (request.address, request.call)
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
