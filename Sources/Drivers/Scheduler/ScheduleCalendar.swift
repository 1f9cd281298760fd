import SansIO
import Schedules

/// Knows the times of schedules: reads their expressions, and looks up their time zones.
final class ScheduleCalendar {
    let zones: any TimeZones
    /// Expressions that were read lately.
    private var known: [String: ScheduleExpression] = [:]
    private static let mostKnown = 4_096
    /// A rate that begins at a `StartDate` happens then, even if the request comes this much later.
    private static let lateStart = Duration.seconds(300)

    init(zones: any TimeZones) { self.zones = zones }

    /// The times of a schedule.
    ///
    /// - Throws: `invalidExpression` or `unknownZone`.
    func times(
        of schedule: Schedule,
        anchor: Timestamp,
        path: SchedulePath
    ) throws(ScheduleFault) -> ScheduleTimes {
        let expression = try expression(schedule.expression)
        guard let zone = schedule.zone == "UTC" ? .utc : zones.zone(schedule.zone) else {
            throw .unknownZone(schedule.zone)
        }
        return ScheduleTimes(schedule, expression: expression, zone: zone, anchor: anchor, path: path)
    }

    private func expression(_ text: String) throws(ScheduleFault) -> ScheduleExpression {
        if let expression = known[text] { return expression }
        do {
            let expression = try ScheduleExpression(text, dialect: .scheduler)
            if known.count >= Self.mostKnown { known.removeAll(keepingCapacity: true) }
            known[text] = expression
            return expression
        } catch {
            throw .invalidExpression(error.description)
        }
    }

    /// The progress of a schedule that begins, or that its owner changed.
    ///
    /// - Parameters:
    ///   - schedule: the new schedule.
    ///   - path: its name.
    ///   - former: what it was before; nil for a new schedule.
    ///   - now: the time of the wall clock.
    /// - Returns: the progress, with the time at which the schedule is due.
    /// - Throws: `invalidExpression` or `unknownZone`.
    func begin(
        _ schedule: Schedule,
        path: SchedulePath,
        former: ScheduleRow?,
        now: Timestamp
    ) throws(ScheduleFault) -> ScheduleProgress {
        var times = try times(of: schedule, anchor: now, path: path)
        if let former {
            if keeps(former, schedule, times, now) { return former.progress }
            if let progress = try pending(former, schedule, path, now) { return progress }
        }
        var happened = HappenedTimes()
        if let former, isComparable(former.schedule, schedule) { happened = former.progress.happened }
        var after = now
        var anchor = now
        switch times.expression {
        case .at:
            // A time in the past is not lost: it happens at once.
            after = Timestamp(milliseconds: -(1 << 50))
        case .cron: break
        case .rate(let rate):
            if let start = schedule.start {
                anchor = start + .milliseconds(-rate.milliseconds)
            } else if let last = happened.stretches.last(where: { $0.last <= now.milliseconds })?.last {
                anchor = Timestamp(milliseconds: last)
            } else if !path.isRule, former?.schedule.isEnabled != true, happened.isEmpty {
                // Unlike a rule, a schedule does not wait for its first interval (spec: patterns §8.6).
                anchor = now + .milliseconds(-rate.milliseconds)
                after = now + .milliseconds(-1)
            }
            times = try self.times(of: schedule, anchor: anchor, path: path)
            if let start = schedule.start, start <= now, now - start < Self.lateStart,
                times.end.map({ start <= $0 }) ?? true
            {
                after = times.latest(until: now, from: start, except: HappenedTimes()) + .milliseconds(-1)
            }
        }
        var progress = ScheduleProgress(after: after, offset: times.offset(at: after), anchor: anchor)
        progress.happened = happened
        if schedule.isEnabled { progress.settle(times, now: now, hasSkipped: false) }
        return progress
    }

    /// Whether a changed schedule goes on as before. A rate that has not happened begins anew, unless its time has come.
    private func keeps(_ former: ScheduleRow, _ schedule: Schedule, _ times: ScheduleTimes, _ now: Timestamp) -> Bool {
        let old = former.schedule
        guard old.expression == schedule.expression, old.zone == schedule.zone, old.start == schedule.start,
            old.end == schedule.end, old.window == schedule.window, old.isEnabled == schedule.isEnabled
        else { return false }
        guard case .rate = times.expression, schedule.start == nil else { return true }
        return !former.progress.happened.isEmpty || former.progress.due.map { $0 <= now } ?? false
    }

    /// Goes on with a time that has come but has not happened yet, unless the owner changed the times themselves.
    private func pending(
        _ former: ScheduleRow,
        _ schedule: Schedule,
        _ path: SchedulePath,
        _ now: Timestamp
    ) throws(ScheduleFault) -> ScheduleProgress? {
        let old = former.schedule
        var progress = former.progress
        guard progress.due != nil, schedule.isEnabled, old.expression == schedule.expression,
            old.zone == schedule.zone, old.start == schedule.start
        else { return nil }
        let before = try times(of: old, anchor: progress.anchor, path: path)
        guard before.isRecurring, let next = progress.next(before), next <= now else { return nil }
        progress.due = nil
        progress.settle(
            try times(of: schedule, anchor: progress.anchor, path: path),
            now: now,
            hasSkipped: false
        )
        return progress
    }

    /// Whether what happened of a schedule also counts for its successor.
    private func isComparable(_ old: Schedule, _ new: Schedule) -> Bool {
        func kind(_ schedule: Schedule) -> Substring { schedule.expression.prefix { $0 != "(" } }
        switch kind(new) {
        case "rate": return kind(old) == "rate"
        case "cron": return kind(old) == "cron" && old.zone == new.zone
        default: return old.expression == new.expression && old.zone == new.zone
        }
    }
}
