import CRocksDB

/// Changes that RocksDB applies together.
final class RocksBatch {
    let batch: OpaquePointer
    private let handles: [OpaquePointer]
    private(set) var byteCount = 0
    /// What the batch removes.
    private(set) var removed = RemovedRows()
    /// The changes for the log of a cell or for the ``ChangeTap``; nil if nobody needs them. Set only while the batch is empty.
    var changes: RowChanges?

    init(handles: [OpaquePointer], changes: RowChanges?) {
        self.handles = handles
        self.changes = changes
        batch = rocksdb_writebatch_create()
    }

    deinit {
        rocksdb_writebatch_destroy(batch)
    }

    var isEmpty: Bool { byteCount == 0 }

    /// Counts bytes that are put just before the batch is written.
    func reserve(_ bytes: Int) { byteCount += bytes }

    func clear() {
        rocksdb_writebatch_clear(batch)
        byteCount = 0
        removed.removeAll()
        if changes != nil { changes = RowChanges() }
    }

    func put(_ family: RowFamily, _ key: RowKey, _ value: UnsafeRawBufferPointer) {
        key.withBytes { put(family, $0, value) }
    }

    func put(_ family: RowFamily, _ key: RowKey, _ value: [UInt8]) {
        value.withUnsafeBytes { bytes in key.withBytes { put(family, $0, bytes) } }
    }

    func put(_ family: RowFamily, _ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        rocksdb_writebatch_put_cf(
            batch,
            handles[family.rawValue],
            key.baseAddress?.assumingMemoryBound(to: CChar.self),
            key.count,
            value.baseAddress?.assumingMemoryBound(to: CChar.self),
            value.count
        )
        byteCount += key.count + value.count + 16
        changes?.put(family, key, value)
    }

    func remove(_ family: RowFamily, _ key: RowKey) {
        removed.add(family, key)
        key.withBytes { remove(family, $0) }
    }

    /// Removes an entry of the configuration.
    func removeConfiguration(_ key: UnsafeRawBufferPointer) {
        removed.add(.configuration, RemovedRows.Span(rows: 1, first: RowKey(0), last: RowKey(.max, .max, .max, .max)))
        remove(.configuration, key)
    }

    func remove(_ family: RowFamily, _ key: UnsafeRawBufferPointer) {
        rocksdb_writebatch_delete_cf(
            batch,
            handles[family.rawValue],
            key.baseAddress?.assumingMemoryBound(to: CChar.self),
            key.count
        )
        byteCount += key.count + 16
        changes?.remove(family, key)
    }

    /// Removes the rows of a range, of which there are about `rows`.
    func removeRange(_ family: RowFamily, from lower: RowKey, before upper: RowKey, rows: UInt64) {
        // An empty range would count as a change that no table shows, and ``RocksFloor`` would miss it in the store of a member.
        guard lower < upper else { return }
        if rows > 0 { removed.add(family, RemovedRows.Span(rows: rows, first: lower, last: upper)) }
        lower.withBytes { low in
            upper.withBytes { high in
                rocksdb_writebatch_delete_range_cf(
                    batch,
                    handles[family.rawValue],
                    low.baseAddress?.assumingMemoryBound(to: CChar.self),
                    low.count,
                    high.baseAddress?.assumingMemoryBound(to: CChar.self),
                    high.count
                )
                changes?.removeRange(family, from: low, before: high, rows: rows)
            }
        }
        byteCount += 64
    }
}
