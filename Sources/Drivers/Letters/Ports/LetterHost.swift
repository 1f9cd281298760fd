import Accounting
import EventModel
import KeyManagement
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// What all parts of this module need of their cell.
package protocol LetterHost: AnyObject {
    var clock: SteadyClock { get }
    var store: any StorePort { get }
    var queues: QueueDriver { get }
    var catalog: Catalog { get }
    var keys: KeyCatalog { get }

    /// Whether no work may begin for an account here.
    func isPaused(_ account: AccountID) -> Bool
    /// Letters came to a queue or left it. `lost` of them have expired, or were evicted or erased.
    func noteChange(ofLettersIn queue: QueueKey, lost: UInt64)
}
