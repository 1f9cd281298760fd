import EventModel
import StorePorts

extension QueueDriver {
    /// The messages in the queues of each account, whether they are visible or not. Accounts without messages are left out.
    public var messages: [AccountID: UInt64] {
        queues.values.reduce(into: [:]) { counts, state in
            if state.size.count > 0 { counts[state.queue.key.account, default: 0] += state.size.count }
        }
    }
}
