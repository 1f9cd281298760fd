/// How much of a node replays use beside live events.
public struct ReplaySettings: Sendable {
    /// Bytes of events that a replay puts at a time while there are no live events. Default 128 KB.
    public var partBytes = 128 << 10
    /// The same beside live events, which may have to wait for such a part. An event counts as 1 KB at least. Default 8 KB.
    public var smallPartBytes = 8 << 10
    /// How long live events have the node for themselves after each write of a replay, and how long the deliveries of that write
    /// wait. Default 5 ms.
    public var pause = Duration.milliseconds(5)
    /// The same while live events have to wait. Default 64 ms.
    public var longestPause = Duration.milliseconds(64)
    /// How long a write of a replay waits for one of live events, to share its synchronisation of the disk. Default 20 ms.
    public var longestWriteDelay = Duration.milliseconds(20)
    /// How long after a live event a replay expects further ones. Default 500 ms.
    public var liveInterval = Duration.milliseconds(500)
    /// Bytes of live events on their way to the disk from which on live events count as waiting. Default 256 KB.
    public var busyBytes = 256 << 10

    /// Creates the default settings.
    public init() {}
}
