import EventModel
import SansIO

extension RouterContext {
    /// Nil unless this cell is an edge and the account is new.
    func edgeSetup(of account: AccountID) -> EdgeSetup? {
        guard settings.peers?.isEdge == true, let span = settings.peers?.newAccountTime else { return nil }
        let now = clock.now
        guard catalog.state.isNew(account, span: span, now: now) else { return nil }
        return EdgeSetup(
            began: clock.wallTime(of: catalog.state.arrival(of: account)),
            isChanging: catalog.changedAt[account].map { now - $0 < EdgeSetup.quietTime } ?? false
        )
    }
}
