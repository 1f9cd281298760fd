import Backups
import EventModel
import Replication
import SansIO

/// The admin API of a cell on the machine of a recovery. The identities of an account are the name of its organization.
struct RecoveredNode: GroupNode {
    let place: RecoveringCell
    let user: Operator

    var cell: String { place.source.cell }
    var configurationName: String { place.configurationName }
    private var leader: Leadership? { place.site?.serving }

    func isRunning() -> Bool { place.site != nil && place.host.process != nil }

    func isIssuing() -> Bool { leader?.plane.issuer != nil }

    func hasChores() -> Bool { leader?.kits.pending.isEmpty != true }

    func accounts() -> Set<String>? { leader.map { Set($0.accounts.map(\.description)) } }

    func grants() -> [String: AccountSettlement.Grant]? {
        leader?.plane.issuer?.registry.grants.grants.reduce(into: [:]) { grants, entry in
            grants[entry.key.description] = AccountSettlement.Grant(
                cell: entry.value.cell,
                organization: entry.value.organization,
                destination: entry.value.destination,
                isCovered: entry.value.released == nil
            )
        }
    }

    func move(of account: String) -> String? {
        leader?.tenants.first { $0.account.description == account && $0.move != .none }?.move.rawValue
    }

    func grant(_ account: String, organization: String?, to cell: String) throws {
        var claim: GrantRequest.Claim = GrantRequest.Claim()
        claim.accounts = [account]
        claim.organization = organization
        claim.cell = cell
        claim.force = true
        _ = try user.ask(place.start()) { $0.plane.grants.claim(claim, completion: $1) }
    }

    func identities(of account: String) throws -> [UInt8]? {
        try user.leader(of: place.start()).tenants.first { $0.account.description == account }
            .map { Array(($0.organization ?? "").utf8) }
    }

    func take(_ identities: [UInt8], of account: String) throws {
        let organization: String? = identities.isEmpty ? nil : String(decoding: identities, as: UTF8.self)
        try change { $0.put(Tenant(account: Self.id(account), organization: organization)) }
    }

    func remove(_ account: String) throws { try change { $0.remove(Self.id(account)) } }

    /// These cells suspend nobody.
    func clearSuspension(of account: String) {}

    private func change(_ edit: (inout CellState) -> Void) throws {
        try user.tell(place.start()) { $0.change(edit, completion: $1) }
    }

    private static func id(_ account: String) -> AccountID {
        guard let id = AccountID(account) else { preconditionFailure("a cell has named the account") }
        return id
    }
}
