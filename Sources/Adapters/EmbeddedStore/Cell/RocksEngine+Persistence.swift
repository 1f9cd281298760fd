import StorePorts

extension RocksEngine {
    /// Prepares to put all rows on disk.
    ///
    /// - Returns: the last entry of the log that a restart does not need any more afterwards, and the work for another thread.
    func preparePersistence() throws(StoreError) -> (index: UInt64, rows: RowPersistence) {
        let changes = try committedChanges
        // The work has the floor until it is done.
        try persistence?.finish()
        // Read first, because later changes may be on disk only in part.
        let index = changes.restartIndex
        let synchronise = floor.prepareSynchronisation(of: try database)
        let rows = RowPersistence { () throws(StoreError) in
            // The system may have dropped what it could not put on disk.
            do throws(StoreError) { try synchronise() } catch { throw changes.end(error) }
        }
        persistence = rows
        return (index, rows)
    }

    var committedChanges: CommittedChanges {
        get throws(StoreError) {
            guard let changes else { throw StoreError(.failed, "the store belongs to no cell of several nodes") }
            return changes
        }
    }
}
