import Assembly
import Backups
import Encryption
import EventModel
import NodeSettings
import Replication
import ServiceKit
import StorePorts

extension RestoreRules {
    /// The rules for the store of a member of a cell, or of a single node.
    package init(isMember: Bool, reader: OfflineReader?) {
        let amendments: [any RestoreAmendment] = [
            LaterResourceDenies(), LaterLogDenies(), EarlierIdentityDenies(), RestoredKeys(), LaterStackAccess(),
        ]
        self.init(services: StoredTable.ofServices, amendments: amendments, reader: reader) { store in
            Set(try Self.accounts(in: store, isMember: isMember).compactMap { AccountID($0) })
        }
    }

    private static func accounts(in store: any OfflineStore, isMember: Bool) throws -> [String] {
        guard isMember else {
            guard let row = try store.value(at: IdentityMirror.row) else { return [] }
            let file: IdentityFile = try CanonicalJSON.decode(row)
            return file.accounts.map(\.id)
        }
        let paths: [[Substring]] = try CellState(rows: store.cellStateRows()).entries.keys.map {
            $0.split(separator: "/")
        }
        let kinds: [Substring] = [EntryKind.identity, .declared].map { Substring($0.rawValue) }
        return paths.filter { $0.count == 2 && kinds.contains($0[0]) }.map { String($0[1]) }
    }
}

extension OfflineStore {
    /// The rows of the cell's identities and settings.
    package func cellStateRows() throws(StoreError) -> [ConfigurationEntry] {
        try configuration(prefix: "identity/") + configuration(prefix: "cell-state/")
    }
}
