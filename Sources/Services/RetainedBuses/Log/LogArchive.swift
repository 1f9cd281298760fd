import Accounting
import EventModel
import RetainedModel
import Router
import SansIO
import StorePorts

/// The records of one log in the store, and their size on the owner's ledger.
final class LogArchive {
    /// The end of a page, from which a later read can go on without passing over the earlier blocks of that minute.
    private struct Bookmark {
        let next: UInt64
        let cursor: ArchiveCursor
    }

    static let healingTime: Duration = .seconds(900)
    private static let maximumBookmarks: Int = 128

    let bus: RetainedBusARN
    let number: UInt64
    /// The bytes on the disk as of the last look, and those written since then, before compression.
    private(set) var bytes: Int = 0
    /// The oldest day with records, as of the last look.
    private(set) var oldestDay: Int64?
    private let context: RouterContext
    private var bookmarks: [Bookmark] = []
    /// The mean size of the records that were last read or written.
    private var recordBytes: Int = 1 << 10
    private var writtenBytes: Int = 0
    /// When a read has first met damage, by the minute in which it began.
    private var damage: [Int64: Timestamp] = [:]
    /// Whether all records are being removed. A reader must not take that for a loss.
    private var isEmptied: Bool = false
    private(set) var isClosed: Bool = false

    init(_ row: LogRow, _ context: RouterContext) { (bus, number, self.context) = (row.bus, row.number, context) }

    /// Reads the first records of a range in order, about `bytes` of them; none only if the range has none. Sequences that are
    /// left out were lost or have expired.
    func read(
        _ range: Range<UInt64>,
        bytes: Int,
        for owner: WorkOwner,
        completion: @escaping StoreCompletion<[LogRecord]>
    ) {
        let minute: Int64 = LogRecord.place(of: range.lowerBound).minute
        let marks = bookmarks.lazy.filter { $0.next <= range.lowerBound && $0.cursor.minute == minute }
        let mark: Bookmark? = marks.max { $0.cursor < $1.cursor }
        // No event has the sequence 0.
        let start: UInt64 = min(range.lowerBound, max(1, LogRecord.firstSequence(ofMinute: minute)))
        let walk = LogWalk(
            range: range,
            bytes: max(1, bytes),
            reached: mark?.next ?? start,
            cursor: mark?.cursor
        )
        read(walk, for: owner, completion: completion)
    }

    private func read(_ walk: LogWalk, for owner: WorkOwner, completion: @escaping StoreCompletion<[LogRecord]>) {
        let range: Range<UInt64> = walk.range
        let reading = ArchiveReading(
            archive: number,
            from: LogRecord.place(of: walk.reached),
            before: LogRecord.place(of: range.upperBound),
            after: walk.cursor,
            bytes: walk.pageBytes(withRecordsOf: recordBytes)
        )
        page(reading, for: owner) { [self] result in
            guard case .success(let page) = result else { return completion(result.map { _ in [] }) }
            guard !isEmptied else { return completion(.failure(StoreError(.conflict, "the log is removed"))) }
            var walk: LogWalk = walk
            let (records, isWhole): ([LogRecord], Bool) = walk.take(page, askedFor: reading.bytes)
            if records.isEmpty, page.cursor != nil {
                return context.clock.yield(for: owner) { [self, walk] in read(walk, for: owner, completion: completion)
                }
            }
            if walk.isDamaged, records.first?.sequence != range.lowerBound, awaitsHealing(at: range.lowerBound) {
                return completion(.failure(StoreError(.corrupt, "the log of \(bus) is corrupt")))
            }
            if !walk.isDamaged {
                // The first read of a subscriber follows the look at its oldest event.
                if let cursor = reading.after, !records.isEmpty { note(Bookmark(next: walk.reached, cursor: cursor)) }
                // The end of the range may have cut the last block.
                if isWhole, let cursor = page.cursor, let last = records.last, last.sequence + 1 < range.upperBound {
                    note(Bookmark(next: last.sequence + 1, cursor: cursor))
                }
            }
            completion(.success(records))
        }
    }

    /// Whether unreadable records do not count as lost yet, because another member of the cell may have them.
    private func awaitsHealing(at sequence: UInt64) -> Bool {
        let (minute, now): (Int64, Timestamp) = (LogRecord.place(of: sequence).minute, context.clock.now)
        let since: Timestamp = damage[minute] ?? now
        damage[minute] = since
        return now - since < Self.healingTime
    }

    private func note(_ bookmark: Bookmark) {
        guard !bookmarks.contains(where: { $0.next == bookmark.next }) else { return }
        if bookmarks.count == Self.maximumBookmarks { bookmarks.removeFirst() }
        bookmarks.append(bookmark)
    }

    private func noteSizes(of events: [ArchivedEvent]) {
        if !events.isEmpty { recordBytes = events.reduce(0) { $0 + $1.envelopeBytes } / events.count }
    }

    /// Reads a page, reports what is corrupt to the operator, and completes in a turn of the owner.
    private func page(
        _ reading: ArchiveReading,
        for owner: WorkOwner,
        completion: @escaping StoreCompletion<ArchivePage>
    ) {
        context.ledger.memory.reserveRead(reading.bytes, for: owner) { [weak self, context, bus] reservation in
            context.store.archived(reading, within: reservation) { result in
                if case .success(let page) = result, let damage = page.damage.first {
                    let fields: [String: String] = ["bus": bus.description, "damage": damage]
                    let text: String = "the log of a retained bus is corrupt"
                    context.notice(.service(ServiceNotice(kind: "retainedLogCorrupt", .error, text, fields: fields)))
                }
                context.clock.yield(for: owner, as: "retained log") { [weak self] in
                    if case .success(let page) = result { self?.noteSizes(of: page.events) }
                    withExtendedLifetime(reservation) { completion(result) }
                }
            }
        }
    }

    /// Finds the newest readable record, and the sequence from which none has been used. Unless the end of the log is unreadable,
    /// the one follows the other.
    func findEnd(completion: @escaping StoreCompletion<(last: LogRecord?, unused: UInt64)>) {
        measure { [self] result in
            guard case .success(let days) = result, let minute = days.map(\.lastMinute).max() else {
                return completion(result.map { _ in (nil, 0) })
            }
            let end: UInt64 = LogRecord.firstSequence(ofMinute: minute + 1)
            let reading = ArchiveReading(
                archive: number,
                from: LogRecord.place(of: LogRecord.firstSequence(ofMinute: minute)),
                before: LogRecord.place(of: end),
                bytes: 1 << 20
            )
            findLast(reading, nil, isDamaged: false) { result in
                completion(
                    result.map { last, isDamaged in (last, isDamaged ? end : last.map { $0.sequence + 1 } ?? end) }
                )
            }
        }
    }

    private func findLast(
        _ reading: ArchiveReading,
        _ last: LogRecord?,
        isDamaged: Bool,
        completion: @escaping StoreCompletion<(LogRecord?, Bool)>
    ) {
        page(reading, for: .node) { [self] result in
            guard case .success(let page) = result else { return completion(result.map { _ in (nil, false) }) }
            let (last, isDamaged) = (
                page.events.last.flatMap(LogRecord.init) ?? last, isDamaged || !page.damage.isEmpty
            )
            guard let cursor = page.cursor else { return completion(.success((last, isDamaged))) }
            var next: ArchiveReading = reading
            next.after = cursor
            findLast(next, last, isDamaged: isDamaged, completion: completion)
        }
    }

    /// Adds records of one day, all or none. Completes when they are durable.
    func write(
        _ records: ArraySlice<LogRecord>,
        settling: [DeliveryRef] = [],
        finishing: [ParkedRef] = [],
        completion: @escaping StoreCompletion<Void>
    ) {
        let day: Int64 = records[records.startIndex].trailer.steadyTime.day
        assert(records.last?.trailer.steadyTime.day == day, "the records of a write expire together")
        let events: [ArchivedEvent] = LogRecord.archived(records)
        let size: Int = events[0].bytes.count
        noteSizes(of: events)
        let write = ArchiveWrite(
            archive: number,
            day: day,
            events: events,
            settling: settling,
            finishing: finishing,
            durable: true
        )
        context.store.archive(write) { [self] result in
            if case .success = result {
                writtenBytes += size
                oldestDay = oldestDay ?? day
                count(bytes + size)
            }
            completion(result)
        }
    }

    /// Completes when all earlier writes that have taken effect are durable. It needs no space.
    func synchronize(completion: @escaping StoreCompletion<Void>) {
        context.store.expireArchive(number, before: 0) { completion($0.map { _ in }) }
    }

    /// Removes the records before a day, or all.
    func expire(before day: Int64?, completion: @escaping StoreCompletion<Void>) {
        if day == nil { isEmptied = true }
        context.store.expireArchive(number, before: day) { [self] result in
            guard case .success = result else { return completion(result.map { _ in }) }
            measure { completion($0.map { _ in }) }
        }
    }

    /// Takes a look at the days.
    func measure(completion: @escaping StoreCompletion<[ArchiveDay]>) {
        let before: Int = writtenBytes
        context.store.archiveDays(number) { [self] result in
            if case .success(let days) = result {
                oldestDay = days.first?.day ?? (writtenBytes == before ? nil : oldestDay)
                count(days.reduce(0) { $0 + Int($1.size.bytes) } + writtenBytes - before)
            }
            completion(result)
        }
    }

    /// Takes the log off the ledger.
    func close() {
        count(0)
        isClosed = true
    }

    private func count(_ size: Int) {
        guard !isClosed else { return }
        context.ledger[bus.account].archivedBytes += size - bytes
        bytes = size
    }
}
