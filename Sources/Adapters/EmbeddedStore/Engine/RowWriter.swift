import StorePorts

/// Writes the rows of a repair in batches of limited size.
final class RowWriter {
    let database: RocksDatabase
    let batch: RocksBatch

    init(_ database: RocksDatabase) {
        self.database = database
        batch = database.makeBatch()
    }

    func write() throws(StoreError) {
        guard !batch.isEmpty else { return }
        try database.write(batch)
        batch.clear()
    }

    func writeIfLarge() throws(StoreError) {
        if batch.byteCount >= 1 << 20 { try write() }
    }

    /// Visits the key and value of each row of an owner, as they were at the call, and writes what `body` adds to the batch.
    func each(
        _ family: RowFamily,
        of owner: UInt64,
        _ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) throws(StoreError) -> Void
    ) throws(StoreError) {
        try write()
        let rows = database.rows(family, from: RowKey(owner), before: RowKey(owner + 1))
        while rows.isValid {
            try body(rows.key, rows.value)
            try writeIfLarge()
            rows.next()
        }
        try rows.check()
        try write()
    }

    func removeAll(_ family: RowFamily, of owner: UInt64) throws(StoreError) {
        try each(family, of: owner) { key, _ in batch.remove(family, key) }
    }

    func exists(_ family: RowFamily, _ key: RowKey) throws(StoreError) -> Bool {
        try database.read(family, key) { _ in true } ?? false
    }
}

extension RocksDatabase {
    /// The queues, targets or archives that have rows in a family, in order.
    func owners(in family: RowFamily) throws(StoreError) -> [UInt64] {
        var owners: [UInt64] = []
        while true {
            let rows = rows(family, from: RowKey(owners.last.map { $0 + 1 } ?? 0), before: RowKey(.max))
            try rows.check()
            guard rows.isValid else { return owners }
            owners.append(RowKey.word(0, of: rows.key))
        }
    }
}
