import EmbeddedStore
import EventModel
import NodeSettings
import Replication
import ServiceKit
import StorePorts

/// The latest identities in a store.
///
/// Up to format 6, a single node kept them in its identity file, and left the rows of a former cell as they were. So the store
/// decides which count, and not the configuration that restores it, which may be from the other time.
package struct StoredIdentities {
    /// Whether such a node has used the store last. The next start adopts its identity file.
    package let areInFile: Bool
    private let state: CellState
    /// The copy of that file, if the node had an offsite backup.
    private let mirrored: IdentityFile?

    /// Removes that copy, which is outdated once a cell has used the store.
    package static var mirrorRemoval: ConfigurationChange {
        ConfigurationChange(key: CellState.formerCopyRow, value: nil)
    }

    package init(in store: any OfflineStore) throws { try self.init(rows: store.cellStateRows()) }

    init(rows: [ConfigurationEntry]) throws {
        state = try CellState(rows: rows)
        areInFile = state.entries[CellState.membersKey] == nil && !state.hasAdoptedFiles
        let copy: [UInt8]? = rows.first { $0.key == CellState.formerCopyRow }?.value
        mirrored = areInFile ? try copy.map { try CanonicalJSON.decode($0) } : nil
    }

    /// Whether a cell has used a store last. A single node removes the entry of the members.
    package static func isOfCell(storeIn data: String) throws -> Bool {
        try ReadOnlyRows.configuration("cell-state/entry/" + CellState.membersKey, in: data) != nil
    }

    /// The accounts that they name.
    var accounts: Set<AccountID> {
        if let mirrored { return Set(mirrored.accounts.compactMap { AccountID($0.id) }) }
        let kinds: [Substring] = [EntryKind.identity, .declared].map { Substring($0.rawValue) }
        let paths: [[Substring]] = state.entries.keys.map { $0.split(separator: "/") }
        return Set(paths.filter { $0.count == 2 && kinds.contains($0[0]) }.compactMap { AccountID($0[1]) })
    }

    /// As an identity file has them, without the keys and principals that a file has suspended.
    var inForce: IdentityFile {
        get throws { try mirrored ?? IdentityFile(entries: state.entries.filter { !state.isSuspended($0.key) }) }
    }

    /// The accounts of the configuration, with the keys that work. These have digests in place of their secrets.
    var configured: [NodeConfiguration.Account] {
        get throws { areInFile ? [] : try state.configuredAccountsInForce() }
    }

    /// Gives an identity file the copy that the store has, and keeps its former content beside it. Returns whether it was replaced.
    @discardableResult
    package func writeCopy(to file: String) throws -> Bool {
        guard let mirrored else { return false }
        // A file that cannot be read is replaced.
        if case .success(mirrored) = Result(catching: { try IdentityFile.load(file) }) { return false }
        try IdentityFile.replace(file, with: mirrored, keeping: file + ".before-restore")
        return true
    }
}
