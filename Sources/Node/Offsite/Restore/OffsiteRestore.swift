import AccessReview
import EmbeddedStore
import Encryption
import EventModel
import Foundation
import NodeSettings
import SansIO
import StorePorts
import TLS

/// Restores a bucket's backup into a data directory, which then waits for `CellPromotion`. Its methods block.
///
/// The marker names a point only while the store on disk has exactly that state, so a run can be killed at any time.
package final class OffsiteRestore {
    /// Gets the rows that adapt a consistent store to its machine, before each point is published.
    package var settle: (StandbyStore) throws -> [ConfigurationChange] = { _ in [] }
    /// Given the bucket's latest store and its time, returns the access of a still later state, if one is known elsewhere.
    package var laterAccess: (StandbyStore, Timestamp) throws -> RestoreRules.State? = { _, _ in nil }
    /// Gets what an earlier state changes of the latest access. If it throws, the copy cannot be promoted.
    package var review: (AccessChange) throws -> Void = { _ in }
    /// The accounts whose data of the wanted time another cell has, with that cell. They are suspended in the restored store.
    package var homesElsewhere: [AccountID: String] = [:]

    let repository: Repository
    let directory: RestoreDirectory
    let rules: RestoreRules
    let say: (String) -> Void
    /// The time that the operator has asked for.
    var goal: Timestamp?
    /// Set by a promotion, which must not take a rival's for the state that it has restored.
    var knownIncarnation: Incarnation?
    /// The end of the state that has supplied the access of the open store, if that is another one.
    var accessChain: RecoveryChain?
    private let configuration: EmbeddedStoreConfiguration
    private var current: RestoredStore?
    private var lastReport: ContinuousClock.Instant = .now
    /// Each warning is given once.
    private var warnings: Set<String> = []

    /// How often a long run reports and records its progress.
    var reportInterval: Duration = .seconds(5)

    /// The time up to which the copy has identities, keys and revocations; nil if that is its recovery point.
    package var accessTime: Timestamp? { directory.marker.access?.time }

    /// `say` gets progress and warnings.
    package init(
        _ repository: Repository,
        url: String,
        store: EmbeddedStoreConfiguration,
        reader: OfflineReader,
        lock: PromotionLock? = nil,
        say: @escaping (String) -> Void
    ) throws {
        (self.repository, configuration, self.say) = (repository, store, say)
        rules = RestoreRules(reader: reader)
        directory = try RestoreDirectory(store.directory, url: url, lock: lock)
    }

    deinit { close() }

    func close() {
        current?.store.close()
        (current, accessChain) = (nil, nil)
    }

    /// Restores the latest state. It continues an earlier restore, if the bucket still has the changes that follow it.
    package func restoreLatest() throws -> RecoveryPoint {
        defer { close() }
        let restored = try catchUp(mayBeginAgain: true)
        do {
            try restored.chain.confirmEnd()
        } catch {
            try directory.publish(nil)
            throw error
        }
        return try publish(restored)
    }

    /// Polls until a promotion waits, and once more then. A failure of the bucket is a warning, because it may pass.
    /// `pause` waits between two polls, and `reached` gets each new recovery point. Gains are kept for the promotion.
    package func follow(pause: () -> Void, reached: (RecoveryPoint) -> Void) throws {
        let report: (AccessChange) throws -> Void = review
        review = { [gains = FollowerGains(in: directory.path)] in
            try gains.keep($0.gains)
            try report($0)
        }
        defer {
            review = report
            close()
        }
        var (polls, isFailing): (Int, Bool) = (0, false)
        while true {
            let isLast = PromotionLock.isRequested(in: directory.path)
            let before = directory.marker.point
            do {
                // The last poll must not adopt a rival's promotion. The search for checkpoints costs several listings.
                let mayBeginAgain =
                    try isLast
                    ? repository.highestIncarnation() <= directory.marker.newest : isFailing || polls % 5 == 0
                let restored = try catchUp(mayBeginAgain: mayBeginAgain)
                if isLast { try restored.chain.confirmEnd() }
                if isFailing { say("The bucket can be followed again.") }
                if isFailing { (isFailing, warnings) = (false, []) }
            } catch  where error is BucketFailure || error is RepositoryDamage || error is RepositoryFailure {
                isFailing = true
                warn("\(error)")
            }
            if let current, current.isConsistent, try publish(current) != before || polls == 0 {
                reached(current.chain.point)
            }
            if isLast { return }
            polls += 1
            pause()
        }
    }

    /// Restores what the bucket has now. If that fails, the copy stays at the last consistent state, as a follower's does.
    func pollOnce() throws {
        defer { close() }
        let outcome = Result { try catchUp(mayBeginAgain: true).chain.confirmEnd() }
        if let current, current.isConsistent { try publish(current) }
        try outcome.get()
        if directory.marker.point == nil { throw RestoreFailure("the changes end before their checkpoint does") }
    }

    /// An incarnation without a checkpoint restores as its parent at the branch, which may be long before the latest revocations.
    private func catchUp(mayBeginAgain: Bool) throws -> RestoredStore {
        if let current, let accessChain {
            guard mayBeginAgain, try mayHaveLaterAccess(accessChain) else { return current }
            close()
        }
        let restored = try applyChanges(mayBeginAgain: mayBeginAgain)
        guard restored.chain.isOfAncestor, try mayHaveLaterAccess(repository.chain(after: restored.chain.point))
        else { return restored }
        let past = try restoreWithLatestAccess()
        for line in past.notes { say(line) }
        return past.restored
    }

    private func applyChanges(mayBeginAgain: Bool) throws -> RestoredStore {
        if let restored = try current ?? resume() {
            let outcome = try Repository.attempt { try drain(restored, isResumable: true) }
            // Only a checkpoint repairs a resumed store whose changes are gone. But damage must not set an intact copy back.
            let isIntact = directory.marker.point != nil && (try? outcome.get()) == nil
            let isStuck = !restored.isConsistent && restored.chain.checkpoint == nil && !isIntact
            if try !isStuck && !(mayBeginAgain && restored.chain.isOvertaken()) {
                try outcome.get()
                return restored
            }
            if restored.isConsistent { try publish(restored) }
        }
        let restored = try begin(until: nil)
        try directory.setProgress(restored.progress)
        try drain(restored, isResumable: true)
        return restored
    }

    private func resume() throws -> RestoredStore? {
        guard let progress = directory.progress,
            try progress.resumption.incarnation == repository.highestIncarnation()
        else { return nil }
        do {
            let chain = repository.chain(after: progress.resumption)
            current = try RestoredStore(
                configuration,
                chain,
                resuming: progress,
                isExact: directory.marker.point != nil
            )
            say("Continuing the restore from \(CivilTime(progress.resumption.time).iso8601).")
        } catch let error as StoreError where error.code == .corrupt {
            warn("the earlier restore is corrupt, and is replaced: \(error.message)")
        }
        return current
    }

    /// Replaces the store by a checkpoint. The former one can be promoted until the download is complete.
    func begin(until: Timestamp?, stopsAtBranch: Bool = true) throws -> RestoredStore {
        let newest = try knownIncarnation ?? repository.highestIncarnation()
        let chain = try repository.restore(until: until, stopsAtBranch: stopsAtBranch, to: directory.download) {
            progress in
            guard isReportDue() || progress.doneBytes == progress.totalBytes else { return }
            say("Checkpoint: \(progress.doneBytes / 1_000) of \(progress.totalBytes / 1_000) KB")
        }
        close()
        try directory.installDownload(newest: newest, until: goal)
        let restored = try RestoredStore(configuration, chain)
        current = restored
        return restored
    }

    /// Applies all changes that the bucket has for a store.
    func drain(_ restored: RestoredStore, isResumable: Bool) throws {
        defer { for damage in restored.chain.bypassed { warn("\(damage), and the restore does without it") } }
        lastReport = .now
        while try restored.advance(prepare: { try directory.publish(nil) }) {
            guard isReportDue() else { continue }
            say("Changes: up to \(CivilTime(restored.chain.point.time).iso8601)")
            if isResumable, try restored.persist() { try directory.setProgress(restored.progress) }
        }
    }

    @discardableResult
    func publish(_ restored: RestoredStore, isResumable: Bool = true) throws -> RecoveryPoint {
        guard restored.isConsistent else { throw RestoreFailure("the changes end before their checkpoint does") }
        if directory.marker.point == nil { try restored.overwrite(settle(restored.store)) }
        if try restored.persist(), isResumable { try directory.setProgress(restored.progress) }
        try directory.publish(restored.chain.point)
        return restored.chain.point
    }

    func warn(_ text: String) {
        if warnings.insert(text).inserted { say("warning: \(text)") }
    }

    private func isReportDue() -> Bool {
        guard .now - lastReport >= reportInterval else { return false }
        lastReport = .now
        return true
    }
}
