import HeapModule
import SansIO

/// Targets by the time of their next due delivery: a heap that keeps at most one live entry a target.
///
/// A changed time leaves its old entry behind, which is skipped when it surfaces.
struct DueHeap {
    private struct Entry: Comparable {
        var due: Timestamp
        var target: UInt64

        static func < (left: Entry, right: Entry) -> Bool { (left.due, left.target) < (right.due, right.target) }
    }

    private var heap: Heap<Entry> = []
    private var current: [UInt64: Timestamp] = [:]

    /// The earliest due time.
    var earliest: Timestamp? {
        mutating get {
            discardStale()
            return heap.min?.due
        }
    }

    /// Sets or removes a target's due time.
    mutating func set(_ due: Timestamp?, for target: UInt64) {
        guard current[target] != due else { return }
        current[target] = due
        if let due { heap.insert(Entry(due: due, target: target)) }
    }

    /// Moves a target's due time forward, never back.
    mutating func setEarlier(_ due: Timestamp, for target: UInt64) {
        if let present = current[target], present <= due { return }
        set(due, for: target)
    }

    /// Has every target that is due after `latest` be due now.
    mutating func bringForward(dueAfter latest: Timestamp, to now: Timestamp) {
        for (target, due) in current where due > latest { set(now, for: target) }
    }

    /// Removes and returns the targets that are due, earliest first.
    mutating func takeDue(at now: Timestamp) -> [UInt64] {
        var targets: [UInt64] = []
        discardStale()
        while let first = heap.min, first.due <= now {
            heap.removeMin()
            current[first.target] = nil
            targets.append(first.target)
            discardStale()
        }
        return targets
    }

    private mutating func discardStale() {
        while let first = heap.min, current[first.target] != first.due { heap.removeMin() }
    }
}
