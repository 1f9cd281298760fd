import EventModel
import SansIO
import StorePorts

/// What the resource tables of a node share.
package final class ResourceStorage {
    package let store: any StorePort
    package let clock: any ClockPort
    package let budget: CatalogBudget
    /// Serializes the changes of all tables, so that a change can rely on what it reads in another table.
    package let changes: SerialChanges
    /// Whether an account is being moved or purged, and must not change.
    package let isPaused: (AccountID) -> Bool
    /// Nil if the node has no sealing key.
    package var sealer: (any SecretSealer)?

    package init(
        store: any StorePort,
        clock: any ClockPort,
        budget: CatalogBudget,
        changes: SerialChanges,
        isPaused: @escaping (AccountID) -> Bool
    ) {
        self.store = store
        self.clock = clock
        self.budget = budget
        self.changes = changes
        self.isPaused = isPaused
    }
}
