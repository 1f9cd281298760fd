import SansIO

/// Compares the wall clocks of the members. Belongs to the event loop of the cell.
///
/// The others' clocks are kept relative to this machine's uptime. So a step of the own clock shows at once, and the clock of a member
/// that has failed still decides between the two that remain.
struct WallClocks {
    /// A clock that differs by this many milliseconds is wrong. It is right again below half of that.
    static let tolerance: Int64 = 10_000

    /// The agreed time, less the uptime.
    private(set) var agreedOffset: Int64
    /// What is wrong with the own clock.
    private(set) var problem: String?
    private let clock: any ClockPort
    private var offsets: [UInt64: Int64] = [:]

    init(clock: any ClockPort) {
        self.clock = clock
        agreedOffset = clock.wall.milliseconds - clock.uptime.milliseconds
    }

    private var ownOffset: Int64 { clock.wall.milliseconds - clock.uptime.milliseconds }

    var agreed: Int64 { agreedOffset + clock.uptime.milliseconds }

    /// How far the own clock is ahead of the agreed time.
    var ownLead: Int64 { ownOffset - agreedOffset }

    func lead(of member: UInt64) -> Int64? { offsets[member].map { $0 - agreedOffset } }

    /// Notes what a member's clock showed at most `delay` ago. A slow response is no evidence of a wrong clock.
    mutating func note(_ wall: Int64, delay: Int64, of member: UInt64) {
        let least = wall - clock.uptime.milliseconds
        offsets[member] = min(max(offsets[member] ?? ownOffset, least), least + delay)
    }

    mutating func keep(_ members: [UInt64]) { offsets = offsets.filter { members.contains($0.key) } }

    /// Takes the median of the own clock and those of the other voters. `expected`, the time by the cell clock, breaks a tie.
    mutating func compare(with voters: [UInt64], expected: @autoclosure () -> Int64?) {
        let own = ownOffset
        let sorted = ([own] + voters.compactMap { offsets[$0] }).sorted()
        let (low, high) = (sorted[(sorted.count - 1) / 2], sorted[sorted.count / 2])
        let limit = problem == nil ? Self.tolerance : Self.tolerance / 2
        guard let guide = high - low < limit ? own : expected().map({ $0 - clock.uptime.milliseconds }) else {
            agreedOffset = own
            problem = "the members' clocks differ by \(Self.text(high - low)), and no majority shows which is right"
            return
        }
        agreedOffset = abs(low - guide) <= abs(high - guide) ? low : high
        let lead = own - agreedOffset
        problem = abs(lead) < limit ? nil : "its clock is \(Self.text(lead)) \(lead > 0 ? "ahead" : "behind")"
    }

    private static func text(_ milliseconds: Int64) -> String { "\((abs(milliseconds) + 500) / 1000) s" }
}
