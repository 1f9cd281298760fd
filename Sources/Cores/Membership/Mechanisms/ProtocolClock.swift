import SansIO

/// Protocol time in milliseconds: the wall clock's time without its jumps.
///
/// Protocol time never goes back when the wall clock is set back. It does not count time in which this node did not
/// run. If a wake-up comes much later than planned (a suspended process, an overloaded machine, a clock that was set
/// forward), the excess is left out. Otherwise this node would declare other nodes dead although their answers are
/// waiting in its own queue.
struct ProtocolClock: Equatable, Sendable {
    private(set) var now: Int64
    private(set) var wall: Timestamp
    private var offset: Int64 = 0

    init(_ wall: Timestamp) {
        self.wall = wall
        now = wall.milliseconds
    }

    /// Advances to a wall-clock time.
    ///
    /// - Parameters:
    ///   - wall: the wall clock's time.
    ///   - expected: when this call was due, in protocol time; nil if no time may be left out.
    ///   - slack: how late a call may be and still count as punctual.
    /// - Returns: how many milliseconds were left out.
    mutating func advance(to wall: Timestamp, expected: Int64?, slack: Int64) -> Int64 {
        self.wall = wall
        var next = wall.milliseconds &+ offset
        if next < now {
            offset &+= now - next
            next = now
        }
        var excess: Int64 = 0
        if let expected, next > max(expected, now) + slack {
            excess = next - (max(expected, now) + slack)
            offset &-= excess
            next -= excess
        }
        now = next
        return excess
    }

    /// The wall-clock time of a protocol time, if neither clock is changed until then.
    func wallTime(of time: Int64) -> Timestamp { Timestamp(milliseconds: time &- offset) }
}
