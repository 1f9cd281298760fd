import HeapModule
import SansIO

/// The order of a ``TimedQueue``: which slot of its table is due next.
///
/// It is not generic, so that unoptimized callers get a specialized heap too.
struct TimedSlots {
    struct Due {
        let time: Int64
        let token: TimerToken
    }

    private struct Entry: Comparable {
        let time: Int64
        let order: UInt64
        let slot: Int

        static func < (left: Entry, right: Entry) -> Bool {
            left.time != right.time ? left.time < right.time : left.order < right.order
        }
    }

    private struct Slot {
        var isWaiting: Bool = false
        /// Distinguishes the current use of the slot from earlier ones.
        var generation: UInt32 = 1
    }

    private var heap: Heap<Entry> = Heap()
    private var slots: [Slot] = []
    private var freeSlots: [Int] = []
    private var lastOrder: UInt64 = 0
    private var cancelled: Int = 0

    var count: Int { heap.count - cancelled }

    static func slot(of token: TimerToken) -> Int { Int(token.number & 0xFFFF_FFFF) }

    /// Takes a free slot, or else the one after the last.
    mutating func add(at time: Int64) -> TimerToken {
        let slot: Int = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(Slot()) }
        assert(!slots[slot].isWaiting)
        slots[slot].isWaiting = true
        lastOrder += 1
        heap.insert(Entry(time: time, order: lastOrder, slot: slot))
        return currentToken(of: slot)
    }

    mutating func cancel(_ token: TimerToken) -> Bool {
        let slot: Int = Self.slot(of: token)
        guard slot < slots.count, slots[slot].isWaiting, currentToken(of: slot) == token else { return false }
        slots[slot].isWaiting = false
        cancelled += 1
        if cancelled > 64, cancelled * 2 > heap.count { compact() }
        return true
    }

    mutating func take(until limit: Int64) -> Due? {
        while let first = heap.min, first.time <= limit {
            heap.removeMin()
            defer { release(first.slot) }
            if slots[first.slot].isWaiting { return Due(time: first.time, token: currentToken(of: first.slot)) }
            cancelled -= 1
        }
        return nil
    }

    mutating func removeAll() {
        for entry in heap.unordered { release(entry.slot) }
        heap = Heap()
        cancelled = 0
    }

    private func currentToken(of slot: Int) -> TimerToken {
        TimerToken(number: UInt64(slots[slot].generation) << 32 | UInt64(slot))
    }

    private mutating func release(_ slot: Int) {
        slots[slot].isWaiting = false
        slots[slot].generation &+= 1
        freeSlots.append(slot)
    }

    private mutating func compact() {
        var kept: [Entry] = []
        for entry in heap.unordered {
            if slots[entry.slot].isWaiting { kept.append(entry) } else { release(entry.slot) }
        }
        heap = Heap(kept)
        cancelled = 0
    }
}
