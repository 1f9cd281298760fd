import SansIO

/// The options of an edge's time without a link.
public struct EdgeWeekOptions: Equatable, Sendable {
    /// The seed that determines the whole run.
    public var seed: UInt64 = 1
    /// The number of events that are acknowledged while the link is down.
    public var events = 5_000_000
    /// How long the link is down.
    public var offline = Duration.seconds(7 * 86_400)
    /// Deliveries of the backlog a second, as configured for the edge's queue.
    public var drainRate = 2000.0
    /// Whether the edge crashes once in each seventh of the time, and links and nodes fail again in the last fifth of
    /// the drain.
    public var hasFaults = true

    /// The defaults: a week, 5,000,000 events, 2,000 a second.
    public init() {}

    /// The limit of the edge's queue: a fifth more than the expected backlog.
    var queueLimit: UInt64 { UInt64(events + events / 5 + 1000) }
}

/// The result.
public struct EdgeWeekReport: Equatable, Sendable {
    /// The options.
    public var options: EdgeWeekOptions
    /// Acknowledged events, including those after the week.
    public var acknowledged = 0
    /// Deliveries that were waiting when the link came back.
    public var backlog: UInt64 = 0
    /// Different events that arrived.
    public var arrived = 0
    /// Acknowledged events that did not arrive.
    public var missing = 0
    /// Messages beyond the first one of an event.
    public var repeated = 0
    /// Crashes and cuts of the link, without the week itself.
    public var faults = 0
    /// Arrivals of the backlog a second, between a tenth and three quarters of it, while there were no other faults.
    public var rate = 0.0
    /// The slowest and the fastest complete minute of that time, in arrivals a second.
    public var minuteRates = (least: 0.0, most: 0.0)
    /// Events that were put in that time.
    public var fresh = 0
    /// Milliseconds from the put of such an event to its arrival: the median, the 99th percentile, the maximum.
    public var freshLatency = (median: Int64(0), high: Int64(0), longest: Int64(0))
    /// The simulated time.
    public var elapsed = Duration.zero
    /// The number of simulated events.
    public var worldEvents: UInt64 = 0
    /// A number that is the same for every run with these options.
    public var unseed: UInt64 = 0
    /// The violations.
    public var violations: [String] = []

    init(_ options: EdgeWeekOptions) {
        self.options = options
    }

    /// Two reports are equal when all their figures are.
    public static func == (left: EdgeWeekReport, right: EdgeWeekReport) -> Bool {
        left.options == right.options && left.unseed == right.unseed && left.lines == right.lines
    }

    /// The relative difference between the measured and the configured rate; 0.01 for one percent.
    public var rateError: Double { abs(rate / options.drainRate - 1) }

    /// Repeated messages as a share of the events.
    public var repeatedShare: Double { Double(repeated) / Double(max(1, arrived)) }

    /// The figures, one for each line.
    public var lines: [String] {
        [
            "offline      \(options.offline.milliseconds / 3_600_000) h, link back with \(backlog) deliveries waiting",
            "acknowledged \(acknowledged)",
            "arrived      \(arrived), missing \(missing)",
            "repeated     \(repeated) (\(Self.percent(repeatedShare)) %)",
            "drain        \(Self.tenths(rate))/s of \(Self.tenths(options.drainRate))/s configured, minutes from "
                + "\(Self.tenths(minuteRates.least)) to \(Self.tenths(minuteRates.most))",
            "fresh        \(fresh) while it drained, \(freshLatency.median) ms median, \(freshLatency.high) ms p99, "
                + "\(freshLatency.longest) ms longest",
            "faults       \(faults) in addition to the week",
            "world        \(worldEvents) events, \(elapsed.milliseconds / 1000) s, unseed \(unseed)",
        ] + violations.map { "violation    \($0)" }
    }

    private static func tenths(_ value: Double) -> String {
        "\((value * 10).rounded() / 10)"
    }

    private static func percent(_ share: Double) -> String {
        "\((share * 1_000_000).rounded() / 10_000)"
    }
}
