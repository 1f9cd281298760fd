import EventModel
import Membership
import PeerProtocol

extension UplinkRegistry {
    /// Asks an edge for a report, because the response would tell it something new.
    public func requestReport(from node: NodeIdentity) {
        for session in sessions(of: CellIdentity(of: node)) where session.peer == node {
            session.send(ChannelMessage(.reportRequest))
        }
    }
}

extension UplinkKeeper {
    /// Whether a cell has asked for a report since the last call.
    public func takeReportRequest(of cell: CellIdentity) -> Bool {
        var isRequested = false
        for session in sessions where CellIdentity(of: session.peer) == cell {
            guard let wire = session.wire else { return true }
            isRequested = isRequested || wire.isReportRequested
            wire.isReportRequested = false
        }
        return isRequested
    }
}
