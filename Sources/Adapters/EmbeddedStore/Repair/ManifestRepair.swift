import CRocksDB
import Glibc
import StorePorts

/// Changes the MANIFEST of a closed clone of the database. The MANIFEST lists the tables with their families and levels.
struct ManifestRepair {
    let rocks: String

    /// Points an unreadable `CURRENT` to the MANIFEST, if there is only one.
    func restoreCurrent() throws(StoreError) {
        let names = try DirectoryEntry.names(in: rocks).filter { $0.hasPrefix("MANIFEST-") }
        guard RocksLogCheck.currentManifest(in: rocks) == nil, names.count == 1 else { return }
        try SmallFile.write(Array("\(names[0])\n".utf8), to: rocks + "/CURRENT")
    }

    /// Removes tables. RocksDB's library can delete only those of the last level, so this appends the records itself.
    func remove(_ tables: [RowFile], of database: RocksDatabase) throws(StoreError) {
        guard let name = RocksLogCheck.currentManifest(in: rocks) else {
            throw StoreError(.failed, "\(rocks) has no MANIFEST")
        }
        // A record is a sequence of varints: each field has a tag, and then its values.
        let (deletedFileTag, familyTag): (UInt64, UInt64) = (6, 200)
        var manifest = try SmallFile.bytes(at: "\(rocks)/\(name)")
        for table in tables {
            let family = UInt64(database.identifier(of: table.family))
            let fields = [deletedFileTag, UInt64(table.level), table.number, familyTag, family]
            RocksLog.append(fields.flatMap(Self.varint), to: &manifest)
            unlink("\(rocks)/\(TableFile.name(table.number))")
        }
        try SmallFile.write(manifest, to: "\(rocks)/\(name)")
    }

    private static func varint(_ number: UInt64) -> [UInt8] {
        number < 0x80 ? [UInt8(number)] : [UInt8(number & 0x7F) | 0x80] + varint(number >> 7)
    }

    /// Creates a MANIFEST from the tables and logs, and opens the database. It rewrites all tables.
    func rebuild(scratch: String) throws(StoreError) -> RocksDatabase {
        try seedFamilies(scratch: scratch)
        let tuning = RocksTuning(memtableBytes: 16 << 20, cacheBytes: 8 << 20, mayCreate: false, hasLog: true)
        var message: UnsafeMutablePointer<CChar>?
        withExtendedLifetime(tuning) { rocksdb_repair_db(tuning.family(.line), rocks, &message) }
        if let error = RocksDatabase.takeError(message, "cannot rebuild the MANIFEST") { throw error }
        let database = try DatabaseSalvage.open(rocks, isSalvage: true)
        // All tables are in level 0 now, in an order in which a lookup may find an outdated row first. A compaction goes by the rows' own
        // sequence numbers.
        for family in RowFamily.allCases {
            database.space.compact(
                SpacePlan.Part(family: family, first: RowKey(0), last: RowKey(.max, .max, .max, .max))
            )
        }
        guard database.space.files().allSatisfy({ $0.level > 0 }) else {
            throw StoreError(.failed, "cannot rewrite the tables. The disk needs space for a second copy of them")
        }
        return database
    }

    /// Adds a table without rows for each family. RocksDB learns the families from the tables, and drops the log records of others.
    private func seedFamilies(scratch: String) throws(StoreError) {
        defer { DirectoryEntry.removeTree(scratch) }
        let names = try DirectoryEntry.names(in: rocks)
        let seed = try RocksDatabase.open(
            path: scratch,
            memtableBytes: 1 << 20,
            cacheBytes: 1 << 20,
            mayCreate: true,
            families: familyOrder(names)
        )
        let batch = seed.makeBatch()
        for family in RowFamily.allCases { batch.remove(family, RowKey(0)) }
        try seed.write(batch)
        try seed.space.flush()
        let highest = names.compactMap { UInt64($0.filter(\.isNumber)) }.max() ?? 0
        for (number, file) in zip((highest + 1)..., seed.space.files()) {
            guard link("\(scratch)/\(TableFile.name(file.number))", "\(rocks)/\(TableFile.name(number))") == 0 else {
                throw fileError(errno, "cannot link a table into \(rocks)")
            }
        }
        withExtendedLifetime(seed) {}
    }

    /// The order in which the families were created, which differs in stores of earlier releases. RocksDB's options files have it.
    private func familyOrder(_ names: [String]) -> [RowFamily] {
        var order: [RowFamily] = []
        let texts = names.filter { $0.hasPrefix("OPTIONS-") }.sorted(by: >).compactMap {
            SmallFile.text(at: "\(rocks)/\($0)")
        }
        let sections = texts.flatMap { $0.split(separator: "\n") }.filter { $0.hasPrefix("[CFOptions ") }
        let listed = sections.compactMap {
            $0.split(separator: "\"").dropFirst().first.flatMap { RowFamily(name: String($0)) }
        }
        for family in listed + RowFamily.allCases where !order.contains(family) { order.append(family) }
        return order
    }
}
