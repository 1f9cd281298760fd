import AccessReview
import EventModel

/// What becomes of the accounts that have moved, come or gone after the time to which cells go back.
///
/// A restore keeps the latest accounts. So the cell that has an account's data of that time may not be the one that hosts it.
package struct AccountFates: Equatable, Sendable {
    package struct Move: Equatable, Sendable {
        package let account: String
        /// The cell that has its data.
        package let home: String
        /// The cell that has its identities.
        package let holder: String
    }

    /// They go back to their data. Both cells have the same access rows, but their resources may differ.
    package private(set) var returns: [Move] = []
    /// They stay without data, because a return would undo later changes of their access, or needs the issuing cell.
    package private(set) var stranded: [Move] = []
    /// By cell: those that it hosts, and whose data of that time no recovered cell has.
    package private(set) var empty: [String: [String]] = [:]
    /// By cell: those whose data it has, and that no recovered cell hosts.
    package private(set) var unserved: [String: [String]] = [:]
    /// What the cells will allow that their latest states did not.
    package private(set) var gains: [String] = []

    /// `histories` are by cell. `canGrant` says that the issuing cell is among them.
    package init(_ histories: [String: AccountHistory], canGrant: Bool) {
        let cells: [String] = histories.keys.sorted()
        let accounts: Set<String> = histories.values.reduce(into: []) {
            $0.formUnion($1.earlier.keys)
            $0.formUnion($1.latest.keys)
        }
        for account in accounts.sorted() {
            let homes: [String] = cells.filter { histories[$0]?.earlier[account] != nil }
            let hosts: [String] = cells.filter { histories[$0]?.latest[account] != nil }
            if hosts.isEmpty { for home in homes { unserved[home, default: []].append(account) } }
            for holder in hosts where !homes.contains(holder) {
                guard let home: String = homes.first else {
                    empty[holder, default: []].append(account)
                    continue
                }
                let isSame: Bool = histories[home]?.earlier[account] == histories[holder]?.latest[account]
                // Of two homes, one has only a part of the data, because the account was moving at that time.
                let isCertain: Bool = homes.count == 1 && hosts.count { $0 != home } == 1
                let move: Move = Move(account: account, home: home, holder: holder)
                if canGrant, isSame, isCertain { returns.append(move) } else { stranded.append(move) }
            }
        }
        gains = change(in: histories).gains
    }

    /// An account that returns is compared with its state in its later cell.
    private func change(in histories: [String: AccountHistory]) -> AccessChange {
        var restored: StoredAccess = .init()
        var latest: StoredAccess = .init()
        for (cell, history) in histories {
            let hosts: (AccountID) -> Bool = { history.latest[$0.description] != nil }
            let regained: [String] = returns.filter { $0.home == cell }.map(\.account)
            restored.merge(history.restoredAccess.limited { hosts($0) || regained.contains($0.description) })
            latest.merge(history.latestAccess.limited(to: hosts))
        }
        return restored.replacing(latest)
    }

    /// The accounts that a cell hosts without their data, and the cell that has that data.
    package func homes(ofAccountsIn cell: String) -> [AccountID: String] {
        var homes: [AccountID: String] = [:]
        for move in returns + stranded where move.holder == cell {
            if let account = AccountID(move.account) { homes[account] = move.home }
        }
        return homes
    }

    var plan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.steps = Self.byRoute(returns).map { moves in
            "The later move of \(Self.naming(moves.map(\.account))) to \(moves[0].holder) is undone: \(moves[0].home) "
                + "serves the data of that time, with the latest keys"
        }
        plan.add(gains: gains)
        plan.losses = Self.byRoute(stranded).map { moves in
            "\(moves[0].holder) suspends \(Self.naming(moves.map(\.account))): after a later move, it has no data. "
                + "\(moves[0].home) has the only copy of that time: do not purge it. To serve it, see \"Accounts that have "
                + "moved\" in docs/reference/recovery.md"
        }
        for (cell, accounts) in empty.sorted(by: { $0.key < $1.key }) {
            plan.losses.append(
                "\(cell) serves \(Self.naming(accounts)) without data, because of a later addition or arrival. Only the "
                    + "backup of a former cell can have data of that time"
            )
        }
        for (cell, accounts) in unserved.sorted(by: { $0.key < $1.key }) {
            plan.outages.append(
                "\(cell) does not serve \(Self.naming(accounts)), because of a later move or removal. It keeps what may be "
                    + "the only copy of that time"
            )
        }
        return plan
    }

    private static func byRoute(_ moves: [Move]) -> [[Move]] {
        Dictionary(grouping: moves) { "\($0.home) \($0.holder)" }.sorted { $0.key < $1.key }.map(\.value)
    }

    private static func naming(_ accounts: [String]) -> String {
        ChangePlan.naming(accounts.compactMap { AccountID($0) })
    }
}
