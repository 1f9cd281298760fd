import SansIO

/// A member's copy of the monotonic clock of its cell. Belongs to the event loop of the cell.
///
/// The clock runs with the leader's uptime. Standbys copy it from the leader's reports and advance it with their own uptime, so a
/// failover involves no wall clock. Wall clocks only measure the time in which all machines were down.
final class CellClock {
    /// Whether this member sets the clock.
    private(set) var isLeading: Bool = false

    private let clock: any ClockPort
    private let file: (any CommitRecordPort)?
    private var own: ClockAnchor?
    private var others: [UInt64: ClockAnchor] = [:]

    init(clock: any ClockPort, file: (any CommitRecordPort)?) {
        (self.clock, self.file) = (clock, file)
        own = file?.read(count: ClockAnchor.byteCount).flatMap { ClockAnchor($0) }
    }

    /// Nil until this member has led, or has heard from a leader.
    var reading: ClockReading? { own?.reading(by: clock) }

    /// The best of the readings of this member and of the other voters.
    func best(with voters: [UInt64]) -> ClockReading? {
        let anchors = [own] + voters.map { others[$0] }
        return .best(of: anchors.compactMap { $0?.reading(by: clock) }, voters: anchors.count)
    }

    func note(_ reading: ClockReading?, of member: UInt64) {
        others[member] = reading.map { ClockAnchor($0, by: clock) }
    }

    func keep(_ members: [UInt64]) { others = others.filter { members.contains($0.key) } }

    /// Copies the leader's reading, which is at most `delay` old; nil if that is unknown. A late message does not set the clock back.
    func follow(_ leader: ClockReading, delay: Int64?) {
        guard !isLeading else { return }
        let ahead = reading.flatMap { $0.continues(leader) ? $0.time - leader.time : nil }
        own = ClockAnchor(leader.advanced(by: min(max(0, ahead ?? 0), delay ?? .max)), by: clock)
        if ahead == nil { save() }
    }

    /// Continues the clock as the leader, or starts one with `epoch` if no member has a reading.
    func lead(term: UInt64, with voters: [UInt64], wall: Int64, epoch: UInt64) -> ClockAnchor {
        var reading =
            best(with: voters)
            ?? ClockReading(epoch: epoch, generation: term, term: term, time: 0, confirmedAt: 0, wall: wall)
        if !reading.isExact { (reading.generation, reading.isExact) = (term, true) }
        (reading.term, reading.confirmedAt, reading.wall) = (term, reading.time, wall)
        let anchor = ClockAnchor(reading, by: clock)
        (own, isLeading) = (anchor, true)
        save()
        return anchor
    }

    func resign() { isLeading = false }

    /// Renews the anchor, in case the wall clock was set. The leader also confirms the reading.
    func refresh(agreedWall: Int64) {
        let now = clock.uptime
        guard let former = own, former.reading(by: clock).isExact else { return }
        // One reading of the uptime serves both ends, so that rounding does not add up.
        var reading = former.reading.advanced(by: now.milliseconds - former.uptime.milliseconds)
        if isLeading { (reading.confirmedAt, reading.wall) = (reading.time, agreedWall) }
        own = ClockAnchor(reading: reading, uptime: now, wall: clock.wall)
    }

    /// If the write fails, the former anchor and those of the other members remain.
    func save() {
        if let own { _ = file?.write(own.bytes) }
    }
}
