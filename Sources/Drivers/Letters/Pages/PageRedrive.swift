import Queues
import SansIO
import StorePorts

/// Brings the letters of one page back to where they have failed. Whoever knows the targets implements it.
package protocol PageRedrive: AnyObject {
    /// Removes letters from their queue, and adds their number to the page.
    typealias Removal = ([MessageKey], LetterPage, @escaping LetterPage.Completion) -> Void

    /// The number of letters that have joined the batch.
    var count: Int { get }

    /// Reads what ``way(of:)`` must know about these letters.
    func prepare(_ letters: [StoredLetter], completion: @escaping () -> Void)
    /// Checks a letter without changing anything.
    func way(of letter: StoredLetter) -> Result<LetterWay, LetterFault>
    /// Makes the deliveries of the batch durable, and then removes their letters.
    func carryOut(_ page: LetterPage, removing remove: @escaping Removal, completion: @escaping LetterPage.Completion)
}

/// How a letter leaves its queue.
package enum LetterWay {
    /// With the others of its page. The function adds it to the batch; it returns false if the letter has to wait.
    case batched((inout LetterPage) -> Bool)
    case handover(LetterHandover)
}

/// What a ``PageRedrive`` is made for.
package struct RedriveOrder {
    package let queue: QueueKey
    /// The letters of a page share it.
    package let budget: WorkBudget
    /// Why the caller may not send a letter its way.
    package let refusal: (LetterRoute) -> String?
    /// See ``DeadLetters/plans``.
    package let plans: [StoredLetter.Kind: LetterHandover.Plan]
}
