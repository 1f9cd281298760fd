import RetryControl
import SansIO
import StorePorts

/// Chooses the attempts of ordered targets. Everything after that choice is the same as for other targets.
///
/// A key has one attempt in flight, or one **chain**: attempts of one batch that each name their predecessor.
extension DeliveryDriver {
    /// How many events in memory that wait for their keys are passed over in search of others.
    private static let lookAhead: Int = 1_024
    /// Each read returns at least one event, however large.
    private static let lanesPerRead: Int = 16
    /// A larger event travels apart from the others, so it could not keep its place in a chain.
    private static let chainedBytes: Int = 16 << 10

    func slot(of event: [UInt8], target: UInt64) -> Timestamp {
        KeyLanes.slot(of: dispatcher.key(of: event, target: target))
    }

    /// Begins the first attempts whose keys are free. Events that would wait for long go to the retry queue. The search
    /// ends when it has read or parked one part.
    func beginOrdered(_ queue: TargetQueue, _ order: KeyLanes, limit: Int, bytes: UInt64) -> (
        begun: [DeliveryAttempt], hasMore: Bool
    ) {
        let (now, target, chains) = (clock.now, queue.target, dispatcher.takesChains(queue.target))
        let evicts = queue.log == nil && order.blockedSince.map { now - $0 >= settings.heldBackDelay } ?? false
        order.batchNumber += 1
        let earlier: [Precedence] = precedences(of: queue, order)
        var handled: Int = 0
        func park(_ attempt: DeliveryAttempt) -> FreshHead.Choice {
            handled += attempt.event.count
            return .park
        }
        let (begun, parked, passed) = queue.fresh.choose(limit, bytes: bytes, passing: Self.lookAhead) { attempt in
            guard handled < Self.partBytes else { return .stop }
            if attempt.slot == .zero {
                attempt.slot = slot(of: attempt.event, target: target)
                handled += attempt.event.count
            }
            for precedence in earlier where precedence.holds(attempt.ref.event, in: attempt.slot) {
                return park(attempt)
            }
            guard let lane = order.open(attempt.slot) else { return park(attempt) }
            let isSmall = chains && attempt.event.count <= Self.chainedBytes
            let follows = isSmall && lane.chain.batch == order.batchNumber
            guard follows || (lane.holds == 0 && !lane.isStored) else {
                lane.chain.batch = 0
                // Before the scan, waiting would not end: an empty read closes the lane, and it opens as stored again.
                return evicts || lane.isResting || order.awaitsScan(lane.slot) ? park(attempt) : .wait
            }
            (attempt.predecessor, attempt.holdsKey) = (follows ? lane.chain.last : nil, true)
            lane.chain = (isSmall ? order.batchNumber : 0, attempt.ref.event)
            order.hold(lane, for: attempt.ref.event, attempt.event)
            return .begin
        }
        let isBlocked = passed == Self.lookAhead && begun.count < Self.lookAhead / 16
        let isCut: Bool = handled >= Self.partBytes
        if isBlocked || !isCut { order.blockedSince = isBlocked ? order.blockedSince ?? now : nil }
        if !parked.isEmpty {
            queue.spend(parked.count << 10)
            parkFresh(parked, of: queue, due: now)
        }
        if passed > parked.count { lookAgainSoon(at: queue, order) }
        return (begun, isCut || !parked.isEmpty)
    }

    private func lookAgainSoon(at queue: TargetQueue, _ order: KeyLanes) {
        guard !order.isLookScheduled else { return }
        order.isLookScheduled = true
        _ = clock.schedule(after: settings.heldBackDelay, for: queue.line.owner) { [weak self] in
            order.isLookScheduled = false
            if queue.fresh.count > 0 { self?.markDirty(queue) }
        }
    }

    /// Files deliveries under the slots of their keys. New events that wait behind a backlog do not count against its rate.
    func filed(_ deliveries: [ParkedDelivery], on queue: TargetQueue, _ order: KeyLanes) -> [ParkedDelivery] {
        queue.health.giveBackRetries(deliveries.count { $0.attempts == 0 })
        return deliveries.map { delivery in
            var delivery = delivery
            if !KeyLanes.isSlot(delivery.due) { delivery.due = slot(of: delivery.event, target: queue.target) }
            order.noteWrite(of: delivery.ref.event, in: delivery.due)
            return delivery
        }
    }

    /// Lets the key of an attempt go on: at once if `retryAt` is nil, because the delivery has ended.
    func releaseKey(of attempt: DeliveryAttempt, on queue: TargetQueue, retryAt: Timestamp? = nil) {
        guard attempt.holdsKey, let order = queue.order, let lane = order[attempt.slot] else { return }
        let now = clock.now
        order.release(attempt, in: lane, retryAt: retryAt, now: now)
        wakeFollowers(of: lane)
        if lane.holds == 0, lane.isStored || lane.isResting { scheduleDrain(of: queue, at: now) }
    }

    /// Reads the next deliveries of some keys and attempts them, or scans for further keys.
    func readOrdered(_ queue: TargetQueue, _ order: KeyLanes, _ plan: ReadPlan, pass: CircuitBreaker.Pass, limit: Int) {
        order.wake(at: clock.now)
        let scan = order.hasReadable && order.hasScannedLast ? nil : order.nextScan
        order.hasScannedLast = scan != nil
        let isWritten = order.refusedWrites.open == 0
        // Soon after a failure, the older keys may still be those of a burst of bad events.
        let isWary: Bool = !pass.isProbe && (queue.suspicion?.successes ?? .max) < Self.lanesPerRead
        let prefersNewest: Bool = isWary || plan.probe == .arrival
        let fitting: UInt64 = readGrant(settings.drainBytes) / UInt64(max(1, averageCost(inBacklogOf: queue)))
        let lanes =
            scan == nil && isWritten
            ? order.takeReadable(
                min(limit, Self.lanesPerRead, max(1, Int(clamping: fitting))),
                plan,
                isProbe: pass.isProbe,
                prefersNewest: prefersNewest
            ) : []
        guard !lanes.isEmpty else {
            attempt([], on: queue, plan, pass: pass, limit: limit)
            guard isWritten else { return pause(queue, until: clock.now + settings.storeRetryDelay) }
            return scan.map { self.scan($0, of: queue, order) } ?? findNext(queue)
        }
        let bytes =
            (beginReading(queue, bytes: drainBytes(of: queue)) - queue.backlog.underWay.bytes) / UInt64(lanes.count)
        let reservation: ReadReservation = queue.chargeRead(bytes, times: lanes.count)
        let chain = dispatcher.takesChains(queue.target) ? limit / lanes.count : 1
        let (refusals, writes) = (order.refusedWrites.total, lanes.map(\.writes))
        var pages = [Result<[ParkedDelivery], StoreError>?](repeating: nil, count: lanes.count)
        for (index, lane) in lanes.enumerated() {
            let count = lane.hasFailed ? 1 : chain
            store.due(
                target: queue.target,
                from: lane.slot,
                firstEvent: lane.firstEvent,
                now: lane.slot,
                limit: count,
                within: reservation
            ) { [self] in
                pages[index] = $0
                guard !pages.contains(where: { $0 == nil }) else { return }
                var found: [ParkedDelivery] = []
                var suspects: Int = plan.suspects
                let earlier: [Precedence] = precedences(of: queue, order)
                for (index, lane) in lanes.enumerated() {
                    if !isStopped, refusals == order.refusedWrites.total, let page = pages[index] {
                        var first: ParkedDelivery?
                        if case .success(let rows) = page { first = rows.first }
                        let isSuspect: Bool = (first?.attempts ?? 0) > 0
                        if let first, let older = earlier.first(where: { $0.holds(first.ref.event, in: lane.slot) }) {
                            follow(older, with: lane, of: queue, order)
                        } else if isSuspect, suspects == 0 {
                            order.noteSuspect(in: lane)
                        } else {
                            if isSuspect { suspects -= 1 }
                            found += take(page, of: lane, isCurrent: lane.writes == writes[index], on: queue, order)
                        }
                    }
                    order.release(lane)
                    wakeFollowers(of: lane)
                }
                queue.backlog.takeAsLate(found)
                countMemory(of: queue)
                attempt(found, on: queue, plan, pass: pass, limit: limit)
                if queue.backlog.isFree { findNext(queue) }
            }
        }
    }

    /// The chain at the beginning of what was read of a key.
    private func take(
        _ page: Result<[ParkedDelivery], StoreError>,
        of lane: KeyLanes.Lane,
        isCurrent: Bool,
        on queue: TargetQueue,
        _ order: KeyLanes
    ) -> ArraySlice<ParkedDelivery> {
        switch page {
        case .failure(let error):
            dispatcher.record(.storeFailed(error), target: queue.target)
            order.rest(lane, until: clock.now + settings.storeRetryDelay)
            return []
        case .success(let rows):
            if isCurrent, let first = rows.first { lane.firstEvent = first.ref.event }
            if isCurrent, rows.isEmpty { order.noteEmpty(lane) }
            let chain = rows.prefix(max(1, rows.prefix { $0.event.count <= Self.chainedBytes }.count))
            for row in chain { order.hold(lane, for: row.ref.event, row.event) }
            return chain
        }
    }

    private func attempt(
        _ found: [ParkedDelivery],
        on queue: TargetQueue,
        _ plan: ReadPlan,
        pass: CircuitBreaker.Pass,
        limit: Int
    ) {
        let growth = dispatcher.growth(of: queue.target)
        queue.spend(found.reduce(0) { $0 + growth.cost(ofEvent: $1.event.count) })
        var attempts = buryOld(found, on: queue).map(DeliveryAttempt.init(parked:))
        if !pass.isProbe { queue.health.giveBackRetries(limit - attempts.count) }
        guard !attempts.isEmpty else { return queue.health.cancel(pass) }
        for index in attempts.indices {
            attempts[index].holdsKey = true
            if index > 0, attempts[index - 1].slot == attempts[index].slot {
                attempts[index].predecessor = attempts[index - 1].ref.event
            }
        }
        clock.turns.run(for: queue.line.owner, as: "retries") {
            dispatch(attempts, pass: pass, growth: growth, on: queue, probe: plan.probe)
        }
    }

    private func scan(_ slots: ClosedRange<Timestamp>, of queue: TargetQueue, _ order: KeyLanes) {
        let bytes = beginReading(queue, bytes: settings.drainBytes) - queue.backlog.underWay.bytes
        let refusals = order.refusedWrites.total
        order.isScanning = true
        store.due(
            target: queue.target,
            from: slots.lowerBound,
            now: slots.upperBound,
            limit: settings.drainBatch,
            within: queue.chargeRead(bytes)
        ) { [self] result in
            if case .success(let rows) = result, refusals == order.refusedWrites.total {
                order.noteScan(of: slots, found: rows.map(\.due))
            }
            order.isScanning = false
            if case .failure(let error) = result { readAgain(queue, after: error) } else { findNext(queue) }
        }
    }

    /// Finds the earliest event of the same key for which a delivery waits, in its stored form; nil if it waits for none.
    package func blocker(of ref: DeliveryRef, completion: @escaping ([UInt8]?) -> Void) {
        guard let queue = queues[ref.target], let order = queue.order else { return completion(nil) }
        func find(in slot: Timestamp) {
            let older: Precedence? = precedences(of: queue, order).first { $0.holds(ref.event, in: slot) }
            let lane: KeyLanes.Lane? = (older?.order ?? order)[slot]
            if let first = lane?.first { return completion(first.sequence == ref.event ? nil : first.event) }
            queue.reserveRead(0) { [store] reservation in
                store.due(
                    target: older?.target ?? ref.target,
                    from: slot,
                    firstEvent: lane?.firstEvent ?? 0,
                    now: slot,
                    limit: 1,
                    within: reservation
                ) {
                    completion((try? $0.get().first).flatMap { $0.ref.event < ref.event ? $0.event : nil })
                }
            }
        }
        if let waiting = queue.fresh.waiting(ref.event) { return find(in: slot(of: waiting.event, target: ref.target)) }
        queue.reserveRead(0) { [store] reservation in
            store.oldest(
                target: ref.target,
                after: max(1, ref.event) - 1,
                acceptedBefore: .distantFuture,
                limit: 1,
                within: reservation
            ) {
                guard let row = try? $0.get().first, row.ref == ref else { return completion(nil) }
                find(in: row.due)
            }
        }
    }
}
