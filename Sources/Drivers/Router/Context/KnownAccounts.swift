import Cluster
import EventModel
import SansIO
import StorePorts

/// The accounts that another cell has ever been known to host. Routes end when a cell is offline, so only this list tells its
/// accounts from mistyped ones.
package final class KnownAccounts {
    private let store: any StorePort
    fileprivate var known: Set<AccountID> = []
    private var unsaved: [AccountID] = []
    private var isSaving: Bool = false

    static let prefix: String = "peer/known/"
    /// A cell whose certificate covers all accounts could otherwise fill the store.
    private static let maximumCount: Int = 1 << 18
    private static let rowsPerWrite: Int = 1_000

    init(store: any StorePort) { self.store = store }

    /// A full list cannot rule out any account.
    func mayContain(_ account: AccountID) -> Bool { known.contains(account) || known.count >= Self.maximumCount }

    func load(completion: @escaping StoreCompletion<Void>) {
        store.configuration(prefix: Self.prefix, within: .nodeWithoutLimit) { [self] result in
            if case .success(let entries) = result {
                known.formUnion(entries.compactMap { AccountID($0.key.dropFirst(Self.prefix.count)) })
            }
            completion(result.map { _ in })
        }
    }

    /// Adds accounts at once, and stores them. The next call repeats a write that has failed.
    package func note(_ accounts: [AccountID]) {
        for account in accounts where !mayContain(account) {
            known.insert(account)
            unsaved.append(account)
        }
        guard !isSaving, !unsaved.isEmpty else { return }
        isSaving = true
        let rows: [ConfigurationChange] = unsaved.prefix(Self.rowsPerWrite).map {
            ConfigurationChange(key: Self.prefix + $0.description, value: [UInt8(ascii: "1")])
        }
        store.configure(rows) { [self] result in
            isSaving = false
            guard case .success = result else { return }
            unsaved.removeFirst(rows.count)
            note([])
        }
    }
}

extension RouterContext {
    /// Whether the store has a trace of another cell that hosts an account.
    func remembers(_ account: AccountID) -> Bool {
        knownAccounts.mayContain(account) || edgeRetentions[account] != nil || movedRetentions.names(account)
    }

    /// The accounts that any cell hosts or has hosted, as far as this one knows. It takes time in proportion to their number.
    package var accountsOfAllCells: Set<AccountID> {
        var all: Set<AccountID> = knownAccounts.known.union(catalog.state.accounts)
        all.formUnion(catalog.state.moving)
        all.formUnion(accounts.removed)
        for hosted in (forwarder?.accountsByCell ?? [:]).values { all.formUnion(hosted) }
        for edge in forwarder?.uplinks.nodes ?? [] { all.formUnion(edge.accounts) }
        return all
    }

    /// Whether any cell hosts an account or has done so, as far as this one knows.
    package func knows(_ account: AccountID) -> Bool {
        catalog.declared.contains(account) || forwarder?.cell(hosting: account) != nil || remembers(account)
    }
}

extension Target {
    /// The ARNs of the target and of its dead-letter queue.
    var arns: [String] { definition["DeadLetterConfig"]?.object?["Arn"]?.string.map { [arn, $0] } ?? [arn] }
}
