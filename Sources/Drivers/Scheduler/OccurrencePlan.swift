import SansIO

/// Decides what happens when a schedule is looked at.
struct OccurrencePlan {
    /// The time of the wall clock.
    var now: Timestamp
    /// What happens to missed times.
    var policy: ScheduleSettings.Missed
    /// The ids of occurrences that were taken in before a crash.
    var taken: Set<String>
    /// An occurrence that is taken in later than this after its time and its window is late.
    private static let punctual = Duration.seconds(60)

    /// A time that has to happen now, and the missed times that were passed over.
    struct Step: Equatable {
        var time: Timestamp?
        var gap: ScheduleGap?
    }

    /// Finds the time that has to happen now.
    ///
    /// - Parameters:
    ///   - progress: how far the schedule has come. It moves on by what is decided, except for the time that is returned.
    ///   - times: the schedule's times.
    ///   - missed: which times nobody saw pass.
    /// - Returns: the time, or none if the schedule is not due.
    func next(_ progress: inout ScheduleProgress, _ times: ScheduleTimes, missed: MissedTimes) -> Step {
        progress.follow(times, now: now)
        var gap: ScheduleGap?
        while let first = progress.next(times), times.due(first) <= now {
            if isTaken(first, times) {
                progress.finish(first, times)
                continue
            }
            var time = first
            // A time was missed if its whole window was.
            if times.isRecurring, policy != .all, let end = missed.end(around: first + times.window) {
                let last = end + .milliseconds(-times.window.milliseconds)
                time = times.latest(until: last, from: first, except: progress.happened)
                let isSkipped: Bool = policy == .skip && delay(of: time, times) != nil
                // A gap is recorded before the time behind it is taken in.
                if isSkipped || time != first && !isTaken(time, times) {
                    let end: Timestamp = isSkipped ? time + .milliseconds(1) : time
                    gap = times.gap(from: first, before: end, except: progress.happened).following(gap)
                }
                if isSkipped {
                    progress.move(to: time, times)
                    continue
                }
            }
            guard time != first, isTaken(time, times) else { return Step(time: time, gap: gap) }
            progress.finish(time, times)
        }
        return Step(time: nil, gap: gap)
    }

    private func isTaken(_ time: Timestamp, _ times: ScheduleTimes) -> Bool {
        !taken.isEmpty && taken.contains(times.number(of: time).id)
    }

    /// How much later than planned a time happens; nil if it is on time.
    func delay(of time: Timestamp, _ times: ScheduleTimes) -> Duration? {
        now - (time + times.window) > Self.punctual ? now - times.due(time) : nil
    }
}
