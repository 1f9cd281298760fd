/// Decides when `subscription read` has had every event that was there at its start.
///
/// An empty response does not prove that, and a busy queue is never empty. So the subscriber must have passed the head of the start, no
/// message may be hidden, and the queue may have only newer messages.
struct ReadHorizon {
    private enum Phase {
        /// The owner's cell has not yet told the head.
        case unknown
        case behind(head: Int)
        /// Whatever is left of the events before the head has been in the queue since that time.
        case passed(head: Int, since: Duration)
    }

    let isPull: Bool
    private var phase: Phase = .unknown
    /// Whether the last review has left only visible messages to be read.
    private var isAllVisible: Bool = false
    private var hadEarlierEvents: Bool = true

    init(isPull: Bool) { self.isPull = isPull }

    var head: Int? {
        switch phase {
        case .unknown: nil
        case .behind(let head), .passed(let head, _): head
        }
    }

    var hasPassedHead: Bool { if case .passed = phase { true } else { false } }

    /// Whether a batch has an event from before the start. Only the messages of a pull queue tell that.
    func hasEarlierEvents(_ sequences: ClosedRange<Int>?) -> Bool {
        guard let sequences else { return false }
        return !isPull || sequences.lowerBound < head ?? .max
    }

    /// Whether a batch has the last event from before the start, or a later one.
    func reachesHead(_ sequences: ClosedRange<Int>?) -> Bool {
        isPull && (sequences?.upperBound ?? 0) >= (head ?? .max) - 1
    }

    /// Whether the read is complete with a batch that was received after the last review.
    mutating func ends(with sequences: ClosedRange<Int>?) -> Bool {
        defer {
            isAllVisible = false
            hadEarlierEvents = hasEarlierEvents(sequences)
        }
        // A pull queue serves its stored messages and the log in turns, so one batch of newer events proves nothing.
        return isAllVisible && (sequences == nil || !hadEarlierEvents && !hasEarlierEvents(sequences))
    }

    /// Whether the read is complete. `depth` was asked for after `progress`, and `onTheWay` counts retries and deliveries.
    mutating func review(_ progress: SubscriberProgress, onTheWay: Int, depth: ConsumedQueue.Depth, now: Duration)
        -> Bool
    {
        // A classic bus has no positions, and a subscriber at its end point reads no further.
        let isOver: Bool = progress.state == nil || progress.state == "ended"
        if case .unknown = phase, let head = isOver ? progress.head ?? 0 : progress.head { phase = .behind(head: head) }
        if case .behind(let head) = phase, isOver || progress.hasPassed(head), onTheWay == 0 {
            phase = .passed(head: head, since: now)
        }
        isAllVisible = false
        guard case .passed(_, let since) = phase, depth.hidden == 0 else { return false }
        isAllVisible = depth.delayed == 0
        if isAllVisible, depth.visible == 0 { return true }
        // Copies have no sequence numbers, so only their age tells that they are newer.
        return !isPull && depth.oldest.map { $0 < now - since } == true
    }
}
