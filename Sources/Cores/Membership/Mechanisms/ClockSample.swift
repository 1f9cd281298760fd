import SansIO

/// How far the clock of another node is ahead of this node's, according to one question and its answer.
public struct ClockSample: Equatable, Sendable {
    /// The distance; negative if the other clock is behind.
    public var lead: Duration
    /// How much the true distance may differ: half of the round trip.
    public var error: Duration
    /// An answer that took longer tells too little.
    private static let longestTrip = Duration.seconds(5)
    /// The times that a clock can show: up to the year 9999.
    private static let times = Timestamp.zero..<Timestamp(milliseconds: 253_402_300_800_000)

    /// Creates a sample.
    public init(lead: Duration, error: Duration = .zero) {
        self.lead = lead
        self.error = error
    }

    /// Compares the time in an answer with the middle of the round trip; nil if the answer contains no time, if the round
    /// trip was too long, or if a clock was set during it.
    ///
    /// - Parameters:
    ///   - asked: when this node asked, by its own clock.
    ///   - told: the time in the answer.
    ///   - heard: when the answer arrived, by this node's own clock.
    public init?(asked: Timestamp, told: Timestamp, heard: Timestamp) {
        let trip = heard - asked
        guard Self.times.contains(told), trip >= .zero, trip <= Self.longestTrip else { return nil }
        error = trip / 2
        lead = told - (asked + error)
    }
}
