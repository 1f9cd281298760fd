import SansIO

/// A time zone: the offsets of its clocks from UTC, and the times when they change.
///
/// A reader of a time-zone database must expand recurring rules into transitions for as long as schedules can last.
public struct ZoneTransitions: Sendable, Hashable {
    /// A change of the offset.
    public struct Transition: Sendable, Hashable {
        /// The first second of the new offset, in seconds since the Unix epoch.
        public var seconds: Int
        /// The offset from this second on: the seconds that local clocks are ahead of UTC.
        public var offset: Int

        /// Creates a transition.
        public init(seconds: Int, offset: Int) {
            self.seconds = seconds
            self.offset = offset
        }
    }

    /// The largest offset in either direction, in seconds.
    public static let maximumOffset = 26 * 3_600

    /// The earliest and the latest second that a transition can have; about 280,000 years from the Unix epoch.
    public static let possibleSeconds = -(1 << 43)...(1 << 43)

    /// UTC.
    public static let utc = ZoneTransitions(initialOffset: 0, transitions: [])

    private let initialOffset: Int
    /// Each transition in 8 bytes, because a zone has hundreds: the second, and in the lowest bits the offset.
    private let transitions: [Int]
    private static let offsetBits = 18

    /// Creates a zone.
    ///
    /// - Parameters:
    ///   - initialOffset: the offset before the first transition, in seconds.
    ///   - transitions: in ascending order of time.
    /// - Precondition: the transitions are in order and within ``possibleSeconds``, and no offset exceeds
    ///   ``maximumOffset``.
    public init(initialOffset: Int, transitions: [Transition]) {
        precondition(
            zip(transitions, transitions.dropFirst()).allSatisfy { $0.seconds < $1.seconds },
            "transitions must ascend"
        )
        precondition(
            transitions.allSatisfy { Self.possibleSeconds.contains($0.seconds) },
            "transition beyond \(Self.possibleSeconds)"
        )
        precondition(
            abs(initialOffset) <= Self.maximumOffset && transitions.allSatisfy { abs($0.offset) <= Self.maximumOffset },
            "offset beyond \(Self.maximumOffset) seconds"
        )
        self.initialOffset = initialOffset
        self.transitions = transitions.map { $0.seconds << Self.offsetBits | ($0.offset + Self.maximumOffset) }
    }

    /// The offset at an instant, which is given in seconds since the Unix epoch.
    public func offset(atSeconds seconds: Int) -> Int {
        offset(ofPeriod: period(at: seconds))
    }

    /// The instant at which local clocks show a time, which is given in seconds from 1970-01-01T00:00:00 on these
    /// clocks.
    ///
    /// - Returns: the first such instant if clocks show the time twice, and nil if they skip it (spec: patterns §8.6).
    public func instant(ofLocalSeconds local: Int) -> Timestamp? {
        var period = period(at: local - Self.maximumOffset)
        while true {
            let seconds = local - offset(ofPeriod: period)
            let begins = period == 0 || start(ofPeriod: period) <= seconds
            let ends = period < transitions.count && start(ofPeriod: period + 1) <= seconds
            if begins, !ends { return Timestamp(milliseconds: Int64(seconds) * 1000) }
            guard period < transitions.count, start(ofPeriod: period + 1) <= local + Self.maximumOffset else {
                return nil
            }
            period += 1
        }
    }

    /// The transitions later than one second and up to another one.
    public func transitions(after first: Int, through last: Int) -> [Transition] {
        guard first < last else { return [] }
        return (period(at: first)..<period(at: last)).map { period in
            Transition(seconds: start(ofPeriod: period + 1), offset: offset(ofPeriod: period + 1))
        }
    }

    /// The number of transitions up to a time.
    private func period(at seconds: Int) -> Int {
        transitions.orderedIndex(notBefore: { $0 >> Self.offsetBits <= seconds })
    }

    private func start(ofPeriod period: Int) -> Int { transitions[period - 1] >> Self.offsetBits }

    private func offset(ofPeriod period: Int) -> Int {
        guard period > 0 else { return initialOffset }
        return transitions[period - 1] & (1 << Self.offsetBits - 1) - Self.maximumOffset
    }
}
