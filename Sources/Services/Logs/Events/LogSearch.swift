import Router
import SansIO
import ServiceKit
import StorePorts

/// Reads one page of a group's events, a block or a few in each turn.
package final class LogSearch {
    package typealias Completion = (Result<LogSearch, LogFault>) -> Void

    /// An event that was found. It has a copy of its message, because a slice would keep the store's whole page.
    package struct Hit {
        package let time: Timestamp
        package let ingested: Timestamp
        package let message: String
        package let stream: String
        package let position: LogPosition
        fileprivate let serial: UInt64

        /// The serial number alone could repeat after a move.
        package var id: String { "\(UInt64(bitPattern: ingested.milliseconds))\(serial)" }
    }

    /// Covers a page of the shortest events, as hits, as candidates of a ``SortedPage``, and as the values of a response.
    package static let reservedBytes: Int = 6 << 20
    /// So much of a stream's name does not count for the size of a page.
    private static let freeNameBytes: Int = 128
    private static let turnSteps: Int = 1_000_000
    private static let pageBytes: Int = 1 << 20
    private static let turnBytes: Int = 128 << 10
    /// The steps for an event beside those for its message.
    private static let eventSteps: Int = 100

    package var limit: Int = 10_000
    package var filter: LogFilter = LogFilter()
    /// Whether the response repeats the name of the stream in each event.
    package var showsStreams: Bool = false
    /// In the order of the store, unless the search is sorted.
    package private(set) var hits: ArraySlice<Hit> = []
    /// Where a search that has stopped early continues, in its direction.
    package private(set) var continuation: LogPosition?
    /// How far a backward search has come in the minute before its ``continuation``, if one call could not read that minute.
    package private(set) var resumption: LogPosition?
    /// Where a sorted search continues; nil at the end.
    package private(set) var sortedContinuation: SortedPosition?

    private let storage: LogStorage
    private let archive: UInt64
    private let times: Range<Timestamp>
    private let work: WorkBudget
    /// The name of the stream with an ID; nil if its events are not wanted.
    private let stream: (UInt64) -> String?
    private var bytes: Int = 0
    /// That of the first event that was examined.
    private var firstMinute: Int64?

    init(
        _ archive: UInt64,
        in storage: LogStorage,
        times: Range<Timestamp>,
        work: WorkBudget,
        stream: @escaping (UInt64) -> String?
    ) {
        (self.archive, self.storage, self.times, self.work, self.stream) = (archive, storage, times, work, stream)
    }

    package var start: LogPosition { LogPosition(minute: times.lowerBound.minute) }
    package var end: LogPosition { LogPosition(minute: (times.upperBound + .milliseconds(-1)).minute + 1) }
    /// The place behind the last hit.
    package var afterHits: LogPosition? { hits.last?.position.next }

    private var isFull: Bool { hits.count >= limit || bytes >= Self.pageBytes }

    private func size(of hit: Hit) -> Int {
        let name: Int = showsStreams ? max(0, hit.stream.utf8.count - Self.freeNameBytes) : 0
        return hit.message.utf8.count + LogEvent.overhead + name
    }

    /// Finds the first events from a place on.
    package func forward(from position: LogPosition, completion: @escaping Completion) {
        let from = position.isBefore(start) ? start : position
        scan(from: from, to: end, stopsEarly: true) { [self] hit in
            guard !isFull, hits.isEmpty || bytes + size(of: hit) <= Self.pageBytes else { return false }
            hits.append(hit)
            bytes += size(of: hit)
            return true
        } completion: { [self] result in
            completion(
                result.map { stop in
                    continuation = stop
                    return self
                }
            )
        }
    }

    /// Finds the earliest events from a place on.
    package func sorted(from given: SortedPosition, completion: @escaping Completion) {
        let from: SortedPosition = given.place.isBefore(start) ? SortedPosition(start) : given
        let capacity: SortedPage.Capacity = SortedPage.Capacity(count: limit, bytes: Self.pageBytes)
        var page: SortedPage = SortedPage(from: from, capacity: capacity, size: size(of:))
        scan(from: from.place, to: end, stopsEarly: true) { hit in
            page.take(hit)
        } completion: { [self] result in
            completion(
                result.map { stop in
                    page.finish(at: stop, firstMinute: firstMinute)
                    hits = page.hits[...]
                    sortedContinuation = page.next
                    return self
                }
            )
        }
    }

    /// Finds the last events before a place. `resumption` is that of the search which returned the place.
    package func backward(
        from position: LogPosition,
        resuming resumption: LogPosition?,
        completion: @escaping Completion
    ) {
        backward(from: position, minutes: 1, resuming: resumption, completion: completion)
    }

    /// The store reads only forward, so this reads ever longer periods before the place.
    private func backward(
        from position: LogPosition,
        minutes: Int64,
        resuming given: LogPosition?,
        completion: @escaping Completion
    ) {
        let to = end.isBefore(position) ? end : position
        guard start.isBefore(to) else { return completion(.success(self)) }
        let first: LogPosition = LogPosition(minute: max(start.minute, to.minute - minutes + (to.index > 0 ? 1 : 0)))
        let resumed: LogPosition? = given.flatMap { $0.minute == first.minute && $0.isBefore(to) ? $0 : nil }
        let from: LogPosition = resumed ?? first
        var (found, foundBytes, isCut): (ArraySlice<Hit>, Int, Bool) = ([], 0, false)
        var droppedBytes: Int = 0
        scan(from: from, to: to, stopsEarly: false) { [self] hit in
            found.append(hit)
            foundBytes += size(of: hit)
            while case let count = hits.count + found.count,
                count > limit || count > 1 && bytes + foundBytes > Self.pageBytes
            {
                let dropped: Int = size(of: found.removeFirst())
                foundBytes -= dropped
                droppedBytes += dropped + MemoryLayout<Hit>.stride
                isCut = true
            }
            // A slice keeps the elements that were removed from it.
            if droppedBytes > Self.pageBytes {
                found = Array(found)[...]
                droppedBytes = 0
            }
            return true
        } completion: { [self] result in
            guard case .success(let reached) = result else { return completion(result.map { _ in self }) }
            let stop: LogPosition? = reached.flatMap { $0.isBefore(to) ? $0 : nil }
            if minutes == 1 { resumption = stop }
            if stop == nil { (hits, bytes) = (found + hits, bytes + foundBytes) }
            guard stop == nil, resumed == nil, !isCut, !isFull, !work.isRunningLow else {
                continuation = stop != nil ? to : isCut ? hits.first?.position : from
                return completion(.success(self))
            }
            backward(from: from, minutes: minutes * 4, resuming: nil, completion: completion)
        }
    }

    /// Offers the matching events between two places to `take`. Completes with the place where that or the budget stopped it, or nil.
    private func scan(
        from: LogPosition,
        to: LogPosition,
        stopsEarly: Bool,
        take: @escaping (Hit) -> Bool,
        completion: @escaping (Result<LogPosition?, LogFault>) -> Void
    ) {
        // After a move, the blocks are others.
        let shortcut = from.shortcut.flatMap { $0.archive == archive ? $0 : nil }
        var place = LogPosition(minute: from.minute, index: shortcut?.index ?? 0, shortcut: shortcut)
        func read(after cursor: ArchiveCursor?) {
            let reading = ArchiveReading(
                archive: archive,
                from: Timestamp(milliseconds: from.minute * 60_000),
                before: Timestamp(milliseconds: (to.minute + (to.index > 0 ? 1 : 0)) * 60_000),
                after: cursor,
                bytes: Self.turnBytes
            )
            storage.read(reading) { result in
                guard case .success(let page) = result else {
                    return completion(result.map { _ in nil }.mapError { .resource(.store($0)) })
                }
                examine(page.events[...], upTo: page.cursor)
            }
        }
        func examine(_ events: ArraySlice<ArchivedEvent>, upTo cursor: ArchiveCursor?) {
            let endOfTurn: Int = work.spent + Self.turnSteps
            for index in events.indices {
                guard work.spent < endOfTurn else {
                    let clock: any ClockPort = storage.context.clock
                    return clock.yield(for: clock.turns.owner, as: "logs") { examine(events[index...], upTo: cursor) }
                }
                let stored: ArchivedEvent = events[index]
                if stored.time.minute != place.minute { place = LogPosition(minute: stored.time.minute) }
                guard place.isBefore(to) else { return completion(.success(nil)) }
                // Each event gets most of a budget, so the result of a filter does not depend on where pages end.
                if stopsEarly, work.isRunningLow, from.isBefore(place) { return completion(.success(place)) }
                firstMinute = firstMinute ?? place.minute
                work.spend(Self.eventSteps + stored.envelopeBytes)
                do throws(LogFault) {
                    if !place.isBefore(from), let hit = try hit(stored, at: place), !take(hit) {
                        return completion(.success(place))
                    }
                } catch {
                    return completion(.failure(error))
                }
                place.index += 1
            }
            guard let cursor else { return completion(.success(nil)) }
            if cursor.minute == place.minute { place.shortcut = (archive, cursor, place.index) }
            guard stopsEarly ? !work.isRunningLow && !isFull : work.remaining > WorkBudget.lowMark else {
                var stop = place
                // The shortcut helps even if the scan has not reached its first place.
                if stop.isBefore(from) { stop.index = from.index }
                return completion(.success(stop))
            }
            read(after: cursor)
        }
        read(after: shortcut?.cursor)
    }

    private func hit(_ stored: ArchivedEvent, at position: LogPosition) throws(LogFault) -> Hit? {
        guard times.contains(stored.time), let event = StoredLogEvent(stored), let name = stream(event.stream) else {
            return nil
        }
        guard let isMatch = filter.matches(event.message, work: work) else {
            let activity: String = "Matching the log event with the timestamp \(event.time.milliseconds)"
            throw .invalid("\(WorkBudget.excess(activity)). Use a filter pattern with fewer conditions.")
        }
        guard isMatch else { return nil }
        return Hit(
            time: event.time,
            ingested: event.ingested,
            message: String(decoding: event.message, as: UTF8.self),
            stream: name,
            position: position,
            serial: event.serial
        )
    }
}
