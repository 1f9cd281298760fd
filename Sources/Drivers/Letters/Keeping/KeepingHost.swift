import Accounting
import Encryption
import EventModel
import Queues
import ServiceKit
import StorePorts

/// What ``KeptLetters`` needs of its cell.
package protocol KeepingHost: LetterHost {
    var ledger: AccountLedger { get }
    var keyRing: KeyRing { get }
    var resourceStorage: ResourceStorage { get }
    var isServing: Bool { get }

    /// A time limit, extended by the suspensions of an account.
    func lifetime(_ limit: Duration, of account: AccountID) -> Duration
    /// Those of an owner's partitions whose subscriber has no subscription to their bus any more, or only withdrawn ones.
    /// Nil if this node cannot tell now.
    func withdrawn(among partitions: Set<QueueKey>, of owner: AccountID) -> Set<QueueKey>?
    func warn(_ message: String, _ fields: [String: String])
    func noteFailure(_ error: StoreError)
}
