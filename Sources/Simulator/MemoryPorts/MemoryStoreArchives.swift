import SansIO
import StorePorts

extension MemoryStore {
    /// Adds events to an archive, and finishes or settles the deliveries that brought them.
    public func archive(_ write: ArchiveWrite, completion: @escaping StoreCompletion<Void>) {
        let first = takeSequences(write.events.count)
        // Events that may use the reserve of a full disk still need their sequences.
        if let unreserved { return run(.lazy, completion) { () throws(StoreError) in throw unreserved } }
        let fault: StoreError? =
            faults.isArchiveUncertain ? StoreError(.failed, "the disk does not confirm a write") : nil
        let completion: StoreCompletion<Void> = { completion(fault.map { .failure($0) } ?? $0) }
        replace(
            write.settling,
            write.finishing,
            write.durable ? .durable : .lazy,
            needsSpace: write.durable,
            completion
        ) {
            state.archive(write, firstSequence: first)
        }
    }

    /// Reads the events of an archive whose time is in a period.
    public func archived(
        _ reading: ArchiveReading,
        within reservation: ReadReservation,
        completion: @escaping StoreCompletion<ArchivePage>
    ) {
        run(.lazy, reservation.covering(completion)) { () throws(StoreError) in
            var page = state.archived(reading.bounded(by: reservation))
            page.damage = faults.archiveDamage
            return page
        }
    }

    /// The days of an archive that have events.
    public func archiveDays(_ archive: UInt64, completion: @escaping StoreCompletion<[ArchiveDay]>) {
        run(.lazy, completion) { () throws(StoreError) in state.archiveDays(archive) }
    }

    /// Removes the events of an archive that came in before a day, or all.
    public func expireArchive(_ archive: UInt64, before: Int64?, completion: @escaping StoreCompletion<ArchiveSize>) {
        run(.durable, completion) { () throws(StoreError) in state.expireArchive(archive, before: before) }
    }
}

extension MemoryStoreState {
    mutating func archive(_ write: ArchiveWrite, firstSequence: UInt64) {
        for block in ArchiveBlock.blocks(of: write.events, firstSequence: firstSequence) {
            let place = ArchiveCursor(minute: block.minute, day: write.day, sequence: block.sequence)
            change(block.events, at: place, in: write.archive)
        }
    }

    func archived(_ reading: ArchiveReading) -> ArchivePage {
        var page = ArchivePage(events: [])
        guard reading.from < reading.before, let blocks = archives[reading.archive] else { return page }
        let last = Timestamp(milliseconds: reading.before.milliseconds - 1).minute
        let isBeyond = { (place: ArchiveCursor) in
            place.minute >= reading.from.minute && reading.after.map { place > $0 } ?? true
        }
        var bytes = 0
        var end: ArchiveCursor?
        _ = blocks.first(.max, beyond: isBeyond) { place, events in
            guard place.minute <= last else { return false }
            guard (reading.day ?? place.day) == place.day else { return true }
            guard bytes < max(reading.bytes, 1) else {
                page.cursor = end
                return false
            }
            bytes += events.reduce(0) { $0 + $1.envelope.count }
            page.events += events.filter { reading.from <= $0.time && $0.time < reading.before }
            end = place
            return true
        }
        return page
    }

    func archiveDays(_ archive: UInt64) -> [ArchiveDay] {
        var days: [Int64: ArchiveDay] = [:]
        archives[archive]?.visit { place, events in
            let day = ArchiveDay(day: place.day, size: .zero, firstMinute: place.minute, lastMinute: place.minute)
            days[place.day, default: day].size += Self.size(of: events)
            days[place.day]?.lastMinute = place.minute
        }
        return days.values.sorted { $0.day < $1.day }
    }

    mutating func expireArchive(_ archive: UInt64, before: Int64?) -> ArchiveSize {
        var size = ArchiveSize.zero
        var expired: [ArchiveCursor] = []
        archives[archive]?.visit { place, events in
            guard before.map({ place.day < $0 }) ?? true else { return }
            expired.append(place)
            size += Self.size(of: events)
        }
        for place in expired { change(nil, at: place, in: archive) }
        return size
    }

    /// The memory store compresses nothing.
    private static func size(of events: [ArchivedEvent]) -> ArchiveSize {
        ArchiveSize(events: UInt64(events.count), bytes: events.reduce(0) { $0 + UInt64($1.envelope.count) })
    }
}
