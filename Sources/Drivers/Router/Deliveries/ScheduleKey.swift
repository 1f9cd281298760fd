import EventModel
import Scheduler

/// The key of a schedule, as its target revision records it. Such a schedule shares its revision with no other.
struct ScheduleKey {
    static let field: String = "Encryption"

    let arn: String
    let schedule: String
    /// Whether the payloads of the deliveries are the schedule's encrypted `Input`.
    let hasInput: Bool

    init?(_ occurrence: Occurrence) {
        guard let key = occurrence.schedule.boundKey else { return nil }
        arn = key
        schedule = occurrence.address.arn
        hasInput = occurrence.schedule.input != nil
    }

    init?(_ value: JSONValue?) {
        guard let object = value?.object, let key = object["Key"]?.string, let schedule = object["Schedule"]?.string
        else { return nil }
        arn = key
        self.schedule = schedule
        hasInput = object["HasInput"]?.bool == true
    }

    var json: JSONValue { .object(["Key": .string(arn), "Schedule": .string(schedule), "HasInput": .bool(hasInput)]) }
}
