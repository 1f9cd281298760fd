import Delivery
import EventModel
import Queues
import Router
import SansIO
import Scheduler
import StorePorts

/// Counts the letters of each target, in kept queues and in the dead-letter queues of the same account.
extension HealthMonitor {
    private static let pageLetters: Int = 100
    private static let pageBytes: UInt64 = 256 << 10

    func census(of queue: QueueKey) -> LetterCensus {
        let health: AccountHealth = health(of: queue.account)
        if let census = health.censuses[queue] { return census }
        let arn: String = queue.description
        let stored: UInt64 = health.entries(withLettersIn: arn).reduce(0) { $0 &+ ($1.tally(in: arn)?.count ?? 0) }
        let census: LetterCensus = LetterCensus(queue, size: size(of: queue), expected: stored)
        health.censuses[queue] = census
        return census
    }

    /// Nil for the queue of another account, whose contents are not this account's business.
    func countedQueue(_ arn: String, of account: AccountID) -> QueueKey? {
        guard let queue = ARN(arn).flatMap({ QueueKey($0) }), queue.account == account else { return nil }
        return context.queues.size(of: queue) == nil ? nil : queue
    }

    func add(letterOf entry: HealthEntry, to queue: QueueKey?) {
        guard let queue else { return }
        let census: LetterCensus = census(of: queue)
        let arn: String = queue.description
        var tally: LetterTally = entry.tally(in: arn) ?? LetterTally(queue: arn, count: 0, oldest: now)
        if tally.count == 0 { health(of: queue.account).holders[arn, default: []].append(entry) }
        tally.count += 1
        census.size += 1
        entry.condition.set(tally)
        census.expected += 1
        census.count?.arrivals[entry.key, default: 0] += 1
    }

    /// Finds the dead-letter queues that have letters from before a start, an upgrade or a move.
    func findLetters(ofRevisions keys: [UInt64], for owner: WorkOwner) {
        var queues: Set<QueueKey> = []
        context.clock.inPieces(keys[...], for: owner, of: 1_024) { [self] key in
            guard let revision = state.revision(key),
                let arn = revision.target.definition["DeadLetterConfig"]?.object?["Arn"]?.string,
                let queue = countedQueue(arn, of: revision.bus.account), size(of: queue) > 0
            else { return }
            queues.insert(queue)
        } then: { [self] in
            for queue in queues.sorted(by: { $0.description < $1.description }) {
                noteChange(ofLettersIn: queue, lost: 0)
            }
        }
    }

    /// Begins to count a queue whose size is not the expected one. An account has one count at a time.
    func reviewLetters(of health: AccountHealth) {
        for arn in health.holders.keys {
            if let queue = ARN(arn).flatMap({ QueueKey($0) }) { _ = census(of: queue) }
        }
        // The letters of a deleted bus move to a queue of another name.
        for queue in context.queues.wholeKeptQueues(of: health.account) where queue.size.count > 0 {
            _ = census(of: queue.key)
        }
        let censuses: [LetterCensus] = health.censuses.values.sorted {
            $0.restsUntil == $1.restsUntil ? $0.arn < $1.arn : $0.restsUntil < $1.restsUntil
        }
        for census in censuses {
            let size: UInt64 = measure(census)
            guard census.count == nil else { continue }
            if size == 0 {
                apply(LetterCensus.Count(), to: census, in: health)
                health.censuses[census.queue] = nil
            } else if size != census.expected || census.lost > 0 || census.isStale, !health.isCounting {
                begin(census, in: health)
            }
        }
    }

    func size(of queue: QueueKey) -> UInt64 { context.queues.size(of: queue)?.count ?? 0 }

    @discardableResult func measure(_ census: LetterCensus) -> UInt64 {
        census.size = size(of: census.queue)
        census.hasChanged = false
        return census.size
    }

    /// The most letters that a queue can have. Without `isCurrent`, letters that have left since the review began may still count.
    func bound(of queue: QueueKey, isCurrent: Bool) -> UInt64 {
        guard queue.isKept, let census = accounts[queue.account]?.censuses[queue] else { return size(of: queue) }
        return isCurrent && census.hasChanged ? measure(census) : census.size
    }

    private func begin(_ census: LetterCensus, in health: AccountHealth) {
        let rest: Duration = census.restsUntil - context.clock.now
        guard rest <= .zero else { return review(health.account, within: max(rest, HealthPace.soon)) }
        let count: LetterCensus.Count = LetterCensus.Count()
        census.count = count
        census.isStale = false
        health.isCounting = true
        // The order does not matter here, and the partitions are read faster one by one.
        let parts: [QueueKey] = census.queue.isKept ? context.queues.keptPartitions(of: census.queue) : [census.queue]
        read(parts[...], after: nil, into: count, for: health) { [self] isComplete in
            census.count = nil
            health.isCounting = false
            census.restsUntil = context.clock.now + max(count.rest, isComplete ? census.minimumRest : HealthPace.idle)
            census.minimumRest = min(HealthPace.idle, census.minimumRest * 2)
            guard isActive(health) else { return }
            if isComplete {
                measure(census)
                apply(count, to: census, in: health)
                // A dead-letter queue may also be in ordinary use.
                if !census.queue.isKept, count.found.isEmpty, count.arrivals.isEmpty {
                    health.censuses[census.queue] = nil
                }
            }
            review(health.account, within: .zero)
        }
    }

    private func read(
        _ parts: ArraySlice<QueueKey>,
        after cursor: MessageKey?,
        into count: LetterCensus.Count,
        for health: AccountHealth,
        completion: @escaping (_ isComplete: Bool) -> Void
    ) {
        guard isActive(health) else { return completion(false) }
        let owner: WorkOwner = .account(health.account)
        guard let queue = parts.first else { return completion(true) }
        let goOn: ([QueuedMessage]) -> Void = { [self] messages in
            context.clock.yield(for: owner, as: "health") { [self] in
                for message in messages { count.add(message, of: health.account, in: context) }
                let rest: ArraySlice<QueueKey> = messages.isEmpty ? parts.dropFirst() : parts
                read(rest, after: messages.last?.key, into: count, for: health, completion: completion)
            }
        }
        context.queues.look(
            into: queue,
            after: cursor,
            limit: Self.pageLetters,
            bytes: Self.pageBytes,
            needsKey: false,
            for: health.account
        ) { [self] result in
            switch result {
            case .failure(.noSuchQueue): goOn([])
            case .failure(let fault):
                context.warn("letters cannot be counted", ["queue": queue.description, "reason": "\(fault)"])
                completion(false)
            case .success(let messages): goOn(messages)
            }
        }
    }

    /// Replaces the tallies of a queue. Letters that were lost count for the targets that have fewer now.
    private func apply(_ count: LetterCensus.Count, to census: LetterCensus, in health: AccountHealth) {
        let arn: String = census.arn
        let counted: [HealthEntry] = count.found.compactMap { entry($0.name, target: $0.target) }
        let entries: [HealthEntry] = health.entries(withLettersIn: arn, and: counted)
        health.holders[arn] = nil
        census.expected = count.messages
        for entry in entries {
            let former: LetterTally? = entry.tally(in: arn)
            let found: LetterCensus.Found? = count[entry.key]
            guard former != nil || found != nil else { continue }
            let present: UInt64 = max(found?.count ?? 0, count.arrivals[entry.key] ?? 0)
            census.expected += present - (found?.count ?? 0)
            if let former { noteLoss(of: entry, from: former, to: present, in: census) }
            // The time of an expired letter is not that of its failure.
            if let found, census.queue.expiredFrom == nil { noteUnknownLetters(found, of: entry) }
            entry.condition.set(LetterTally(queue: arn, count: present, oldest: found?.oldest ?? now))
            if present > 0 { health.holders[arn, default: []].append(entry) }
        }
        census.lost = min(census.lost, count.lost)
    }

    /// A tally that exceeds the size of its queue is about to be cut to it, after which no count would find the difference.
    func noteLosses(of entry: HealthEntry) {
        for tally in entry.condition.letters {
            guard let queue = ARN(tally.queue).flatMap({ QueueKey($0) }),
                let census = health(of: entry.name.account).censuses[queue]
            else { continue }
            noteLoss(of: entry, from: tally, to: bound(of: queue, isCurrent: false), in: census)
        }
    }

    private func noteLoss(of entry: HealthEntry, from former: LetterTally, to present: UInt64, in census: LetterCensus)
    {
        guard former.count > present else { return }
        let lost: UInt64 = min(census.lost, former.count - present)
        census.lost -= lost
        if former.oldest <= entry.condition.keptAt ?? .zero { entry.condition.discard(lost, at: now) }
    }

    /// A letter that the record does not know was kept just before a crash, or by an earlier release. If it is recent, its failure is
    /// the last that is known of the target.
    private func noteUnknownLetters(_ found: LetterCensus.Found, of entry: HealthEntry) {
        guard let latest = found.keptAt, latest > entry.condition.keptAt ?? .zero else { return }
        entry.condition.keptAt = latest
        guard entry.name.kind != .source, found.code != ScheduleGap.code, entry.condition.outage == nil,
            !entry.hasSucceeded,
            !latest.isOlder(than: HealthPace.quiet, at: now)
        else { return }
        var failure: DeliveryFailure = DeliveryFailure(code: found.code, message: "", isRetryable: false)
        failure.message = QuotingText(plain: found.message?.withoutQuotes ?? "")
        entry.fail(failure, concernsEvents: true, at: latest)
    }
}

extension HealthEntry {
    fileprivate func tally(in queue: String) -> LetterTally? { condition.letters.first { $0.queue == queue } }
}
