/// What a restore to an earlier time does with the rows of a table (decision 74).
public enum Restoration: Equatable, Sendable {
    /// The rows are data, and return to that time.
    case goesBack
    /// The same for resources with secrets. The operator is told which have changed since, under this plural noun.
    case goesBackWithSecrets(title: String)
    /// The rows say who exists or has access, or peers have seen them. They are taken whole from the latest state: picking out
    /// revocations would miss those that are additions, such as a Deny for older sessions, and would lock out clients with new keys.
    case staysLatest
    /// The same for rows `KIND/REGION/ACCOUNT/…` that grant nothing while their account is not hosted. If it was purged, they
    /// go back, so that its data can be recovered.
    case staysLatestUnlessPurged
    /// A row that both states have gets its latest value.
    case staysLatestIfPresent
    /// The records of moves. A departure stays, so that no account is hosted twice. An arrival or a purge goes back with its data.
    case followsDeparture
    /// Data keys go back, but stay erased if their customer key has been deleted.
    case followsCustomerKey
}

/// The configuration rows whose keys begin with a prefix. Every row of a store belongs to exactly one table.
package struct StoredTable: Equatable, Sendable {
    package let prefix: String
    package let restoration: Restoration

    package init(_ prefix: String, _ restoration: Restoration) {
        precondition(!prefix.isEmpty, "a table needs a prefix")
        self.prefix = prefix
        self.restoration = restoration
    }

    package init(_ record: any ResourceRecord.Type) { self.init(record.kind.rawValue + "/", record.restoration) }

    package func contains(_ key: String) -> Bool { key.utf8.starts(with: prefix.utf8) }
}
