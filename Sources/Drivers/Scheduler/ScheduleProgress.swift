import SansIO

/// How far a schedule has come.
struct ScheduleProgress: Sendable, Equatable {
    /// When the driver has to look at the schedule; nil if never.
    var due: Timestamp?
    /// It is decided what becomes of the times up to this moment.
    private(set) var after: Timestamp
    /// The offset of the schedule's clocks at that moment when it was decided, in seconds.
    private(set) var offset: Int
    /// Where the intervals of a rate begin.
    var anchor: Timestamp
    /// The times that have happened.
    var happened = HappenedTimes()

    init(after: Timestamp, offset: Int, anchor: Timestamp) {
        self.after = after
        self.offset = offset
        self.anchor = anchor
    }

    /// The next time that is not decided.
    func next(_ times: ScheduleTimes) -> Timestamp? { times.next(after: after, except: happened) }

    /// Decides about all times up to a moment.
    mutating func move(to moment: Timestamp, _ times: ScheduleTimes) {
        after = moment
        offset = times.offset(at: moment)
    }

    /// Begins at the right moment again after the clock was set back, or after the zone got new rules. By new rules, the clocks
    /// show what they showed at ``after`` at another moment. No local time is lost or repeated if the search begins there.
    mutating func follow(_ times: ScheduleTimes, now: Timestamp) {
        if after > now { return move(to: now, times) }
        guard times.offset(at: after) != offset else { return }
        let position = after.milliseconds + Int64(offset) * 1_000
        move(to: times.moment(at: position) ?? after, times)
    }

    /// Decides that the times of a gap do not happen.
    mutating func pass(_ gap: ScheduleGap, _ times: ScheduleTimes) {
        if after < gap.last { move(to: gap.last, times) }
    }

    /// Notes that a time has happened.
    mutating func finish(_ time: Timestamp, _ times: ScheduleTimes) {
        happened.insert(time, of: times)
        move(to: time, times)
    }

    /// Finds out when the schedule is due.
    ///
    /// If its last time has passed, and times were passed over lately, the clock may have been wrong. So the driver looks again
    /// a day later before it takes the schedule for completed.
    ///
    /// - Parameters:
    ///   - times: the schedule's times.
    ///   - now: the time of the wall clock.
    ///   - hasSkipped: whether times were passed over just now.
    mutating func settle(_ times: ScheduleTimes, now: Timestamp, hasSkipped: Bool) {
        if let next = next(times) {
            // Keys in the index begin with 1970.
            due = max(.zero, times.due(next))
            return
        }
        let day = Duration.seconds(86_400)
        let (yesterday, today) = (times.position(of: now + (.zero - day)), times.position(of: now))
        if hasSkipped || times.isRecurring && happened.hasGap(after: yesterday, until: today) {
            due = now + day
        } else {
            due = due.flatMap { $0 > now ? $0 : nil }
        }
    }
}
