import EventModel
import Scheduler

extension Occurrence {
    /// The rule whose schedule this is; nil if it is gone, disabled, or has another schedule now.
    func rule(in state: CatalogState) -> Rule? {
        state.rule(address.name, on: BusAddress(address)).flatMap {
            $0.state != .disabled && $0.schedule == schedule.expression ? $0 : nil
        }
    }

    /// The definition of the target revision that a schedule needs; nil if it has no target.
    var deliveryFields: JSONObject? {
        guard let target = schedule.members["Target"]?.object, target["Arn"] != nil else { return nil }
        var fields: JSONObject = ScheduledTarget.deliveryFields(of: target)
        fields[ScheduleKey.field] = ScheduleKey(self)?.json
        return fields
    }
}
