import EventModel
import RetryControl
import SansIO
import StorePorts

/// Brings accepted events to their targets: at once from memory, again from the store's retry queues, and at last to the
/// dead-letter queue (architecture §9).
///
/// Every delivery stays in the store until an outcome removes it, so a crash repeats deliveries and loses none. The driver
/// belongs to one shard; the dispatcher calls back on it.
public final class DeliveryDriver {
    let store: any StorePort
    let clock: any ClockPort
    let settings: DeliverySettings
    unowned let dispatcher: any DeliveryDispatcher
    var generator: SeededGenerator
    var queues: [UInt64: TargetQueue] = [:] {
        didSet { latest = nil }
    }
    /// The queue that was asked for last; the next question is mostly for it too.
    private var latest: TargetQueue?
    var due = DueHeap()
    private var dirty: [TargetQueue] = []
    private var isFlushScheduled = false
    /// Whether the targets in ``dirty`` get their turn when the shard has taken in what came from outside.
    private var isLateFlushScheduled = false
    var lines: [AccountID?: AccountLine] = [:]
    let memorySharers = MemorySharers()
    private(set) lazy var laneBudget: KeyLanes.Budget = KeyLanes.Budget(limit: settings.orderedKeys)
    /// The accounts that wait for room on the way to the disk.
    var crowdedOut: [AccountLine] = []
    private var timer: (token: TimerToken, due: Timestamp)?
    /// Bytes of first attempts that wait in memory or are under way. See ``SharedEvents``.
    public internal(set) var pendingBytes = 0
    /// Bytes of events that were read of retry queues, and of those that may come of reads under way.
    var drainingBytes = 0
    /// The part of them that may come of reads under way.
    var readingBytes = 0
    /// Bytes of payloads and dead letters on their way to this cell's store.
    var localBytes = 0
    /// Bytes of events on their way into retry queues.
    var parkingBytes: Int = 0
    private(set) var isStopped = false

    /// Creates a driver. The dispatcher must outlive it.
    public init(
        store: any StorePort,
        clock: any ClockPort,
        dispatcher: any DeliveryDispatcher,
        seed: UInt64,
        settings: DeliverySettings = DeliverySettings()
    ) {
        self.store = store
        self.clock = clock
        self.dispatcher = dispatcher
        self.settings = settings
        generator = SeededGenerator(seed: seed)
    }

    /// Reads which targets have retry queues and begins to work them off. Called once, after the store recovered.
    ///
    /// - Parameters:
    ///   - ignored: keys whose rows are not deliveries.
    ///   - completion: receives every backlog, the ignored ones included.
    public func start(ignoring ignored: Set<UInt64> = [], completion: @escaping StoreCompletion<[TargetBacklog]>) {
        store.backlogTargets { [self] result in
            if case .success(let backlogs) = result {
                for backlog in backlogs where !ignored.contains(backlog.target) {
                    let queue = queue(backlog.target)
                    queue.backlog.recover(backlog.size)
                    reviewLag(of: queue)
                    queue.order?.forgetScan()
                    // Why the deliveries have failed is not known any more, and such a target has few slots.
                    if queue.health.isGentle { queue.suspicion = Suspicion() }
                    due.set(queue.order == nil ? backlog.nextDue : clock.now, for: backlog.target)
                }
                armTimer()
            }
            completion(result)
        }
        _ = clock.schedule(after: settings.sweepInterval, for: .node) { [weak self] in self?.sweep() }
    }

    /// Starts no further attempt; those under way finish. What waits stays in the store for the next start.
    public func stop() {
        isStopped = true
        if let timer { clock.cancel(timer.token) }
        timer = nil
    }

    /// Takes an event that is durable in the intake journal and attempts its deliveries on a later turn.
    ///
    /// - Parameters:
    ///   - sequence: the event's store sequence.
    ///   - acceptedAt: when it was accepted.
    ///   - event: its bytes as stored.
    ///   - targets: the target revisions' keys.
    ///   - mayRepeat: true for an event found again after a restart.
    public func accept(
        sequence: UInt64,
        acceptedAt: Timestamp,
        event: [UInt8],
        targets: [UInt64],
        mayRepeat: Bool = false
    ) {
        for target in targets {
            let queue = queue(target)
            queue.fresh.append(
                DeliveryAttempt(
                    ref: DeliveryRef(event: sequence, target: target),
                    source: .intake,
                    acceptedAt: acceptedAt,
                    event: event,
                    attempts: 0,
                    mayRepeat: mayRepeat
                )
            )
            pendingBytes += event.count
            if targets.count > 1 { pendingBytes -= queue.line.shared.hold(sequence, bytes: event.count) }
            // After a crash, the retry queue may have later events of the same key.
            if mayRepeat, queue.order != nil, queue.backlog.isFilled {
                queue.parksBefore = max(queue.parksBefore, sequence + 1)
            }
            markDirty(queue)
        }
    }

    /// Takes events that are durable in the intake journal as records of these sequences; a further one may follow them.
    public func accept(_ records: [IntakeRecord], _ sequences: [UInt64]) {
        var first = 0
        var gathered: Int = 0
        while first < records.count {
            // Events of one write mostly have the same targets.
            let targets = records[first].targets
            let end = records[first...].firstIndex { $0.targets != targets } ?? records.count
            let bytes: Int = targets.count > 1 ? (first..<end).reduce(0) { $0 + records[$1].event.count } : 0
            for target in targets {
                // Gathering copies the events, so further targets get them in their own turns.
                if !isStopped, gathered < Self.partBytes, targets.count <= Self.maximumGatheringTargets,
                    dispatcher.gather(records[first..<end], sequences[first..<end], target: target)
                {
                    gathered += bytes
                } else {
                    accept(
                        records[first..<end],
                        sequences[first..<end],
                        target: target,
                        mayShare: bytes >= SharedEvents.leastBytes
                    )
                }
            }
            first = end
        }
    }

    private func accept(
        _ records: ArraySlice<IntakeRecord>,
        _ sequences: ArraySlice<UInt64>,
        target: UInt64,
        mayShare: Bool
    ) {
        let queue = queue(target)
        pendingBytes += queue.fresh.append(records, sequences, target: target)
        markDirty(queue)
        guard mayShare else { return }
        for index in records.indices where records[index].event.count >= SharedEvents.leastBytes {
            pendingBytes -= queue.line.shared.hold(sequences[index], bytes: records[index].event.count)
        }
    }

    /// Deliveries that wait in memory or are under way.
    public var activeDeliveries: Int {
        queues.values.reduce(0) { $0 + $1.fresh.count + $1.inFlight }
    }

    /// Whether more waits in memory for a healthy target than `limit`, or than a small part of what may before the rest goes to
    /// the disk.
    public func isCrowded(_ target: UInt64, beyond limit: Int? = nil) -> Bool {
        let limit = limit ?? settings.pendingPerTarget / 32
        guard let queue = queues[target], queue.fresh.count > limit else { return false }
        return !isStopped && queue.health.isClosed
    }

    /// Whether a target is crowded, and takes everything that waits for it within about a second.
    public func isCatchingUp(_ target: UInt64) -> Bool {
        guard isCrowded(target), let queue = queues[target], !queue.health.isFailing else { return false }
        return Int(clamping: queue.size.count) <= queue.pace.perSecond(now: clock.now)
    }

    /// Whether something waits in memory for a target that was accepted until a time.
    public func isWaiting(_ target: UInt64, acceptedUntil time: Timestamp) -> Bool {
        queues[target]?.fresh.next.map { $0.acceptedAt <= time } ?? false
    }

    /// Targets with a queue here; one that nothing came for in a while has none.
    public var knownTargets: Int { queues.count }

    /// Whether nothing at all waits for a target.
    public func isDrained(_ target: UInt64) -> Bool {
        queues[target]?.isIdle ?? true
    }

    func queue(_ target: UInt64) -> TargetQueue {
        if let latest, latest.target == target { return latest }
        if let queue = queues[target] {
            latest = queue
            return queue
        }
        let line = line(of: target)
        let isGentle = dispatcher.concurrency(of: target) != nil
        let health = TargetHealth(settings.breaker, isGentle: isGentle, now: clock.now)
        let queue = TargetQueue(target: target, line: line, isLocal: dispatcher.isLocal(target), health: health)
        if dispatcher.isOrdered(target) { queue.order = KeyLanes(laneBudget) }
        queue.subscriber = dispatcher.subscriber(of: target)
        queue.share = dispatcher.share(of: target)
        queues[target] = queue
        latest = queue
        return queue
    }

    func markDirty(_ queue: TargetQueue, isUrgent: Bool = true) {
        queue.isTouched = true
        if !queue.isDirty {
            queue.isDirty = true
            dirty.append(queue)
        }
        if isUrgent { scheduleFlush() } else { scheduleLateFlush() }
    }

    func scheduleFlush() {
        guard !isFlushScheduled else { return }
        isFlushScheduled = true
        _ = clock.schedule(after: .zero, for: .node) { [weak self] in self?.flush() }
    }

    private func scheduleLateFlush() {
        guard !isFlushScheduled, !isLateFlushScheduled else { return }
        isLateFlushScheduled = true
        clock.afterReading { [weak self] in
            self?.isLateFlushScheduled = false
            self?.flush()
        }
    }

    private func flush() {
        isFlushScheduled = false
        guard !isStopped else { return }
        let arrived = dirty
        dirty = []
        for queue in arrived { queue.isDirty = false }
        takeTurns(arrived)
        // What has to wait longer must not fill the memory.
        for queue in arrived where queue.isWaiting || queue.isDirty { spillSoon(queue) }
    }

    /// Dispatches one batch of new deliveries; returns whether another could follow.
    func pumpOnce(_ queue: TargetQueue) -> Bool {
        guard queue.fresh.count > 0 else { return false }
        let most: Int = queue.log.map { batchLimit(of: queue, $0) } ?? settings.batch
        guard most > 0 else { return false }
        guard shedFresh(queue) else { return true }
        if let suspicion = queue.suspicion, !queue.health.isClosed, !admitsArrival(to: queue, suspicion, now: clock.now)
        {
            return false
        }
        guard let next = queue.fresh.next else { return false }
        let now = clock.now
        if queue.order != nil, dispatcher.isPaused(queue.target) {
            parkOldest(.max, of: queue, due: now)
            return false
        }
        let room = room(of: queue)
        guard room.slots > 0, next.size.bytes <= room.bytes, !waitsForPlaces(queue, free: room.slots) else {
            spill(queue, now: now)
            return false
        }
        let growth = dispatcher.growth(of: queue.target)
        guard hasMemory(for: queue, cost: growth.cost(ofEvent: next.event.count)) else {
            // The end of an attempt wakes its own target only.
            if queue.inFlight > 0 { spill(queue, now: now) } else { hold(queue, until: now, now: now) }
            return false
        }
        switch queue.health.admit(now: now) {
        case .refused(let until):
            hold(queue, until: until, now: now)
            return false
        case .probing:
            // The probes end soon, and decide.
            if queue.logged.count == 0 || queue.fresh.attempted.count == 0 {
                hold(queue, until: now + .seconds(1), now: now)
            }
            return false
        case .admitted(let pass):
            let allowance = allowance(of: queue)
            let limit = growth.count(upTo: pass.isProbe ? probes(of: queue) : most, within: allowance)
            let allowed = max(growth.eventBytes(within: allowance), next.size.bytes)
            let (slots, bytes) = (min(room.slots, limit), min(room.bytes, allowed))
            let (batch, hasMore) =
                queue.order.map { beginOrdered(queue, $0, limit: slots, bytes: bytes) } ?? (
                    queue.fresh.begin(slots, bytes: bytes), false
                )
            guard !batch.isEmpty else {
                queue.health.cancel(pass)
                return hasMore
            }
            queue.spend(max(growth.cost(of: batch), batch.count << 10))
            queue.health.beginFresh(batch.count, now: now)
            let started: [DeliveryAttempt] = queue.log.map { starting(batch, of: $0, now: now) } ?? batch
            dispatch(started, pass: pass, growth: growth, on: queue, probe: .arrival)
            return queue.fresh.count > 0
        }
    }

    /// `probe` tells where the attempts come from, if the pass is that of a probe.
    func dispatch(
        _ attempts: [DeliveryAttempt],
        pass: CircuitBreaker.Pass,
        growth: PayloadGrowth,
        on queue: TargetQueue,
        probe: Suspicion.ProbeSource?
    ) {
        let isLocal = dispatcher.isLocal(queue.target)
        queue.isLocal = isLocal
        countInFlight(growth.cost(of: attempts), of: queue, isLocal: isLocal)
        let returns = queue.health.returns
        let batch = DeliveryBatch(
            attempts,
            pass: pass,
            returns: returns,
            isLocal: isLocal,
            growth: growth,
            now: clock.now
        )
        if batch.isRetry, queue.order == nil {
            queue.backlog.wait(for: batch)
            countMemory(of: queue)
            // Then a few attempts that take long do not hold up the others any more.
            due.set(clock.now + settings.patience, for: queue.target)
            armTimer()
        }
        watchLongAttempts(of: batch, on: queue)
        if let suspicion = queue.suspicion { return dispatch(batch, on: queue, suspicion, probe: probe) }
        handOver(attempts, of: queue, isRetry: batch.isRetry) { [self] results in
            clock.turns.run(for: queue.line.owner, as: "deliveries") { settle(results, of: batch, on: queue) }
        }
    }

    /// Gives attempts to the dispatcher. Retries wait for a turn, because the reads of many retry queues end together.
    func handOver(
        _ attempts: [DeliveryAttempt],
        of queue: TargetQueue,
        isRetry: Bool,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        guard isRetry else { return dispatcher.dispatch(attempts, target: queue.target, report: report) }
        inTurn(of: queue, as: "retries") { dispatcher in
            guard let dispatcher else { return report(.all(attempts.count, .failed(.stopping))) }
            dispatcher.dispatch(attempts, target: queue.target, report: report)
        }
    }

    func noteProgress(_ queue: TargetQueue) {
        // A batch costs time of its own, so a free place waits a moment for others while deliveries are under way.
        if queue.fresh.count > 0 { markDirty(queue, isUrgent: queue.inFlight == 0) }
        if queue.behindSince != nil { reviewLag(of: queue) }
        if queue.isIdle { dispatcher.record(.drained, target: queue.target) }
    }

    /// Sets the one timer to the earliest due time.
    func armTimer() {
        guard !isStopped, let earliest = due.earliest else { return }
        if let timer {
            guard earliest < timer.due else { return }
            clock.cancel(timer.token)
        }
        let delay = max(.zero, earliest - clock.now)
        let token = clock.schedule(after: delay, for: .node) { [weak self] in
            guard let self else { return }
            timer = nil
            drainDue()
        }
        timer = (token, earliest)
    }
}
