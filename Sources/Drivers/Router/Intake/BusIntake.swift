import Accounting
import Delivery
import EventModel
import EventPattern
import KeyManagement
import PeerProtocol
import SansIO
import StorePorts

/// The events of one call, batch or frame that one write makes durable.
package struct IntakeBatch {
    // These are no tuples, because the runtime needs much longer to release an array of tuples.

    /// Adjacent events with one path that match the same rules, as the events of a call mostly do.
    fileprivate struct Run {
        var path: IntakePath
        var outcome: BusMatcher.Outcome
        var count = 1
        /// The size of the events' envelopes.
        var bytes: Int

        mutating func add(bytes more: Int) {
            count &+= 1
            bytes &+= more
        }
    }

    fileprivate struct Remembered {
        var id: DeliveryID
        var path: IntakePath
    }

    /// An event from another region, which has another id here.
    fileprivate struct Renamed {
        /// The number of the id that the event had there.
        var former: UInt64
        var id: String
        var path: IntakePath
    }

    package let now: Timestamp
    /// Whether the events are accepted together or not at all, like those of a PutEvents call.
    let isWhole: Bool
    package fileprivate(set) var records: [IntakeRecord] = []
    /// The size of the events in `records`.
    fileprivate var recordBytes: Int = 0
    fileprivate var entered: [Run] = []
    fileprivate var remembered: [Remembered] = []
    /// The spans of traced events, which end with the write.
    var spans: [Span] = []
    /// The events that somebody watches.
    fileprivate var watched: [WatchedEvent] = []
    fileprivate var logged: [LoggedEvent] = []
    /// The events that a quota refused, and the last reason.
    private(set) var overQuota: (count: Int, excess: QuotaExcess)?
    /// The dead letters of the records, if these are deliveries that are made again.
    private(set) var repeated: [MessageKey] = []
    /// What the history gets of the events in `entered`, if there is one.
    fileprivate var noted = NotedEvents()
    fileprivate var renamed: [Renamed] = []
    /// What the events have spent that have budgets of their own.
    fileprivate var steps: Int = 0
    /// The deliveries beyond the first of each event.
    fileprivate var furtherDeliveries: Int = 0

    /// Whether further events must wait for another turn of the shard, because those so far were costly.
    package var isRunningLow: Bool { steps > WorkBudget.lowMark }

    /// Whether the events replace letters.
    fileprivate var isRedrive: Bool {
        !repeated.isEmpty || !entered.isEmpty && entered.allSatisfy { $0.path.isRedrive }
    }

    package init(now: Timestamp, isWhole: Bool = false, capacity: Int) {
        self.now = now
        self.isWhole = isWhole
        records.reserveCapacity(capacity)
        entered.reserveCapacity(capacity)
    }

    /// Adds a delivery that is made again, for a dead letter. Its event came to its bus before, and does not count as a new one.
    mutating func repeatDelivery(of event: [UInt8], to target: UInt64, for letter: MessageKey) {
        records.append(IntakeRecord(acceptedAt: now, event: event, targets: [target]))
        recordBytes += event.count
        repeated.append(letter)
    }

    fileprivate mutating func enter(_ outcome: BusMatcher.Outcome, bytes: Int, by path: IntakePath) {
        let last = entered.count - 1
        if last >= 0, entered[last].path === path, entered[last].outcome == outcome {
            entered[last].add(bytes: bytes)
        } else {
            entered.append(Run(path: path, outcome: outcome, bytes: bytes))
        }
    }

    fileprivate mutating func note(_ excess: QuotaExcess) { overQuota = ((overQuota?.count ?? 0) + 1, excess) }

    /// Each path once, if the events of a path are adjacent; otherwise some paths more than once.
    fileprivate func endArrivals() {
        var last: IntakePath?
        for one in entered where one.path !== last {
            one.path.endArrival()
            last = one.path
        }
    }

    /// Calls `body` with the targets of each event, except where the event before has the same ones.
    func visitTargets(_ body: ([UInt64]) -> Void) {
        var last: [UInt64] = []
        for one in entered where one.outcome.targets != last {
            last = one.outcome.targets
            body(last)
        }
    }

    package func firstTarget(where isWanted: (UInt64) -> Bool) -> UInt64? {
        var last: [UInt64] = []
        for one in entered where one.outcome.targets != last {
            last = one.outcome.targets
            if let target = last.first(where: isWanted) { return target }
        }
        return nil
    }
}

/// The only way into the buses of this cell, for events of callers, rules and remote cells.
///
/// The steps are the same for every event: account, bus, hops, policies, duplicates, room, match, durable write, counters.
package final class BusIntake {
    let context: RouterContext
    package let rules: IntakeRules
    let targets: TargetDispatcher
    private static let pauseAfterCostlyEvents: Duration = .milliseconds(10)
    private static let ordinaryBytes: Int = 64 << 10
    private static let ordinaryFanOut: Int = 32
    /// Is told of each write. What is written then as well shares its synchronisation of the disk.
    package var onWrite: () -> Void = {}
    var kinds: RecentKinds = RecentKinds()

    init(_ context: RouterContext, targets: TargetDispatcher) {
        self.context = context
        self.targets = targets
        rules = IntakeRules(context: context)
    }

    /// Whether further events may wait for the disk.
    package func hasRoom(beside bytes: Int = 0) -> Bool {
        !context.ledger.memory.isShort && hasRoomOnWayToDisk(beside: bytes)
    }

    /// The same for events that nobody would send again, which a shortage of memory must not refuse.
    func hasRoomOnWayToDisk(beside bytes: Int = 0) -> Bool {
        context.appending.bytes + bytes < context.settings.appendingBytes
    }

    /// Takes an event into a batch, which ``append(_:settling:completion:)`` makes durable.
    package func take(_ event: ArrivingEvent, by path: IntakePath, into batch: inout IntakeBatch) -> IntakeVerdict {
        guard !batch.isRunningLow else { return .refused(.later(Self.pauseAfterCostlyEvents)) }
        defer { batch.steps += path.endStep() }
        if let tracer = context.tracer, let trace = StoredEvent.sampledTrace(of: event.bytes) {
            let (verdict, span) = tracer.follow(event, of: trace, by: path) { enter($0, by: path, into: &batch) }
            if let span { batch.spans.append(span) }
            return verdict
        }
        return enter(event, by: path, into: &batch)
    }

    private func enter(_ event: ArrivingEvent, by path: IntakePath, into batch: inout IntakeBatch) -> IntakeVerdict {
        // Otherwise it is not the event's fault if the steps run out.
        let hasItsShare = path.callWork?.isRunningLow != true
        guard path.callWork?.isExhausted != true else { return .refused(.later(Self.pauseAfterCostlyEvents)) }
        let place: IntakePlace
        switch rules.admit(event, by: path) {
        case .failure(let refusal): return refuse(refusal, event, path)
        case .success(let found): place = found
        }
        if event.mayRepeat, isKnown(event, path) {
            context.books[path.destination, default: BusBook()].duplicates += 1
            return .duplicate
        }
        if let refusal = path.room(event) { return .refused(refusal) }
        let awaitsRule = rules.awaitsSetup(event, by: path)
        var event = event
        let renamed = rename(&event, by: path, at: batch.now)
        context.tracer?.beginMatch()
        var outcome = match(event, by: path, place)
        if !context.formerTargets.isEmpty { context.formerTargets.correct(&outcome, of: event, by: path) }
        if let scheduled = path.scheduledTargets { outcome.trigger(scheduled) }
        context.tracer?.endMatch(outcome)
        guard outcome.isReadable else {
            return .refused(hasItsShare ? IntakeRefusal(unmatchable: event) : .later(Self.pauseAfterCostlyEvents))
        }
        if !place.matcher.subscribedRules.isEmpty { noteForSubscribers(event, by: path, outcome, at: batch.now) }
        let watched = context.tails.isWatching(path.destination) ? WatchedEvent(event, on: path.destination) : nil
        guard !outcome.targets.isEmpty else {
            if awaitsRule { return refuse(.pending, event, path) }
            if batch.isWhole {
                enter(event, by: path, outcome, into: &batch)
                if let watched { batch.watched.append(watched) }
            } else {
                context.books[path.destination, default: BusBook()].enter(outcome, times: 1)
                context.metrics.enter(outcome, times: 1, on: path.destination)
                context.shapes.note(event, on: path.destination, at: batch.now)
                path.usage?.count(events: 1, bytes: event.bytes.count - event.start)
                context.history?.note(event, by: path, at: batch.now)
                if let renamed { note(renamed, at: batch.now) }
                if let watched { batch.steps += show(watched) }
                context.logs(of: path.destination)?.note(
                    LoggedEvent(event: event, path: path, targets: []),
                    refusal: nil
                )
                remember(event, path)
            }
            return .unmatched
        }
        if let full = targets.fullTarget(among: outcome.targets) {
            return refuse(.queueFull(target: full), event, path)
        }
        if outcome.targets.count > 1, path.delaysFanOut { return .refused(.later(.seconds(1))) }
        if let excess = targets.room.admit(event.bytes.count, for: outcome.targets, by: path) {
            batch.note(excess)
            return refuse(.overQuota(excess), event, path)
        }
        enter(event, by: path, outcome, into: &batch)
        batch.furtherDeliveries += outcome.targets.count - 1
        if path.isOrdered { targets.noteOrderedEvent(for: outcome.targets, from: path.sender.name) }
        if let renamed { batch.renamed.append(renamed) }
        if let watched { batch.watched.append(watched) }
        batch.records.append(IntakeRecord(acceptedAt: batch.now, event: event.bytes, targets: outcome.targets))
        batch.recordBytes &+= event.bytes.count
        if event.isRemembered, let id = event.delivery {
            batch.remembered.append(IntakeBatch.Remembered(id: id, path: path))
        }
        return .taken
    }

    @inline(never)
    private func noteForSubscribers(
        _ event: ArrivingEvent,
        by path: IntakePath,
        _ outcome: BusMatcher.Outcome,
        at now: Timestamp
    ) {
        for mark in outcome.marks { mark.noteMatch(at: now) }
        if path.rules == nil { context.observer?.sample(event, on: path.destination, at: now) }
    }

    /// Gives an event from another region its id and time here. Returns what the history gets of that, if there is one.
    private func rename(
        _ event: inout ArrivingEvent,
        by path: IntakePath,
        at now: Timestamp
    ) -> IntakeBatch.Renamed? {
        guard let origin = path.origin, origin.region != path.destination.region else { return nil }
        let id = EventID.make(using: &context.generator)
        var renamed: IntakeBatch.Renamed?
        if context.history != nil {
            let former = HistoryKey.fingerprint(of: event.bytes, from: event.start)
            renamed = IntakeBatch.Renamed(former: former, id: id, path: path)
        }
        let time = context.clock.wallTime(of: now)
        event.bytes = EnvelopeRewriting.arrival(event.bytes, from: event.start, id: id, time: time)
        return renamed
    }

    private func note(_ renamed: IntakeBatch.Renamed, at time: Timestamp) {
        context.history?.note(newID: renamed.id, of: renamed.former, by: renamed.path, at: time)
    }

    private func match(_ event: ArrivingEvent, by path: IntakePath, _ place: IntakePlace) -> BusMatcher.Outcome {
        let work = path.work
        guard let history = context.history else {
            return place.matcher.match(event.bytes, from: event.start, only: path.rules, work: work)
        }
        if context.hasCustomerKey(path.destination) {
            // The history outlives the deletion of a key, so it gets only the metadata.
            history.latest.write(beginningOf: event.bytes[event.start...])
            return place.matcher.match(event.bytes, from: event.start, only: path.rules, work: work)
        }
        return place.matcher.match(
            event.bytes,
            from: event.start,
            only: path.rules,
            excerpt: &history.latest,
            work: work
        )
    }

    private func enter(
        _ event: ArrivingEvent,
        by path: IntakePath,
        _ outcome: BusMatcher.Outcome,
        into batch: inout IntakeBatch
    ) {
        batch.enter(outcome, bytes: event.bytes.count &- event.start, by: path)
        context.shapes.note(event, on: path.destination, at: batch.now)
        if context.logs(of: path.destination) != nil {
            batch.logged.append(LoggedEvent(event: event, path: path, targets: outcome.targets))
        }
        if let history = context.history { batch.noted.append(event, history.latest) }
    }

    /// Makes the events of a batch durable, counts them and hands them to delivery.
    ///
    /// - Parameters:
    ///   - batch: the events.
    ///   - settling: deliveries of the intake journal that brought the events; the same write removes them.
    ///   - held: takes the deliveries until they may begin; nil to begin them at once. Only for events that no delivery brings.
    ///   - noting: a note for the same write, if there is one (``receiveNotes(_:)``). Only for events that no delivery brings.
    ///   - completion: receives the outcome before any delivery is attempted.
    package func append(
        _ batch: IntakeBatch,
        settling: [DeliveryRef] = [],
        held: HeldDeliveries? = nil,
        noting: [UInt8]? = nil,
        completion: @escaping (Result<Void, StoreError>) -> Void
    ) {
        guard !batch.records.isEmpty else {
            enter(batch)
            return completion(.success(()))
        }
        let completion = context.tracer?.ending(batch.spans, completion) ?? completion
        let bytes: Int = batch.recordBytes
        context.appending.add(batch.records, bytes: bytes, byTarget: targets.refusesNew)
        var ids = WindowRecord()
        for one in batch.remembered {
            if let deliverer = one.path.deliverer { ids.add(one.id, from: deliverer, on: one.path.bus) }
        }
        var records = batch.records
        let note =
            noting.flatMap { context.duplicates.record(note: $0, at: batch.now) } ?? context.duplicates.record(ids)
        if let note { records.append(note) }
        let write = context.writes.begin()
        let finish: StoreCompletion<[UInt64]> = { [self] result in
            if let held, case .success(let sequences) = result {
                enter(batch, sequences)
                // Until then, everything counts as if it were still being written.
                held.hold { [self] in
                    context.appending.remove(bytes: bytes)
                    begin(batch, sequences)
                    context.writes.end(write)
                }
                return completion(.success(()))
            }
            defer { context.writes.end(write) }
            context.appending.remove(bytes: bytes)
            switch result {
            case .failure(let error):
                if targets.refusesNew { context.appending.removeSizes(of: batch.records) }
                batch.endArrivals()
                if error.code == .full, batch.isRedrive { return enqueue(batch, completion: completion) }
                context.notice(.storeFailed(error))
                completion(.failure(error))
            case .success(let sequences):
                if let note, let sequence = sequences.last { context.duplicates.appended(sequence, note, ids) }
                enter(batch, sequences)
                completion(.success(()))
                begin(batch, sequences)
            }
        }
        context.store.append(records, settling: settling, completion: charging(finish, for: batch, bytes: bytes))
        onWrite()
    }

    /// Takes a redrive that the journal has no room for. Its letters are deleted next, so it may use the disk's reserve.
    private func enqueue(_ batch: IntakeBatch, completion: @escaping (Result<Void, StoreError>) -> Void) {
        targets.delivery.enqueue(batch.records) { [self] result in
            completion(result.map { enter(batch, $0) })
        }
    }

    /// Charges what follows a costly write to its account. For an ordinary write, measuring would be a large part of the work.
    private func charging(_ finish: @escaping StoreCompletion<[UInt64]>, for batch: IntakeBatch, bytes: Int)
        -> StoreCompletion<[UInt64]>
    {
        guard bytes > Self.ordinaryBytes || batch.furtherDeliveries > Self.ordinaryFanOut || !batch.logged.isEmpty
        else {
            return finish
        }
        return context.clock.turns.continuing(finish)
    }

    /// Begins the deliveries of durable events.
    private func begin(_ batch: IntakeBatch, _ sequences: [UInt64]) {
        targets.delivery.accept(batch.records, sequences)
        batch.endArrivals()
        if targets.refusesNew { context.appending.removeSizes(of: batch.records) }
    }

    /// Counts durable events and remembers their deliveries. Adjacent events usually have one path and are counted together.
    private func enter(_ batch: IntakeBatch, _ sequences: [UInt64] = []) {
        if let history = context.history { note(batch, sequences, in: history) }
        var rest = batch.entered[...]
        while let path = rest.first?.path {
            let runs = rest.prefix { $0.path === path }
            Self.count(runs, in: &context.books[path.destination, default: BusBook()])
            for run in runs {
                context.metrics.enter(run.outcome, times: run.count, on: path.destination)
                path.usage?.count(events: run.count, bytes: run.bytes)
            }
            rest = rest[runs.endIndex...]
        }
        if !batch.watched.isEmpty { showLater(batch.watched) }
        for event in batch.logged { context.logs?.note(event, refusal: nil) }
        guard !batch.remembered.isEmpty else { return }
        let now = context.clock.now
        for one in batch.remembered {
            if let deliverer = one.path.deliverer {
                context.duplicates.note(one.id, from: deliverer, on: one.path.bus, now: now)
            }
        }
    }

    /// Returns the steps that the tails have spent.
    private func show(_ event: WatchedEvent) -> Int {
        let work: WorkBudget = context.work(of: event.bus.account)
        context.tails.show(event, work: work)
        return work.spent
    }

    /// Many writes end together, so the tails of each account get their events in a turn of that account, with one budget.
    private func showLater(_ events: [WatchedEvent]) {
        let groups: [AccountID: [WatchedEvent]] = Dictionary(grouping: events, by: \.bus.account)
        for (account, own) in groups.sorted(by: { $0.key < $1.key }) {
            context.clock.yield(for: .account(account), as: "tails") { [context] in
                let work: WorkBudget = context.work(of: account)
                for event in own { context.tails.show(event, work: work) }
            }
        }
    }

    private static func count(_ runs: ArraySlice<IntakeBatch.Run>, in book: inout BusBook) {
        for run in runs { book.enter(run.outcome, times: UInt64(run.count)) }
    }

    private func note(_ batch: IntakeBatch, _ sequences: [UInt64], in history: EventHistory) {
        for (index, letter) in batch.repeated.enumerated() {
            let record = batch.records[index]
            for key in record.targets {
                history.note(repeated: record.event, sequence: sequences[index], to: key, after: letter) {
                    targets.place(key)
                }
            }
        }
        var runs = batch.entered.makeIterator()
        if var run = runs.next() {
            var (next, left, isLikeLast) = (0, run.count, false)
            batch.noted.visit { event in
                if left == 0, let following = runs.next() {
                    isLikeLast = following.path === run.path && following.outcome.targets == run.outcome.targets
                    (run, left) = (following, following.count)
                }
                let hasTargets = !run.outcome.targets.isEmpty
                history.note(
                    event,
                    by: run.path,
                    at: batch.now,
                    sequence: hasTargets ? sequences[next] : 0,
                    targets: run.outcome.targets,
                    isLikeLast: isLikeLast
                )
                if hasTargets { next += 1 }
                (left, isLikeLast) = (left - 1, true)
            }
        }
        for one in batch.renamed { note(one, at: batch.now) }
    }

    private func isKnown(_ event: ArrivingEvent, _ path: IntakePath) -> Bool {
        guard let id = event.delivery, let deliverer = path.deliverer else { return false }
        return context.duplicates.contains(id, from: deliverer, on: path.bus)
    }

    private func remember(_ event: ArrivingEvent, _ path: IntakePath) {
        guard event.isRemembered, let id = event.delivery, let deliverer = path.deliverer else { return }
        context.duplicates.note(id, from: deliverer, on: path.bus)
    }

    /// Counts a refusal and notifies the operator, in the same way for every path.
    private func refuse(_ refusal: IntakeRefusal, _ event: ArrivingEvent, _ path: IntakePath) -> IntakeVerdict {
        switch refusal {
        case .pending: context.notice(.busPending(bus: path.bus, caller: path.sender.name))
        case .unknownBus:
            context.statistics.unknownBus += 1
            context.history?.note(.unknownBus, event, by: path)
            // Only the sender of a delivery knows whether the event is lost.
            guard path.isPut else { break }
            context.notice(.unknownBus(bus: path.bus, caller: path.sender.name, eventID: event.id ?? ""))
        case .loop:
            context.statistics.loops += 1
            context.notice(.loop(bus: path.bus, hops: event.hops + (path.origin.map { [$0.arn] } ?? [])))
        case .denied(let failure):
            if !failure.isRetryable, context.catalog.place(path.destination) != nil {
                context.books[path.destination, default: BusBook()].denied += 1
            }
            context.notice(.denied(bus: path.bus, reason: failure.message.withoutQuotes))
        case .queueFull(let target): context.notice(.queueFull(target: target))
        case .key(let fault): context.keys.note(fault, holding: path.bus)
        case .notHosted, .underWay, .later, .overQuota, .unreadable, .tooComplex: break
        }
        if let logs = context.logs(of: path.destination), let reason = refusal.loggedReason {
            logs.note(LoggedEvent(event: event, path: path, targets: []), refusal: reason)
        }
        return .refused(refusal)
    }
}
