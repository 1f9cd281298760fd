import EmbeddedStore
import Foundation
import Replication
import ServiceKit
import StorePorts

/// The cell state in the configuration entries of a store.
///
/// The identity file has one row for each account, and a random version.
extension CellState {
    fileprivate static let rowPrefixes: [String] = ["identity/", "cell-state/"]
    /// The rows that a single node reads.
    package static let singleRows: [String] = rowPrefixes + [StoreOrigins.key]
    private static let accountPrefix: String = "identity/account/"
    fileprivate static let versionRow: String = "identity/version"
    private static let declaredRow: String = "identity/declared"
    static let entryPrefix: String = "cell-state/entry/"
    private static let historyRow: String = "cell-state/history"

    /// Up to format 6, a single node's store may have a copy of the identity file here, for its offsite backup.
    package static let formerCopyRow: String = "identity/file"

    /// Reads the rows of a data directory. It takes no lock, and finds none without a store.
    static func rows(inStoreAt data: String) throws -> [ConfigurationEntry] {
        let current: String = data + "/rocksdb/CURRENT"
        guard access(current, F_OK) == 0 || errno != ENOENT else { return [] }
        return try ReadOnlyRows.configuration(prefixes: singleRows, in: data)
    }

    /// Reads rows. If `known` has the same version of the identities, they need no decoding.
    package init(rows: [ConfigurationEntry], known: CellState? = nil) throws {
        self.init()
        for row in rows {
            if row.key == Self.historyRow {
                history = try CanonicalJSON.decode(row.value)
            } else if row.key == Self.versionRow {
                entries[EntryKind.identityVersionKey] = String(decoding: row.value, as: UTF8.self)
            } else if row.key.hasPrefix(Self.entryPrefix) {
                entries[String(row.key.dropFirst(Self.entryPrefix.count))] = String(decoding: row.value, as: UTF8.self)
            }
        }
        if let known, known.entries[EntryKind.identityVersionKey] == entries[EntryKind.identityVersionKey] {
            entries.merge(EntryKind.identity.entries(in: known.entries)) { $1 }
            return
        }
        var file = IdentityFile()
        file.accounts = try rows.filter { $0.key.hasPrefix(Self.accountPrefix) }.map {
            try CanonicalJSON.decode($0.value)
        }
        entries.merge(try file.entries()) { $1 }
    }

    /// The changes of the store that turn this state into the next.
    package func rowChanges(to next: CellState) throws -> [ConfigurationChange] {
        var changes: [ConfigurationChange] = []
        func put(_ key: String, _ value: String?) {
            changes.append(ConfigurationChange(key: key, value: value.map { Array($0.utf8) }))
        }
        var accounts: Set<String> = []
        let keys: [String] = entries.keysDiffering(from: next.entries)
        for key in keys {
            if EntryKind.identity.contains(key) {
                accounts.insert(EntryPath(key).account)
            } else {
                put(key == EntryKind.identityVersionKey ? Self.versionRow : Self.entryPrefix + key, next.entries[key])
            }
        }
        let changed = next.entries.filter {
            EntryKind.identity.contains($0.key) && accounts.contains(EntryPath($0.key).account)
        }
        for account in try IdentityFile(entries: changed).accounts {
            put(Self.accountPrefix + account.id, try CanonicalJSON.encode(account))
            accounts.remove(account.id)
        }
        for removed in accounts.sorted() { put(Self.accountPrefix + removed, nil) }
        let declared = Set(EntryKind.declared.entries(in: next.entries).keys.map { EntryPath($0).account })
        put(Self.declaredRow, declared.sorted().joined(separator: " "))
        put(Self.historyRow, try CanonicalJSON.encode(next.history))
        // Access can be revoked on a full disk.
        let revokes: Bool = keys.contains { $0.hasPrefix(Self.revokedPrefix) && next.entries[$0] != nil }
        let grows: Bool = keys.contains { key in
            (FileSource.identities.contains(key) || FileSource.accounts.contains(key)) && entries[key] == nil
        }
        return revokes || !grows ? changes.usingReserve : changes
    }

    /// The changes of the store for some entries alone, none of which is of the identity file.
    func rowChanges(to next: CellState, keys: [String]) -> [ConfigurationChange] {
        keys.filter { entries[$0] != next.entries[$0] }.map { key in
            ConfigurationChange(key: Self.entryPrefix + key, value: next.entries[key].map { Array($0.utf8) })
        }
    }
}

extension StandbyStore {
    /// Reads the rows of the cell state.
    package func stateRows() throws(StoreError) -> [ConfigurationEntry] {
        var rows: [ConfigurationEntry] = []
        for prefix in CellState.rowPrefixes { rows += try configuration(prefix: prefix) }
        return rows
    }
}
