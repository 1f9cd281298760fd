import SansIO

/// What a receive has found that left no visible message in a standard queue. A long poll that follows it need not ask the store.
struct DrainedQueue {
    /// It only serves consumers that keep up. Others lose nothing by asking.
    private static let lifetime: Duration = .seconds(1)

    /// The queue's version when the store was asked.
    let version: UInt64
    let checkedAt: Timestamp
    let nextVisibleAt: Timestamp

    func holds(for state: QueueState, at now: Timestamp) -> Bool {
        version == state.version && now < min(nextVisibleAt, checkedAt + Self.lifetime)
    }
}
