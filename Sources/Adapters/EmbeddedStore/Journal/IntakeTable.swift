import SansIO
import StorePorts

/// The deliveries of the journal that are not resolved, by segment. Only the shard uses this table.
///
/// A record takes 24 bytes and a delivery 8. A segment is removed as soon as it has no unresolved delivery, so the size
/// of the journal limits the size of the table.
struct IntakeTable {
    /// The result of settling one delivery.
    enum Settlement {
        /// The table does not contain the delivery, or no longer contains it.
        case unknown
        /// The event has other unresolved deliveries.
        case partial
        /// This was the last delivery of the event, and all of its deliveries were settled by notes.
        case whole
    }

    /// A record with unresolved deliveries.
    struct Unresolved {
        var sequence: UInt64
        var offset: Int
        var targets: [UInt64]
    }

    private struct Entry {
        var sequence: UInt64
        var offset: UInt32
        var targetEnd: UInt32
        /// The offset behind the event's last byte; zero for a recovered record.
        var eventEnd: UInt32
        /// Whether a delivery moved to rows that may not be on disk yet. In this case, no single note may settle the
        /// whole event.
        var hasMoved = false
        /// So many of the first targets are known to be settled. Targets mostly settle in order, so few are searched.
        var settledPrefix: UInt16 = 0
    }

    private struct Segment {
        var number: UInt64
        var entries: [Entry] = []
        /// The targets of all entries in a row; zero for a settled delivery.
        var targets: [UInt64] = []
        var unresolved = 0

        func targetRange(_ index: Int) -> Range<Int> {
            (index == 0 ? 0 : Int(entries[index - 1].targetEnd))..<Int(entries[index].targetEnd)
        }

        /// The sequences of a segment ascend, mostly by one, so the distance from the first one is nearly always the
        /// index.
        func index(of sequence: UInt64) -> Int? {
            guard let first = entries.first, sequence >= first.sequence else { return nil }
            let guess = sequence - first.sequence
            if guess < UInt64(entries.count), entries[Int(guess)].sequence == sequence { return Int(guess) }
            let end = guess < UInt64(entries.count) ? Int(guess) : entries.count
            let place = entries[..<end].orderedIndex(notBefore: { $0.sequence < sequence })
            return place < entries.count && entries[place].sequence == sequence ? place : nil
        }
    }

    private var segments: [Segment] = []
    /// The number of unresolved deliveries.
    private(set) var unresolved = 0

    /// The segment of the latest record, or zero.
    var newestSegment: UInt64 { segments.last?.number ?? 0 }

    /// The oldest segment in the table, or zero.
    var oldestSegment: UInt64 { segments.first?.number ?? 0 }

    /// Starts segment `number`. Earlier segments get no more records.
    mutating func begin(segment number: UInt64) {
        guard number > newestSegment else { return }
        if let last = segments.indices.last, segments[last].unresolved == 0 { clear(last) }
        segments.append(Segment(number: number))
    }

    /// Adds a record to the newest segment. The sequences must ascend.
    mutating func add(sequence: UInt64, offset: Int, eventEnd: Int = 0, targets: some Sequence<UInt64>) {
        guard let last = segments.indices.last else { return }
        let before = segments[last].targets.count
        segments[last].targets.append(contentsOf: targets)
        let after = segments[last].targets.count
        segments[last].entries.append(
            Entry(sequence: sequence, offset: UInt32(offset), targetEnd: UInt32(after), eventEnd: UInt32(eventEnd))
        )
        segments[last].unresolved += after - before
        unresolved += after - before
    }

    func contains(_ ref: DeliveryRef) -> Bool { eventEnd(of: ref) != nil }

    /// Where the event of an unresolved delivery ends; nil for any other delivery.
    func eventEnd(of ref: DeliveryRef) -> EventEnd? {
        guard ref.target != 0, let (segment, entry) = locate(ref.event),
            segments[segment].targetRange(entry).contains(where: { segments[segment].targets[$0] == ref.target })
        else { return nil }
        return EventEnd(segment: segments[segment].number, offset: Int(segments[segment].entries[entry].eventEnd))
    }

    /// Settles one delivery.
    ///
    /// - Parameters:
    ///   - ref: the delivery.
    ///   - moved: whether it is now in rows that may not be on disk yet.
    /// - Returns: the state of the event.
    mutating func settle(_ ref: DeliveryRef, moved: Bool = false) -> Settlement {
        guard ref.target != 0, let (segment, entry) = locate(ref.event) else { return .unknown }
        let range: Range<Int> = segments[segment].targetRange(entry)
        var open: Int = range.lowerBound + Int(segments[segment].entries[entry].settledPrefix)
        guard let index = segments[segment].targets[open..<range.upperBound].firstIndex(of: ref.target) else {
            return .unknown
        }
        segments[segment].targets[index] = 0
        while open < range.upperBound, segments[segment].targets[open] == 0 { open += 1 }
        segments[segment].entries[entry].settledPrefix = UInt16(clamping: open - range.lowerBound)
        if moved { segments[segment].entries[entry].hasMoved = true }
        let isWhole = open == range.upperBound && !segments[segment].entries[entry].hasMoved
        reduce(segment, by: 1)
        return isWhole ? .whole : .partial
    }

    /// Settles all deliveries of an event.
    mutating func settle(event sequence: UInt64) {
        guard let (segment, entry) = locate(sequence) else { return }
        var settled = 0
        for index in segments[segment].targetRange(entry) where segments[segment].targets[index] != 0 {
            segments[segment].targets[index] = 0
            settled += 1
        }
        reduce(segment, by: settled)
    }

    /// Removes the oldest segments without unresolved deliveries, but never the newest one.
    ///
    /// - Returns: the oldest segment that is still needed, if it has changed.
    mutating func release() -> UInt64? {
        var count = 0
        while count + 1 < segments.count, segments[count].unresolved == 0 { count += 1 }
        guard count > 0 else { return nil }
        segments.removeFirst(count)
        return segments.first?.number
    }

    /// Finds the first records with unresolved deliveries in the oldest segment.
    ///
    /// - Parameters:
    ///   - limit: the most records.
    ///   - bytes: the most bytes of the segment from the first record to the last one. The last one may be larger.
    /// - Returns: the records with the number of the segment; nil if it is also the newest one.
    func oldestUnresolved(limit: Int, bytes: Int) -> (segment: UInt64, records: [Unresolved])? {
        guard let segment = segments.first(where: { $0.unresolved > 0 }), segment.number != newestSegment else {
            return nil
        }
        let records = Self.unresolved(in: segment, from: 0, limit: limit).records
        let end = (records.first?.offset ?? 0) + bytes
        return (segment.number, Array(records.prefix { $0.offset < end }))
    }

    /// The position of a walk over the unresolved records. It contains the number of the segment, because older
    /// segments may be removed during the walk.
    struct Cursor {
        var segment: UInt64 = 0
        var entry = 0
    }

    /// Returns the next unresolved records in order.
    ///
    /// - Returns: at most `limit` records, or none, and the position of the next ones; nil after the last segment.
    func walk(_ cursor: Cursor, limit: Int) -> (segment: UInt64, records: [Unresolved], next: Cursor)? {
        guard let segment = segments.first(where: { $0.number >= cursor.segment }) else { return nil }
        let start = segment.number == cursor.segment ? cursor.entry : 0
        let part = Self.unresolved(in: segment, from: start, limit: limit)
        let isDone = part.next >= segment.entries.count
        let next = isDone ? Cursor(segment: segment.number + 1) : Cursor(segment: segment.number, entry: part.next)
        return (segment.number, part.records, next)
    }

    private static func unresolved(
        in segment: Segment,
        from start: Int,
        limit: Int
    ) -> (records: [Unresolved], next: Int) {
        var records: [Unresolved] = []
        var index = start
        while index < segment.entries.count, records.count < limit {
            let targets = segment.targets[segment.targetRange(index)].filter { $0 != 0 }
            if !targets.isEmpty {
                let entry = segment.entries[index]
                records.append(Unresolved(sequence: entry.sequence, offset: Int(entry.offset), targets: targets))
            }
            index += 1
        }
        return (records, index)
    }

    private func locate(_ sequence: UInt64) -> (segment: Int, entry: Int)? {
        for segment in segments.indices.reversed() {
            guard let first = segments[segment].entries.first, sequence >= first.sequence else { continue }
            return segments[segment].index(of: sequence).map { (segment, $0) }
        }
        return nil
    }

    private mutating func reduce(_ segment: Int, by count: Int) {
        segments[segment].unresolved -= count
        unresolved -= count
        if segments[segment].unresolved == 0, segment + 1 < segments.count { clear(segment) }
    }

    private mutating func clear(_ segment: Int) {
        segments[segment].entries = []
        segments[segment].targets = []
    }
}
