import Accounting
import EventModel
import KeyManagement
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// One log with its writer. It frees what the log no longer needs, in memory and on the disk.
final class LogKeeper {
    private static let lookInterval: Duration = .seconds(5)
    private static let urgentInterval: Duration = .seconds(1)

    let log: BusLog
    let writer: LogWriter
    private var timer: TimerToken?
    /// The head at the last look.
    private var seen: UInt64 = 0
    private var isReviewing: Bool = false
    private var needsReview: Bool = false
    private var lastUrgentReview: Timestamp = .zero
    /// The sequence that has last held the log, with the day of its event.
    private var held: (sequence: UInt64, day: Int64)?
    private var context: RouterContext { log.host.context }
    private var account: AccountID { log.bus.account }

    init(_ row: LogRow, _ host: LogHost) {
        log = BusLog(row, host)
        writer = LogWriter(log)
        writer.onGrowth = { [weak self] in self?.lookSoon() }
    }

    var isIdle: Bool { writer.isIdle && !isReviewing }

    func close() {
        if let timer = timer.take() { context.clock.cancel(timer) }
        writer.close()
        log.release(before: log.next)
        log.host.chunks.removeAll(of: log)
        log.archive.close()
    }

    private func lookSoon() {
        guard timer == nil else { return }
        timer = context.clock.schedule(after: Self.lookInterval, for: .account(account)) { [weak self] in self?.look() }
    }

    /// Runs for as long as the log has events or keys in memory.
    private func look() {
        timer = nil
        let hasGrown: Bool = seen != log.next
        log.release(before: seen)
        seen = log.next
        if writer.pruneKeys() || hasGrown { lookSoon() }
        guard hasGrown, context.isServing else { return }
        log.archive.measure { [weak self] result in
            if case .failure(let error) = result { self?.context.notice(.storeFailed(error)) } else { self?.review() }
        }
    }

    /// Whether the owner is refused for lack of space, or is about to be.
    private var isShortOfSpace: Bool {
        let usage: AccountUsage = context.ledger[account]
        let (used, statistics): (Int, StoreStatistics) = (usage.archivedBytes, context.store.statistics)
        let disk: Int? = statistics.freeBytes.map { min(used + Int($0), usage.share(used: used, free: Int($0))) }
        let limit: Int = min(disk ?? .max, usage.quotas[.archivedMegabytes].map { $0 << 20 } ?? .max)
        return used >= limit - limit / 4 || statistics.isFull || usage.archiveExcess != nil
            || !usage.hasRoomToSpare(for: 1)
    }

    /// The same as ``review()`` for a caller that may come often.
    func reviewUrgently() {
        guard context.clock.now - lastUrgentReview >= Self.urgentInterval else { return }
        lastUrgentReview = context.clock.now
        review()
    }

    /// Removes the days that have expired, or all that a deleted bus has left. What fails is done at the next review.
    func review() {
        guard context.isServing, !context.isPaused(account) else { return }
        guard !isReviewing else { return needsReview = true }
        guard let record = log.host.record(log.bus) else { return clear() }
        let day: Int64 = firstDay(of: record)
        guard let oldest = log.archive.oldestDay, oldest < day else { return }
        guard let sequence = hold(of: record), sequence < log.next else { return expire(before: day) }
        if let held, held.sequence == sequence {
            if oldest < held.day { expire(before: min(day, held.day)) }
            return
        }
        isReviewing = true
        log.archive.read(sequence..<log.next, bytes: 1, for: .account(account)) { [self] result in
            guard case .success(let records) = result else { return endReview(result.map { _ in }) }
            let heldDay: Int64 = records.first?.trailer.steadyTime.day ?? day
            held = (sequence, heldDay)
            if oldest < heldDay { expire(before: min(day, heldDay)) } else { endReview(.success(())) }
        }
    }

    private func firstDay(of record: RetainedBusRecord) -> Int64 {
        context.firstDay(keeping: record.retentionDays ?? RetainedBusRecord.defaultRetentionDays, of: account)
    }

    /// A retention that the owner has set is obeyed, whatever subscribers need.
    private func hold(of record: RetainedBusRecord) -> UInt64? {
        record.retentionDays == nil ? log.host.hold(log.bus, isShortOfSpace).map { max($0, log.first) } : nil
    }

    private func endReview(_ result: Result<Void, StoreError>) {
        isReviewing = false
        if case .failure(let error) = result, error.code != .conflict { context.notice(.storeFailed(error)) }
        guard needsReview else { return }
        needsReview = false
        review()
    }

    /// Finds the first event that stays.
    private func expire(before day: Int64) {
        isReviewing = true
        let head: UInt64 = log.next
        // A write in flight may belong to a day that goes, if the store has stood still for that long.
        let isHeadKnown: Bool = writer.isIdle || log.trailer.steadyTime.day >= day
        log.archive.measure { [self] result in
            guard case .success(let days) = result else { return endReview(result.map { _ in }) }
            guard let kept = days.first(where: { $0.day >= day }) else {
                return isHeadKnown ? expire(before: day, first: head, time: nil) : endReview(.success(()))
            }
            findFirst(of: day, from: LogRecord.firstSequence(ofMinute: kept.firstMinute), before: head)
        }
    }

    private func findFirst(of day: Int64, from sequence: UInt64, before head: UInt64) {
        guard sequence < head else { return expire(before: day, first: head, time: nil) }
        log.archive.read(sequence..<head, bytes: 1, for: .account(account)) { [self] result in
            guard case .success(let records) = result else { return endReview(result.map { _ in }) }
            if let first = records.first(where: { $0.trailer.steadyTime.day >= day }) {
                return expire(before: day, first: first.sequence, time: first.trailer.time)
            }
            findFirst(of: day, from: records.last.map { $0.sequence + 1 } ?? head, before: head)
        }
    }

    /// The row goes first, because the head must outlast the last event.
    private func expire(before day: Int64, first: UInt64, time: Timestamp?) {
        // The owner may have changed the retention meanwhile, and a subscriber may have been rewound.
        guard let record = log.host.record(log.bus), day <= firstDay(of: record), hold(of: record) ?? first >= first,
            !context.isPaused(account)
        else { return endReview(.success(())) }
        let dawn: Timestamp = context.clock.wallTime(of: Timestamp(milliseconds: day * 86_400_000))
        log.forget(before: first, takenBefore: min(dawn, time ?? dawn))
        log.changeRow { [log] row in
            (row.first, row.floor, row.windowStart) = (log.first, max(row.floor, log.first), log.windowStart)
        } completion: { [self] error in
            switch error {
            case nil: log.archive.expire(before: day, completion: endReview)
            case .store(let cause)?: endReview(.failure(cause))
            case let error?: endReview(.failure(StoreError(.failed, "the row of a log cannot be stored: \(error)")))
            }
        }
    }

    /// The row goes last, so that the next start removes what a crash has left.
    private func clear() {
        // A row that this release cannot decode may be that of the bus.
        guard !log.host.buses.hasUndecodableRow(of: account, region: log.bus.region) else { return }
        isReviewing = true
        guard writer.isIdle else {
            _ = context.clock.schedule(after: Self.urgentInterval, for: .account(account)) { [weak self] in
                self?.needsReview = true
                self?.endReview(.success(()))
            }
            return
        }
        log.archive.expire(before: nil) { [self] result in
            guard case .success = result else { return endReview(result) }
            context.keys.release(log.bus.keyed) { [self] in
                log.host.rows.delete(LogRow.key(of: log.bus), if: { _ in true }) { [self] result in
                    needsReview = false
                    if case .failure(.store(let error)) = result {
                        endReview(.failure(error))
                    } else {
                        endReview(.success(()))
                    }
                }
            }
        }
    }
}
