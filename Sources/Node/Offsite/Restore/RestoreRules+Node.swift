import Assembly
import Backups
import Encryption
import EventModel
import NodeSettings
import Replication
import ServiceKit
import StorePorts

extension RestoreRules {
    /// Those for policies begin with the earlier row, so they come first.
    static var amendments: [any RestoreAmendment] {
        [
            LaterResourcePolicies(), LaterLogPolicies(), EarlierIdentityDenies(), RestoredKeys(), LaterStackAccess(),
            LaterTargets(), LaterRoutes(), LaterTags(),
        ]
    }

    /// The rules for the store of a member of a cell, or of a single node.
    package init(reader: OfflineReader?) {
        self.init(services: StoredTable.ofServices, amendments: Self.amendments, reader: reader) {
            try StoredIdentities(in: $0).accounts
        }
        survey = { try AccessSurvey(in: $0).access }
    }
}

extension OfflineStore {
    /// The rows of the cell's identities and settings.
    package func cellStateRows() throws(StoreError) -> [ConfigurationEntry] {
        try configuration(prefix: "identity/") + configuration(prefix: "cell-state/")
    }
}
