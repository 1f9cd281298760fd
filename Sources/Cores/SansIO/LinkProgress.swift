/// Tells a slow link from a stalled one, and from a peer that does not respond.
///
/// Buffers of kernels and proxies hide from a sender how far its bytes have come. A probe, which is a ping, travels behind them,
/// and its pong behind everything that the peer has sent. So one pong proves that a request has arrived, and a later one that no
/// response is on its way. Times are readings of a monotonic clock.
package struct LinkProgress: Sendable {
    /// A request whose timeout has passed.
    package struct Wait: Sendable {
        fileprivate let timeout: Duration
        fileprivate let began: Duration
        fileprivate var position: Int?
        /// Only probes from this time on prove something.
        fileprivate var probesFrom: Duration = .zero
        fileprivate var hasArrived: Bool = false

        package init(timeout: Duration, began: Duration) { (self.timeout, self.began) = (timeout, began) }
    }

    /// What to do about such a request.
    package enum Verdict: Sendable {
        /// Ask again later.
        case wait
        /// Send a probe, and ask again later.
        case probe
        /// Nothing arrives over the link.
        case stalled
        /// The link works, but the peer does not respond to the request.
        case unanswered
    }

    private var heardAt: Duration = .zero
    /// When the probes without a pong were sent, oldest first.
    private var probes: [Duration] = []
    private var endedProbes: UInt64 = 0
    private var latestPong: (sentAt: Duration, at: Duration)?
    private var samples: (latest: Duration, former: Duration)?

    private static let maximumProbes: Int = 256
    /// Bounds a request to a peer that keeps sending, but ignores probes.
    private static let longestWait: Duration = .seconds(3_600)

    package init() {}

    /// The number of probes without a pong.
    package var openProbes: Int { probes.count }

    /// How much longer than a fast link this one may be silent. TCP repeats a lost packet after more than a round trip, and
    /// doubles that time with each further loss. One slow round trip, as after an outage, does not count.
    package var allowance: Duration {
        guard let samples else { return .zero }
        return min(.seconds(60), max(.zero, min(samples.latest, samples.former) - .milliseconds(250)) * 8)
    }

    /// How long nothing has arrived.
    package func silence(at now: Duration) -> Duration { now - heardAt }

    package mutating func heard(at now: Duration) { heardAt = max(heardAt, now) }

    package mutating func measured(roundTrip: Duration) { samples = (roundTrip, samples?.latest ?? roundTrip) }

    /// Records a probe. Probes are numbered from 1.
    package mutating func probed(at now: Duration) {
        probes.append(now)
        guard probes.count > Self.maximumProbes else { return }
        probes.removeFirst()
        endedProbes += 1
    }

    /// Records the pong of a probe, which also stands for all earlier ones.
    package mutating func answered(probe number: UInt64, at now: Duration) {
        guard number > endedProbes, number - endedProbes <= UInt64(probes.count) else { return }
        let count = Int(number - endedProbes)
        latestPong = (probes[count - 1], now)
        measured(roundTrip: now - probes[count - 1])
        probes.removeFirst(count)
        endedProbes = number
    }

    /// Judges a request whose timeout has passed. Call it regularly until the request ends.
    ///
    /// - Parameters:
    ///   - wait: the state of the request.
    ///   - position: changes while the request is being written or its response is being read.
    ///   - grace: how much longer than the timeout the link may be silent.
    ///   - now: the current time.
    /// - Returns: what to do.
    package func judge(_ wait: inout Wait, position: Int = 0, grace: Duration, now: Duration) -> Verdict {
        if now - max(heardAt, wait.began) >= wait.timeout + grace { return .stalled }
        if now - wait.began >= wait.timeout + Self.longestWait { return .unanswered }
        if wait.position != position {
            (wait.position, wait.probesFrom, wait.hasArrived) = (position, now, false)
        } else if let pong = latestPong, pong.sentAt >= wait.probesFrom {
            if wait.hasArrived { return .unanswered }
            // The request may have spent as long on the way as the probe, and the peer gets that time back.
            wait.hasArrived = true
            wait.probesFrom = pong.at + max(.milliseconds(1), min(wait.timeout, pong.at - pong.sentAt))
        }
        return now >= wait.probesFrom && probes.isEmpty ? .probe : .wait
    }
}
