import Encryption
import EventModel
import KeyManagement
import Queues
import SansIO
import ServiceKit
import StorePorts

/// Removes expired letters, and the queues that are empty or erased.
extension KeptLetters {
    private static let sweepInterval: Duration = .seconds(60)
    /// A command that has just emptied a queue still asks for its last page.
    private static let emptyQueueLifetime: Duration = .seconds(3_600)

    package func scheduleSweep(after delay: Duration? = nil) {
        guard !isSweepScheduled, !host.queues.accountsWithKeptQueues.isEmpty else { return }
        isSweepScheduled = true
        _ = host.clock.schedule(after: delay ?? Self.sweepInterval, for: .node) { [weak self] in self?.sweep() }
    }

    /// A move must find the letters of its account unchanged.
    func mayDelete(from account: AccountID) -> Bool { host.isServing && !host.queues.paused.contains(account) }

    private func sweep() {
        emptySince = emptySince.filter { host.queues.key(of: $0.key) != nil }
        host.queues.accountsWithKeptQueues[...].forEachInTurn { [self] account, nextAccount in
            reviewWithdrawals(of: account)
            host.queues.keptQueues(of: account)[...].forEachInTurn { [self] queue, next in
                sweep(queue.key) { [host] in host.clock.yield(for: .account(account)) { next(.success(())) } }
            } completion: { [self] (result: Result<Void, Never>) in
                enforceLimit(of: account)
                nextAccount(result)
            }
        } completion: { [self] (_: Result<Void, Never>) in
            isSweepScheduled = false
            if host.isServing { scheduleSweep() }
        }
    }

    private func sweep(_ key: QueueKey, then: @escaping () -> Void) {
        guard mayDelete(from: key.account), let queue = host.queues.keptQueue(key) else { return then() }
        let now: Timestamp = host.clock.now
        emptySince[queue.number] = queue.size.count == 0 ? emptySince[queue.number] ?? now : nil
        let isUnused: Bool = emptySince[queue.number].map { now - $0 >= Self.emptyQueueLifetime } ?? false
        guard isUnused || host.keyRing.isErased(KeyedResource(key)), isIdle(key) else {
            return expire(queue) { [self] in noteWithdrawal(of: queue, then: then) }
        }
        remove(key) { [self] isGone in
            if isGone { logDeletion("kept letters were erased with their key", count: queue.size.count, from: key) }
            then()
        }
    }

    func expire(_ queue: KeptQueue, then: @escaping () -> Void) {
        let now: Timestamp = host.clock.now
        // Without a limit, this only finds the time of the oldest letter.
        let bound: Timestamp = maximumAge(in: queue).map { now + (.zero - $0) } ?? .zero
        host.store.expireMessages(queue: queue.number, sentBefore: bound, now: now) { [self] result in
            switch result {
            case .failure(let error): host.noteFailure(error)
            case .success(let count):
                statistics.expired += count
                logDeletion("kept letters were deleted at the end of their retention", count: count, from: queue.key)
            }
            then()
        }
    }

    func logDeletion(_ message: String, count: UInt64, from queue: QueueKey) {
        var fields: [String: String] = ["queue": queue.whole.description, "count": "\(count)"]
        fields["subscriber"] = queue.receiver?.description
        guard count > 0 else { return }
        host.warn(message, fields)
        host.noteChange(ofLettersIn: queue.whole, lost: count)
    }
}
