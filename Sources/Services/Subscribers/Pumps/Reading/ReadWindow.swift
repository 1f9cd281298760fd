import BusFeeds
import RetainedModel
import SansIO

/// The events of a subscriber that the delivery driver or its pull queue has, and where the next read begins.
///
/// An event stands for its own sequence and the unmatched ones behind it. One that is handed back leaves a hole, which a further pass
/// from the position fills.
struct ReadWindow {
    private struct Entry {
        var sequences: Range<UInt64>
        let bytes: Int
        let time: Timestamp
    }

    /// An event for the driver.
    struct Taken {
        /// The store sequence of its delivery.
        let ref: UInt64
        let event: RetainedEvent
        let mayRepeat: Bool
    }

    var progress: Progress
    private(set) var cursor: UInt64
    private(set) var bytes: Int = 0
    /// By the store sequence of the delivery.
    private var entries: [UInt64: Entry] = [:]
    /// The store sequences of events that were handed back, by their sequences in the log.
    private var formerRefs: [UInt64: UInt64] = [:]
    private var newest: UInt64 = 0
    /// No event from here on was taken.
    private var highest: UInt64 = 0

    init(_ progress: Progress) { (self.progress, cursor) = (progress, progress.position.next) }

    var count: Int { entries.count }
    var isEmpty: Bool { entries.isEmpty }
    var readPosition: BusPosition { BusPosition(epoch: progress.position.epoch, next: cursor) }

    /// When the bus took the event of a delivery.
    func time(of ref: UInt64) -> Timestamp? { entries[ref]?.time }

    mutating func restart() { cursor = progress.position.next }

    mutating func moveCursor(backTo sequence: UInt64) { cursor = max(progress.position.next, min(cursor, sequence)) }

    /// Moves the cursor over what has ended, which can be far more than the window.
    mutating func skipFinished() {
        cursor = max(cursor, progress.position.next)
        if let done = progress.done.ranges.first(where: { $0.upperBound > cursor }), done.contains(cursor) {
            cursor = done.upperBound
        }
    }

    /// Follows a restored bus.
    mutating func enter(_ position: BusPosition) {
        assert(isEmpty, "the sequences of two epochs do not mix")
        progress.enter(position)
        (cursor, highest, formerRefs) = (position.next, 0, [:])
    }

    /// Takes a page that was read from the cursor. Returns the events to deliver, each with a sequence from `number`.
    mutating func take(_ page: FeedPage, number: () -> UInt64) -> [Taken] {
        let end: UInt64 = max(cursor, page.next.next)
        let first: UInt64 = max(cursor, page.events.first?.sequence ?? end)
        if let last = entries[newest], last.sequences.upperBound == cursor {
            entries[newest]?.sequences = last.sequences.lowerBound..<first
        } else {
            progress.finish(cursor..<first)
        }
        let underWay: Set<UInt64> = first < highest ? Set(entries.values.map { $0.sequences.lowerBound }) : []
        var taken: [Taken] = []
        taken.reserveCapacity(page.events.count)
        for (index, event) in page.events.enumerated() {
            let next: UInt64 = index + 1 < page.events.count ? page.events[index + 1].sequence : end
            guard event.sequence < next else { continue }
            if progress.contains(event.sequence) || underWay.contains(event.sequence) {
                progress.finish(event.sequence + 1..<next)
            } else {
                taken.append(open(event, through: next, number: number))
            }
        }
        cursor = max(end, progress.position.next)
        return taken
    }

    /// Notes an event that the driver gets.
    mutating func open(_ event: RetainedEvent, through end: UInt64, number: () -> UInt64) -> Taken {
        let former: UInt64? = formerRefs.isEmpty ? nil : formerRefs.removeValue(forKey: event.sequence)
        let ref: UInt64 = former ?? number()
        entries[ref] = Entry(sequences: event.sequence..<end, bytes: event.stored.count, time: event.time)
        bytes += event.stored.count
        (newest, highest) = (ref, max(highest, end))
        return Taken(ref: ref, event: event, mayRepeat: former != nil)
    }

    /// Removes deliveries that have not ended. With `keepsRefs`, their events get the same store sequences again.
    mutating func handBack(_ refs: [UInt64], keepsRefs: Bool) {
        if keepsRefs {
            formerRefs = formerRefs.filter { !progress.contains($0.key) }
            for ref in refs { if let entry = entries[ref] { formerRefs[entry.sequences.lowerBound] = ref } }
        }
        _ = remove(refs)
    }

    /// Ends the unmatched sequences before an event that overtakes others. A wider filter or grant would deliver them out of order.
    mutating func finishUnmatched(before sequence: UInt64) {
        let passed: [UInt64: Entry] = entries.filter {
            $0.value.sequences.count > 1 && $0.value.sequences.lowerBound < sequence
        }
        for (ref, entry) in passed {
            progress.finish(entry.sequences.dropFirst())
            entries[ref]?.sequences = entry.sequences.prefix(1)
        }
    }

    mutating func forgetRefs() { formerRefs = [:] }

    /// Removes deliveries, and returns their sequences of the log in few ranges.
    mutating func remove(_ refs: [UInt64]) -> [Range<UInt64>] {
        let ranges: [Range<UInt64>] = sequences(of: refs)
        for ref in refs { bytes -= entries.removeValue(forKey: ref)?.bytes ?? 0 }
        if entries.isEmpty, entries.capacity > 64 { entries = [:] }
        return ranges
    }

    func sequences(of refs: [UInt64]) -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        for ref in refs {
            guard let sequences = entries[ref]?.sequences else { continue }
            if let last = ranges.last, last.upperBound == sequences.lowerBound {
                ranges[ranges.count - 1] = last.lowerBound..<sequences.upperBound
            } else {
                ranges.append(sequences)
            }
        }
        return ranges
    }
}
