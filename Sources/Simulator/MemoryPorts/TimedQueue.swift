import HeapModule
import SansIO

/// Events in the order of their times; events of the same time are in the order in which they were added.
///
/// A heap orders small entries, and the events stay in place in a table. Adding and taking cost O(log n), cancelling O(1): a
/// cancelled entry stays until its time, or until most of the heap is cancelled.
public struct TimedQueue<Event> {
    @usableFromInline
    struct Entry: Comparable {
        @usableFromInline var time: Int64
        @usableFromInline var order: UInt64
        @usableFromInline var slot: Int

        @inlinable
        init(time: Int64, order: UInt64, slot: Int) {
            self.time = time
            self.order = order
            self.slot = slot
        }

        @inlinable
        static func < (left: Entry, right: Entry) -> Bool {
            left.time != right.time ? left.time < right.time : left.order < right.order
        }
    }

    @usableFromInline
    struct Slot {
        @usableFromInline var event: Event?
        /// Distinguishes the current use of the slot from earlier ones.
        @usableFromInline var generation: UInt32

        @inlinable
        init(event: Event?, generation: UInt32) {
            self.event = event
            self.generation = generation
        }
    }

    @usableFromInline var heap = Heap<Entry>()
    @usableFromInline var slots: [Slot] = []
    @usableFromInline var freeSlots: [Int] = []
    @usableFromInline var lastOrder: UInt64 = 0
    @usableFromInline var cancelled = 0

    /// Creates an empty queue.
    @inlinable
    public init() {}

    /// The number of waiting events.
    @inlinable public var count: Int { heap.count - cancelled }

    /// Adds an event and returns the token for ``cancel(_:)``.
    @discardableResult
    @inlinable
    public mutating func add(_ event: Event, at time: Int64) -> TimerToken {
        let slot: Int
        if let free = freeSlots.popLast() {
            slot = free
            slots[slot].event = event
        } else {
            slot = slots.count
            slots.append(Slot(event: event, generation: 1))
        }
        lastOrder += 1
        heap.insert(Entry(time: time, order: lastOrder, slot: slot))
        return TimerToken(number: UInt64(slots[slot].generation) << 32 | UInt64(slot))
    }

    /// Removes a waiting event; false when there is none for the token.
    @discardableResult
    @inlinable
    public mutating func cancel(_ token: TimerToken) -> Bool {
        let slot = Int(token.number & 0xFFFF_FFFF)
        guard slot < slots.count, slots[slot].generation == UInt32(truncatingIfNeeded: token.number >> 32),
            slots[slot].event != nil
        else { return false }
        slots[slot].event = nil
        cancelled += 1
        if cancelled > 64, cancelled * 2 > heap.count { compact() }
        return true
    }

    /// Takes the earliest event, unless its time is after `limit`.
    @inlinable
    public mutating func take(until limit: Int64) -> (time: Int64, token: TimerToken, event: Event)? {
        while let first = heap.min, first.time <= limit {
            heap.removeMin()
            let token = TimerToken(number: UInt64(slots[first.slot].generation) << 32 | UInt64(first.slot))
            let event = slots[first.slot].event
            release(first.slot)
            if let event { return (first.time, token, event) }
            cancelled -= 1
        }
        return nil
    }

    /// Removes all events and makes all earlier tokens invalid.
    @inlinable
    public mutating func removeAll() {
        for entry in heap.unordered { release(entry.slot) }
        heap = Heap()
        cancelled = 0
    }

    @inlinable
    mutating func release(_ slot: Int) {
        slots[slot].event = nil
        slots[slot].generation &+= 1
        freeSlots.append(slot)
    }

    @inlinable
    mutating func compact() {
        var kept: [Entry] = []
        for entry in heap.unordered {
            if slots[entry.slot].event == nil { release(entry.slot) } else { kept.append(entry) }
        }
        heap = Heap(kept)
        cancelled = 0
    }
}
