import EventModel
import SansIO
import StorePorts

/// How long the edges want events to wait for their accounts. It is in the store, because it matters while they are away.
package final class EdgeRetentions {
    /// The retentions that an edge may ask for.
    static let hours: ClosedRange<Int> = 1...8_760

    private let store: any StorePort
    private var known: [AccountID: Int] = [:]

    static let prefix: String = "peer/retention/"
    /// An edge whose certificate covers all accounts could otherwise fill the store.
    private static let maximumCount: Int = 1 << 18

    init(store: any StorePort) { self.store = store }

    package subscript(account: AccountID) -> Duration? { known[account].map { .seconds($0 * 3_600) } }

    /// Must complete before any delivery can expire.
    func load(completion: @escaping StoreCompletion<Void>) {
        store.configuration(prefix: Self.prefix, within: .nodeWithoutLimit) { [self] result in
            for entry in (try? result.get()) ?? [] {
                guard let account = AccountID(String(entry.key.dropFirst(Self.prefix.count))) else { continue }
                known[account] = Int(String(decoding: entry.value, as: UTF8.self))
            }
            completion(result.map { _ in })
        }
    }

    /// Stores what an edge has stated; nil if it has no retention of its own. The next statement repeats a write that has failed.
    package func note(hours stated: Int?, of accounts: [AccountID]) {
        let hours = stated.map { min(max($0, Self.hours.lowerBound), Self.hours.upperBound) }
        let hasRoom = known.count < Self.maximumCount
        let changed = accounts.filter { known[$0] != hours && (hasRoom || known[$0] != nil) }
        guard !changed.isEmpty else { return }
        let value = hours.map { Array(String($0).utf8) }
        store.configure(changed.map { ConfigurationChange(key: Self.prefix + $0.description, value: value) }) {
            [self] result in
            guard case .success = result else { return }
            for account in changed { known[account] = hours }
        }
    }
}

extension RouterContext {
    /// How long events wait for the cell of an account. An edge can extend this cell's retention, but not shorten it.
    package func retention(for account: AccountID?, from sender: AccountID) -> Duration {
        max(backlogs?.retention ?? .zero, account.map { edgeRetention(for: $0, from: sender) } ?? .zero)
    }

    /// What an edge has asked of this cell, or of a former cell of the sender.
    func edgeRetention(for account: AccountID, from sender: AccountID) -> Duration {
        max(edgeRetentions[account] ?? .zero, movedRetentions.retention(for: account, from: sender))
    }
}
