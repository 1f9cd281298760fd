import Delivery
import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// What identifies a delivery for the bus or queue that takes it, also after one of the two accounts has moved.
extension RouterContext {
    /// The sender under which the duplicate window remembers this cell's own deliveries. No cell can have this name.
    static let ownSender: DuplicateWindow.Sender = DuplicateWindow.Sender(cell: "(own)", origin: 0)

    /// This cell as other cells know it.
    var sender: DuplicateWindow.Sender { DuplicateWindow.Sender(cell: cell, origin: origin) }

    /// Whether a bus or queue has taken a delivery of an account under one of these identities.
    func hasTaken(_ identities: [FormerDelivery], of account: AccountID, on arn: String) -> Bool {
        identities.contains { one in
            duplicates.contains(one.id, from: one.sender == sender ? Self.ownSender : one.sender, on: arn)
                || inboxWindow.hasRecovered(
                    InboxWindow.receipt(of: one.id, from: one.sender, account: account),
                    in: arn
                )
        }
    }

    /// Whether a bus or queue of this cell has taken a delivery while one of the two accounts was in another cell.
    package func hasTaken(_ attempt: DeliveryAttempt, of account: AccountID, on arn: String) -> Bool {
        guard attempt.mayRepeat, forwarder != nil else { return false }
        let own = FormerDelivery(sender: sender, id: DeliveryID(event: attempt.ref.event, target: attempt.ref.target))
        let former = FormerDelivery.list(formerIDs(of: own.id, moved: attempt.formerIDs))
        return hasTaken([own] + former, of: account, on: arn)
    }

    /// The identities that a delivery had before a promotion of this cell, or a move of its account.
    func formerIDs(of id: DeliveryID, moved: ArraySlice<UInt8>) -> [UInt8] {
        let earlier = origins.former(of: id.event)
        guard !earlier.isEmpty else { return Array(moved) }
        let own = earlier.map { FormerDelivery(sender: DuplicateWindow.Sender(cell: cell, origin: $0), id: id) }
        return FormerDelivery.text(own + FormerDelivery.list(moved))
    }

    /// The ``ForwardEntry/epoch`` of a target's entries. A sequence that could be given out again after a crash is not used.
    func epoch(of target: RuleTarget) -> UInt64 {
        guard target.order != nil, target.epoch == 0 else { return target.epoch }
        let sequence = store.nextSequence()
        if store.unreserved == nil { target.epoch = sequence }
        return target.epoch
    }
}
