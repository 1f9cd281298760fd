import ServiceKit

extension StoredTable {
    /// The tables of the control plane and of the node itself. The modules of the services declare their own.
    package static let ofNode: [StoredTable] = [
        // Tenants and settings.
        StoredTable("cell-state/", .staysLatest),
        StoredTable("identity/", .staysLatest),
        // Who exists, and what is revoked. A token that was used or withdrawn must not return either.
        StoredTable("edge/", .staysLatest),
        StoredTable("edge-crl/", .staysLatest),
        StoredTable("edge-invitation/", .staysLatest),
        StoredTable("enrolled-node/", .staysLatest),
        StoredTable("grant/", .staysLatest),
        StoredTable("invitation/", .staysLatest),
        StoredTable("leader/gateway/", .staysLatest),
        StoredTable("leader/group/", .staysLatest),
        StoredTable("leader/guardrail/", .staysLatest),
        StoredTable("leader/recovery-credential/", .staysLatest),
        StoredTable("leader/succession/", .staysLatest),
        StoredTable("node-invitation/", .staysLatest),
        // What cells have used before they left the group.
        StoredTable("bulk-removed-usage/", .staysLatest),
        // Keys and kits. A state from before the store was encrypted has no store key.
        StoredTable("encryption/root", .staysLatestIfPresent),
        StoredTable("leader/backup-keys", .staysLatest),
        StoredTable("leader/recovery/", .staysLatest),
        StoredTable("leader/rotation-version", .staysLatest),
        // A centre overtakes the serials that its edges report, and an edge's memory belongs to the resources that it has made.
        StoredTable("edge-agent/", .goesBack),
        StoredTable("rollout/", .goesBack),
        // What the node was doing.
        StoredTable("drain/cell", .goesBack),
        StoredTable("leader/return", .goesBack),
        StoredTable(PlannedSwitch.row, .goesBack),
        StoredTable(RestoredBackup.key, .goesBack),
    ]
}
