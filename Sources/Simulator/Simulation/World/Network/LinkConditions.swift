import SansIO

/// The delay of a datagram: at least `minimum`, and a random part with a long tail.
public struct DelayDistribution: Sendable, Equatable {
    /// The delay of every datagram.
    public var minimum: Duration
    /// The mean of the random part, which has an exponential distribution: one in a hundred takes 4.6 times as long.
    public var jitter: Duration

    /// Within one data centre: 0.2 ms, and a mean of 0.2 ms in addition.
    public static let lan = DelayDistribution(minimum: .microseconds(200), jitter: .microseconds(200))
    /// Between continents: 40 ms, and a mean of 10 ms in addition.
    public static let wan = DelayDistribution(minimum: .milliseconds(40), jitter: .milliseconds(10))
}

/// What happens to datagrams in one direction. Probabilities are from 0 to 1.
public struct LinkConditions: Sendable, Equatable {
    /// The probability that a datagram is lost.
    public var loss: Double = 0
    /// The probability that it arrives twice.
    public var duplication: Double = 0
    /// The probability that it is delayed by 2 to 50 ms, so that later ones overtake it.
    public var reordering: Double = 0
    /// The delay.
    public var delay: DelayDistribution = .lan

    /// A data centre without faults.
    public static let lan = LinkConditions()
    /// No effect at all: the starting point for conditions that are added to those of the network.
    public static let neutral = LinkConditions(delay: DelayDistribution(minimum: .zero, jitter: .zero))

    /// The conditions for a datagram that passes through both networks; the delays are added.
    func and(_ other: LinkConditions) -> LinkConditions {
        LinkConditions(
            loss: 1 - (1 - loss) * (1 - other.loss),
            duplication: 1 - (1 - duplication) * (1 - other.duplication),
            reordering: 1 - (1 - reordering) * (1 - other.reordering),
            delay: DelayDistribution(
                minimum: delay.minimum + other.delay.minimum,
                jitter: delay.jitter + other.delay.jitter
            )
        )
    }
}

/// Counts of the datagrams of a world.
public struct NetworkStatistics: Sendable, Equatable {
    /// Datagrams sent.
    public var sent: UInt64 = 0
    /// Their bytes, without the 28 of the IP and UDP headers.
    public var sentBytes: UInt64 = 0
    /// Lost at random.
    public var lost: UInt64 = 0
    /// Delivered twice at random.
    public var duplicated: UInt64 = 0
    /// Delayed at random.
    public var reordered: UInt64 = 0
    /// Stopped by a partition.
    public var blocked: UInt64 = 0
    /// Sent to an address without a machine.
    public var unaddressed: UInt64 = 0
    /// Dropped by a receiver with a full inbox.
    public var overflowed: UInt64 = 0
    /// Requests, answers and messages over peer links.
    public var linkMessages: UInt64 = 0

    /// Creates counts that are all zero.
    public init() {}
}
