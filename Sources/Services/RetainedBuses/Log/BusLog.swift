import Accounting
import EventModel
import KeyManagement
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Consecutive events of a log.
package struct LogPage: Equatable {
    package var events: [RetainedEvent]
    /// Where the next read begins.
    package var next: UInt64
    /// The sequences before the first event that have expired, or that the store has lost; nil for none.
    package var lost: Range<UInt64>?
}

/// The durable events of one retained bus, as its readers see them. Completions run on a later turn.
package final class BusLog {
    package let bus: RetainedBusARN
    /// The sequence of the oldest event that is retained; that of the head if there is none.
    package private(set) var first: UInt64
    /// No event that the bus took after this wall time has expired.
    package private(set) var windowStart: Timestamp
    /// The sequence behind the newest durable event.
    private(set) var next: UInt64
    /// What the trailer of the next event begins with.
    private(set) var trailer: LogTrailer = LogTrailer(time: .zero, steadyTime: .zero)
    /// As the store has it.
    private(set) var row: LogRow
    let archive: LogArchive
    let host: LogHost
    /// The sequences below this one may have been used, although the store cannot read their events.
    private var unreadableEnd: UInt64 = 0
    /// The newest events, up to the head.
    private var newest: [RetainedEvent] = []
    private let newestMemory: MemoryReservation
    /// The durable events that the readers have not heard of.
    private var unannounced: [RetainedEvent] = []
    private var context: RouterContext { host.context }

    /// What an event takes in memory beside its bytes.
    private static let eventOverhead: Int = 64

    static func memory(of events: ArraySlice<RetainedEvent>) -> Int {
        events.reduce(0) { $0 + $1.stored.count + eventOverhead }
    }

    init(_ row: LogRow, _ host: LogHost) {
        (bus, first, next, windowStart) = (row.bus, row.first, row.floor, row.windowStart)
        (self.row, self.host) = (row, host)
        archive = LogArchive(row, host.context)
        newestMemory = host.context.ledger[row.bus.account].memory.charge(0, for: .parsed)
    }

    /// The position behind the newest event.
    package var head: BusPosition { BusPosition(epoch: row.epoch, next: next) }

    /// The sequence that the next event gets.
    var nextUnused: UInt64 { max(next, unreadableEnd) }

    /// The bytes of the log on the disk, as of a few seconds ago.
    package var storedBytes: Int { archive.bytes }

    /// Why the bus can neither take nor hand out events; nil if it can. Reads do not check this.
    package var keyFault: KeyFault? { context.keys.fault(of: bus.keyed, onBus: bus.description) }

    /// The position in the present epoch from which a reader misses nothing. It may be before ``first``.
    package func resolve(_ position: BusPosition) -> BusPosition {
        BusPosition(epoch: row.epoch, next: max(1, min(row.resolve(position), next)))
    }

    /// The events from a sequence up to the head; nil unless all of them are in memory. Do not keep the slice beyond the turn.
    package func recent(from sequence: UInt64) -> ArraySlice<RetainedEvent>? {
        guard sequence < next else { return [] }
        guard sequence >= first, next - sequence <= newest.count else { return nil }
        return newest.suffix(Int(next - sequence))
    }

    /// Some consecutive events from a sequence on, and none at the head; nil unless they are in memory. Do not keep the slice
    /// beyond the turn.
    func inMemory(from sequence: UInt64) -> ArraySlice<RetainedEvent>? {
        recent(from: sequence) ?? host.chunks.events(of: self, from: sequence)
    }

    /// Reads consecutive events, at least one unless the page reaches the head. A page from the store ends with a block, and can
    /// exceed `bytes` by a megabyte. The memory and the turn are those of `reader`.
    package func read(
        from sequence: UInt64,
        bytes: Int,
        for reader: AccountID,
        completion: @escaping StoreCompletion<LogPage>
    ) {
        let (start, end): (UInt64, UInt64) = (max(sequence, first), next)
        func page(_ events: [RetainedEvent]) -> LogPage {
            let found: UInt64 = events.first?.sequence ?? max(start, end)
            return LogPage(
                events: events,
                next: found + UInt64(events.count),
                lost: found > sequence ? sequence..<found : nil
            )
        }
        if let events = recent(from: start) {
            var left: Int = max(1, bytes)
            let taken: ArraySlice<RetainedEvent> = events.prefix { event in
                defer { left -= event.stored.count }
                return left > 0
            }
            let found: LogPage = page(Array(taken))
            return context.clock.yield(for: .account(reader), as: "retained log") { completion(.success(found)) }
        }
        archive.read(start..<end, bytes: bytes, for: .account(reader)) { result in
            completion(
                result.map { records in
                    let gap: Int? = records.indices.first { records[$0].sequence != records[0].sequence + UInt64($0) }
                    return page(records[..<(gap ?? records.count)].map { $0.event })
                }
            )
        }
    }

    /// The sequence of the first retained event that the bus took at a wall time or later; that of the head if there is none.
    package func sequence(at time: Timestamp, completion: @escaping StoreCompletion<UInt64>) {
        search(first..<next, for: time, completion: completion)
    }

    /// All events before the range are earlier than `time`, and none behind it is.
    private func search(_ range: Range<UInt64>, for time: Timestamp, completion: @escaping StoreCompletion<UInt64>) {
        guard !range.isEmpty else {
            return context.clock.yield(for: .account(bus.account)) { completion(.success(range.lowerBound)) }
        }
        let half: UInt64 = range.lowerBound + UInt64(range.count / 2)
        // The store finds the beginning of a minute without passing over other events.
        let start: UInt64 = half - half % LogRecord.sequencesPerMinute
        let middle: UInt64 = start > range.lowerBound ? start : half
        archive.read(middle..<range.upperBound, bytes: 1, for: .account(bus.account)) { [self] result in
            guard case .success(let records) = result else { return completion(result.map { _ in 0 }) }
            guard let earlier = records.last(where: { $0.trailer.time < time }) else {
                return search(range.lowerBound..<middle, for: time, completion: completion)
            }
            guard earlier.sequence == records.last?.sequence else { return completion(.success(earlier.sequence + 1)) }
            search(earlier.sequence + 1..<range.upperBound, for: time, completion: completion)
        }
    }

    /// When the bus took the first retained event from a sequence on; nil if there is none.
    package func time(of sequence: UInt64, completion: @escaping StoreCompletion<Timestamp?>) {
        read(from: sequence, bytes: 1, for: bus.account) { completion($0.map { $0.events.first?.time }) }
    }

    /// The wall time from which the retention deletes an event, unless the log is held. Whole days expire together.
    package func expiry(ofEventAt time: Timestamp) -> Timestamp {
        let now: SteadyClock.Mark = context.clock.mark
        let days: Int = host.record(bus)?.retentionDays ?? RetainedBusRecord.defaultRetentionDays
        let endOfDay = Timestamp(milliseconds: ((time + (now.time - now.wall)).day + 1) * 86_400_000)
        return endOfDay + context.lifetime(.seconds(days * 86_400), of: bus.account) + (now.wall - now.time)
    }
}

/// What the writer, the retention and a move change.
extension BusLog {
    /// Finds the head in the store.
    func open(completion: @escaping StoreCompletion<Void>) {
        archive.findEnd { [self] result in
            if case .success(let (last, unused)) = result {
                assert(newest.isEmpty, "a log is opened before it takes events")
                // Another member may read the end of this minute, so the head passes it only when the row says so.
                let minute: UInt64 = (max(1, unused) - 1) / LogRecord.sequencesPerMinute
                next = max(next, last.map { $0.sequence + 1 } ?? minute * LogRecord.sequencesPerMinute)
                unreadableEnd = unused
                if let last { trailer = last.trailer.following(last.sequence) }
            }
            completion(result.map { _ in })
        }
    }

    func adopt(_ row: LogRow) {
        assert(row.number == archive.number && row.bus == bus, "a log keeps its archive")
        self.row = row
        if row.floor > next {
            release(newest.count)
            next = row.floor
        }
        forget(before: row.first, takenBefore: row.windowStart)
    }

    /// Lets no reader have the events before a sequence.
    func forget(before sequence: UInt64, takenBefore time: Timestamp) {
        assert(sequence <= next, "only stored events expire")
        (first, windowStart) = (max(first, sequence), max(windowStart, time))
    }

    /// Changes the row as it is after all earlier changes of the account. A full disk takes the change.
    func changeRow(_ change: @escaping (inout LogRow) -> Void, completion: @escaping (ResourceError?) -> Void) {
        let key: ResourceKey = LogRow.key(of: bus)
        host.rows.put(key, usesReserve: true) { current throws(ResourceError) in
            guard var row = current else { throw .notFound(key) }
            change(&row)
            return row
        } completion: { (result: Result<LogRow, ResourceError>) in
            if case .failure(let error) = result { completion(error) } else { completion(nil) }
        }
    }

    /// Moves the head over events that are durable. The readers hear of them on a later turn.
    func append(_ events: [RetainedEvent], following: LogTrailer) {
        precondition(events.first?.sequence == next, "the sequences of a log have no holes")
        next += UInt64(events.count)
        trailer = following
        let bytes: Int = Self.memory(of: events[...])
        if newestMemory.bytes + bytes > host.recentLimit / 4 || host.recentBytes + bytes > host.recentLimit {
            release(newest.count - newest.count / 2)
        }
        newest += events
        newestMemory.resize(to: newestMemory.bytes + bytes)
        host.recentBytes += bytes
        if host.recentBytes > host.recentLimit { release(newest.count) }
        if unannounced.isEmpty {
            context.clock.yield(for: .account(bus.account), as: "retained log") { [self] in
                let events: [RetainedEvent] = unannounced
                unannounced = []
                host.onAppend(bus, events[...])
            }
        }
        unannounced += events
    }

    /// Frees the memory of the events before a sequence.
    func release(before sequence: UInt64) { release(max(0, newest.count - Int(next - min(next, sequence)))) }

    private func release(_ count: Int) {
        let bytes: Int = Self.memory(of: newest.prefix(count))
        newest = Array(newest.dropFirst(count))
        newestMemory.resize(to: newestMemory.bytes - bytes)
        host.recentBytes -= bytes
    }
}
