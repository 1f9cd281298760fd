import CStore
import Glibc
import StorePorts

/// Reads the intact blocks of a corrupt table.
final class TableSalvage {
    /// Unreadable blocks between two readable keys; nil stands for an end of the table.
    struct Gap {
        var after: [UInt8]?
        var before: [UInt8]?
    }

    let family: RowFamily
    private let table: OpaquePointer

    /// Nil if the file is missing, or if its index or footer is unreadable.
    init?(_ path: String) {
        guard let table = busbar_table_open(path) else { return nil }
        guard let family = RowFamily(name: String(cString: busbar_table_family(table))) else {
            busbar_table_close(table)
            return nil
        }
        (self.table, self.family) = (table, family)
    }

    deinit {
        busbar_table_close(table)
    }

    /// Deletes the older rows that reappear without a table, although its readable part deletes them.
    static func removeDeleted(in file: RowFile, source: RocksDatabase, _ writer: RowWriter) throws(StoreError) {
        let rows = writer.database.rows(file.family, from: file.first, before: nil)
        while rows.isValid, RowKey(rows.key) <= file.last {
            if case .success(nil) = current(file.family, rows.key, in: source) {
                writer.batch.remove(file.family, rows.key)
                try writer.writeIfLarge()
            }
            rows.next()
        }
        try rows.check()
        try writer.write()
    }

    /// Writes the rows at the start of a table that cannot be opened. Returns the gap behind them, if there is one.
    static func copyBlocks(of file: RowFile, at path: String, source: RocksDatabase, to writer: RowWriter)
        throws(StoreError) -> [Gap]
    {
        var blocks = TableBlocks(access(path, F_OK) == 0 ? try SmallFile.bytes(at: path, untilBadSector: true) : [])
        while blocks.lastKey != file.lastKey, let rows = blocks.next() {
            for (key, value) in rows {
                key.withUnsafeBytes { key in
                    // A lookup gets as far as this table, and fails, only if no newer table has the row.
                    let newest =
                        if case .success(let found) = current(file.family, key, in: source) { found } else { value }
                    guard let value = newest else { return writer.batch.remove(file.family, key) }
                    value.withUnsafeBytes { writer.batch.put(file.family, key, $0) }
                }
            }
            try writer.writeIfLarge()
        }
        try writer.write()
        return blocks.lastKey == file.lastKey ? [] : [Gap(after: blocks.lastKey)]
    }

    private static func current(
        _ family: RowFamily,
        _ key: UnsafeRawBufferPointer,
        in database: RocksDatabase
    ) -> Result<[UInt8]?, StoreError> {
        Result { () throws(StoreError) in try database.read(family, Array(key)) { Array($0) } }
    }

    /// Writes the current version of each readable row. Where `source` cannot tell it, the row of this table counts.
    /// Without a source, it counts only if there is no other.
    func copy(source: RocksDatabase?, to writer: RowWriter) throws(StoreError) -> [Gap] {
        var gaps: [Gap] = []
        var start: [UInt8]? = []
        var last: [UInt8]?
        while let lower = start {
            let rows = rows(from: lower)
            if rows.isValid, !gaps.isEmpty { gaps[gaps.count - 1].before = Array(rows.key) }
            var position = lower
            while rows.isValid {
                if case .success(let value)? = source.map({ Self.current(family, rows.key, in: $0) }) {
                    value?.withUnsafeBytes { writer.batch.put(family, rows.key, $0) }
                } else if source != nil {
                    writer.batch.put(family, rows.key, rows.value)
                } else if try Self.current(family, rows.key, in: writer.database).get() == nil {
                    writer.batch.put(family, rows.key, rows.value)
                }
                try writer.writeIfLarge()
                position = Array(rows.key)
                last = position
                rows.next()
            }
            guard let error = Self.failure(of: rows) else { break }
            if gaps.last.map({ $0.before != nil }) ?? true { gaps.append(Gap(after: last)) }
            start = key(behind: error, after: position)
        }
        try writer.write()
        return gaps
    }

    private func rows(from lower: [UInt8]) -> RocksRows {
        RocksRows(from: lower, before: nil) { busbar_table_iterator(table, $0) }
    }

    private static func failure(of rows: RocksRows) -> String? {
        do throws(StoreError) { try rows.check() } catch { return error.message }
        return nil
    }

    /// Finds the first key behind a corrupt block by bisection; nil if there is none. The error names the offset of the block, so
    /// another corrupt block does not mislead the search.
    private func key(behind error: String, after position: [UInt8]) -> [UInt8]? {
        var key = [UInt8](repeating: 0, count: max(position.count, family == .configuration ? 1024 : 33))
        for bit in 0..<key.count * 8 {
            var higher = key
            higher[bit / 8] |= 0x80 >> UInt8(bit % 8)
            if !position.lexicographicallyPrecedes(higher) || Self.failure(of: rows(from: higher)) == error {
                key = higher
            }
        }
        guard let index = key.lastIndex(where: { $0 < 0xFF }) else { return nil }
        key[index] += 1
        for later in index + 1..<key.count { key[later] = 0 }
        return key
    }
}
