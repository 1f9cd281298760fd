import Cluster
import EventModel
import Membership

/// Where accounts are, for services that call other cells.
extension EventRouter {
    /// Whether an ARN names a bus, queue or function of another cell, and not of this one or of an external service.
    package func isInAnotherCell(_ text: String) -> Bool {
        guard let arn = ARN(text), let account = AccountID(arn.account), context.isRemote(account),
            LocalBusTarget.isBus(arn) || RetainedBusARN(arn) != nil || arn.service == "sqs" || arn.service == "lambda"
        else { return false }
        return targets.kinds.entry(for: arn)?.kind.isExternal != true
    }

    /// Whether an account is known to be hosted by another cell than that of a peer.
    package func isHosted(_ account: AccountID, outside peer: NodeIdentity) -> Bool {
        if catalog.state.accounts.contains(account) { return true }
        return forwarder?.cell(hosting: account).map { $0 != CellIdentity(of: peer) } ?? false
    }
}
