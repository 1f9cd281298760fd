/// Decides which cell of a recovered group has each account, when their backups end at different times.
///
/// A move is in the backups of both cells before it ends, unless one was failing, or they are directories of different times.
package struct AccountSettlement: Equatable {
    struct Holder: Equatable {
        let cell: String
        /// How late its state is, in milliseconds since 1970; the maximum for a cell that was not lost.
        let time: Int64
        let accounts: Set<String>
    }

    /// What the issuing cell says of an account.
    package struct Grant: Equatable {
        let cell: String
        let organization: String?
        let destination: String?
        let isCovered: Bool

        package init(cell: String, organization: String? = nil, destination: String? = nil, isCovered: Bool = true) {
            self.cell = cell
            self.organization = organization
            self.destination = destination
            self.isCovered = isCovered
        }
    }

    struct Entry: Equatable {
        let account: String
        let cell: String
    }

    /// Cells that have an account which has left them.
    private(set) var removals: [Entry] = []
    /// Cells whose certificates must cover an account.
    private(set) var grants: [Entry] = []
    private(set) var warnings: [String] = []

    /// `known` are the grants by account, from before the holders were asked.
    init(_ holders: [Holder], grants known: [String: Grant]) {
        let asked: [String] = holders.map(\.cell)
        for account in holders.reduce(into: Set(known.keys), { $0.formUnion($1.accounts) }).sorted() {
            let having: [Holder] = holders.filter { $0.accounts.contains(account) }
            let grant: Grant? = known[account]
            // The later state has seen the move that the earlier one has missed.
            guard let host: String = having.max(by: { $0.time < $1.time })?.cell else {
                guard let grant, grant.isCovered, asked.contains(grant.cell), grant.destination == nil else { continue }
                warnings.append("account \(account) is granted to \(grant.cell), whose backup does not have it")
                continue
            }
            removals += having.filter { $0.cell != host }.map { Entry(account: account, cell: $0.cell) }
            // A cell gets an account back by itself that is free, or was its own.
            guard let grant, grant.cell != host, grant.destination != host else { continue }
            if asked.contains(grant.cell) || !grant.isCovered {
                grants.append(Entry(account: account, cell: host))
            } else {
                warnings.append(
                    "\(host) has account \(account), which is granted to \(grant.cell). If it has moved there, "
                        + "run `busbar tenant remove \(account)` in \(host)"
                )
            }
        }
    }
}
