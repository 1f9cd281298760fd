import Accounting
import Delivery
import Encryption
import EventModel
import KeyManagement
import Queues
import SansIO
import ServiceKit
import StorePorts

/// Counters of kept letters since the process started.
package struct KeptLetterStatistics: Sendable, Equatable {
    package var kept: UInt64 = 0
    /// The part of the router's lost deliveries that was kept. The other letters are messages of MQTT sources.
    package var keptDeliveries: UInt64 = 0
    /// Letters that were evicted.
    package var evicted: UInt64 = 0
    /// Letters that were deleted at the end of their retention.
    package var expired: UInt64 = 0
}

/// Keeps the dead letters that no dead-letter queue takes, in a queue for each ``KeptOrigin`` (decision 67).
package final class KeptLetters {
    let host: any KeepingHost
    let settings: KeptLetterSettings
    /// Whether the operator lets this cell keep letters.
    package let isEnabled: Bool
    package var statistics: KeptLetterStatistics = KeptLetterStatistics()
    let optOuts: ResourceTable<KeepOptOut>
    let retentions: ResourceTable<LetterRetention>
    package let missing: MissingEvents
    /// The partitions whose subscriptions have ended, by their owner, as of the latest review.
    var withdrawals: [AccountID: Withdrawals] = [:]
    /// The queues that are being created, renamed or removed, with the writes that wait for the outcome.
    var changing: [QueueKey: [StoreCompletion<Void>]] = [:]
    /// The number of writes in flight to each queue.
    private var writing: [QueueKey: Int] = [:]
    /// The accounts whose oldest letters are being evicted.
    var evicting: Set<AccountID> = []
    /// When a sweep first found each queue empty, by its number.
    var emptySince: [UInt64: Timestamp] = [:]
    var isSweepScheduled: Bool = false

    package init(_ host: any KeepingHost, settings: KeptLetterSettings, isStrict: Bool) {
        self.host = host
        self.settings = settings
        isEnabled = settings.isEnabled && !isStrict
        optOuts = ResourceTable(host.resourceStorage, quota: 1)
        retentions = ResourceTable(host.resourceStorage, quota: 1)
        missing = MissingEvents(host)
    }

    /// The tables of this module's account data.
    package var tables: [any DurableService] { [optOuts, retentions, missing.table] }

    /// Whether new letters of an account are kept.
    package func isEnabled(for account: AccountID) -> Bool { isEnabled && !hasOptedOut(account) }

    /// Writes letters, and creates their queue if needed. A failure is temporary, and leaves the deliveries where they are.
    ///
    /// The same write ends `attempts`. Without any, the letters are durable on success.
    package func keep(
        _ letters: [QueueDelivery],
        in queue: QueueKey,
        ending attempts: [DeliveryAttempt] = [],
        completion: @escaping StoreCompletion<Void>
    ) {
        guard changing[queue] == nil, host.queues.keptQueue(queue) != nil else {
            let isFirst: Bool = changing[queue] == nil
            changing[queue, default: []].append { [self] result in
                guard case .success = result else { return completion(result) }
                keep(letters, in: queue, ending: attempts, completion: completion)
            }
            if isFirst { create(queue) }
            return
        }
        writing[queue, default: 0] += 1
        host.queues.keep(
            letters,
            in: queue,
            settling: attempts.settling,
            finishing: attempts.finishing,
            mayRepeat: attempts.contains { $0.mayRepeat }
        ) { [self, count = letters.count] result in
            writing[queue]? -= 1
            if writing[queue] == 0 { writing[queue] = nil }
            if case .success = result {
                statistics.kept += UInt64(count)
                host.noteChange(ofLettersIn: queue.whole, lost: 0)
                if let number = host.queues.keptQueue(queue)?.number { emptySince[number] = nil }
            }
            completion(result)
            enforceLimit(of: queue.account)
        }
    }

    /// The binding is written first, so that no letter of a schedule is ever stored without its key.
    private func create(_ queue: QueueKey) {
        let write: StoreCompletion<Void> = { [self] bound in
            guard case .success = bound else { return endChange(of: queue, bound) }
            host.queues.createKeptQueue(queue) { [self] created in
                scheduleSweep()
                endChange(of: queue, created)
            }
        }
        guard case .scheduleGroup(_, let id?)? = queue.keptOrigin else { return write(.success(())) }
        let key: ARN = ARN(service: "kms", region: queue.region, account: "\(queue.account)", resource: "key/\(id)")
        host.keyRing.bind(KeyedResource(queue), to: key.description, completion: write)
    }

    func isIdle(_ queue: QueueKey) -> Bool { changing[queue] == nil && writing[queue] == nil }

    package func isAtRest(_ account: AccountID) -> Bool {
        !evicting.contains(account) && !changing.keys.contains { $0.account == account }
            && !writing.keys.contains { $0.account == account }
    }

    /// Deletes an idle queue with its letters; completes with whether it is gone. Later writes wait, and create it again.
    func remove(_ queue: QueueKey, completion: @escaping (Bool) -> Void) {
        precondition(isIdle(queue), "a write to \(queue) would be lost")
        changing[queue] = []
        host.queues.removeIncludingKept(queue) { [self] result in
            let finish: () -> Void = { [self] in
                let isGone: Bool = host.queues.keptQueue(queue) == nil
                endChange(of: queue, .success(()))
                completion(isGone)
            }
            if case .failure(.store(let error)) = result { host.noteFailure(error) }
            guard host.keys.key(of: KeyedResource(queue)) != nil else { return finish() }
            host.keys.release(KeyedResource(queue), then: finish)
        }
    }

    func endChange(of queue: QueueKey, _ result: Result<Void, StoreError>) {
        for write in changing.removeValue(forKey: queue) ?? [] { write(result) }
    }
}
