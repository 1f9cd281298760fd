import Router
import SansIO
import ServiceKit
import StorePorts

/// Reads one page of a group's events in the order of time, a block or a few in each turn.
///
/// The store gives a minute in the order of arrival, so its earliest events are known only at its end. A call therefore finishes the
/// minute that it has begun, with further budgets if necessary.
package final class LogSearch {
    package typealias Completion = (Result<LogSearch, LogFault>) -> Void

    /// An event that was found. It has a copy of its message, because a slice would keep the store's whole page.
    package struct Hit {
        package let time: Timestamp
        package let ingested: Timestamp
        package let message: String
        package let stream: String
        let position: LogPosition
        /// What it takes of a page.
        let size: Int
        fileprivate let serial: UInt64

        var rank: LogRank { LogRank(milliseconds: time.milliseconds, index: position.index) }

        /// The serial number alone could repeat after a move.
        package var id: String { "\(UInt64(bitPattern: ingested.milliseconds))\(serial)" }
    }

    /// Covers a page of the shortest events, as hits, as candidates of a ``LogSelection``, and as the values of a response.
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
    /// In the direction of the search.
    package private(set) var hits: [Hit] = []
    /// Where the search continues; nil if it has reached the end of its period.
    package private(set) var continuation: LogCursor?
    /// Where the events begin that are later than the page; nil without hits.
    package private(set) var later: LogCursor?

    private let storage: LogStorage
    private let archive: UInt64
    private let times: Range<Timestamp>
    private var work: WorkBudget
    /// The name of the stream with an ID; nil if its events are not wanted.
    private let stream: (UInt64) -> String?
    private var capacity: LogSelection.Capacity = LogSelection.Capacity(count: 0, bytes: 0)
    /// Whether the call's own budget is used up.
    private var hasRenewedWork: Bool = false

    init(
        _ archive: UInt64,
        in storage: LogStorage,
        times: Range<Timestamp>,
        work: WorkBudget,
        stream: @escaping (UInt64) -> String?
    ) {
        (self.archive, self.storage, self.times, self.work, self.stream) = (archive, storage, times, work, stream)
    }

    private var start: LogPosition { LogPosition(minute: times.lowerBound.minute) }
    private var end: LogPosition { LogPosition(minute: (times.upperBound + .milliseconds(-1)).minute + 1) }
    private var shouldEnd: Bool { capacity.count == 0 || hasRenewedWork || work.isRunningLow }

    /// Where a search of the whole period begins.
    package func beginning(isForward: Bool) -> LogCursor {
        LogCursor(isForward: isForward, place: isForward ? start : end)
    }

    /// Where the events end that are earlier than the page; nil without hits.
    package var earlier: LogCursor? {
        hits.min { $0.rank < $1.rank }.map {
            let pass: LogCursor.Pass = LogCursor.Pass(bound: $0.rank, count: 0, lag: 0)
            return LogCursor(isForward: false, place: LogPosition(minute: $0.position.minute), pass: pass)
        }
    }

    /// Finds the page that begins at a cursor.
    package func read(from cursor: LogCursor, completion: @escaping Completion) {
        capacity = LogSelection.Capacity(count: limit, bytes: Self.pageBytes)
        if cursor.isForward {
            return forward(from: cursor.place.isBefore(start) ? beginning(isForward: true) : cursor, completion)
        }
        let to: LogPosition = LogPosition(minute: min(end.minute, cursor.place.minute + (cursor.pass == nil ? 0 : 1)))
        backward(before: to, below: cursor.pass?.bound, minutes: 1, completion)
    }

    private func forward(from cursor: LogCursor, _ completion: @escaping Completion) {
        var pass: ForwardPass = ForwardPass(at: cursor.place, resuming: cursor.pass, capacity: capacity)
        scan(from: cursor.place, to: end) { [self] stored, place throws(LogFault) in
            if !pass.covers(place) {
                guard close(&pass) else { return false }
                if pass.hasBegun, shouldEnd {
                    continuation = LogCursor(isForward: true, place: place)
                    return false
                }
                pass = ForwardPass(at: place, resuming: nil, capacity: capacity)
            }
            if pass.wants(stored.time, at: place), let hit = try hit(stored, at: place) { pass.selection.add(hit) }
            return !pass.isDecided || close(&pass)
        } completion: { [self] result in
            if case .success(true) = result { _ = close(&pass) }
            completion(result.map { _ in self })
        }
    }

    /// Adds the events of a pass to the page, and returns whether all of them fitted.
    private func close(_ pass: inout ForwardPass) -> Bool {
        capacity = pass.selection.trim()
        hits += pass.selection.hits
        continuation = pass.remainder
        if !pass.selection.hits.isEmpty { later = continuation ?? LogCursor(isForward: true, place: pass.end) }
        return continuation == nil
    }

    /// The store reads only forward, so this reads ever longer periods before a minute. It gives up a long one that is too costly.
    private func backward(
        before to: LogPosition,
        below bound: LogRank?,
        minutes: Int64,
        _ completion: @escaping Completion
    ) {
        guard start.isBefore(to) else { return completion(.success(self)) }
        let from: LogPosition = LogPosition(minute: max(start.minute, to.minute - minutes))
        var selection: LogSelection = LogSelection(isForward: false, capacity: capacity)
        var latest: (rank: LogRank, minute: Int64, count: Int)?
        scan(from: from, to: to) { [self] stored, place throws(LogFault) in
            guard minutes == 1 || !shouldEnd else { return false }
            let rank: LogRank = LogRank(milliseconds: stored.time.milliseconds, index: place.index)
            if bound.map({ rank < $0 }) ?? true, !selection.leavesOut(rank, at: place),
                let hit = try hit(stored, at: place)
            {
                selection.add(hit)
                latest = (max(rank, latest?.rank ?? rank), place.minute, 0)
            }
            if latest?.minute == place.minute { latest?.count = place.index + 1 }
            return true
        } completion: { [self] result in
            guard case .success(true) = result else {
                continuation = LogCursor(isForward: false, place: to)
                return completion(result.map { _ in self })
            }
            if hits.isEmpty, let latest {
                let pass: LogCursor.Pass = LogCursor.Pass(bound: latest.rank, count: latest.count, lag: 60_000)
                later = LogCursor(isForward: true, place: LogPosition(minute: latest.minute), pass: pass)
            }
            capacity = selection.trim()
            hits += selection.hits
            if selection.ceiling != nil {
                continuation = earlier
            } else if shouldEnd, start.isBefore(from) {
                continuation = LogCursor(isForward: false, place: from)
            } else {
                return backward(before: from, below: nil, minutes: minutes * 4, completion)
            }
            completion(.success(self))
        }
    }

    /// Offers the events from a place up to a minute to `take`, until that returns false. Completes with whether it took all.
    private func scan(
        from: LogPosition,
        to: LogPosition,
        take: @escaping (ArchivedEvent, LogPosition) throws(LogFault) -> Bool,
        completion: @escaping (Result<Bool, LogFault>) -> Void
    ) {
        // After a move, the blocks are others.
        let shortcut = from.shortcut.flatMap { $0.archive == archive ? $0 : nil }
        var place = LogPosition(minute: from.minute, index: shortcut?.index ?? 0, shortcut: shortcut)
        func read(after cursor: ArchiveCursor?) {
            let reading = ArchiveReading(
                archive: archive,
                from: Timestamp(milliseconds: from.minute * 60_000),
                before: Timestamp(milliseconds: to.minute * 60_000),
                after: cursor,
                bytes: Self.turnBytes
            )
            storage.read(reading) { result in
                guard case .success(let page) = result else {
                    return completion(result.map { _ in false }.mapError { .resource(.store($0)) })
                }
                examine(page.events[...], upTo: page.cursor)
            }
        }
        func examine(_ events: ArraySlice<ArchivedEvent>, upTo cursor: ArchiveCursor?) {
            var steps: Int = 0
            for index in events.indices {
                guard steps < Self.turnSteps else {
                    let clock: any ClockPort = storage.context.clock
                    return clock.yield(for: clock.turns.owner, as: "logs") { examine(events[index...], upTo: cursor) }
                }
                let stored: ArchivedEvent = events[index]
                if stored.time.minute != place.minute { place = LogPosition(minute: stored.time.minute) }
                // Each event gets most of a budget, so the result of a filter does not depend on where pages end.
                if work.isRunningLow { (work, hasRenewedWork) = (work.successor(), true) }
                let spent: Int = work.spent
                work.spend(Self.eventSteps + stored.envelopeBytes)
                do throws(LogFault) {
                    if !place.isBefore(from), try !take(stored, place) { return completion(.success(false)) }
                } catch {
                    return completion(.failure(error))
                }
                steps += work.spent - spent
                place.index += 1
            }
            guard let cursor else { return completion(.success(true)) }
            if cursor.minute == place.minute { place.shortcut = (archive, cursor, place.index) }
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
        let message: String = String(decoding: event.message, as: UTF8.self)
        let nameBytes: Int = showsStreams ? max(0, name.utf8.count - Self.freeNameBytes) : 0
        return Hit(
            time: event.time,
            ingested: event.ingested,
            message: message,
            stream: name,
            position: position,
            size: message.utf8.count + LogEvent.overhead + nameBytes,
            serial: event.serial
        )
    }
}
