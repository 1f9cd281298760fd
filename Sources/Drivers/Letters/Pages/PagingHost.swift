import Authorization
import EventModel
import Queues
import SansIO
import StorePorts

/// What ``DeadLetters`` needs of its cell.
package protocol PagingHost: LetterHost {
    var decider: PolicyDecider { get }

    func isRemote(_ account: AccountID) -> Bool
    /// What to tell a caller about a suspended account; nil for any other.
    func suspensionNotice(of account: AccountID) -> String?
    func work(of account: AccountID) -> WorkBudget
    /// Whether a letter is under a key other than that of its queue, and that key cannot be used now.
    func lacksKey(of letter: StoredLetter) -> Bool
    /// Letters were purged, or sent elsewhere.
    func noteRemoval(of keys: [MessageKey], from queue: QueueKey)
}

/// The dead-letter queues of other cells.
package protocol RemoteLetterQueues {
    /// Completes with the next messages, and a key that is higher than that of every message so far.
    func look(
        _ request: LetterRequest,
        completion: @escaping (Result<(messages: [QueuedMessage], end: MessageKey), LetterFault>) -> Void
    )
    /// Completes with the number of letters that were still there.
    func remove(_ keys: [MessageKey], from queue: QueueKey, completion: @escaping (Result<Int, LetterFault>) -> Void)
}
