import AdminAPI
import ArgumentParser
import Backups
import EventModel
import NodeSupport

/// Carries out an `AccountSettlement` in the serving cells of this machine. It can be repeated.
struct GroupAccounts {
    struct Cell {
        let name: String
        let file: String
        let client: AdminClient
        /// See ``AccountSettlement/Holder/time``.
        let time: Int64
    }

    let cells: [Cell]
    /// The name of the issuing cell.
    let first: String

    private static let patience: Duration = .seconds(120)

    func settle() async throws {
        let issuer: AdminClient? = cells.first { $0.name == first }?.client
        let deadline: ContinuousClock.Instant = .now + Self.patience
        var former: AccountSettlement?
        while true {
            let listing: GrantListing? = try issuer?.ifAvailable(\.grants)
            let holders: [AccountSettlement.Holder] = try cells.compactMap { cell in
                try cell.client.ifAvailable(\.accounts).map {
                    AccountSettlement.Holder(cell: cell.name, time: cell.time, accounts: Set($0.accounts))
                }
            }
            let known: [GrantListing.Account] = listing?.accounts ?? []
            let settlement: AccountSettlement = AccountSettlement(
                holders,
                grants: known.reduce(into: [:]) {
                    $0[$1.account] = .init(cell: $1.cell, destination: $1.destination, isCovered: $1.isCovered)
                }
            )
            let isAnswered: Bool = holders.count == cells.count && (issuer == nil || listing != nil)
            let obstacle: String? = isAnswered ? try unfinishedMove(in: settlement) : "a cell does not respond"
            // A move may have ended between the questions, so only a second look counts.
            if obstacle == nil, settlement == former { return try await apply(settlement, at: issuer, known: known) }
            former = obstacle == nil ? settlement : nil
            guard .now < deadline else {
                throw RecoveryFailure(
                    "the cells are recovered, but their accounts cannot be compared: \(obstacle ?? "they keep changing"). Run the command again"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// A move that the backups have in flight decides by itself.
    private func unfinishedMove(in settlement: AccountSettlement) throws -> String? {
        for account in settlement.removals.compactMap({ AccountID($0.account) }) {
            for cell in cells {
                let view: MoveView? = try cell.client.ifAvailable(\.moveStatus, account)
                if view?.state == .moving { return "account \(account) is moving: \(view?.text ?? "")" }
            }
        }
        return nil
    }

    private func apply(_ settlement: AccountSettlement, at issuer: AdminClient?, known: [GrantListing.Account])
        async throws
    {
        for removal in settlement.removals {
            guard let file: String = cells.first(where: { $0.name == removal.cell })?.file else { continue }
            print(
                "Account \(removal.account) has left \(removal.cell) after the backup of that cell, and is removed there."
            )
            try await TenantCommand.Remove.parse([removal.account, "--config", file, "--yes"]).run()
        }
        for grant in settlement.grants {
            var input: GrantInput = try .with { $0.accounts = [grant.account] }
            input.cell = grant.cell
            input.organization = known.first { $0.account == grant.account }?.organization
            input.force = true
            try issuer?.call(\.grant, input)
            print("Account \(grant.account) is granted to \(grant.cell) again.")
        }
        for warning in settlement.warnings { StandardStreams.say("warning: \(warning)") }
    }
}
