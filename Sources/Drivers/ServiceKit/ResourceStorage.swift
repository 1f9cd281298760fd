import Accounting
import EventModel
import SansIO
import StorePorts

/// What the resource tables of a node share.
package final class ResourceStorage {
    package let store: any StorePort
    package let clock: any ClockPort
    package let budget: MemoryLedger
    /// Serializes the changes of all tables, so that a change can rely on what it reads in another table.
    package let changes: SerialChanges
    /// Whether an account is being moved or purged, and must not change.
    package let isPaused: (AccountID) -> Bool
    /// Whether an account is suspended. Operators can still change its rows.
    package var isSuspended: (AccountID) -> Bool = { _ in false }
    /// Nil if the node has no sealing key.
    package var sealer: (any SecretSealer)?
    /// Whether ``sealer`` may seal new secrets now.
    var maySeal: () -> Bool = { true }
    /// Rows without which the others cannot be read.
    var requiredRows: () -> [ConfigurationChange] = { [] }

    package init(
        store: any StorePort,
        clock: any ClockPort,
        budget: MemoryLedger,
        changes: SerialChanges,
        isPaused: @escaping (AccountID) -> Bool
    ) {
        self.store = store
        self.clock = clock
        self.budget = budget
        self.changes = changes
        self.isPaused = isPaused
    }

    /// Writes prepared changes of an account's tables atomically. Call it in the turn of ``changes`` that prepared them.
    package func commit(
        _ writes: [PreparedWrite],
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        guard !isPaused(account) else {
            return completion(.failure(.store(StoreError(.conflict, "the account is moving"))))
        }
        write(writes) { completion($0.mapError(ResourceError.store)) }
    }

    func write(_ writes: [PreparedWrite], completion: @escaping StoreCompletion<Void>) {
        let changes = writes.map(\.change)
        // A full store still accepts deletions.
        store.configure(changes.allSatisfy { $0.value == nil } ? changes : changes + requiredRows()) { result in
            if case .success = result { for write in writes { write.apply() } }
            completion(result)
        }
    }
}

/// A validated change of one row.
package struct PreparedWrite {
    package var change: ConfigurationChange
    /// Updates the table in memory.
    let apply: () -> Void

    package init(change: ConfigurationChange, apply: @escaping () -> Void) {
        self.change = change
        self.apply = apply
    }
}
