import AWSWire
import EventModel
import SansIO
import Scheduler
import Schedules

/// The members of CreateSchedule and UpdateSchedule that describe the schedule (spec: control §5.2).
struct ScheduleBody {
    private(set) var schedule: Schedule
    private(set) var target = JSONObject()
    private var mode = ""

    /// How long ago a `StartDate` may be.
    private static let startTolerance = Duration.seconds(300)
    /// Bytes that the `Input` of a target may have, and also all else that describes it.
    private static let maximumTargetBytes = 262_144

    /// Reads the members; the caller finishes the checker.
    init(_ checker: inout ConstraintChecker, now: Timestamp) {
        schedule = Schedule(expression: "", created: now)
        schedule.expression = checker.string("ScheduleExpression", required: true, length: 1...256) ?? ""
        schedule.zone = checker.string("ScheduleExpressionTimezone", length: 1...50) ?? "UTC"
        schedule.start = checker.time("StartDate")
        schedule.end = checker.time("EndDate")
        schedule.isEnabled = checker.string("State", oneOf: ["ENABLED", "DISABLED"]) != "DISABLED"
        schedule.isTemporary = checker.string("ActionAfterCompletion", oneOf: ["NONE", "DELETE"]) == "DELETE"
        schedule.members.put("Description", checker.string("Description", length: 0...512))
        schedule.members.put("KmsKeyArn", checker.string("KmsKeyArn", length: 1...2_048, pattern: .kmsKeyARN))
        checker.object("FlexibleTimeWindow", required: true) { checker in
            mode = checker.string("Mode", required: true, oneOf: ["OFF", "FLEXIBLE"]) ?? ""
            schedule.window = checker.integer("MaximumWindowInMinutes", range: 1...1_440)
        }
        target = checker.object("Target", required: true, read: Self.checkTarget) ?? target
        schedule.members.put("Target", JSONValue.object(target))
    }

    private static func checkTarget(_ checker: inout ConstraintChecker) {
        _ = checker.string("Arn", required: true, length: 1...1_600)
        _ = checker.string("RoleArn", required: true, length: 1...1_600, pattern: .executionRole)
        _ = checker.string("Input", length: 1...Int.max)
        checker.object("DeadLetterConfig") { _ = $0.string("Arn", length: 1...1_600, pattern: .deadLetterQueue) }
        checker.object("RetryPolicy") { checker in
            _ = checker.integer("MaximumRetryAttempts", range: 0...185)
            _ = checker.integer("MaximumEventAgeInSeconds", range: 60...86_400)
        }
        checker.object("EventBridgeParameters") { checker in
            _ = checker.string("DetailType", required: true, length: 1...128)
            _ = checker.string("Source", required: true, length: 1...256, pattern: .eventSource)
        }
        checker.object("SqsParameters") { _ = $0.string("MessageGroupId", length: 1...128) }
        checker.object("KinesisParameters") { _ = $0.string("PartitionKey", required: true, length: 1...256) }
    }

    /// `known` is the start date that the schedule has already, which may be in the past.
    func checkStart(now: Timestamp, known: Timestamp? = nil) throws(AWSError) {
        if let start = schedule.start, start != known, now - start > Self.startTolerance {
            throw .validation("The StartDate you specify cannot be earlier than 5 minutes ago.")
        }
    }

    /// Checks what the model does not state. AWS reports these faults before those of the role.
    func check(_ zones: any TimeZones) throws(AWSError) {
        let expression: ScheduleExpression
        do throws(ScheduleError) {
            expression = try ScheduleExpression(schedule.expression, dialect: .scheduler)
        } catch {
            throw .invalidExpression(schedule.expression, reason: error.description)
        }
        guard let zone = zones.zone(schedule.zone) else {
            throw .unknownZone(schedule.zone, reason: zones.refusal(of: schedule.zone))
        }
        if case .at(let once) = expression, zone.instant(ofLocalSeconds: once.localSeconds) == nil {
            throw .validation(
                "The schedule would never run: the clocks of \(schedule.zone) skip the time of \(schedule.expression). "
                    + "Choose another time, or give it in UTC."
            )
        }
        if mode == "FLEXIBLE", schedule.window == nil {
            throw .validation("A FlexibleTimeWindow of the mode FLEXIBLE needs MaximumWindowInMinutes.")
        }
        if mode == "OFF", schedule.window != nil {
            throw .validation("A FlexibleTimeWindow of the mode OFF has no MaximumWindowInMinutes.")
        }
        if let start = schedule.start, let end = schedule.end, end <= start {
            throw .validation("The EndDate you specify must be later than the StartDate.")
        }
        var others = target
        others["Input"] = nil
        let sizes = [
            ("Input", target["Input"]?.string?.utf8.count ?? 0),
            ("Target without its Input", JSONValue.object(others).bytes.count),
        ]
        for (name, size) in sizes where size > Self.maximumTargetBytes {
            throw .validation("The \(name) has \(size) bytes, and may have \(Self.maximumTargetBytes).")
        }
    }
}

extension Schedule {
    /// What GetSchedule shows.
    func description(at address: ScheduleAddress) -> JSONObject {
        var output = summary(at: address)
        output.put("ScheduleExpression", expression)
        output.put("ScheduleExpressionTimezone", zone)
        output.put("StartDate", start?.jsonSeconds)
        output.put("EndDate", end?.jsonSeconds)
        output.put("Description", members["Description"])
        output.put("KmsKeyArn", members["KmsKeyArn"])
        output.put("ActionAfterCompletion", isTemporary ? "DELETE" : "NONE")
        var flexible: JSONObject = ["Mode": window == nil ? "OFF" : "FLEXIBLE"]
        flexible.put("MaximumWindowInMinutes", window.map { JSONValue.integer($0) })
        output.put("FlexibleTimeWindow", JSONValue.object(flexible))
        var target = members["Target"]?.object ?? JSONObject()
        var retry = target["RetryPolicy"]?.object ?? JSONObject()
        // The answer has the defaults (spec: control §5.2).
        for (name, value) in [("MaximumEventAgeInSeconds", 86_400), ("MaximumRetryAttempts", 185)]
        where retry[name]?.integer == nil {
            retry[name] = .integer(value)
        }
        target["RetryPolicy"] = .object(retry)
        output.put("Target", JSONValue.object(target))
        return output
    }

    /// What an entry of ListSchedules has besides its target.
    func summary(at address: ScheduleAddress) -> JSONObject {
        [
            "Arn": .string(address.arn), "Name": .string(address.name), "GroupName": .string(address.group),
            "State": isEnabled ? "ENABLED" : "DISABLED", "CreationDate": created.jsonSeconds,
            "LastModificationDate": modified.jsonSeconds,
        ]
    }
}
