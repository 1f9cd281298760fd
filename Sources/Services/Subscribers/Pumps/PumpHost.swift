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
    var onGap: (SubscriberRecord, FeedGap) -> Void = { _, _ in }
    /// Moves a subscriber to the end of its bus.
    var skipBacklog: (SubscriberARN, @escaping (Result<SubscriberRecord, SubscriberError>) -> Void) -> Void = {
        $1(.failure(.notFound))
    }
    /// The outlets by the key of the target revision that they use.
    var readers: [UInt64: Weak] = [:]
    private var unsaved: [StoredPosition] = []
    private var timer: (token: TimerToken, due: Timestamp)?

    struct Weak {
        weak var outlet: PushOutlet?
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

    /// Lists a position, unless it is nil, and writes all listed ones within some time.
    func save(_ position: StoredPosition?, within delay: Duration) {
        if let position { unsaved.append(position) }
        let due: Timestamp = clock.now + delay
        if let timer {
            guard due < timer.due else { return }
            clock.cancel(timer.token)
        }
        timer = (clock.schedule(after: delay, for: .node) { [weak self] in self?.saveNow() }, due)
    }

    func saveNow() {
        if let timer = timer.take() { clock.cancel(timer.token) }
        let all: [StoredPosition] = unsaved
        unsaved = []
        for start in stride(from: 0, to: all.count, by: Self.rowsPerWrite) {
            var unchanged: [() -> Void] = []
            let savings: [(position: StoredPosition, saving: StoredPosition.Saving)] =
                all[start...].prefix(Self.rowsPerWrite).compactMap { position in
                    position.beginSaving(else: &unchanged).map { (position, $0) }
                }
            if !savings.isEmpty { write(savings) }
            for action in unchanged { action() }
        }
    }

    private func write(_ savings: [(position: StoredPosition, saving: StoredPosition.Saving)]) {
        store.configure(savings.map { $0.saving.change }) { [self] result in
            var isSaved: Bool = true
            if case .failure(let error) = result {
                isSaved = false
                if isServing { router.notice(.storeFailed(error)) }
            }
            var actions: [() -> Void] = []
            for (position, saving) in savings { position.end(saving, isSaved: isSaved, actions: &actions) }
            for action in actions { action() }
        }
    }
}
