import EventModel
import Scheduler
import StorePorts

extension EventRouter: ScheduleRunner {
    /// Makes occurrences durable; see ``ScheduleRunner/run(_:completion:)``.
    public func run(
        _ occurrences: [Occurrence],
        completion: @escaping (_ outcomes: [OccurrenceOutcome], _ release: @escaping () -> Void) -> Void
    ) {
        OccurrenceRun(
            occurrences,
            intake: intake,
            targets: targets,
            ruleSchedules: ruleSchedules,
            scheduledTargets: scheduledTargets,
            completion: completion
        ).start()
    }

    /// Keeps letters for gaps; see ``ScheduleRunner/keep(_:completion:)``.
    public func keep(_ missed: [MissedOccurrences], completion: @escaping ([Bool]) -> Void) {
        GapLetters(missed, intake: intake, targets: targets).keep(completion: completion)
    }

    /// Whether the schedules of an account stand still, because it is moving or because another cell hosts it.
    public func isPaused(_ account: AccountID) -> Bool { context.isPaused(account) }

    /// Starts the schedules. What was taken in before a crash is not taken in again, so the deliveries of the recovered records
    /// must not begin before this is complete.
    func startSchedules(_ recovered: [RecoveredRecord], completion: @escaping StoreCompletion<[String]>) {
        schedules.runner = self
        let taken = Set(recovered.compactMap(occurrence))
        schedules.start(taken: taken, completion: completion)
    }

    /// The id of the occurrence that a record belongs to; nil for other events.
    private func occurrence(_ record: RecoveredRecord) -> String? {
        guard let head = StoredEvent.Head(of: record.event) else { return nil }
        if record.targets.contains(where: { catalog.state.revision($0)?.scheduleGroup != nil }) {
            return StoredOccurrence(head)?.id
        }
        guard head.hops.isEmpty else { return nil }
        var id: String?
        EnvelopeMember.visitTexts(of: record.event, from: head.end) { member, value in
            guard member == .id else { return true }
            id = OccurrenceID.occurrence(ofEvent: record.event[value.range])
            return false
        }
        return id
    }

}
