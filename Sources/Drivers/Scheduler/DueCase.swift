import SansIO

/// A schedule that is being looked at, because it is due or because a clock has changed.
struct DueCase {
    let entry: DueLines.Entry
    /// The schedule as the store has it; nil if it is gone.
    private(set) var row: ScheduleRow?
    private var revision: UInt64
    private let times: ScheduleTimes?
    /// How far the schedule has come without the occurrence that happens now.
    private var progress: ScheduleProgress?
    /// The occurrence that happens now.
    private(set) var occurrence: Occurrence?
    /// When it was planned to happen.
    private(set) var planned: Timestamp?
    /// Missed times that do not happen.
    private(set) var missed: MissedOccurrences?
    var skipped: Int { missed?.gap.count ?? 0 }

    /// Whether something durable has been made for it, so that it must be noted.
    var hasEffect: Bool { occurrence != nil || missed != nil }

    /// A schedule that is gone.
    init(gone entry: DueLines.Entry) {
        self.entry = entry
        revision = 0
        times = nil
    }

    init(_ entry: DueLines.Entry, _ row: ScheduleRow, revision: UInt64, _ times: ScheduleTimes, plan: OccurrencePlan) {
        self.entry = entry
        self.row = row
        self.revision = revision
        self.times = times
        var progress = row.progress
        if progress.due != nil {
            let step = plan.next(&progress, times, missed: entry.line.missed)
            func occurrence(at time: Timestamp) -> Occurrence {
                Occurrence(
                    address: entry.key.path.address,
                    schedule: row.schedule,
                    time: time,
                    id: times.number(of: time).id,
                    delay: plan.delay(of: time, times)
                )
            }
            missed = step.gap.map { MissedOccurrences(gap: $0, last: occurrence(at: $0.last)) }
            planned = step.time.map(times.due)
            self.occurrence = step.time.map(occurrence)
        }
        self.progress = progress
    }

    /// The case without its occurrence, which has to wait, so that its gap is not recorded again; nil if it has no gap.
    var gapAlone: DueCase? {
        guard let missed, let times else { return nil }
        var copy: DueCase = self
        copy.occurrence = nil
        copy.progress?.pass(missed.gap, times)
        return copy
    }

    /// The same case after the store failed to note it. The entry is as it was before, or as it should be.
    func repeated(_ row: ScheduleRow?, revision: UInt64) -> DueCase {
        guard let row, let times else { return DueCase(gone: entry) }
        var copy = self
        copy.row = row
        copy.revision = revision
        copy.progress = row.progress
        if let missed { copy.progress?.pass(missed.gap, times) }
        if let occurrence, row.progress.happened.stretch(at: times.position(of: occurrence.time)) != nil {
            copy.occurrence = nil
            copy.missed = nil
        }
        return copy
    }

    /// Adds what has to be written.
    ///
    /// - Parameters:
    ///   - write: receives the changes; none if nothing has changed.
    ///   - now: the time of the wall clock.
    /// - Returns: when the schedule is due again; nil if never.
    func note(in write: inout ScheduleWrite, now: Timestamp) -> Timestamp? {
        let path = entry.key.path
        if row?.progress.due != entry.key.time { write.remove(entry.key) }
        guard let row, let times, var progress, let due = row.progress.due else { return nil }
        if let occurrence { progress.finish(occurrence.time, times) }
        progress.settle(times, now: now, hasSkipped: skipped > 0)
        if progress.due == nil, row.schedule.isTemporary, times.isRecurring || !progress.happened.isEmpty {
            write.add(path, from: row, revision: revision, to: nil)
            return nil
        }
        let hasHappened = progress.happened != row.progress.happened || skipped > 0
        guard hasHappened || progress.due != due else { return due }
        var changed = row
        changed.progress = progress
        write.add(path, from: row, revision: revision, to: changed)
        return progress.due
    }
}
