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
/// that long.
///
/// Usage: call ``add(_:of:bytes:)`` for each item, then send each ``next()`` until there is none. When a batch is
/// answered or has failed, call ``batchFinished(inTime:began:now:)``, and send each ``next()`` again.
struct AdaptiveBatcher<Item> {
    private let limits: BatchLimits
    private var queue: FairQueue<Item>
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
        allowedInFlight = min(Self.firstInFlight, limits.maximumInFlight)
    }

    /// The number of waiting items.
    var waitingItems: Int { queue.count }

    /// Their bytes.
    var waitingBytes: Int { queue.bytes }

    /// Whether the limit allows another batch.
    var hasPermit: Bool { inFlight < allowedInFlight }

    /// Adds an item that waits for a batch.
    ///
    /// - Parameters:
    ///   - item: the item to send.
    ///   - account: the account of the item; accounts take turns.
    ///   - bytes: the size that the item adds to a batch.
    /// - Returns: whether the item was accepted, and which other items were evicted.
    mutating func add(_ item: Item, of account: AccountID, bytes: Int) -> FairQueue<Item>.Admission {
        queue.add(item, of: account, bytes: bytes)
    }

    /// Takes the batch that must be sent now; nil if there is none. With `isUrgent`, it takes the waiting items even if
    /// they fill no batch and others are in flight, because those may not be answered soon.
    mutating func next(isUrgent: Bool = false) -> [Item]? {
        guard queue.count > 0, hasPermit else { return nil }
        guard inFlight == 0 || hasEnough || isUrgent else { return nil }
        isAlone = inFlight == 0
        inFlight += 1
        return queue.take()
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
            if !isLate { return grow() }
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
    /// problem. If few batches are in flight, their answers say nothing about a higher limit.
    private mutating func grow() {
        guard allowedInFlight < limits.maximumInFlight, inFlight * 2 >= allowedInFlight else { return }
        answers += 1
        guard shrank == nil || answers >= allowedInFlight else { return }
        answers = 0
        allowedInFlight += 1
    }

    private var hasEnough: Bool {
        queue.count >= min(limits.enoughItems, limits.maximumItems)
            || queue.bytes >= min(limits.enoughBytes, limits.maximumBytes)
    }
}
