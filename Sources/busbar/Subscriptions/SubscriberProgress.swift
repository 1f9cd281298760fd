import EventModel

/// How far a subscriber and the consumers of its queue are, from GetSubscriberStatus or an item of ListSubscriptions.
struct SubscriberProgress {
    struct Queue {
        let isPull: Bool
        /// Those that wait and those that are received. For a pull queue, this includes the lag.
        let messages: Int
        let oldestMilliseconds: Int?
        let idleMilliseconds: Int
        let isUnattended: Bool
    }

    /// Nil for the subscription to a classic bus.
    let state: String?
    /// Why it is waiting.
    let cause: String?
    let next: Int?
    /// The sequence number behind the newest event.
    let head: Int?
    /// Nil while the owner's cell does not tell it.
    var lag: Int?
    /// Nil for any other receiver, and if the caller may not read the queue's attributes.
    let queue: Queue?

    init(_ status: JSONObject) {
        state = status["state"]?.string
        cause = status["wait"]?.object?["cause"]?.string
        next = status["nextSequence"]?.integer
        lag = status["lagEvents"]?.integer
        head =
            status["headSequence"]?.integer ?? next.flatMap { next in status["lagEvents"]?.integer.map { next + $0 } }
        queue = status["queue"]?.object.map {
            Queue(
                isPull: $0["isPull"] == true,
                messages: $0["messages"]?.integer ?? 0,
                oldestMilliseconds: $0["oldestMilliseconds"]?.integer,
                idleMilliseconds: $0["idleMilliseconds"]?.integer ?? 0,
                isUnattended: $0["isUnattended"] == true
            )
        }
    }

    func hasPassed(_ sequence: Int) -> Bool { next.map { $0 >= sequence } ?? false }

    /// The events that the subscriber has still to get from its bus; nil if that is unknown.
    var unread: Int? {
        if state == "ended" || state == "revoked" || cause == "bus" { return 0 }
        // The lag also counts the events that a filter will skip.
        return lag.map { queue?.isPull == true ? min($0, queue?.messages ?? 0) : $0 }
    }
}
