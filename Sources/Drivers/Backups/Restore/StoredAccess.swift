import AccessReview
import EventModel

/// The access in one state of a store, by the account that gives it.
package struct StoredAccess: Equatable, Sendable {
    private var entries: [AccountID: Set<AccessEntry>] = [:]

    package init() {}

    package mutating func add(_ entry: AccessEntry, of account: AccountID) {
        entries[account, default: []].insert(entry)
    }

    package mutating func merge(_ other: StoredAccess) { entries.merge(other.entries) { $0.union($1) } }

    /// Only that of some accounts.
    func limited(to isIncluded: (AccountID) -> Bool) -> StoredAccess {
        var result: StoredAccess = self
        result.entries = entries.filter { isIncluded($0.key) }
        return result
    }

    /// What changes if this takes the place of the latest access. A restore asks for none in particular, so each gain needs consent.
    package func replacing(_ latest: StoredAccess) -> AccessChange {
        AccessChange(before: latest.all, after: all, request: .replacingAll)
    }

    private var all: Set<AccessEntry> { entries.values.reduce(into: []) { $0.formUnion($1) } }
}

extension ChangePlan {
    /// Lists ``AccessChange/gains`` in the plan of a recovery, which always needs consent.
    package mutating func add(gains: [String]) { steps += gains.map { "Gain: \($0)" } }
}
