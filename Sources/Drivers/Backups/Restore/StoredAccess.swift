import AccessReview
import EventModel
import SansIO

/// The access in one state of a store, by the account that gives it.
package struct StoredAccess: Equatable, Sendable {
    private struct Part: Equatable, Sendable {
        var entries: Set<AccessEntry> = []
        /// The restrictions of each principal, resource or account that exists.
        var restrictions: [TextKey: Set<AccessEntry>] = [:]
    }

    private var parts: [AccountID: Part] = [:]

    package init() {}

    package mutating func add(_ entry: AccessEntry, of account: AccountID) {
        parts[account, default: Part()].entries.insert(entry)
    }

    /// Notes that something exists, and what restricts it. A restriction that goes with its subject is no gain.
    package mutating func add(_ subject: String, restrictedBy items: [String], of account: AccountID) {
        let entries: [AccessEntry] = items.map { AccessEntry(.limit, holder: subject, item: $0) }
        parts[account, default: Part()].restrictions[TextKey(subject), default: []].formUnion(entries)
    }

    package mutating func merge(_ other: StoredAccess) {
        parts.merge(other.parts) { own, further in
            Part(
                entries: own.entries.union(further.entries),
                restrictions: own.restrictions.merging(further.restrictions) { $0.union($1) }
            )
        }
    }

    /// Only that of some accounts.
    func limited(to isIncluded: (AccountID) -> Bool) -> StoredAccess {
        var result: StoredAccess = self
        result.parts = parts.filter { isIncluded($0.key) }
        return result
    }

    /// What changes if this takes the place of the latest access. A restore asks for none in particular, so each gain needs consent.
    package func replacing(_ latest: StoredAccess) -> AccessChange {
        AccessChange(before: latest.entries(about: self), after: entries(about: self), request: .replacingAll)
    }

    /// Without the restrictions of what another state lacks.
    private func entries(about other: StoredAccess) -> Set<AccessEntry> {
        parts.reduce(into: []) { all, part in
            all.formUnion(part.value.entries)
            for (subject, found) in part.value.restrictions where other.parts[part.key]?.restrictions[subject] != nil {
                all.formUnion(found)
            }
        }
    }
}

extension ChangePlan {
    /// Lists ``AccessChange/gains`` in the plan of a recovery, which always needs consent.
    package mutating func add(gains: [String]) { steps += gains.map { "Gain: \($0)" } }
}
