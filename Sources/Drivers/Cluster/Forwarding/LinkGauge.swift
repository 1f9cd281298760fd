import SansIO

/// Measures whether the link to a cell is too slow for its events.
///
/// A link is slow if, for two seconds, events were waiting at every answer and fewer bytes than a limit were answered,
/// or if a request was not answered in time. The result is valid for one minute.
struct LinkGauge {
    private let slowBytesPerSecond: Int
    /// Since when events were waiting at every answer; nil if none were at the last one.
    private var since: Timestamp?
    private var bytes = 0
    private var slowUntil: Timestamp?
    private static let span = Duration.seconds(2)
    private static let holdTime = Duration.seconds(60)

    init(slowBytesPerSecond: Int) {
        self.slowBytesPerSecond = slowBytesPerSecond
    }

    func isSlow(at now: Timestamp) -> Bool {
        slowUntil.map { now < $0 } ?? false
    }

    /// Records the answer to a request of `count` bytes before compression: the bytes that compression saves must not
    /// make a link look slow.
    mutating func answered(_ count: Int, moreWaits: Bool, at now: Timestamp) {
        guard moreWaits, let since else {
            self.since = moreWaits ? now : nil
            bytes = 0
            return
        }
        bytes += count
        let elapsed = now - since
        guard elapsed >= Self.span else { return }
        if Int64(bytes) * 1_000 / elapsed.milliseconds < Int64(slowBytesPerSecond) { slowUntil = now + Self.holdTime }
        self.since = now
        bytes = 0
    }

    /// Records a request that was not answered in time.
    mutating func timedOut(at now: Timestamp) {
        slowUntil = now + Self.holdTime
        since = nil
        bytes = 0
    }
}
