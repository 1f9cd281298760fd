import SansIO
import StorePorts

/// Events that an archive may have already: a write that has failed may have taken effect, and an earlier version of the program may
/// have left deliveries in the journal whose events were written.
struct RepeatedEvents {
    /// The envelopes, by the minute of the events' time.
    private var envelopes: [Int64: Set<[UInt8]>] = [:]
    /// Where the archive has them at the earliest: a block has a higher sequence than its events had in the journal.
    private var first = (day: Int64.max, sequence: UInt64.max)
    /// Where the last page of a minute ended.
    private var cursor: ArchiveCursor?

    mutating func add(_ event: ArchivedEvent, _ ref: DeliveryRef, acceptedAt: Timestamp) {
        envelopes[event.time.minute, default: []].insert(event.envelope)
        first = (min(first.day, acceptedAt.day), min(first.sequence, ref.event))
        cursor = nil
    }

    /// What to read next; nil when nothing is left to find out.
    func reading(of archive: UInt64) -> ArchiveReading? {
        guard let minute = envelopes.keys.min() else { return nil }
        return ArchiveReading(
            archive: archive,
            from: Timestamp(milliseconds: minute * 60_000),
            before: Timestamp(milliseconds: (minute + 1) * 60_000),
            after: cursor ?? ArchiveCursor(minute: minute, day: first.day, sequence: first.sequence),
            bytes: 1 << 20
        )
    }

    /// Takes in what was read, and returns the envelopes that the archive has.
    mutating func take(_ page: ArchivePage) -> Set<[UInt8]> {
        guard let minute = envelopes.keys.min(), let wanted = envelopes[minute] else { return [] }
        var found: Set<[UInt8]> = []
        for event in page.events where wanted.contains(event.envelope) { found.insert(event.envelope) }
        let isOver = page.cursor == nil || found.count == wanted.count
        envelopes[minute] = isOver ? nil : wanted.subtracting(found)
        cursor = isOver ? nil : page.cursor
        return found
    }
}
