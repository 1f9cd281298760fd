import EventModel
import SansIO
import Schedules

/// The times of one schedule, by the present rules of its time zone.
struct ScheduleTimes {
    let expression: ScheduleExpression
    let zone: ZoneTransitions
    /// Where the intervals of a rate begin.
    let anchor: Timestamp
    /// The bounds of a recurring schedule.
    let start: Timestamp?
    let end: Timestamp?
    let window: Duration
    let path: SchedulePath
    let created: Timestamp

    init(
        _ schedule: Schedule,
        expression: ScheduleExpression,
        zone: ZoneTransitions,
        anchor: Timestamp,
        path: SchedulePath
    ) {
        self.expression = expression
        self.zone = zone
        self.anchor = anchor
        start = schedule.start
        end = schedule.end
        window = .seconds(60 * (schedule.window ?? 0))
        self.path = path
        created = schedule.created
    }

    /// Whether the schedule can happen more than once.
    var isRecurring: Bool { if case .at = expression { false } else { true } }

    /// The offset of the clocks that the schedule goes by, in seconds.
    func offset(at moment: Timestamp) -> Int {
        if case .rate = expression { return 0 }
        return zone.offset(atSeconds: Int(moment.seconds))
    }

    /// What these clocks show at a time, in milliseconds. It names the time, whatever becomes of the rules of the zone.
    func position(of time: Timestamp) -> Int64 {
        time.milliseconds &+ Int64(offset(at: time)) * 1_000
    }

    /// The first moment when the clocks show a position; nil if they skip it.
    func moment(at position: Int64) -> Timestamp? {
        if case .rate = expression { return Timestamp(milliseconds: position) }
        return zone.instant(ofLocalSeconds: Int(Timestamp(milliseconds: position).seconds))
    }

    /// The number of the occurrence at a time.
    func number(of time: Timestamp) -> OccurrenceNumber {
        OccurrenceNumber(path: path, created: created, position: position(of: time))
    }

    /// When the occurrence of a time is to happen: at the time, or somewhere in the window behind it.
    func due(_ time: Timestamp) -> Timestamp {
        window > .zero ? time + number(of: time).delay(within: window) : time
    }

    /// The first time after a moment; nil if there is none.
    func next(after moment: Timestamp) -> Timestamp? {
        guard isRecurring else { return expression.next(after: moment, anchor: anchor, in: zone) }
        var after = moment
        if let start, start > after { after = start + .milliseconds(-1) }
        let next: Timestamp?
        if case .rate(let rate) = expression, start == nil, after < anchor {
            next = Self.next(after: after, before: anchor, rate)
        } else {
            next = expression.next(after: after, anchor: anchor, in: zone)
        }
        guard let next, end.map({ next <= $0 }) ?? true else { return nil }
        return next
    }

    /// The first time of a rate after a moment before its anchor. The clock was set back since the rate began, so the intervals
    /// also count backwards from the anchor, which is no time itself.
    private static func next(after moment: Timestamp, before anchor: Timestamp, _ rate: RateExpression) -> Timestamp? {
        let intervals = (anchor - moment).milliseconds / rate.milliseconds + 1
        let earlier = anchor + .milliseconds(-intervals * rate.milliseconds)
        let next = rate.next(after: moment, anchor: earlier)
        return next == anchor ? rate.next(after: anchor, anchor: anchor) : next
    }

    /// The first time after a moment that has not happened.
    func next(after moment: Timestamp, except happened: HappenedTimes) -> Timestamp? {
        var next = next(after: moment)
        while let time = next, let stretch = happened.stretch(at: position(of: time)) {
            // Present rules may skip the last time of the stretch, but no more than a day.
            let last = self.moment(at: stretch.last) ?? self.moment(at: stretch.last - 86_400_000) ?? time
            next = self.next(after: max(last, time))
        }
        return next
    }

    /// The last time up to `end` that has not happened.
    ///
    /// - Parameters:
    ///   - end: the last moment that counts.
    ///   - time: a time up to `end` that has not happened; what is before it does not count.
    ///   - happened: the times that have happened.
    /// - Returns: that time.
    func latest(until end: Timestamp, from time: Timestamp, except happened: HappenedTimes) -> Timestamp {
        var end = end
        while true {
            let latest = latest(until: end, from: time)
            guard latest > time, let stretch = happened.stretch(at: position(of: latest)) else { return latest }
            let first = min(latest, moment(at: stretch.first) ?? latest)
            guard first > time else { return time }
            end = first + .milliseconds(-1)
        }
    }

    /// The last time up to `end`, which is `time` or later. It asks for few times, however many there are.
    private func latest(until end: Timestamp, from time: Timestamp) -> Timestamp {
        let minute: Int64 = 60_000
        var latest = time
        // Nothing happens after this moment and up to `end`.
        var high = end
        var distance = minute
        while end.milliseconds - distance > time.milliseconds {
            let moment = Timestamp(milliseconds: end.milliseconds - distance)
            if let found = next(after: moment), found <= end {
                latest = found
                break
            }
            high = moment
            distance *= 2
        }
        // Two times are at least a minute apart.
        while high.milliseconds - latest.milliseconds >= minute {
            let middle = Timestamp(milliseconds: (latest.milliseconds + high.milliseconds) / 2)
            if let found = next(after: middle), found <= end { latest = found } else { high = middle }
        }
        return latest
    }

    /// The times from one time on and before a later moment that have not happened.
    func gap(from first: Timestamp, before end: Timestamp, except happened: HappenedTimes) -> ScheduleGap {
        let last: Timestamp = latest(until: end + .milliseconds(-1), from: first, except: happened)
        var gap: ScheduleGap = ScheduleGap(first: first, last: last, count: 0)
        // After the clock was set back, times of the gap may have happened.
        let isUnbroken: Bool = happened.stretches.last.map { $0.last < position(of: first) } ?? true
        var time: Timestamp? = first
        for _ in 0..<ScheduleGap.mostSteps {
            guard let present = time, present <= last else { return gap }
            let run: (count: Int, end: Timestamp) = isUnbroken ? run(from: present, through: last) : (1, present)
            gap.count += run.count
            time = next(after: run.end, except: happened)
        }
        gap.isCut = time.map { $0 <= last } ?? false
        return gap
    }

    /// Counts the times from `time` through a moment `end` that it chooses, in one step.
    private func run(from time: Timestamp, through last: Timestamp) -> (count: Int, end: Timestamp) {
        switch expression {
        case .rate(let rate) where time >= anchor:
            return (Int((last - time).milliseconds / rate.milliseconds) + 1, last)
        case .cron(let cron):
            let minute: Int = CivilTime(Timestamp(milliseconds: position(of: time))).minute
            let end: Timestamp = min(last, time + .seconds(60 * (59 - minute)))
            guard offset(at: end) == offset(at: time) else { return (1, time) }
            return (cron.count(ofMinutes: minute..<minute + Int((end - time).milliseconds / 60_000) + 1), end)
        case .rate, .at: return (1, time)
        }
    }
}
