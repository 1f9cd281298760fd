import EventModel
import Queues
import SansIO
import StorePorts

/// The kept letters of one account, in all regions.
package struct KeptLetterTotal: Sendable, Equatable {
    package let account: AccountID
    package let size: QueueSize

    /// The accounts that have letters, those with the most first.
    package static func all(in queues: QueueDriver) -> [KeptLetterTotal] {
        let totals: [KeptLetterTotal] = queues.accountsWithKeptQueues.map { account in
            KeptLetterTotal(account: account, size: QueueSize(sumOf: queues.keptQueues(of: account).map { $0.size }))
        }
        return totals.filter { $0.size.count > 0 }.sorted { $0.size.count > $1.size.count }
    }
}
