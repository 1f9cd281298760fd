import SansIO
import StorePorts

/// Finds the untried deliveries among the suspects in the retry queue of an unordered target. These are only hints: a delivery
/// that they miss is read when it comes to the head of the queue.
struct UntriedRows {
    /// A place in a retry queue.
    struct Position: Equatable {
        var due: Timestamp = .zero
        var event: UInt64 = 0
    }

    /// How many rows a search reads at least, and how many of the newest are remembered.
    static let pageSize: Int = 64

    /// The last that were parked while the breaker was open. They are the least likely to belong to a burst of bad events.
    var newest: [Position] = []
    /// Only suspects and attempts in flight are before it, so a search passes over each suspect once.
    private(set) var cursor: Position = Position()
    /// The time for which the last search has shown that there is none.
    private var exhausted: Range<Timestamp>?

    func mayExist(now: Timestamp) -> Bool { !newest.isEmpty || exhausted?.contains(now) != true }

    /// Notes that an untried delivery is filed under a time.
    mutating func note(due: Timestamp) {
        if due <= cursor.due { cursor = Position(due: due) }
        exhausted = nil
    }

    mutating func noteNewest(_ deliveries: [ParkedDelivery]) {
        newest += deliveries.suffix(Self.pageSize).map { Position(due: $0.due, event: $0.ref.event) }
        newest.removeFirst(max(0, newest.count - Self.pageSize))
    }

    /// Notes the page that a search from `start` has read, and the first untried delivery in it.
    mutating func noteSearch(from start: Position, page: [ParkedDelivery], first: ParkedDelivery?, now: Timestamp) {
        guard start == cursor else { return }
        if let first {
            cursor = Position(due: first.due, event: first.ref.event)
        } else if let last = page.last {
            cursor = Position(due: last.due, event: last.ref.event + 1)
        } else {
            exhausted = now..<now + .seconds(1)
        }
    }
}
