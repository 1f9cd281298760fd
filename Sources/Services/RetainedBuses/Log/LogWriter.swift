import Accounting
import DequeModule
import EventModel
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Appends to one log. The calls that arrive during a write share the next one.
///
/// One write is in flight at a time, and gets its sequences when it begins. So a write that fails leaves no hole.
final class LogWriter {
    /// The records of one write.
    private struct Batch {
        var records: [LogRecord] = []
        var events: [RetainedEvent] = []
        /// What the trailer of the next record begins with.
        var trailer: LogTrailer
        var composer: RetainedEvent.Composer
        var keys: [DuplicateKey: KeyWindow.First] = [:]
        var statedKeys: Int = 0
        var settling: [DeliveryRef] = []
        var finishing: [ParkedRef] = []
        /// The size of the entries that are no duplicates.
        var bytes: Int = 0
    }

    /// A call between its admission and its response.
    private struct Call {
        let publication: Publication
        /// Its number among the writes of the node.
        let write: Int
    }

    private static let bytesPerWrite: Int = 2 << 20
    private static let eventsPerWrite: Int = 2_048
    private static let retryDelay: Duration = .seconds(1)

    let log: BusLog
    /// Called when the log has got events, or keys in memory.
    var onGrowth: () -> Void = {}
    private let stated: KeyWindow
    private let repetitions: KeyWindow
    private var waiting: Deque<Call> = []
    /// Whether a step waits for the store or for its turn.
    private var isBusy: Bool = false
    /// A write whose effect is unknown.
    private var doubtful: Batch?
    private var retry: TimerToken?
    private var context: RouterContext { log.host.context }
    private var owner: WorkOwner { .account(log.bus.account) }

    init(_ log: BusLog) {
        self.log = log
        (stated, repetitions) = (KeyWindow(.stated, of: log), KeyWindow(.repetition, of: log))
    }

    /// Whether the store has nothing that the head does not show, and gets nothing.
    var isIdle: Bool { !isBusy && waiting.isEmpty && doubtful == nil }

    /// Whether the log must begin an epoch, or pass its unreadable end, before it takes an event.
    private var needsRenewal: Bool { log.row.origin != log.host.origin || log.nextUnused > log.next }

    private func window(_ kind: DuplicateKey.Kind) -> KeyWindow { kind == .stated ? stated : repetitions }

    func add(_ publication: Publication) {
        context.ledger[log.bus.account].write(publication.bytes)
        context.appending.add([], bytes: publication.bytes, byTarget: false)
        waiting.append(Call(publication: publication, write: context.writes.begin()))
        wake()
    }

    /// Does what is due, on a later turn, so that the calls of one turn share a write.
    func wake() {
        guard !isBusy else { return }
        isBusy = true
        context.clock.yield(for: owner, as: "retained log") { [self] in step() }
    }

    /// Forgets old keys; returns whether some are left.
    func pruneKeys() -> Bool {
        for window in [stated, repetitions] where window.isComplete {
            window.prune(at: context.clock.now)
            window.compact()
        }
        return !stated.isEmpty || !repetitions.isEmpty
    }

    func close() {
        if let timer = retry.take() { context.clock.cancel(timer) }
        stated.removeAll()
        repetitions.removeAll()
    }

    private func step() {
        assert(isBusy, "one step runs at a time")
        if let doubtful { return settle(doubtful) }
        guard log.host.record(log.bus) != nil else { return stop(.noBus(log.bus)) }
        if needsRenewal { return renew() }
        guard let call = waiting.first else { return isBusy = false }
        guard let window = incompleteWindow(for: call) else { return write() }
        window.recover { [self] result in
            onGrowth()
            if case .failure(let error) = result { fail(error) } else { goOn() }
        }
    }

    private func goOn() {
        isBusy = false
        wake()
    }

    private func incompleteWindow(for call: Call) -> KeyWindow? {
        if !stated.isComplete, call.publication.hasKey(.stated) { return stated }
        return !repetitions.isComplete && call.publication.hasKey(.repetition) ? repetitions : nil
    }

    /// Refuses the calls that wait. Their responses may bring new ones.
    private func stop(_ fault: RetainedBusFault) {
        let calls: Deque<Call> = waiting
        (waiting, isBusy) = ([], false)
        for call in calls { end(call, .failure(fault)) }
    }

    private func fail(_ error: StoreError) {
        if error.code != .conflict { context.notice(.storeFailed(error)) }
        if retry == nil, error.code != .closed, doubtful != nil || needsRenewal && error.code != .conflict {
            retry = context.clock.schedule(after: Self.retryDelay, for: owner) { [weak self] in
                self?.retry = nil
                self?.wake()
            }
        }
        stop(.resource(.store(error)))
    }

    private func end(_ call: Call, _ result: Result<[PublishReceipt], RetainedBusFault>) {
        context.ledger[log.bus.account].write(-call.publication.bytes)
        context.appending.remove(bytes: call.publication.bytes)
        call.publication.completion(result)
        context.writes.end(call.write)
    }

    private func renew() {
        let (origin, head, now): (UInt64, UInt64, Timestamp) = (log.host.origin, log.next, context.clock.wall)
        log.changeRow { [unused = log.nextUnused] row in
            row.renew(for: origin, head: head, at: now)
            row.floor = max(row.floor, unused)
        } completion: { [self] error in
            switch error {
            case nil:
                log.host.onChange(log.bus)
                goOn()
            case .store(let cause)?: fail(cause)
            case let error?: stop(.resource(error))
            }
        }
    }

    private func write() {
        let now: SteadyClock.Mark = context.clock.mark
        var trailer: LogTrailer = log.trailer
        trailer.time = max(trailer.time, now.wall, log.windowStart)
        trailer.steadyTime = max(trailer.steadyTime, now.time)
        var batch = Batch(trailer: trailer, composer: RetainedEvent.Composer(time: trailer.time))
        for window in [stated, repetitions] where window.isComplete { window.prune(at: now.time) }
        var calls: [(call: Call, result: Result<[PublishReceipt], RetainedBusFault>)] = []
        while let call = waiting.first, incompleteWindow(for: call) == nil, batch.bytes < Self.bytesPerWrite,
            batch.records.count < Self.eventsPerWrite
        {
            waiting.removeFirst()
            calls.append((call, take(call.publication, into: &batch)))
        }
        let finish: (StoreError?) -> Void = { [self, calls] error in
            for (call, result) in calls { end(call, error.map { .failure(.resource(.store($0))) } ?? result) }
            if waiting.isEmpty, doubtful == nil { isBusy = false } else { goOn() }
        }
        guard !batch.records.isEmpty else {
            // Duplicates only, whose first events are durable.
            if !batch.settling.isEmpty { context.store.resolve(batch.settling) }
            if !batch.finishing.isEmpty { context.store.finish(batch.finishing) }
            return finish(nil)
        }
        log.archive.write(batch.records[...], settling: batch.settling, finishing: batch.finishing) {
            [self, batch] result in
            guard case .failure(let error) = result else {
                commit(batch)
                return finish(nil)
            }
            context.notice(.storeFailed(error))
            if error.code != .full, error.code != .tooLarge { doubtful = batch }
            finish(error)
        }
    }

    private func take(_ publication: Publication, into batch: inout Batch) -> Result<[PublishReceipt], RetainedBusFault>
    {
        let fresh: Int = publication.keys.count { $0.map { $0.kind == .stated && stated[$0] == nil } ?? false }
        guard fresh == 0 || batch.statedKeys + fresh <= stated.room else {
            let text: String =
                "Account \(log.bus.account) has had too many events with deduplication in the last five minutes."
            return .failure(.throttled(text))
        }
        batch.statedKeys += fresh
        batch.settling += publication.settling
        batch.finishing += publication.finishing
        var receipts: [PublishReceipt] = []
        receipts.reserveCapacity(publication.entries.count)
        for (index, entry) in publication.entries.enumerated() {
            let key: DuplicateKey? = publication.keys.isEmpty ? nil : publication.keys[index]
            if let key, !entry.isFirstAttempt, let first = batch.keys[key] ?? window(key.kind)[key] {
                let id: String = EventID.text(high: first.id.high, low: first.id.low)
                receipts.append(PublishReceipt(id: id, sequence: first.sequence, isDuplicate: true))
            } else {
                receipts.append(add(entry, key, by: publication.publisher, to: &batch))
            }
        }
        return .success(receipts)
    }

    private func add(_ entry: PublishedEntry, _ key: DuplicateKey?, by publisher: AccountID, to batch: inout Batch)
        -> PublishReceipt
    {
        let sequence: UInt64 = log.next + UInt64(batch.records.count)
        let (high, low): (UInt64, UInt64) = EventID.bits(using: &context.generator)
        let id: String = EventID.text(high: high, low: low)
        var trailer: LogTrailer = batch.trailer
        if let key {
            (trailer.key, trailer.id) = (key, EventBits(high: high, low: low))
            batch.keys[key] = KeyWindow.First(sequence: sequence, id: trailer.id, time: trailer.steadyTime)
            batch.trailer = trailer.following(sequence)
        }
        let event: RetainedEvent = batch.composer.event(entry, id: id, publisher: publisher, sequence: sequence)
        batch.events.append(event)
        batch.records.append(LogRecord(sequence: sequence, trailer: trailer, stored: event.stored[...]))
        batch.bytes += Publication.size(of: entry)
        return PublishReceipt(id: id, sequence: sequence, isDuplicate: false)
    }

    private func commit(_ batch: Batch) {
        for record in batch.keys.isEmpty ? [] : batch.records {
            if let key = record.trailer.key, let first = batch.keys[key] { window(key.kind).add(key, first) }
        }
        log.append(batch.events, following: batch.trailer)
        context.ledger[log.bus.account].count(events: batch.events.count, bytes: batch.bytes)
        onGrowth()
    }

    /// Finds out whether a write that has failed is in the log. A reader must not get its events before they are durable.
    private func settle(_ batch: Batch) {
        log.archive.synchronize { [self] result in
            if case .failure(let error) = result { return fail(error) }
            log.archive.read(log.next..<log.next + UInt64(batch.records.count), bytes: 1, for: owner) { [self] result in
                switch result {
                case .failure(let error): fail(error)
                case .success(let records):
                    doubtful = nil
                    if !records.isEmpty { commit(batch) }
                    goOn()
                }
            }
        }
    }
}
