import Accounting
import DequeModule
import SansIO
import StorePorts

/// Moves deliveries from memory to their retry queues. Each needs its key and becomes a copy of its event, so that happens in parts,
/// in turns of the account, and no faster than the disk takes them. The oldest go first, which keeps the order of each key.
extension DeliveryDriver {
    /// The bytes of events after which a part ends.
    static let partBytes: Int = 1 << 20
    /// No target gathers an event that has more targets, because results of the store do not wait for a turn.
    static let maximumGatheringTargets: Int = 64

    /// Lets what waits go to the retry queue, unless newer deliveries evict it better in memory: nothing can be evicted from
    /// the retry queue while a batch of it is attempted.
    func hold(_ queue: TargetQueue, until due: Timestamp, now: Timestamp) {
        if !queue.backlog.isFree, queue.backlog.underWay.count > 0,
            dispatcher.backlogLimits(of: queue.target)?.overflow == .dropOldest
        {
            spill(queue, now: now)
        } else {
            parkOldest(.max, of: queue, due: due)
        }
    }

    /// Keeps memory bounded while a target is slow: what exceeds the head goes to the retry queue on disk, and no more than that,
    /// because each delivery costs several times as much there. Returns whether one part was enough.
    @discardableResult func spill(_ queue: TargetQueue, now: Timestamp) -> Bool {
        // The reader of a log bounds what waits.
        guard queue.logged.count == 0 else { return true }
        let excess: Int = max(
            queue.fresh.number(worth: surplus(of: queue.line)),
            queue.fresh.count - longestHead(of: queue)
        )
        return parkOldest(excess, of: queue, due: now)
    }

    /// An account makes room for the others only with what it has beyond its share of the memory.
    private func surplus(of line: AccountLine) -> Int {
        let share: Int = settings.pendingBytes / max(1, memorySharers.count)
        return min(pendingBytes - settings.pendingBytes, line.freshBytes - line.shared.savedBytes - share)
    }

    /// What waits only for the next turn is about to begin.
    private func longestHead(of queue: TargetQueue) -> Int {
        settings.pendingPerTarget + (queue.line.state == .next ? settings.inFlightPerTarget : 0)
    }

    /// Lets a target that has too much in memory spill, even if its deliveries get no turn for a while.
    func spillSoon(_ queue: TargetQueue) {
        let line: AccountLine = queue.line
        guard queue.fresh.count > (surplus(of: line) > 0 ? 0 : longestHead(of: queue)) else { return }
        line.countAsUnwritten(surplus: surplus(of: line))
        guard !queue.isOverfull else { return }
        queue.isOverfull = true
        line.overfull.append(queue)
        guard line.overfull.count == 1 else { return }
        clock.runOrYield(for: line.owner, as: "deliveries") { [weak self] in self?.spillNext(of: line) }
    }

    private func spillNext(of line: AccountLine) {
        defer { line.countAsUnwritten(surplus: line.overfull.isEmpty ? 0 : surplus(of: line)) }
        while !isStopped, let queue = line.overfull.first {
            guard mayPark(for: line) else {
                return line.afterParking.append { [weak self] in self?.spillNext(of: line) }
            }
            queue.isOverfull = !spill(queue, now: clock.now)
            line.overfull.removeFirst()
            if queue.isOverfull { line.overfull.append(queue) }
            if !line.overfull.isEmpty, !clock.turns.hasTimeLeft {
                return clock.yield(for: line.owner, as: "deliveries") { [weak self] in self?.spillNext(of: line) }
            }
        }
    }

    /// Whether the disk has room for further deliveries of an account. One that parks little does not wait for the others.
    func mayPark(for line: AccountLine) -> Bool {
        line.parkingBytes < Self.partBytes || parkingBytes < settings.busyBytes
    }

    private func countParking(_ change: Int, for line: AccountLine) {
        parkingBytes += change
        line.parkingBytes += change
        guard !line.afterParking.isEmpty, mayPark(for: line) else { return }
        for action in line.afterParking { clock.yield(for: line.owner, as: "deliveries", then: action) }
        line.afterParking = []
    }

    /// Parks one part of so many of the oldest deliveries in memory. Returns whether that was all; if not, the target gets a
    /// further turn.
    @discardableResult func parkOldest(_ count: Int, of queue: TargetQueue, due: Timestamp) -> Bool {
        if let log = queue.log, !log.parksWhileDown, min(count, queue.fresh.count) > 0 { stall(queue, log, until: due) }
        let wanted: Int = min(count, queue.fresh.count)
        guard wanted > 0 else { return true }
        let part: Int = min(wanted, queue.fresh.number(worth: Self.partBytes))
        parkFresh(queue.fresh.take(part), of: queue, due: due)
        if part < wanted { markDirty(queue) }
        return part == wanted
    }

    /// Parks one part of the events before ``TargetQueue/parksBefore``.
    func parkEarlier(of queue: TargetQueue) {
        let end: UInt64 = queue.parksBefore
        if parkOldest(queue.fresh.number { $0.ref.event < end }, of: queue, due: clock.now) { queue.parksBefore = 0 }
    }

    /// Stops counting first attempts that were taken out of memory.
    func releaseFresh(_ attempts: [DeliveryAttempt], of queue: TargetQueue) {
        for attempt in attempts {
            guard attempt.source != .log else {
                queue.logged -= attempt.size
                continue
            }
            pendingBytes -=
                attempt.event.count - queue.line.shared.release(attempt.ref.event, bytes: attempt.event.count)
        }
    }

    /// Moves fresh deliveries to the retry queue unattempted.
    func parkFresh(_ attempts: [DeliveryAttempt], of queue: TargetQueue, due: Timestamp) {
        releaseFresh(attempts, of: queue)
        if queue.log != nil { dispatcher.note(deferred: attempts, target: queue.target) }
        let deliveries = attempts.map { attempt in
            ParkedDelivery(
                ref: attempt.ref,
                due: attempt.slot == .zero ? due : attempt.slot,
                attempts: attempt.attempts,
                acceptedAt: attempt.acceptedAt,
                event: attempt.event,
                state: []
            )
        }
        parkWithinLimits(deliveries, on: queue)
    }

    /// Parks deliveries; while the store refuses, they wait in memory and their intake records stay.
    /// Calls `then` when the store has taken all of them.
    func park(_ deliveries: [ParkedDelivery], on queue: TargetQueue, then: (() -> Void)? = nil) {
        let deliveries = queue.order.map { filed(deliveries, on: queue, $0) } ?? deliveries
        queue.backlog.send(deliveries.size)
        reviewLag(of: queue)
        // The operations of other accounts come in between, however much waits for a target that fails.
        let parts: [[ParkedDelivery]] = deliveries.parts(of: settings.turnBytes)
        var missing: Int = parts.count
        for part in parts {
            parkInOrder(part, on: queue) {
                missing -= 1
                if missing == 0 { then?() }
            }
        }
    }

    /// Where a crash must repeat nothing, the write stores the position in the log. A position can include only the writes that
    /// are known to have succeeded, so these follow each other.
    private func parkInOrder(_ deliveries: [ParkedDelivery], on queue: TargetQueue, then: @escaping () -> Void) {
        guard let log = queue.log, !deliveries.isEmpty, dispatcher.storesPositions(queue.target) else {
            return tryPark(deliveries, on: queue, then: then)
        }
        queue.order?.refusedWrites.open += 1
        log.parkings.append { [weak self, weak queue, weak log] in
            guard let self, let queue, let log else { return }
            queue.order?.refusedWrites.open -= 1
            var marked: [ParkedDelivery] = deliveries
            marked[0].row = log.reader?.row(afterParking: deliveries.map { $0.ref })
            tryPark(marked, on: queue) {
                log.parkings.removeFirst()
                log.parkings.first?()
                then()
            }
        }
        if log.parkings.count == 1 { log.parkings[0]() }
    }

    private func tryPark(_ deliveries: [ParkedDelivery], on queue: TargetQueue, then: @escaping () -> Void) {
        let bytes: Int = Int(deliveries.size.bytes)
        countParking(bytes, for: queue.line)
        store.park(deliveries) { [self] result in
            countParking(-bytes, for: queue.line)
            switch result {
            case .success:
                queue.backlog.arrive(deliveries.size)
                queue.log?.reader?.finish(deliveries.map { $0.ref }, as: .diverted)
                if let suspicion = queue.suspicion { noteParked(deliveries, on: queue, suspicion) }
                let due = queue.order == nil ? deliveries.lazy.map(\.due).min() : nil
                scheduleDrain(of: queue, at: due ?? clock.now)
                then()
            case .failure(let error):
                dispatcher.record(.storeFailed(error), target: queue.target)
                queue.order?.refusedWrites.total += 1
                queue.order?.refusedWrites.open += 1
                guard error.code != .closed else { return }
                parkAgainLater(deliveries, on: queue, then: then)
            }
        }
    }

    private func parkAgainLater(_ deliveries: [ParkedDelivery], on queue: TargetQueue, then: @escaping () -> Void) {
        _ = clock.schedule(after: settings.storeRetryDelay, for: queue.line.owner) { [weak self] in
            guard let self else { return }
            guard mayPark(for: queue.line) else { return parkAgainLater(deliveries, on: queue, then: then) }
            queue.order?.refusedWrites.open -= 1
            tryPark(deliveries, on: queue, then: then)
        }
    }
}

extension [ParkedDelivery] {
    /// Divides deliveries into parts of at most so many bytes. A larger one is alone, and each counts as 1 KB at least.
    fileprivate func parts(of most: Int) -> [[ParkedDelivery]] {
        var parts: [[ParkedDelivery]] = []
        var (first, bytes) = (0, 0)
        for (index, delivery) in enumerated() {
            let size = Swift.max(1 << 10, delivery.event.count)
            if index > first, bytes + size > most {
                parts.append(Array(self[first..<index]))
                (first, bytes) = (index, 0)
            }
            bytes += size
        }
        return parts + [Array(self[first...])]
    }
}
