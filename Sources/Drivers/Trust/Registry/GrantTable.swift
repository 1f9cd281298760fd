import EventModel
import SansIO
import StorePorts

/// Which cells may speak for which accounts and organizations, and the rules by which that changes.
///
/// A cell gets an account by asking only if no other cell has or had it, and an organization only from the issuing cell or with an
/// account that moves to it.
package struct GrantTable: Sendable {
    static let prefix: String = "grant/"

    package private(set) var grants: [AccountID: Grant] = [:]
    /// The organizations to which each cell may add accounts.
    package private(set) var permits: [String: Set<String>] = [:]
    private let trustDomain: String
    /// The accounts whose grants name each cell.
    private var accounts: [String: Set<AccountID>] = [:]
    private var unsavedAccounts: Set<AccountID> = []
    private var unsavedPermits: Set<String> = []
    private var changedCells: Set<String> = []
    /// The grants that only provisional claims have made, until anything else changes them. They are not stored.
    private var provisional: [AccountID: Replaced] = [:]

    private struct Replaced {
        let grant: Grant?
    }

    private struct Permits: JSONRecord {
        var organizations: [String]
    }

    private static let accountPrefix: String = prefix + "account/"
    private static let cellPrefix: String = prefix + "cell/"
    /// How long a cell may take to host what it was granted.
    private static let patience: Int64 = 3_600_000
    /// How long a report may have been in flight.
    private static let reportDelay: Int64 = 15_000
    private static let mostReleased: Int = 10_000
    private static let mostMoves: Int = 100

    /// Reads the entries with ``prefix``.
    init(_ entries: [ConfigurationEntry] = [], trustDomain: String) throws(JoinFailure) {
        self.trustDomain = trustDomain
        for entry in entries {
            if entry.key.hasPrefix(Self.cellPrefix), let row = Permits(json: entry.value) {
                permits[String(entry.key.dropFirst(Self.cellPrefix.count))] = Set(row.organizations)
            } else if let account = AccountID(entry.key.dropFirst(Self.accountPrefix.count)),
                let grant = Grant(json: entry.value)
            {
                set(grant, for: account)
            } else {
                throw JoinFailure("the stored entry \(entry.key) is malformed")
            }
        }
        (unsavedAccounts, changedCells) = ([], [])
    }

    /// The cells that have or had a grant.
    var grantees: Set<String> { Set(accounts.keys).union(permits.keys) }

    func coversAnyAccount(in cell: String) -> Bool { accounts[cell]?.contains { grants[$0]?.released == nil } == true }

    /// What the certificates of a cell cover.
    package func scope(of cell: String) -> AccountScope {
        let covered = accounts[cell, default: []].filter { grants[$0]?.released == nil }
        let organizations = permits[cell, default: []].union(covered.compactMap { grants[$0]?.organization(in: cell) })
        return AccountScope(
            accounts: Array(covered),
            organizations: OrganizationScope(paths: organizations.map { $0 + "/" })
        )
    }

    /// Grants all accounts or none. `isOrdered` means that the issuing cell asks, and `force` overrides a cell that hosts one.
    mutating func claim(
        _ claimed: [AccountID],
        organization: String?,
        for cell: String,
        isOrdered: Bool,
        force: Bool = false,
        isProvisional: Bool = false,
        now: Timestamp
    ) throws(JoinFailure) {
        if let organization, !isOrdered, permits[cell]?.contains(organization) != true {
            throw JoinFailure(
                "cell \(cell) may not add accounts to \(organization). In the issuing cell, run "
                    + "`busbar tenant grant \(organization) --to \(cell)`"
            )
        }
        var next = self
        for account in claimed {
            let former = grants[account]
            if let former, former.cell != cell, !isOrdered || (former.released == nil && !force) {
                let grant = "in the issuing cell, run `busbar tenant grant \(account) --to \(cell)"
                throw JoinFailure(
                    former.released == nil
                        ? "account \(account) belongs to cell \(former.cell). Move it with `busbar account move` there. "
                            + "If that cell has lost it for good: \(grant) --force`"
                        : "account \(account) has belonged to cell \(former.cell). To give it to this cell: \(grant)`"
                )
            }
            var grant = former.flatMap { $0.cell == cell && $0.released == nil ? $0 : nil } ?? Grant(cell: cell)
            if let organization { (grant.organization, grant.withdrawnFrom) = (organization, nil) }
            grant.expectedUntil = now.milliseconds + Self.patience
            next.set(grant, for: account)
            let isRepeated: Bool = former?.coveredCells.contains(cell) == true
            let replaced: Replaced? = isRepeated ? provisional[account] : Replaced(grant: former)
            next.provisional[account] = isProvisional ? replaced : nil
        }
        if let organization, claimed.isEmpty {
            next.setPermits(permits[cell, default: []].union([organization]), of: cell)
        }
        try next.checkRoom(in: cell)
        self = next
    }

    /// Undoes a cell's provisional claim. Any other grant stays.
    mutating func abandon(_ account: AccountID, by cell: String) {
        guard grants[account]?.cell == cell, let replaced = provisional[account] else { return }
        set(replaced.grant, for: account)
    }

    /// Ends a cell's coverage of an organization.
    mutating func withdraw(_ organization: String, from cell: String) {
        setPermits(permits[cell, default: []].subtracting([organization]), of: cell)
        for account in accounts[cell, default: []] where grants[account]?.organization == organization {
            change(account) { grant in
                // The end of a move may not be reported yet, and its other cell needs the organization.
                let isShared = grant.coveredCells.contains { $0 != cell && grant.organization(in: $0) != nil }
                (grant.organization, grant.withdrawnFrom) = isShared ? (organization, cell) : (nil, nil)
            }
        }
    }

    /// Covers the destination of a move too. The organization goes along if the source is covered for it.
    mutating func offer(
        _ account: AccountID,
        organization: String?,
        from cell: String,
        to destination: String,
        now: Timestamp
    )
        throws(JoinFailure)
    {
        guard var grant = grants[account], grant.coveredCells.contains(cell), destination != cell else {
            throw JoinFailure("account \(account) is not granted to cell \(cell)")
        }
        let moving = accounts[cell, default: []].count {
            $0 != account && grants[$0]?.cell == cell && grants[$0]?.destination != nil
        }
        guard moving < Self.mostMoves else {
            throw JoinFailure("a cell moves at most \(Self.mostMoves) accounts at once")
        }
        let covered = scope(of: cell).organizations
        grant.organization = organization.flatMap { covered.covered(OrganizationPlace(id: $0))?.id }
        (grant.cell, grant.destination, grant.expectedUntil, grant.withdrawnFrom) = (cell, destination, nil, nil)
        grant.moveExpectedUntil = now.milliseconds + Self.reportDelay
        var next = self
        next.set(grant, for: account)
        try next.checkRoom(in: destination)
        self = next
    }

    /// Follows what a cell has. `isFree` tells whether no cell with other certificates has an account.
    ///
    /// - Returns: whether the same report would change something later.
    mutating func follow(
        hosted: Set<AccountID>,
        leaving: Set<AccountID>,
        arriving: Set<AccountID>,
        in cell: String,
        now: Timestamp,
        isFree: (AccountID) -> Bool
    ) -> Bool {
        let time = now.milliseconds
        var isPending = false
        for account in accounts[cell, default: []] {
            guard var grant = grants[account], grant.released == nil else { continue }
            if grant.cell != cell {
                // Not before the source has ended the move: until then, it must be able to repeat its requests.
                if hosted.contains(account) { grant = Grant(cell: cell, organization: grant.organization(in: cell)) }
            } else if hosted.contains(account) {
                grant.expectedUntil = nil
                if grant.moveExpectedUntil ?? 0 <= time { (grant.destination, grant.moveExpectedUntil) = (nil, nil) }
                isPending = isPending || grant.destination != nil
            } else if leaving.contains(account) || arriving.contains(account) {
                continue
            } else if let destination = grant.destination {
                grant = Grant(
                    cell: destination,
                    organization: grant.organization(in: destination),
                    expectedUntil: time + Self.reportDelay
                )
            } else if grant.expectedUntil ?? 0 <= time {
                (grant.released, grant.expectedUntil) = (time, nil)
            }
            set(grant, for: account)
        }
        // A cell that was restored from a backup may have accounts again.
        var next = self
        for account in hosted where grants[account].map({ $0.cell == cell && $0.released != nil }) ?? true {
            if isFree(account) {
                next.set(Grant(cell: cell, organization: grants[account]?.organization(in: cell)), for: account)
            }
        }
        if next.changedCells.contains(cell), (try? next.checkRoom(in: cell)) != nil { self = next }
        forgetOldest(of: cell)
        return isPending
    }

    /// Ends everything that a cell is covered for. An account that is moving stays with the other cell.
    mutating func release(_ cell: String, now: Timestamp) {
        setPermits([], of: cell)
        for account in accounts[cell, default: []] where grants[account]?.released == nil {
            change(account) { grant in
                guard let other = grant.coveredCells.first(where: { $0 != cell }) else {
                    return grant.released = now.milliseconds
                }
                grant = Grant(
                    cell: other,
                    organization: grant.organization(in: other),
                    expectedUntil: now.milliseconds + Self.patience
                )
            }
        }
        assert(scope(of: cell).accounts.isEmpty, "a released cell has no account")
    }

    /// Takes the scope of a certificate that the CA has issued before this table began, or after the backup that it is from.
    mutating func adopt(_ scope: AccountScope, for cell: String, now: Timestamp) {
        let until = now.milliseconds + Self.patience
        for account in scope.accounts where grants[account]?.coveredCells.contains(cell) != true {
            if grants[account].map({ $0.released == nil }) == true {
                // The reports of the two cells will tell where it is.
                change(account) { ($0.destination, $0.moveExpectedUntil) = (cell, until) }
            } else {
                set(Grant(cell: cell, expectedUntil: until), for: account)
            }
        }
        let known = Set(self.scope(of: cell).organizations.paths)
        let added = scope.organizations.paths.filter { !known.contains($0) }.map { String($0.dropLast()) }
        setPermits(permits[cell, default: []].union(added), of: cell)
    }

    /// The rows to store. They count as unsaved until ``noteSaved(_:)``.
    func unsaved(limit: Int) -> [ConfigurationChange] {
        unsavedAccounts.sorted().prefix(limit).map(row) + unsavedPermits.sorted().map(row)
    }

    mutating func noteSaved(_ rows: [ConfigurationChange]) {
        for saved in rows {
            if saved.key.hasPrefix(Self.cellPrefix) {
                let cell = String(saved.key.dropFirst(Self.cellPrefix.count))
                if row(cell) == saved { unsavedPermits.remove(cell) }
            } else if let account = AccountID(saved.key.dropFirst(Self.accountPrefix.count)), row(account) == saved {
                unsavedAccounts.remove(account)
            }
        }
    }

    /// The cells whose scopes may have changed since the last call.
    mutating func takeChangedCells() -> Set<String> {
        defer { changedCells = [] }
        return changedCells
    }

    private func row(_ account: AccountID) -> ConfigurationChange {
        ConfigurationChange(key: Self.accountPrefix + account.description, value: grants[account]?.jsonBytes)
    }

    private func row(_ cell: String) -> ConfigurationChange {
        ConfigurationChange(
            key: Self.cellPrefix + cell,
            value: permits[cell].map { Permits(organizations: $0.sorted()).jsonBytes }
        )
    }

    private func checkRoom(in cell: String) throws(JoinFailure) {
        let scope = scope(of: cell)
        guard !scope.fitsCertificate(trustDomain: trustDomain) else { return }
        throw JoinFailure(
            "a certificate of cell \(cell) has no capacity for \(scope.accounts.count) accounts and "
                + "\(scope.organizations.paths.count) organizations; use another cell"
        )
    }

    private mutating func forgetOldest(of cell: String) {
        let released = accounts[cell, default: []].compactMap { account in
            grants[account]?.released.map { ($0, account) }
        }
        guard released.count > Self.mostReleased else { return }
        for (_, account) in released.sorted(by: <).dropLast(Self.mostReleased) { set(nil, for: account) }
    }

    private mutating func change(_ account: AccountID, _ edit: (inout Grant) -> Void) {
        guard var grant = grants[account] else { return }
        edit(&grant)
        set(grant, for: account)
    }

    private mutating func set(_ grant: Grant?, for account: AccountID) {
        let former = grants[account]
        guard grant != former else { return }
        let (before, after) = (Set(former?.coveredCells ?? []), Set(grant?.coveredCells ?? []))
        changedCells.formUnion(
            former?.organization == grant?.organization && former?.withdrawnFrom == grant?.withdrawnFrom
                ? before.symmetricDifference(after) : before.union(after)
        )
        for case let cell? in [former?.cell, former?.destination] { accounts[cell]?.remove(account) }
        for case let cell? in [grant?.cell, grant?.destination] { accounts[cell, default: []].insert(account) }
        grants[account] = grant
        provisional[account] = nil
        unsavedAccounts.insert(account)
    }

    private mutating func setPermits(_ organizations: Set<String>, of cell: String) {
        guard organizations != permits[cell, default: []] else { return }
        permits[cell] = organizations.isEmpty ? nil : organizations
        unsavedPermits.insert(cell)
        changedCells.insert(cell)
    }
}
