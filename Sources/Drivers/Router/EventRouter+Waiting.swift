import Delivery
import EventModel
import StorePorts

extension EventRouter {
    /// The number of events that wait for buses of remote cells, in memory and on disk, by the account of the bus. An event
    /// counts once for each target that it waits for.
    public var eventsWaitingForOtherCells: [AccountID: UInt64] {
        var waiting: [AccountID: UInt64] = [:]
        for (account, keys) in targets.busTargets where !catalog.state.accounts.contains(account) {
            let count = keys.reduce(UInt64(0)) { sum, key in
                let arn = catalog.state.revision(key)?.target.arn ?? ""
                return isElsewhere(arn) ? sum : sum + targets.delivery.backlog(of: key).count
            }
            if count > 0 { waiting[account] = count }
        }
        return waiting
    }
}
