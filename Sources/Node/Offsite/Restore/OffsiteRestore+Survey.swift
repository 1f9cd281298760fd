import Backups
import EmbeddedStore
import SansIO

extension OffsiteRestore {
    /// Reads what does not go back from the latest state in the bucket. The directory has no store afterwards.
    package func latestAccess() throws -> (state: RestoreRules.State, time: Timestamp) {
        defer { close() }
        let latest: RestoredStore = try begin(until: nil, stopsAtBranch: false)
        // As in the restore, damage ends the latest state, and matters only if an earlier one needs the object.
        if case .failure(let damage) = try Repository.attempt({ try drain(latest, isResumable: false) }) {
            warn("later accounts and revocations may be unknown, because \(damage)")
        }
        let state: RestoreRules.State = try rules.latestState(of: latest.store)
        close()
        try directory.removeStore()
        return (state, latest.chain.point.time)
    }

    /// Compares the accounts of an earlier time with the latest ones. The directory is of no use afterwards.
    package func accountHistory(until time: Timestamp) throws -> AccountHistory {
        defer { close() }
        goal = time
        let state: RestoreRules.State = try latestAccess().state
        let past: RestoredStore = try begin(until: time)
        try drain(past, isResumable: false)
        return try past.change { try rules.history(from: $0, to: state) }
    }
}
