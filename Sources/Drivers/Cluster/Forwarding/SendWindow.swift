/// The bytes of large events that may be in flight to a cell: enough to fill the link, and few enough that other requests wait
/// only a second or two behind them.
///
/// It follows the response time, not losses, because the buffers of a slow link hold minutes of data before they drop any.
struct SendWindow {
    private(set) var bytes: Int = Self.least
    /// The response time without waiting.
    private var quickest: Duration?
    /// Requests that were sent before this time do not shrink the window again, or raise ``quickest``.
    private var shrankAt: Duration?

    private static let least: Int = 8 << 10
    private static let most: Int = 4 << 20

    /// The size of the next part.
    var partBytes: Int { max(Self.least / 2, bytes / 4) }

    /// Records the response to a request of `count` bytes. `isLimiting` tells whether a larger window would have been used.
    mutating func answered(_ count: Int, sentAt: Duration, now: Duration, isLimiting: Bool) {
        let time = now - sentAt
        let base = min(time, quickest ?? time)
        quickest = base
        if time < base + .seconds(1) {
            if isLimiting { bytes = min(Self.most, bytes + count * (time < .milliseconds(250) ? 3 : 1)) }
            return
        }
        guard shrankAt.map({ sentAt >= $0 }) ?? true else { return }
        if bytes == Self.least {
            // The smallest window causes no such delay: the link has become slower, or another window fills it. Two windows that
            // took each other's queue for the link's own delay at once would grow in turns, so the estimate follows slowly.
            quickest = base + (time - base) / 4
            shrankAt = now
        } else if time > base + .seconds(2) {
            bytes = max(Self.least, Int(Double(bytes) * ((base + .seconds(1)) / time)))
            shrankAt = now
        }
    }
}
