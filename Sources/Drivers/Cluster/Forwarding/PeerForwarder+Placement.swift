import EventModel
import Membership

extension PeerForwarder {
    /// The cell to which events for an account go; nil if none is known.
    package func cell(hosting account: AccountID) -> CellIdentity? {
        uplinks.cell(hosting: account) ?? directory.route(to: account)?.cell
    }

    /// See ``RouteDirectory/accountsByCell``.
    package var accountsByCell: [CellIdentity: [AccountID]] { directory.accountsByCell }
}
