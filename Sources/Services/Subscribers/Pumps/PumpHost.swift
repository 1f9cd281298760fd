import BusFeeds
import Delivery
import EventModel
import Metrics
import Queues
import RetainedModel
import Router
import SansIO
import StorePorts

/// What the pumps of a cell share. It writes their positions, many at a time.
final class PumpHost {
    /// The most that a crash repeats at a target outside this cell's queues.
    static let saveDelay: Duration = .seconds(1)
    private static let rowsPerWrite: Int = 256

    unowned let router: EventRouter
    let feed: any BusFeed
    let clock: SteadyClock
    let store: any StorePort
    let budget: ReadBudget
    var generator: SeededGenerator
    /// False before the start and after the stop, when ``router`` may be gone.
    var isServing: Bool = false
    /// While the node drains, nothing is read, so that the attempts under way are the last ones.
    var isDraining: Bool = false
    var onRevoked: (SubscriberARN) -> Void = { _ in }
    var onGap: (SubscriberPump, FeedGap) -> Void = { _, _ in }
    /// The pumps by the key of the target revision that they use.
    var readers: [UInt64: Weak] = [:]
    private var unsaved: [(pump: SubscriberPump, then: (() -> Void)?)] = []
    private var timer: (token: TimerToken, due: Timestamp)?

    struct Weak {
        weak var pump: SubscriberPump?
    }

    init(_ router: EventRouter, feed: any BusFeed) {
        (self.router, self.feed, clock, store) = (router, feed, router.clock, router.context.store)
        budget = ReadBudget(clock)
        generator = SeededGenerator(seed: router.context.origin &+ UInt64(bitPattern: clock.now.milliseconds))
    }

    var driver: DeliveryDriver { router.targets.delivery }

    func tally(of record: SubscriberRecord) -> Tally {
        router.queues.tallies.tally(MetricSubject(record.arn, on: record.bus))
    }

    func isActive(_ account: AccountID) -> Bool { isServing && !router.context.isPaused(account) }

    /// Writes the position of a pump within some time, if it has changed. `then` is called also if that fails.
    func save(_ pump: SubscriberPump, within delay: Duration, then: (() -> Void)? = nil) {
        if !pump.isListed || then != nil { unsaved.append((pump, then)) }
        pump.isListed = true
        let due: Timestamp = clock.now + delay
        if let timer {
            guard due < timer.due else { return }
            clock.cancel(timer.token)
        }
        timer = (clock.schedule(after: delay, for: .node) { [weak self] in self?.saveNow() }, due)
    }

    func saveNow() {
        if let timer { clock.cancel(timer.token) }
        let all = unsaved
        (timer, unsaved) = (nil, [])
        for start in stride(from: 0, to: all.count, by: Self.rowsPerWrite) {
            let part = all[start...].prefix(Self.rowsPerWrite)
            var written: [(pump: SubscriberPump, progress: Progress)] = []
            for (pump, _) in part where pump.isListed {
                pump.isListed = false
                if isServing, let progress = pump.beginSaving() { written.append((pump, progress)) }
            }
            let changes: [ConfigurationChange] = written.map {
                PositionRows.change(key: PositionRows.key(of: $0.pump.record.arn), to: $0.progress)
            }
            guard !changes.isEmpty else {
                for item in part { item.then?() }
                continue
            }
            store.configure(changes) { [self, written] result in
                var isSaved: Bool = true
                if case .failure(let error) = result {
                    isSaved = false
                    if isServing { router.notice(.storeFailed(error)) }
                }
                for (pump, progress) in written { pump.endSaving(progress, isSaved: isSaved) }
                for item in part { item.then?() }
            }
        }
    }
}
