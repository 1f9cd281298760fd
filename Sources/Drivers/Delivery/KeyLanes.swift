import DequeModule
import SansIO
import StorePorts

/// The keys of an ordered target that have deliveries in flight or in the retry queue (decision note 0061).
///
/// The retry queue files the deliveries of a key under one due time that never comes, the key's **slot**, so the store keeps them together
/// and in order. Nothing else is stored: after a start, and when there are more keys than may have lanes, a scan finds them again.
final class KeyLanes {
    /// The state of one key. Its deliveries in the retry queue are older than those that wait in memory.
    final class Lane {
        let slot: Timestamp
        /// Attempts and dead letters in flight, and a read of the retry queue.
        fileprivate(set) var holds: Int = 0
        /// Whether the retry queue may have deliveries of the key.
        fileprivate(set) var isStored: Bool = false
        /// None of them is earlier. Reads begin here, so that they do not pass over removed rows.
        var firstEvent: UInt64 = 0
        /// Counts the writes, so that a read can tell whether one has followed it.
        fileprivate(set) var writes: Int = 0
        /// Whether the first delivery waits for its next attempt.
        fileprivate(set) var isResting: Bool = false
        /// Whether the last attempt has failed.
        fileprivate(set) var hasFailed: Bool = false
        /// Whether that was the first attempt of its delivery.
        fileprivate var hasFailedOnce: Bool = false
        /// The newer targets whose events of this key wait for those of this lane.
        var followers: [UInt64] = []
        fileprivate var isListed: Bool = false
        /// The first delivery in flight.
        fileprivate(set) var first: (sequence: UInt64, event: [UInt8])?
        /// The event that a further one may follow in the batch with this number.
        var chain: (batch: Int, last: UInt64) = (0, 0)

        init(_ slot: Timestamp) { self.slot = slot }
    }

    /// The lanes of all targets of a node.
    final class Budget {
        let limit: Int
        fileprivate(set) var count: Int = 0

        init(limit: Int) { self.limit = limit }
    }

    private static let firstSlot: Int64 = 1 << 60
    private static let slotCount: Int64 = 1 << 56
    /// A target may have so many lanes whatever the others use.
    private static let leastLanes: Int = 16

    private let budget: Budget
    private var lanes: [Timestamp: Lane] = [:]
    private var storedCount: Int = 0
    /// The lanes whose deliveries may be read, by whether their last attempt has failed.
    private var readable: (waiting: Deque<Lane>, failed: Deque<Lane>) = ([], [])
    /// The end of the waiting lanes at which the next one is taken, where both ends take turns.
    private var takesNewest: Bool = false
    private var resting: DueHeap = DueHeap()
    /// The slots that may have deliveries but no lane: so many from this offset on, wrapping around.
    private var unscanned: (start: Int64, count: Int64) = (0, 0)
    /// Whether a scan is in flight. It would miss a key that is written now, so such a key always gets a lane.
    var isScanning: Bool = false
    var hasScannedLast: Bool = false
    /// The writes that the store has refused: all, and those that have not been repeated yet. A read would miss their deliveries.
    /// A write that waits for an earlier one counts as open too.
    var refusedWrites: (total: Int, open: Int) = (0, 0)
    /// The sequence of the first event that was offered from memory.
    var firstArrival: UInt64?
    var batchNumber: Int = 0
    /// Since when events in memory that wait for their keys have hidden those behind them.
    var blockedSince: Timestamp?
    var isLookScheduled: Bool = false

    init(_ budget: Budget) { self.budget = budget }

    /// The slot of a key with this hash. It is part of the store format.
    static func slot(of hash: UInt64) -> Timestamp {
        Timestamp(milliseconds: firstSlot + Int64((hash ^ hash >> 56) % UInt64(slotCount)))
    }

    static func isSlot(_ time: Timestamp) -> Bool { (firstSlot..<firstSlot + slotCount).contains(time.milliseconds) }

    subscript(slot: Timestamp) -> Lane? { lanes[slot] }

    /// A target gets half of what the others leave.
    private var hasRoom: Bool { lanes.count < max(Self.leastLanes, budget.limit - budget.count) }

    /// Finds or creates a lane; nil if there are too many.
    func open(_ slot: Timestamp) -> Lane? {
        if let lane = lanes[slot] { return lane }
        guard hasRoom || isScanning else { return nil }
        let lane = Lane(slot)
        lanes[slot] = lane
        budget.count += 1
        if awaitsScan(slot) { noteWrite(of: 0, in: lane) }
        return lane
    }

    /// Notes that a delivery goes to the retry queue.
    func noteWrite(of event: UInt64, in slot: Timestamp) {
        if let lane = open(slot) { return noteWrite(of: event, in: lane) }
        if unscanned.count == 0 { unscanned.start = slot.milliseconds - Self.firstSlot }
        unscanned.count = max(unscanned.count, distance(to: slot) + 1)
    }

    private func noteWrite(of event: UInt64, in lane: Lane) {
        lane.firstEvent = lane.isStored ? min(lane.firstEvent, event) : event
        if !lane.isStored { storedCount += 1 }
        lane.isStored = true
        lane.writes += 1
        review(lane)
    }

    /// Notes that the retry queue has no delivery of a key that is being read.
    func noteEmpty(_ lane: Lane) {
        (lane.isStored, lane.hasFailed) = (false, false)
        storedCount -= 1
    }

    func hold(_ lane: Lane, for sequence: UInt64, _ event: [UInt8]) {
        lane.holds += 1
        if lane.first == nil { lane.first = (sequence, event) }
    }

    /// Ends a hold.
    func release(_ lane: Lane) {
        lane.holds -= 1
        if lane.holds == 0 { lane.first = nil }
        review(lane)
    }

    /// Ends the hold of an attempt. `retryAt` is nil if its delivery has ended.
    func release(_ attempt: DeliveryAttempt, in lane: Lane, retryAt: Timestamp?, now: Timestamp) {
        if retryAt != nil, attempt.source == .intake || attempt.source == .log {
            noteWrite(of: attempt.ref.event, in: lane)
        }
        // The earliest of a chain's random delays would be nearly none.
        if let retryAt, retryAt > now, attempt.predecessor == nil || !lane.isResting {
            rest(lane, until: retryAt)
            lane.hasFailedOnce = attempt.attempts == 0
        } else if retryAt == nil, !lane.isResting {
            lane.hasFailed = false
        }
        release(lane)
    }

    /// Keeps a lane that is held from being read before a time.
    func rest(_ lane: Lane, until time: Timestamp) {
        (lane.isResting, lane.hasFailed) = (true, true)
        resting.set(time, for: UInt64(lane.slot.milliseconds))
    }

    /// Notes that the first delivery of a lane that is being read has failed before, as a restart forgets.
    func noteSuspect(in lane: Lane) { lane.hasFailed = true }

    /// Keeps a lane that is held from being read before a time or ``resume(_:)``, although it has not failed.
    func suspend(_ lane: Lane, until time: Timestamp) {
        rest(lane, until: time)
        lane.hasFailed = false
    }

    func resume(_ slot: Timestamp) {
        guard let lane = lanes[slot], lane.isResting, !lane.hasFailed else { return }
        resting.set(nil, for: UInt64(slot.milliseconds))
        lane.isResting = false
        review(lane)
    }

    private func review(_ lane: Lane) {
        guard lane.holds == 0, !lane.isResting, !lane.isListed else { return }
        guard lane.isStored else {
            lanes[lane.slot] = nil
            budget.count -= 1
            return
        }
        lane.isListed = true
        guard lane.hasFailed else { return readable.waiting.append(lane) }
        // Most first retries succeed.
        if lane.hasFailedOnce { readable.failed.prepend(lane) } else { readable.failed.append(lane) }
    }

    /// Ends the rests that are over at a time.
    func wake(at time: Timestamp) {
        for case let lane? in resting.takeDue(at: time).map({ lanes[Timestamp(milliseconds: Int64($0))] }) {
            lane.isResting = false
            review(lane)
        }
    }

    var hasReadable: Bool { !readable.waiting.isEmpty || !readable.failed.isEmpty }

    /// Whether a key can be read or found whose last attempt is not known to have failed.
    var mayHaveUntried: Bool { !readable.waiting.isEmpty || nextScan != nil }

    /// Holds lanes for a read. A probe prefers keys that have not failed, because a failing key says little about its target.
    /// While keys fail, the oldest and the newest take turns, so that a burst of them does not hide those that come after it.
    func takeReadable(_ limit: Int, _ plan: ReadPlan, isProbe: Bool, prefersNewest: Bool) -> [Lane] {
        var taken: [Lane] = []
        var suspects: Int = 0
        func untried() -> Lane? {
            guard !readable.waiting.isEmpty else { return nil }
            takesNewest = prefersNewest || (!takesNewest && plan.suspects != .max)
            return takesNewest ? readable.waiting.popLast() : readable.waiting.popFirst()
        }
        func suspect() -> Lane? {
            suspects += 1
            return suspects <= plan.suspects ? readable.failed.popFirst() : nil
        }
        while taken.count < limit, let lane = isProbe ? untried() ?? suspect() : suspect() ?? untried() {
            (lane.isListed, lane.holds) = (false, 1)
            taken.append(lane)
        }
        return taken
    }

    /// When to read the retry queue next; nil if it is known to be empty.
    func nextRead(now: Timestamp, patience: Duration) -> Timestamp? {
        if hasReadable || nextScan != nil { return now }
        // Other targets make room for lanes without telling this one.
        if unscanned.count > 0 { return min(resting.earliest ?? .distantFuture, now + patience) }
        return resting.earliest ?? (storedCount > 0 ? now + patience : nil)
    }
}

/// The scan for keys that have no lane.
extension KeyLanes {
    private func distance(to slot: Timestamp) -> Int64 {
        (slot.milliseconds - Self.firstSlot - unscanned.start) & (Self.slotCount - 1)
    }

    /// Whether the retry queue may have deliveries in a slot without a lane that says so.
    func awaitsScan(_ slot: Timestamp) -> Bool { distance(to: slot) < unscanned.count }

    /// Notes that the retry queue may have any key.
    func forgetScan() { unscanned = (0, Self.slotCount) }

    /// The slots to scan next; nil if there are none, or no room for their lanes.
    var nextScan: ClosedRange<Timestamp>? {
        guard unscanned.count > 0, hasRoom else { return nil }
        let end = min(Self.slotCount, unscanned.start + unscanned.count)
        return Timestamp(
            milliseconds: Self.firstSlot + unscanned.start
        )...Timestamp(milliseconds: Self.firstSlot + end - 1)
    }

    /// Opens the lanes of the first slots of a scan.
    func noteScan(of range: ClosedRange<Timestamp>, found slots: [Timestamp]) {
        for slot in slots { _ = open(slot) }
        let passed = distance(to: slots.last ?? range.upperBound) + 1
        unscanned = ((unscanned.start + passed) & (Self.slotCount - 1), unscanned.count - passed)
    }
}
