import AccessPolicy
import EventModel
import SansIO

/// What the control plane needs of the node that serves the store. Belongs to the shard.
package protocol LeaderPort: AnyObject {
    /// The place that this cell declares for an account; unknown unless it hosts the account.
    func place(of account: AccountID) -> AccountPlace
    /// The address of an edge's uplink to its registrar.
    var uplink: PeerAddress? { get }
    /// Nil unless the store is encrypted.
    var labelCipher: LabelCipher? { get }
    /// How long the edge of an account has asked this cell to keep events for it.
    func retentionHours(of account: AccountID) -> Int?
    /// The events that wait for other cells and edges, by the receiving account.
    var waitingEvents: [AccountID: UInt64] { get }
    /// Completes with whether an event that was accepted until `time` may still wait for one of these accounts.
    func hasBacklog(for accounts: [AccountID], acceptedUntil time: Timestamp, completion: @escaping (Bool) -> Void)
    /// Stops serving for good, because the cell has a later incarnation.
    func supersede(by succession: CellSuccession)
}
