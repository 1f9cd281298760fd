import EventModel
import SansIO

/// Gathers items into batches that are as large as the waiting time allows, and no larger.
///
/// If no batch is in flight, the next batch is sent at once with the items that there are, so a single item never
/// waits. While batches are in flight, items gather. A batch that is large enough is sent at once, up to a limit of
/// batches in flight; a smaller one is sent when the last batch in flight is answered. If more items are waiting than
/// are needed for a batch, the batch takes more of them, because this delays nothing. Batches therefore grow with the
/// load, and the latency does not grow without it.
///
/// The limit of batches in flight is halved when a batch is not answered in time, or only after seconds while others
/// are in flight. This happens on a slow link, where each batch waits behind the others: the next one would wait behind
/// all of them, even if its account sends little. The limit grows again with answers, at the beginning by one with
/// each. The time that a batch takes when it is alone in flight does not count as waiting, and every batch may take
/// that long. While answers show no waiting at all, as after an outage, the limit grows as fast as at the beginning.
///
/// The items of backlogs have batches of their own, which leave only while the ``BacklogWindow`` has room. Other items go first,
/// unless they queue too: then accounts take turns.
///
/// Usage: call ``add(_:of:bytes:isBacklog:)`` for each item, then send each ``next()`` until there is none. When a batch is
/// answered or has failed, call ``batchFinished(inTime:began:now:)``, and send each ``next()`` again.
struct AdaptiveBatcher<Item> {
    private let limits: BatchLimits
    private var queue: FairQueue<Item>
    private var backlog: FairQueue<Item>
    /// The owner counts the batches of backlogs here, because only it knows their size on the wire.
    var window: BacklogWindow = BacklogWindow()
    /// Whether bytes count for more than delay. Batches of backlogs are then as large as the limits allow, and may leave together.
    var isMetered: Bool = false
    /// Whether backlogs wait for a moment, because a batch of them has just left.
    var isInGap: Bool = false
    /// The size of the items in flight, which the owner counts too. Batches that carry a body once can have many times their limit.
    var expandedBytes: Int = 0
    /// The batches that backlogs may send before the next batch of other items.
    private var backlogTurns: Double = 0
    /// Batches that were taken and are not finished.
    private(set) var inFlight = 0
    /// The current limit of batches in flight.
    private(set) var allowedInFlight: Int
    /// Answers since the limit was raised last.
    private var answers = 0
    /// When the limit was lowered last. Batches that started before then do not lower it again.
    private var shrank: Timestamp?
    /// Enough for small batches on a link with a long delay, and a few seconds' worth of large ones on a slow link.
    private static var firstInFlight: Int { 16 }
    /// A batch that takes longer than this while others are in flight has waited for them. A receiver may delay an
    /// answer a little, or have a busy disk.
    private static var late: Duration { .seconds(2) }
    /// A batch that takes no more than this longer than alone has met no queue.
    private static var prompt: Duration { .milliseconds(250) }
    /// Whether the batch in flight was alone when it was sent.
    private var isAlone = false
    /// How long a batch takes when it is alone, as far as is known.
    private var timeAlone = Duration.zero
    /// The limit of ``timeAlone``, because a longer time may have been caused by a single large item.
    private static var mostAlone: Duration { .seconds(5) }

    /// Creates an empty batcher.
    ///
    /// - Parameter limits: the bounds.
    init(limits: BatchLimits = BatchLimits()) {
        precondition(limits.problems().isEmpty, "a batcher's limits must be valid")
        self.limits = limits
        queue = FairQueue(limits)
        backlog = FairQueue(limits)
        allowedInFlight = min(Self.firstInFlight, limits.maximumInFlight)
    }

    /// The number of waiting items.
    var waitingItems: Int { queue.count + backlog.count }

    /// Their bytes.
    var waitingBytes: Int { queue.bytes + backlog.bytes }

    /// Whether items wait that the limits allow to be sent.
    var maySend: Bool {
        inFlight < allowedInFlight && expandedBytes < limits.maximumExpandedInFlight
            && (queue.count > 0 || mayTakeBacklog)
    }

    /// Lets items that have the same body leave together; nil ends that.
    mutating func group(by grouping: FairQueue<Item>.Grouping?) {
        queue.grouping = grouping
        backlog.grouping = grouping
    }

    /// Whether a gap must begin after a batch of a backlog.
    var needsGap: Bool { window.needsGaps && !isMetered && !isInGap }

    private var mayTakeBacklog: Bool { backlog.count > 0 && window.hasRoom && !isInGap }

    /// Adds an item that waits for a batch.
    ///
    /// - Parameters:
    ///   - item: the item to send.
    ///   - account: the account of the item; accounts take turns.
    ///   - bytes: the size that the item adds to a batch.
    ///   - isBacklog: whether it comes from a retry queue.
    /// - Returns: whether the item was accepted, and which other items were evicted.
    mutating func add(_ item: Item, of account: AccountID, bytes: Int, isBacklog: Bool = false)
        -> FairQueue<Item>.Admission
    {
        isBacklog ? backlog.add(item, of: account, bytes: bytes) : queue.add(item, of: account, bytes: bytes)
    }

    /// Removes and returns the waiting items of backlogs.
    mutating func removeBacklog() -> [Item] { backlog.removeAll() }

    /// Removes and returns the other waiting items.
    mutating func removeNew() -> [Item] { queue.removeAll() }

    /// Takes the batch that must be sent now; nil if there is none. With `isUrgent`, it takes the waiting items even if
    /// they fill no batch and others are in flight, because those may not be answered soon.
    mutating func next(isUrgent: Bool = false) -> [Item]? {
        guard maySend else { return nil }
        let takesAny: Bool = inFlight == 0 || isUrgent
        // A probe fills no batch, and must get its turn beside a flood all the same.
        let isBacklogReady: Bool = mayTakeBacklog && (takesAny || hasEnough(backlog) || hasEnough(queue))
        // A few new items do not gather while a backlog would take their place.
        let isQueueReady: Bool = queue.count > 0 && (takesAny || isBacklogReady || hasEnough(queue))
        guard isQueueReady || isBacklogReady else { return nil }
        isAlone = inFlight == 0
        inFlight += 1
        if isBacklogReady, !isQueueReady || backlogTurns >= 1 {
            backlogTurns = max(0, backlogTurns - 1)
            return backlog.take(upTo: isMetered ? .max : window.requestBytes)
        }
        let share: Double = Double(backlog.active) / Double(queue.active)
        let items: [Item] = queue.take()
        // The next item to arrive waits for one batch at most.
        backlogTurns = min(backlogTurns + share, queue.count > 0 ? share + 1 : 1)
        return items
    }

    /// Records that a batch was answered or has failed.
    ///
    /// - Parameters:
    ///   - inTime: false if it timed out.
    ///   - began: when ``next()`` returned it.
    ///   - now: the current time.
    mutating func batchFinished(inTime: Bool, began: Timestamp, now: Timestamp) {
        precondition(inFlight > 0, "a batch finishes once")
        defer { inFlight -= 1 }
        let time = max(.zero, now - began)
        let isLate = time > Self.late + timeAlone
        if inTime {
            // A batch that is answered faster while others are in flight would be that fast alone, too.
            timeAlone = min(time, isAlone ? Self.mostAlone : timeAlone)
            let quickest: Duration = max(timeAlone, window.bytesInFlight > 0 ? window.roundTrip ?? .zero : .zero)
            if !isLate { return grow(isPrompt: time <= quickest + Self.prompt) }
            if isAlone { return }
        }
        if let shrank, began < shrank, shrank <= now { return }
        shrank = now
        answers = 0
        allowedInFlight = max(1, allowedInFlight / 2)
    }

    /// Records that no item of a batch was left to send.
    mutating func batchDropped() {
        precondition(inFlight > 0, "a batch finishes once")
        inFlight -= 1
    }

    /// Raises the limit by one after as many good answers as the limit, or after each answer as long as there was no
    /// problem or answers are prompt. If few batches are in flight, their answers say nothing about a higher limit.
    private mutating func grow(isPrompt: Bool) {
        guard allowedInFlight < limits.maximumInFlight, inFlight * 2 >= allowedInFlight else { return }
        answers += 1
        guard shrank == nil || isPrompt || answers >= allowedInFlight else { return }
        answers = 0
        allowedInFlight += 1
    }

    private func hasEnough(_ queue: FairQueue<Item>) -> Bool {
        // The copies for further targets are about to come, and would need the same bodies again in another batch.
        if queue.isSharing {
            return queue.count >= RequestMeter.maximumItems || queue.bytes >= RequestMeter.maximumExpandedBytes
        }
        return queue.count >= min(limits.enoughItems, limits.maximumItems)
            || queue.bytes >= min(limits.enoughBytes, limits.maximumBytes)
    }
}
