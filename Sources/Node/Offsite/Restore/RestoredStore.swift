import EmbeddedStore
import SansIO
import StorePorts

/// A store that is open in a ``RestoreDirectory``, and the changes that continue it.
final class RestoredStore {
    let store: StandbyStore
    let chain: RecoveryChain
    private(set) var progress: RestoreDirectory.Progress
    /// An interrupted run may have written changes beyond its record, so a resumed store is consistent only at the bucket's end.
    private var hasUnknownChanges: Bool
    private var isDurable: Bool = true

    /// `resuming` is nil for a chain that begins with a checkpoint. `isExact` says that the store has nothing beyond that record.
    init(
        _ configuration: EmbeddedStoreConfiguration,
        _ chain: RecoveryChain,
        resuming: RestoreDirectory.Progress? = nil,
        isExact: Bool = true
    ) throws {
        (store, self.chain) = (try StandbyStore.open(configuration: configuration), chain)
        progress = resuming ?? .init(resumption: chain.point, minimumIndex: chain.checkpoint?.end ?? 0)
        hasUnknownChanges = !isExact
    }

    var isConsistent: Bool { !hasUnknownChanges && chain.point.index >= progress.minimumIndex }

    /// Applies the next object, and calls `prepare` first if that changes the store. False if the bucket has no more.
    func advance(prepare: () throws -> Void) throws -> Bool {
        var before = chain.point
        guard let changes = try chain.next() else {
            hasUnknownChanges = false
            return false
        }
        if !changes.isEmpty { try prepare() }
        for change in changes {
            if StoreMark(change.bytes) != nil {
                before.index = change.index - 1
                progress.resumption = before
            }
            isDurable = false
            try store.apply(change.bytes)
        }
        progress.minimumIndex = max(progress.minimumIndex, chain.point.index)
        return true
    }

    func overwrite(_ changes: [ConfigurationChange]) throws {
        isDurable = isDurable && changes.isEmpty
        try store.overwrite(changes)
    }

    /// Lets the rules of a restore change rows.
    func change<Value>(_ work: (StandbyStore) throws -> Value) rethrows -> Value {
        isDurable = false
        return try work(store)
    }

    /// Returns whether there was anything to put on disk.
    @discardableResult
    func persist() throws -> Bool {
        guard !isDurable else { return false }
        try store.persist()
        isDurable = true
        return true
    }
}
