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
    package init(reader: OfflineReader?) {
        let amendments: [any RestoreAmendment] = [
            LaterResourcePolicies(), LaterLogPolicies(), EarlierIdentityDenies(), RestoredKeys(), LaterStackAccess(),
        ]
        self.init(services: StoredTable.ofServices, amendments: amendments, reader: reader) {
            try StoredIdentities(in: $0).accounts
        }
    }
}

extension OfflineStore {
    /// The rows of the cell's identities and settings.
    package func cellStateRows() throws(StoreError) -> [ConfigurationEntry] {
        try configuration(prefix: "identity/") + configuration(prefix: "cell-state/")
    }
}
