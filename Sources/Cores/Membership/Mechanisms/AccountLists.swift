import EventModel

/// Which accounts of a node count now.
struct HostedAccounts: Equatable, Sendable {
    /// The list that the node's newest claim names.
    var list: AccountListName?
    /// The previous list, while the newest one is missing.
    var former: AccountListName?
    /// The accounts that the node's certificate covers.
    var accounts: [AccountID] = []
    /// The part of them that the newest claim is known to contain; nil for all of them.
    var confirmed: [AccountID]?
}

/// The lists of accounts that are too long for a claim, by name: those that this node has, and those that it must
/// request.
///
/// A list is kept as long as a node names it. The total length of all lists, including missing ones, is limited. A list
/// beyond the limit is ignored until there is room.
struct AccountLists: Sendable {
    private struct Entry: Sendable {
        /// Nil while the list is missing.
        var accounts: [AccountID]?
        var users = 1
        var attempts = 0
        var dueAt: Int64
        /// True if there is no room for the list, or if it is not a list: it is not requested.
        var isSkipped = false
        var isBroken = false
    }

    private var entries: [AccountListName: Entry] = [:]
    /// The names of missing lists, in the order in which they were first named, so that the result does not depend on
    /// the order of a dictionary.
    private var wanted: [AccountListName] = []
    /// The number of accounts for which room is reserved.
    private(set) var reserved = 0

    /// The number of lists that this node has.
    var count: Int { entries.count - wanted.count }
    /// The number of lists that are named but missing.
    var missing: Int { wanted.count }

    func accounts(_ name: AccountListName) -> [AccountID]? { entries[name]?.accounts }

    /// Whether this node waits for a list, so that it is worth computing the digest of its bytes.
    func isWanted(_ name: AccountListName) -> Bool {
        entries[name].map { $0.accounts == nil && !$0.isSkipped } ?? false
    }

    /// Counts another node that names a list; false if there is no room for the list.
    mutating func retain(_ name: AccountListName, limit: Int, dueAt: Int64) -> Bool {
        if entries[name] != nil {
            entries[name]?.users += 1
            return true
        }
        var entry = Entry(dueAt: dueAt)
        let hasRoom = limit - reserved >= Int(name.count)
        if hasRoom { reserved += Int(name.count) } else { entry.isSkipped = true }
        entries[name] = entry
        wanted.append(name)
        return hasRoom
    }

    /// Counts one node less that names a list. A list that no node names is removed.
    mutating func release(_ name: AccountListName) {
        guard var entry = entries[name] else { return }
        entry.users -= 1
        guard entry.users == 0 else {
            entries[name] = entry
            return
        }
        entries[name] = nil
        if entry.accounts == nil { wanted.removeAll { $0 == name } }
        if !entry.isSkipped { reserved -= Int(name.count) }
    }

    /// Stores a list that has arrived.
    mutating func insert(_ name: AccountListName, _ accounts: [AccountID]) {
        guard let entry = entries[name], entry.accounts == nil else { return }
        if entry.isSkipped { reserved += Int(name.count) }
        entries[name]?.isSkipped = false
        entries[name]?.accounts = accounts
        wanted.removeAll { $0 == name }
    }

    /// Stops requesting a list because the bytes with this name are not a list.
    mutating func giveUp(_ name: AccountListName) {
        guard let entry = entries[name], entry.accounts == nil, !entry.isSkipped else { return }
        reserved -= Int(name.count)
        entries[name]?.isSkipped = true
        entries[name]?.isBroken = true
    }

    /// Requests the lists for which there is room now.
    mutating func reconsider(limit: Int, now: Int64) {
        for name in wanted {
            guard let entry = entries[name], entry.isSkipped, !entry.isBroken, reserved + Int(name.count) <= limit
            else {
                continue
            }
            reserved += Int(name.count)
            entries[name]?.isSkipped = false
            entries[name]?.dueAt = now
        }
    }

    /// When the next list must be requested.
    var nextDue: Int64? {
        wanted.compactMap { name in entries[name].flatMap { $0.isSkipped ? nil : $0.dueAt } }.min()
    }

    /// Postpones the next request for a list; `isAttempt` counts the last one.
    mutating func postpone(_ name: AccountListName, until: Int64, isAttempt: Bool) {
        entries[name]?.dueAt = until
        if isAttempt { entries[name]?.attempts += 1 }
    }

    /// The lists that must be requested, with the number of attempts so far.
    func due(now: Int64, limit: Int) -> [(name: AccountListName, attempts: Int)] {
        var found: [(name: AccountListName, attempts: Int)] = []
        for name in wanted where found.count < limit {
            if let entry = entries[name], !entry.isSkipped, entry.dueAt <= now { found.append((name, entry.attempts)) }
        }
        return found
    }
}
