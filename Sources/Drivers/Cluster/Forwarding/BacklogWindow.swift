import SansIO

/// The bytes of backlogs that may be in flight to a cell: the measured bandwidth times two round trips. That fills the link despite
/// jitter, and a new event waits only for the half that is queued. All sizes are those on the wire, after compression.
///
/// Everything that is in flight when a request leaves is answered by the time that it is, so each response measures the bandwidth.
struct BacklogWindow {
    /// A request in flight.
    struct Flight {
        fileprivate let bytes: Int
        /// The bytes of the requests that were in flight when it left.
        fileprivate let ahead: Int
        fileprivate let sentAt: Duration
    }

    private(set) var bytes: Int = Self.initialBytes
    private(set) var bytesInFlight: Int = 0
    /// The response time without queueing.
    private(set) var roundTrip: Duration?
    /// Since when all responses have taken longer than is aimed at.
    private var lateSince: Duration?
    private var lastResponseAt: Duration = .zero
    /// By how much the latest request was compressed.
    private var ratio: Double = 1

    /// About what TCP sends in its first round trip.
    private static let initialBytes: Int = 16 << 10
    /// Smaller requests would compress worse, and pay more for their framing.
    private static let leastRequestBytes: Int = 8 << 10
    /// The queueing that is aimed at. Less would mistake a busy disk or jitter for a full link.
    private static let queueing: ClosedRange<Duration> = Duration.milliseconds(250)...Duration.seconds(1)
    private static let shortRoundTrip: Duration = .milliseconds(20)
    private static let fastestGrowth: Double = 4
    /// After a pause of this length, the link may be another one.
    private static let measurementLife: Duration = .seconds(10)

    /// Whether another request may leave. One always may.
    var hasRoom: Bool { bytesInFlight < bytes }

    /// Whether requests must not leave together. They would share a TLS record, of which the receiver reads nothing before its end.
    var needsGaps: Bool { roundTrip.map { $0 >= Self.shortRoundTrip } ?? true }

    /// The size of the next request before compression. A new event cannot pass a request that has left.
    ///
    /// Sending it takes at most half of the queueing that is aimed at. Otherwise that time would pass for a queue on a long path.
    var requestBytes: Int {
        let queuedShare: Double = roundTrip.map { min(0.5, Self.slack(over: $0) / ($0 + Self.slack(over: $0))) } ?? 0.5
        return Int(Double(max(Self.leastRequestBytes, Int(Double(bytes) * queuedShare / 2))) * ratio)
    }

    /// Records a request of `count` bytes, which had `plainBytes` before compression.
    mutating func send(_ count: Int, plainBytes: Int, now: Duration) -> Flight {
        precondition(count > 0, "a request has bytes")
        if bytesInFlight == 0, now - lastResponseAt > Self.measurementLife { forget() }
        ratio = max(1, Double(plainBytes) / Double(count))
        let flight: Flight = Flight(bytes: count, ahead: bytesInFlight, sentAt: now)
        bytesInFlight += count
        return flight
    }

    /// Records the response to a request.
    mutating func answered(_ flight: Flight, now: Duration) {
        end(flight)
        lastResponseAt = now
        let time: Duration = max(.milliseconds(1), now - flight.sentAt)
        let base: Duration = flight.ahead == 0 ? time : min(time, roundTrip ?? time)
        roundTrip = base
        let slack: Duration = Self.slack(over: base)
        let aim: Duration = base + slack
        let carried: Double = Double(flight.ahead + flight.bytes)
        guard time <= aim else { return shrink(to: Int(carried * (aim / time)), after: flight, now: now) }
        lateSince = nil
        // A link without a queue may have any bandwidth, so the window at least doubles.
        let growth: Double = min(Self.fastestGrowth, max(aim / time, 1 + (aim - time) / slack))
        bytes = max(bytes, Int(carried * growth))
    }

    private static func slack(over roundTrip: Duration) -> Duration {
        min(max(roundTrip, queueing.lowerBound), queueing.upperBound)
    }

    /// If responses stay late, the cause may be a longer path instead of a queue. After two round trips, the window therefore loses at
    /// least one request, and after four a request leaves alone, which measures the round trip anew.
    private mutating func shrink(to fitting: Int, after flight: Flight, now: Duration) {
        let since: Duration = lateSince ?? now
        lateSince = since
        let rounds: Double = (flight.sentAt - since) / (now - flight.sentAt)
        let most: Int = rounds >= 4 ? 0 : rounds >= 2 ? flight.ahead : bytes
        bytes = max(1, min(bytes, fitting, most))
    }

    /// Records that a request has ended without a response.
    mutating func failed(_ flight: Flight) {
        end(flight)
        let former: Int = bytes
        forget()
        bytes = min(bytes, former)
    }

    private mutating func end(_ flight: Flight) {
        bytesInFlight -= flight.bytes
        precondition(bytesInFlight >= 0, "a request ends once")
    }

    private mutating func forget() {
        bytes = Self.initialBytes
        roundTrip = nil
        lateSince = nil
    }
}
