import EmbeddedStore
import EventModel
import NodeSettings
import Replication
import ServiceKit
import StorePorts

/// The latest identities in a store.
///
/// A store that has served both a cell and a single node has the rows of both, and each leaves those of the other as they were. So
/// the store decides which count, and not the configuration that restores it, which may be from the other time.
package struct StoredIdentities {
    /// Whether a cell has used the store last. A single node removes the entry of the members.
    package let isOfCell: Bool
    private let rows: [ConfigurationEntry]
    /// The identity file of a single node that has used the store last, if it had an offsite backup.
    private let mirrored: IdentityFile?

    /// Removes the copy of a single node's file, which is outdated once a cell has used the store.
    package static var mirrorRemoval: ConfigurationChange { ConfigurationChange(key: IdentityMirror.row, value: nil) }

    package init(in store: any OfflineStore) throws {
        rows = try store.cellStateRows()
        isOfCell = try store.value(at: Self.membersRow) != nil
        mirrored = isOfCell ? nil : try store.value(at: IdentityMirror.row).map { try CanonicalJSON.decode($0) }
    }

    private static let membersRow: String = "cell-state/entry/" + CellState.membersKey

    /// The same as ``isOfCell`` for a store that is not open.
    package static func isOfCell(storeIn data: String) throws -> Bool {
        try ReadOnlyRows.configuration(membersRow, in: data) != nil
    }

    /// Changes whenever the identities do, and is cheaper to read.
    static func version(in store: any OfflineStore) throws -> [[UInt8]?] {
        try [IdentityMirror.row, "identity/version", membersRow].map { try store.value(at: $0) }
    }

    /// Whether a single node has changed them last.
    package var isMirrored: Bool { mirrored != nil }

    /// The accounts that they name.
    var accounts: Set<AccountID> {
        get throws {
            if let mirrored { return Set(mirrored.accounts.compactMap { AccountID($0.id) }) }
            let kinds: [Substring] = [EntryKind.identity, .declared].map { Substring($0.rawValue) }
            let paths: [[Substring]] = try CellState(rows: rows).entries.keys.map { $0.split(separator: "/") }
            return Set(paths.filter { $0.count == 2 && kinds.contains($0[0]) }.compactMap { AccountID($0[1]) })
        }
    }

    /// As an identity file has them.
    package var file: IdentityFile { get throws { try mirrored ?? IdentityFile(cellRows: rows) } }

    /// Gives them to an identity file, and keeps its former content beside it. Returns whether it was replaced.
    @discardableResult
    package func write(to file: String) throws -> Bool {
        guard let mirrored else { return try IdentityFile.restore(file, from: rows, keeping: file + ".before-restore") }
        return try replace(file, with: mirrored)
    }

    /// Makes a member take the file in a single node's backup as later than the rows.
    package func continueWith(file: String) throws {
        precondition(!isOfCell, "the rows of a cell are never older than its files")
        _ = try replace(file, with: IdentityFile.load(file))
    }

    private func replace(_ file: String, with identities: IdentityFile) throws -> Bool {
        let next: IdentityFile = try identities.continuing(rows)
        // A file that cannot be read is replaced.
        if case .success(next) = Result(catching: { try IdentityFile.load(file) }) { return false }
        try IdentityFile.replace(file, with: next, keeping: file + ".before-restore")
        return true
    }
}
