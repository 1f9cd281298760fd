import EventModel
import Metrics
import Queues
import SansIO
import ServiceKit
import StorePorts

/// Keeps the figures of CloudWatch in the store: each minute for 15 days.
///
/// Once a minute, the accounts that have figures get them added to their rows. A row has up to 64 subjects and the minutes of an
/// hour, and one more row for each day tells which subjects these are. Until a minute is written, its figures are in memory, and
/// those who ask get them from there.
///
///     schedule-metrics/DAY/ACCOUNT/names        MetricDirectory
///     schedule-metrics/DAY/ACCOUNT/HOUR/GROUP   MetricRow
public final class MetricStore {
    /// The figures of one minute.
    package struct Minute {
        /// The minute, counted from 1970.
        package var number: Int64
        package var accounts: [AccountID: MetricFigures] = [:]
    }

    /// Between the keys that ``Catalog`` leaves in the store, also in earlier releases.
    static let prefix = "schedule-metrics/"
    /// The days that stay, besides the present one.
    static let days: Int64 = 15
    static let minutesPerDay: Int64 = 1_440
    /// The minutes that wait in memory while the store takes nothing. Then the oldest one is lost.
    private static let waitingMinutes = 15

    package let context: RouterContext
    /// Names this process in the rows that it writes, so that no minute counts twice while it is written.
    let writer: UInt32
    /// What is not written yet, in the order in which it was counted.
    package private(set) var unwritten: [Minute] = []
    /// What is being written.
    private(set) var writing: Minute?
    /// What all accounts had together since the process started.
    private(set) var totals = MetricTotals()
    private var isRunning = false
    private var timer: TimerToken?
    private var expiredBefore: Int64 = 0
    private var ending: [() -> Void] = []
    /// How often something had figures in a minute, and no room for them under its own name.
    public internal(set) var leftOut: UInt64 = 0

    /// They are asked once a minute.
    package var backlogSources: [BacklogSample.Source] = []
    private var isSampling: Bool = false

    init(_ context: RouterContext) {
        self.context = context
        writer = UInt32(truncatingIfNeeded: context.clock.wall.milliseconds)
    }

    package var presentMinute: Int64 { context.clock.wall.milliseconds / 60_000 }

    func start() {
        isRunning = true
        schedule()
    }

    /// Ends the work of each minute. ``finish(then:)`` writes what is left.
    func stop() {
        isRunning = false
        if let timer { context.clock.cancel(timer) }
        timer = nil
    }

    /// Writes what was counted until now, if the store takes it.
    public func finish(then: @escaping () -> Void) {
        stop()
        collect { [self] in
            ending.append(then)
            writeNext(beside: nil)
        }
    }

    private func schedule() {
        // A little later than the minute ends, so that the clock shows the next one then.
        let rest = 60_050 - context.clock.wall.milliseconds % 60_000
        timer = context.clock.schedule(after: .milliseconds(rest), for: .node) { [weak self] in self?.endMinute() }
    }

    private func endMinute() {
        schedule()
        collect(into: presentMinute - 1) { [self] in
            writeNext(beside: presentMinute)
            expire(before: presentMinute / Self.minutesPerDay - Self.days)
            context.queues.measureQueues {}
            sampleBacklogs()
        }
    }

    private func sampleBacklogs() {
        guard !isSampling else { return }
        isSampling = true
        BacklogSample().take(from: backlogSources[...], in: context) { [self] in isSampling = false }
    }

    /// Takes over what was counted since the last time.
    package func collect(into minute: Int64? = nil, then: @escaping () -> Void) {
        collect(context.metrics.take(), into: minute ?? presentMinute, then: then)
    }

    private func collect(_ tallies: TakenTallies, into minute: Int64, then: @escaping () -> Void) {
        for tally in tallies.next(atMost: 128) {
            totals.add(tally)
            let place = unwritten.lastIndex { $0.number == minute } ?? unwritten.count
            if place == unwritten.count { unwritten.append(Minute(number: minute)) }
            unwritten[place].accounts[tally.subject.account, default: MetricFigures()].add(tally)
        }
        guard tallies.isEmpty else {
            return context.clock.yield(for: .node) { [self] in collect(tallies, into: minute, then: then) }
        }
        if unwritten.count > Self.waitingMinutes { release(unwritten.removeFirst()) }
        then()
    }

    private func release(_ minute: Minute) { MetricFigures.release(minute.accounts.values, on: context.clock) }

    /// Writes the oldest minute, and then the next, except for the one that is not over.
    private func writeNext(beside present: Int64?) {
        guard writing == nil else { return }
        guard let place = unwritten.firstIndex(where: { $0.number != present }) else { return end() }
        let minute = unwritten.remove(at: place)
        writing = minute
        MetricWrite(minute, self).run { [self] error, rest in
            writing = nil
            release(minute)
            guard let error else { return writeNext(beside: isRunning ? presentMinute : nil) }
            // What is left is written after the next minute.
            unwritten.insert(Minute(number: minute.number, accounts: rest), at: 0)
            if error.code != .closed { context.notice(.storeFailed(error)) }
            end()
        }
    }

    private func end() {
        let ending = ending
        self.ending = []
        for completion in ending { completion() }
    }

    /// Deletes the metrics of an account, including those that are not written yet.
    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        collect { [self] in
            guard writing == nil else { return ending.append { [self] in remove(account, completion: completion) } }
            for index in unwritten.indices { unwritten[index].accounts[account] = nil }
            context.store.removeRows(of: account, under: Self.prefix, completion: completion)
        }
    }

    /// Removes the days before `day`, a part at a time.
    private func expire(before day: Int64) {
        guard day > expiredBefore else { return }
        let end = Self.key(day: day)
        context.store.configuration(from: Self.prefix, before: end, limit: 256, within: .node(bytes: 1 << 20)) {
            [self] result in
            // After a failure, the next minute tries again.
            guard case .success(let rows) = result else { return }
            guard !rows.isEmpty else {
                expiredBefore = day
                return
            }
            context.store.configure(rows.map { ConfigurationChange(key: $0.key, value: nil) }) { [self] result in
                if case .success = result { expire(before: day) }
            }
        }
    }

    /// Begins the keys of a day. All days have the same number of digits, so that the keys are in their order.
    static func key(day: Int64) -> String { prefix + String(100_000 + day) + "/" }

    static func directoryKey(_ account: AccountID, day: Int64) -> String { "\(key(day: day))\(account)/names" }

    static func rowKey(_ account: AccountID, day: Int64, hour: Int, group: Int) -> String {
        "\(key(day: day))\(account)/\(100 + hour)/\(100 + group)"
    }
}
