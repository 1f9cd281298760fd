import AWSWire
import EventModel
import Router
import SansIO
import Scheduler
import Schedules

extension InspectionService {
    private static let timesShown: Int = 5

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
        router.schedules.forecast(address, after: call.now, count: Self.timesShown) { result in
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

    /// The first times of a schedule that would be created now.
    func testSchedule(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(request.call.input)
        let text = input.string("expression", required: true, length: 0...ScheduleExpression.maximumLength) ?? ""
        let zoneName = input.string("zone", length: 1...50) ?? "UTC"
        let (start, end) = (input.time("start"), input.time("end"))
        try input.finish()
        let expression: ScheduleExpression
        do throws(ScheduleError) {
            expression = try ScheduleExpression(text, dialect: .scheduler)
        } catch {
            return respond(.success(["problem": .string(error.description)]))
        }
        guard let zone = zones.zone(zoneName) else {
            return respond(.success(["problem": .string(zones.refusal(of: zoneName))]))
        }
        let times = Self.firstTimes(of: expression, in: zone, start: start, end: end, now: request.call.now)
        respond(.success(["times": .array(times.map { .integer($0.milliseconds) })]))
    }

    private static func firstTimes(
        of expression: ScheduleExpression,
        in zone: ZoneTransitions,
        start: Timestamp?,
        end: Timestamp?,
        now: Timestamp
    ) -> [Timestamp] {
        var anchor = start ?? now
        switch expression {
        case .at(let once):
            // It ignores the dates, and happens at once if its time has passed.
            return once.next(after: Timestamp(milliseconds: -(1 << 50)), in: zone).map { [max($0, now)] } ?? []
        case .rate(let rate): anchor = anchor + .milliseconds(-rate.milliseconds)
        case .cron: break
        }
        let before = max(start ?? now, now) + .milliseconds(-1)
        let times = sequence(first: before) { expression.next(after: $0, anchor: anchor, in: zone) }
        return times.dropFirst().prefix(timesShown).filter { $0 <= end ?? $0 }
    }
}
