import EventModel

/// The row of a schedule, for a program that changes a store without a ``ScheduleDriver``.
package struct StoredSchedule {
    package static let prefix: String = ScheduleKeys.schedules
    package static let groupPrefix: String = ScheduleKeys.groups

    private let row: ScheduleRow

    package init?(_ value: [UInt8]) {
        guard let row = ScheduleRow(value) else { return nil }
        self.row = row
    }

    package var schedule: Schedule { row.schedule }

    /// The value of the row once the schedule is disabled. The driver removes its entry in the index when that is due.
    package var disabled: [UInt8] {
        var schedule: Schedule = row.schedule
        schedule.isEnabled = false
        var progress: ScheduleProgress = row.progress
        progress.due = nil
        return ScheduleRow(schedule, progress: progress, token: nil).value
    }
}
