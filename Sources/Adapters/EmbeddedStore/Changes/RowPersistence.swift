import StorePorts

/// Puts the rows of the active member on disk, once. A thread of its own does that, so that the RocksDB thread goes on. But the work keeps
/// the database open, so the RocksDB thread calls ``finish()`` too before it closes the database.
///
/// Sendable: a monitor guards the work.
final class RowPersistence: Sendable {
    private enum State {
        case waiting(() throws(StoreError) -> Void)
        case done(Result<Void, StoreError>)
    }

    private let state: Monitor<State>

    init(_ work: @escaping () throws(StoreError) -> Void) { state = Monitor(.waiting(work)) }

    /// Does the work, or waits for the thread that does it.
    ///
    /// - Throws: the error of the work, to each caller.
    func finish() throws(StoreError) {
        let result = state.withLock { state -> Result<Void, StoreError> in
            switch state {
            case .done(let result): return result
            case .waiting(let work):
                let result = Result<Void, StoreError>(catching: work)
                state = .done(result)
                return result
            }
        }
        try result.get()
    }
}
