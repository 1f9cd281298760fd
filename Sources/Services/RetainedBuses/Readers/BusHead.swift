import BusFeeds
import EventModel
import EventPattern
import Router
import SansIO

/// A compiled filter, which all subscribers of a bus that have it share.
final class SharedFilter {
    /// Matching an event may take this many steps, and as many for each of its kilobytes, before it counts as costly.
    private static let plainSteps: Int = 200_000

    let filter: FeedFilter
    /// Nil if the filter matches every event.
    fileprivate let pattern: Pattern?
    /// Its number in the matcher of the head, and the first sequence that was matched with it.
    fileprivate var entry: (number: UInt32, since: UInt64)?
    /// Whether its subscribers match each event in their own turns, because it would hold up the others.
    fileprivate var isCostly: Bool = false
    /// Whether a read has used it since the last sweep.
    fileprivate var isUsed: Bool = true
    fileprivate var waiting: [UInt64: BusHead.Waiter] = [:]
    private lazy var matcher: RuleMatcher = pattern.map { RuleMatcher().adding(0, $0) } ?? RuleMatcher()

    fileprivate init(_ filter: FeedFilter) throws(FeedRefusal) {
        self.filter = filter
        pattern = filter.isEmpty ? nil : try filter.pattern()
    }

    fileprivate static func plainLimit(bytes: Int) -> Int { plainSteps * (1 + bytes >> 10) }

    /// Matches an event alone; nil if that exceeds the limit of comparisons.
    fileprivate func matches(_ event: RetainedEvent, _ scratch: SharedMatchScratch, work: WorkBudget) -> Bool? {
        guard let start = StoredEvent.Head(of: event.stored)?.end else { return nil }
        let before: Int = work.spent
        let found: [UInt32]? = work.matching(eventBytes: event.stored.count) {
            scratch.matching(event.stored, from: start, matcher, work: $0)
        }
        if work.spent - before > Self.plainLimit(bytes: event.stored.count) / 8 { isCostly = true }
        return found.map { !$0.isEmpty }
    }
}

/// The newest events of one bus: it matches each once for all filters, and wakes the reads that wait for it.
///
/// Its results only save work. A read that it cannot answer matches by itself, in its subscriber's turns.
final class BusHead {
    struct Waiter {
        let payer: WorkOwner
        /// The sequence from which it waits.
        let from: UInt64
        /// Gets the sequence before which nothing has matched, and whether it is only woken to tell that.
        let wake: (_ next: UInt64, _ isIdle: Bool) -> Void
    }

    private static let leastSweepDelay: Duration = .seconds(5)
    private static let sweepDelayPerWaiter: Duration = .milliseconds(3)
    /// The most events and matches whose results are kept.
    private static let maximumResults: Int = 32_768
    private static let eventsPerTurn: Int = 256
    private static let stepsPerTurn: Int = 1_000_000

    /// Called when it has neither filters nor reads any more.
    var onIdle: () -> Void = {}
    private let log: BusLog
    private let clock: any ClockPort
    private let scratch: SharedMatchScratch
    private var filters: [TextKey: SharedFilter] = [:]
    private var matcher: RuleMatcher = RuleMatcher()
    private var entries: [UInt32: SharedFilter] = [:]
    private var lastNumber: UInt32 = 0
    /// The reads that every event wakes.
    private var eager: [UInt64: Waiter] = [:]
    /// The next sequence to match.
    private var next: UInt64
    /// The numbers of the filters that match each of the events before ``next``; nil where that is not known.
    private var results: [[UInt32]?] = []
    private var resultCount: Int = 0
    /// The accounts that take turns in paying for the matching.
    private var payers: [WorkOwner] = []
    private var knownPayers: Set<WorkOwner> = []
    private var turn: Int = 0
    private var (isMatching, isSweepDue): (Bool, Bool) = (false, false)
    private var waitingCount: Int = 0

    init(_ log: BusLog, clock: any ClockPort, scratch: SharedMatchScratch) {
        (self.log, self.clock, self.scratch, next) = (log, clock, scratch, log.head.next)
        scheduleSweep()
    }

    /// The time after which reads that have only passed events tell so. It grows with the number of those that wait.
    var sweepDelay: Duration { max(Self.leastSweepDelay, Self.sweepDelayPerWaiter * waitingCount) }

    func isOf(_ other: BusLog) -> Bool { log === other }

    func compiled(_ filter: ReaderFilter) throws(FeedRefusal) -> SharedFilter {
        if let known = filters[filter.key] {
            known.isUsed = true
            return known
        }
        let shared: SharedFilter = try SharedFilter(filter.filter)
        filters[filter.key] = shared
        scheduleSweep()
        return shared
    }

    /// Whether a filter matches the event of a sequence as it is in the log; nil if that was not decided here.
    func verdict(of filter: SharedFilter, on sequence: UInt64) -> Bool? {
        guard filter.pattern != nil else { return true }
        guard let entry = filter.entry, sequence >= entry.since, sequence < next,
            next - sequence <= UInt64(results.count),
            let numbers = results[results.count - Int(next - sequence)]
        else { return nil }
        let index: Int = numbers.orderedIndex { $0 < entry.number }
        return index < numbers.count && numbers[index] == entry.number
    }

    /// Matches an event with one filter; nil if that exceeds the limit of comparisons.
    func match(_ event: RetainedEvent, with filter: SharedFilter, work: WorkBudget) -> Bool? {
        guard filter.pattern != nil else { return true }
        let verdict: Bool? = filter.matches(event, scratch, work: work)
        if filter.isCostly, filter.entry != nil {
            withdraw(filter)
            wake(&filter.waiting)
        }
        return verdict
    }

    /// Lets a read that is at the head wait for an event that its filter matches, or without a filter for any.
    func add(_ waiter: Waiter, as ticket: UInt64, for filter: SharedFilter?) {
        assert(waiter.from == log.head.next, "only a read that has seen everything waits")
        waitingCount += 1
        guard let filter, let pattern = filter.pattern, !filter.isCostly else { return eager[ticket] = waiter }
        if filter.entry == nil {
            // Numbers are not used again, so that earlier results stay right.
            lastNumber += 1
            filter.entry = (lastNumber, next)
            entries[lastNumber] = filter
            matcher.add(lastNumber, pattern)
        }
        filter.waiting[ticket] = waiter
        if knownPayers.insert(waiter.payer).inserted { payers.append(waiter.payer) }
    }

    func remove(_ ticket: UInt64, for filter: SharedFilter?) {
        guard (eager.removeValue(forKey: ticket) ?? filter?.waiting.removeValue(forKey: ticket)) != nil else { return }
        waitingCount -= 1
        scheduleSweep()
    }

    /// Called when the log has new events.
    func noteAppend() {
        scheduleSweep()
        guard !isMatching else { return }
        isMatching = true
        // It waits for nobody's turn, because one busy subscriber would hold up all.
        clock.yield(for: .node) { [weak self] in
            guard let self else { return }
            turn += 1
            let payer: WorkOwner = payers.isEmpty ? .node : payers[turn % payers.count]
            clock.turns.run(for: payer, as: "matching for subscribers", matchSome)
            isMatching = false
            if next < log.head.next { noteAppend() }
        }
    }

    private func matchSome() {
        if matcher.count > 0, next < log.head.next, let events = log.recent(from: next), events.first?.sequence == next
        {
            var steps: Int = 0
            for event in events.prefix(Self.eventsPerTurn) where steps < Self.stepsPerTurn { steps += match(event) }
        } else if next < log.head.next {
            wakeFiltered()
            (next, results, resultCount) = (log.head.next, [], 0)
        }
        // They have looked at nothing, so they go on from where they are.
        for waiter in take(&eager) { waiter.wake(waiter.from, false) }
    }

    /// Returns the steps that it has taken.
    private func match(_ event: RetainedEvent) -> Int {
        assert(event.sequence == next, "the log has no holes in memory")
        let work: WorkBudget = WorkBudget(
            limit: SharedFilter.plainLimit(bytes: event.stored.count) + 2_000 * matcher.count
        )
        let numbers: [UInt32]? = StoredEvent.Head(of: event.stored).flatMap {
            scratch.matching(event.stored, from: $0.end, matcher, work: work)
        }
        if numbers == nil { wakeFiltered() }
        for number in numbers ?? [] {
            if let filter = entries[number] { wake(&filter.waiting) }
        }
        next += 1
        results.append(numbers)
        resultCount += 1 + (numbers?.count ?? 0)
        if resultCount > Self.maximumResults {
            let old: Int = (results.count + 1) / 2
            resultCount -= results.prefix(old).reduce(0) { $0 + 1 + ($1?.count ?? 0) }
            results.removeFirst(old)
        }
        return work.spent + event.stored.count
    }

    private func take(_ waiting: inout [UInt64: Waiter]) -> [Waiter] {
        guard !waiting.isEmpty else { return [] }
        defer { waiting = [:] }
        waitingCount -= waiting.count
        return waiting.sorted { $0.key < $1.key }.map(\.value)
    }

    private func wake(_ waiting: inout [UInt64: Waiter]) {
        for waiter in take(&waiting) { waiter.wake(max(waiter.from, next), false) }
    }

    private func wakeFiltered() {
        for (_, filter) in entries.sorted(by: { $0.key < $1.key }) { wake(&filter.waiting) }
    }

    private func withdraw(_ filter: SharedFilter) {
        guard let number = filter.entry?.number else { return }
        matcher.remove(number)
        (entries[number], filter.entry) = (nil, nil)
    }

    private func scheduleSweep() {
        guard !isSweepDue else { return }
        isSweepDue = true
        _ = clock.schedule(after: sweepDelay, for: .node) { [weak self] in self?.sweep() }
    }

    /// Ends the reads that have only passed events, and forgets the filters of subscribers that no longer read.
    private func sweep() {
        isSweepDue = false
        for (_, filter) in entries.sorted(by: { $0.key < $1.key }) {
            var passed: [UInt64: Waiter] = filter.waiting.filter { $0.value.from < next }
            for ticket in passed.keys { filter.waiting[ticket] = nil }
            filter.isUsed = filter.isUsed || !passed.isEmpty
            for waiter in take(&passed) { waiter.wake(next, true) }
        }
        for (key, filter) in filters.filter({ $0.value.waiting.isEmpty }).sorted(by: { $0.key < $1.key }) {
            if filter.isUsed {
                filter.isUsed = false
                scheduleSweep()
            } else {
                withdraw(filter)
                filters[key] = nil
            }
        }
        knownPayers = Set(entries.values.flatMap { $0.waiting.values.map(\.payer) })
        payers.removeAll { !knownPayers.contains($0) }
        if filters.isEmpty, waitingCount == 0 { onIdle() }
    }
}
