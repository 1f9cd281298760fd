import AccessReview
import Encryption
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Gives the store of an earlier time what must not go back, as each table declares it (decision 74).
package struct RestoreRules {
    /// The rows of one state that do not simply go back.
    package struct State {
        /// As they are stored. A ciphertext is bound to the key of its row, so it is valid in any state of the same store.
        var rows: [TextKey: [UInt8]] = [:]
        var accounts: Set<AccountID> = []
        var isEncrypted: Bool = false

        /// The rows below some prefixes.
        package func rows(under prefixes: [String]) -> [TextKey: [UInt8]] {
            rows.filter { row in prefixes.contains { row.key.text.hasBytePrefix($0) } }
        }

        /// Takes the rows below some prefixes from another state, so that they are not carried into it.
        package mutating func take(_ prefixes: [String], from other: State) {
            for key in rows(under: prefixes).keys { rows[key] = nil }
            rows.merge(other.rows(under: prefixes)) { $1 }
        }
    }

    /// The accounts that the identities in a store name.
    package typealias Hosting = (any OfflineStore) throws -> Set<AccountID>

    /// Describes the access in rows whose times are all the same state.
    package typealias Survey = (RestoredRows) throws -> StoredAccess

    let tables: [StoredTable]
    let reader: OfflineReader?
    private let amendments: [any RestoreAmendment]
    private let hosted: Hosting
    package var survey: Survey = { _ in StoredAccess() }

    /// Without a `reader`, the rules fail if they need the content of an encrypted row.
    package init(
        services: [StoredTable],
        amendments: [any RestoreAmendment] = [],
        reader: OfflineReader?,
        hosted: @escaping Hosting
    ) {
        tables = (services + StoredTable.ofNode).sorted { TextKey($0.prefix) < TextKey($1.prefix) }
        for (table, next) in zip(tables, tables.dropFirst()) {
            precondition(!table.contains(next.prefix), "the tables \(table.prefix) and \(next.prefix) overlap")
        }
        for prefix in amendments.flatMap(\.prefixes) {
            precondition(tables.map(\.prefix).contains(prefix), "\(prefix) is no table")
        }
        self.amendments = amendments
        self.reader = reader
        self.hosted = hosted
    }

    /// The keys of the rows that belong to no table. It seeks past each table.
    package func undeclaredRows(in store: any OfflineStore) throws(StoreError) -> [String] {
        var found: [String] = []
        var start: String = ""
        while let key = try store.firstConfigurationKey(from: start) {
            let table: StoredTable? = tables.first { $0.contains(key) }
            if table == nil { found.append(key) }
            let next: String = table.map { Self.end(of: $0.prefix) } ?? key + "\0"
            guard TextKey(start) < TextKey(next) else { throw StoreError(.corrupt, "the key of a row is no text") }
            start = next
        }
        return found
    }

    /// What to tell the operator about such rows; nil if there are none.
    package func warning(aboutUndeclaredRowsIn store: any OfflineStore) throws(StoreError) -> String? {
        let keys: [String] = try undeclaredRows(in: store)
        guard let first = keys.first else { return nil }
        return "no table declares \(keys.count) of the rows, such as \(first). They do not go back in time"
    }

    /// The first key after all that begin with a prefix, which is ASCII.
    private static func end(of prefix: String) -> String {
        var bytes: [UInt8] = Array(prefix.utf8)
        bytes[bytes.count - 1] += 1
        return String(decoding: bytes, as: UTF8.self)
    }

    /// A row without a table may be a credential.
    func restoration(of key: String) -> Restoration { tables.first { $0.contains(key) }?.restoration ?? .staysLatest }

    /// Reads what ``carry(_:into:)`` needs of the newest store, which can be removed afterwards.
    package func latestState(of store: any OfflineStore) throws -> State {
        var state: State = State()
        let amended: [String] = amendments.flatMap(\.prefixes)
        for table in tables where table.restoration != .goesBack || amended.contains(table.prefix) {
            for row in try store.configuration(prefix: table.prefix) { state.rows[TextKey(row.key)] = row.value }
        }
        for key in try undeclaredRows(in: store) { state.rows[TextKey(key)] = try store.value(at: key) }
        state.accounts = try hosted(store)
        state.isEncrypted = try store.value(at: EncryptedStore.stateKey) != nil
        return state
    }

    package func access(in state: State) throws -> StoredAccess {
        try survey(RestoredRows(StateMerger(rules: self, latest: state, earlier: state), changes: []))
    }

    /// What a store changes of the access in the latest state. The rows of an account that it does not host give none.
    package func change(from latest: State, to store: any OfflineStore) throws -> AccessChange {
        let restored: State = try latestState(of: store)
        // Up to format 6, the store of a single node may name no accounts.
        let knowsAccounts: Bool = !restored.accounts.isEmpty || !latest.accounts.isEmpty
        let served: (AccountID) -> Bool = { !knowsAccounts || restored.accounts.contains($0) }
        return try access(in: restored).limited(to: served).replacing(access(in: latest).limited(to: served))
    }

    /// Changes an earlier store in one write. Returns what the operator should know about the difference.
    package func carry(_ latest: State, into store: any OfflineStore, adding further: [any RestoreAmendment] = [])
        throws -> [String]
    {
        let merge: StateMerger = StateMerger(rules: self, latest: latest, earlier: try latestState(of: store))
        let changes: [ConfigurationChange] = try merge.changes()
        assert(
            changes.allSatisfy { restoration(of: $0.key) != .goesBack || $0.key == PurgeRequest.key },
            "data must go back in time"
        )
        var notes: [String] = try merge.notes(on: changes)
        var rows: RestoredRows = RestoredRows(merge, changes: changes)
        for amendment in amendments + further { notes += try amendment.amend(&rows) }
        try store.overwrite(rows.changes)
        return notes
    }
}
