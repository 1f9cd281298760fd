import AccessPolicy
import Assembly
import Authorization
import EventModel
import Router

extension ServiceFixture {
    /// Each declaration replaces the one before it, and no restart has any. The receiving cell of a move writes its own row.
    static let accountRecords = Self(evidence: "o-recorded", moves: false) {
        var declaration = AccountDeclaration(account: $0.account)
        declaration.organizationID = "o-recorded"
        $0.host.router.decider.directory = IdentityDirectory([declaration])
    } read: {
        $0.host.router.context.accounts.storedOrganization(of: $0.account)?.id ?? ""
    }
}
