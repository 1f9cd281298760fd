import SansIO

/// Gives each account to one of the serving cells of this machine. It deletes no data, and can be repeated.
struct GroupAccounts {
    struct Cell {
        let node: any GroupNode
        /// See ``AccountSettlement/Holder/time``.
        let time: Int64
    }

    /// What the cells have said twice in a row.
    private struct Comparison {
        let settlement: AccountSettlement
        let grants: [String: AccountSettlement.Grant]
    }

    let cells: [Cell]
    /// The name of the issuing cell.
    let first: String
    let console: any RecoveryConsole

    private static let patience: Duration = .seconds(120)

    private func node(of cell: String) -> (any GroupNode)? { cells.first { $0.node.cell == cell }?.node }

    func settle(returning returns: [AccountFates.Move]) throws {
        var found: Comparison = try compare()
        if !returns.isEmpty {
            for move in returns { try undo(move, organization: found.grants[move.account]?.organization) }
            found = try compare()
        }
        for removal in found.settlement.removals {
            console.say(
                "Account \(removal.account) has left \(removal.cell) after the backup of that cell, and is removed there."
            )
            try node(of: removal.cell)?.remove(removal.account)
        }
        for grant in found.settlement.grants {
            let organization: String? = found.grants[grant.account]?.organization
            try node(of: first)?.grant(grant.account, organization: organization, to: grant.cell)
            console.say("Account \(grant.account) is granted to \(grant.cell) again.")
        }
        for warning in found.settlement.warnings { console.note("warning: \(warning)") }
    }

    /// The holder keeps the identities until the home has them, so an interruption loses no key.
    private func undo(_ move: AccountFates.Move, organization: String?) throws {
        guard let issuer: any GroupNode = node(of: first), let home: any GroupNode = node(of: move.home),
            let holder: any GroupNode = node(of: move.holder)
        else { throw RecoveryFailure("\(first), \(move.home) and \(move.holder) must run on this machine") }
        guard let identities: [UInt8] = try holder.identities(of: move.account) else {
            return try holder.clearSuspension(of: move.account)
        }
        try issuer.grant(move.account, organization: organization, to: move.home)
        try home.take(identities, of: move.account)
        try holder.remove(move.account)
        try holder.clearSuspension(of: move.account)
        console.say("Account \(move.account) is back in \(move.home), with its data of that time.")
    }

    private func compare() throws -> Comparison {
        let issuer: (any GroupNode)? = node(of: first)
        let deadline: Duration = console.uptime + Self.patience
        var former: AccountSettlement?
        while true {
            let grants: [String: AccountSettlement.Grant]? = try issuer?.grants()
            let holders: [AccountSettlement.Holder] = try cells.compactMap { cell in
                try cell.node.accounts().map {
                    AccountSettlement.Holder(cell: cell.node.cell, time: cell.time, accounts: $0)
                }
            }
            let settlement: AccountSettlement = AccountSettlement(holders, grants: grants ?? [:])
            let isAnswered: Bool = holders.count == cells.count && (issuer == nil || grants != nil)
            let obstacle: String? = isAnswered ? try unfinishedMove(in: settlement) : "a cell does not respond"
            // A move may have ended between the questions, so only a second look counts.
            if obstacle == nil, settlement == former {
                return Comparison(settlement: settlement, grants: grants ?? [:])
            }
            former = obstacle == nil ? settlement : nil
            guard console.uptime < deadline else {
                throw RecoveryFailure(
                    "the cells are recovered, but their accounts cannot be compared: \(obstacle ?? "they keep changing"). Run the command again"
                )
            }
            try console.pause(for: .milliseconds(500))
        }
    }

    /// A move that the backups have in flight decides by itself.
    private func unfinishedMove(in settlement: AccountSettlement) throws -> String? {
        for account in settlement.removals.map(\.account) {
            for cell in cells {
                if let text: String = try cell.node.move(of: account) { return "account \(account) is moving: \(text)" }
            }
        }
        return nil
    }
}
