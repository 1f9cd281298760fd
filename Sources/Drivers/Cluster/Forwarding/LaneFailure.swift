import EventModel

/// The latest failure of the requests to one cell.
struct LaneFailure {
    let text: String
    /// The accounts for which the failed events were meant.
    let accounts: Set<AccountID>

    init(_ failure: ForwardFailure, of items: [PeerForwarder.Item]) {
        text = failure.description
        accounts = Set(items.lazy.map(\.account))
    }
}

extension PeerForwarder {
    /// The latest failure of a lane, unless all its accounts have moved to other cells. Their events are retried there, so no
    /// request to this cell may follow that would clear the failure.
    func currentFailure(of lane: Lane) -> String? {
        guard let failure = lane.failure else { return nil }
        let haveMoved: Bool = failure.accounts.allSatisfy { account in
            guard let host = uplinks.cell(hosting: account) ?? directory.route(to: account)?.cell else { return false }
            return host != lane.cell
        }
        return haveMoved ? nil : failure.text
    }
}
