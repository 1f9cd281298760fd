import AccessReview
import EmbeddedStore
import EventModel
import SansIO
import StorePorts

extension OffsiteRestore {
    package struct PastState {
        package let point: RecoveryPoint
        /// The time of the state that has supplied identities, keys and revocations.
        package let accessTime: Timestamp
        /// What an operator should know about the difference.
        package let notes: [String]
    }

    /// Restores the data of an earlier time with the rows of the latest state that do not go back.
    package func restore(until time: Timestamp) throws -> PastState {
        defer { close() }
        // The first pass is long.
        try repository.requireCheckpoint(before: time)
        goal = time
        let (past, notes) = try restoreWithLatestAccess()
        try past.chain.confirmEnd()
        let point = try publish(past, isResumable: false)
        return PastState(point: point, accessTime: accessTime ?? point.time, notes: notes)
    }

    /// Restores the latest state that any incarnation has uploaded, and then the wanted one. One follows the other in the
    /// directory, so it needs the space of one.
    func restoreWithLatestAccess() throws -> (restored: RestoredStore, notes: [String]) {
        // After a failure, a follower must publish neither state.
        defer { if accessChain == nil { close() } }
        let latest = try begin(until: nil, stopsAtBranch: false)
        let outcome = try Repository.attempt {
            try drain(latest, isResumable: false)
            try latest.chain.confirmEnd()
        }
        var result: (restored: RestoredStore, notes: [String]) = (latest, [])
        // The second pass tells whether the wanted state needs the object.
        if case .failure(let damage) = outcome { warnOfUnknownAccess(damage) }
        let later: RestoreRules.State? = try laterAccess(latest.store, latest.chain.point.time)
        let isAhead: Bool = later != nil || latest.chain.isOfAncestor || latest.chain.point.time > goal ?? .zero
        if (try? outcome.get()) == nil || isAhead { result = try goBack(from: latest, with: later) }
        try directory.setAccess(latest.chain.point)
        accessChain = latest.chain
        return result
    }

    private func goBack(from latest: RestoredStore, with later: RestoreRules.State?) throws -> (
        restored: RestoredStore, notes: [String]
    ) {
        let access: RestoreRules.State = try later ?? rules.latestState(of: latest.store)
        close()
        try directory.removeStore()

        let past = try begin(until: goal)
        try drain(past, isResumable: false)
        // A promoted cell may have completed its first checkpoint in between.
        guard past.chain.point.incarnation <= latest.chain.point.incarnation else { return (past, []) }
        let absent: AccountsWithoutData = AccountsWithoutData(homes: homesElsewhere, time: past.chain.point.time)
        let notes: [String] = try past.change { try rules.carry(access, into: $0, adding: [absent]) }
        try review(past.change { try rules.change(from: access, to: $0) })
        return (past, notes)
    }

    /// Whether the bucket can supply a later state than that of a chain. The data does not need it, so damage is a warning.
    func mayHaveLaterAccess(_ chain: RecoveryChain) throws -> Bool {
        do { return try chain.findsLaterState() } catch let damage as RepositoryDamage {
            warnOfUnknownAccess(damage)
            return false
        }
    }

    private func warnOfUnknownAccess(_ damage: RepositoryDamage) {
        warn("later revocations may be unknown, because \(damage)")
    }
}
