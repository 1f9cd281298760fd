import Queues
import SansIO
import StorePorts

/// Brings expired messages back into their queue, unchanged and in their order.
final class ExpiredRedrive: PageRedrive {
    private let queue: QueueKey
    private let order: RedriveOrder
    private let queues: QueueDriver
    private var batch: [(place: MessageKey, content: QueueMessageContent)] = []
    /// All letters have the same way.
    private lazy var refusal: String? = order.refusal(
        LetterRoute(
            source: queue.description,
            sourceARN: queue.description,
            target: queue.description,
            action: "sqs:SendMessage",
            role: nil
        )
    )

    init(into queue: QueueKey, _ order: RedriveOrder, queues: QueueDriver) {
        self.queue = queue
        self.order = order
        self.queues = queues
    }

    var count: Int { batch.count }

    func prepare(_ letters: [StoredLetter], completion: @escaping () -> Void) { completion() }

    func way(of letter: StoredLetter) -> Result<LetterWay, LetterFault> {
        if let refusal { return .failure(LetterFault(text: refusal)) }
        return .success(
            .batched { [self] page in
                batch.append((letter.key, letter.content))
                page.add(letter)
                return true
            }
        )
    }

    func carryOut(_ page: LetterPage, removing remove: @escaping Removal, completion: @escaping LetterPage.Completion) {
        guard !batch.isEmpty else { return completion(.success(page)) }
        let keys: [MessageKey] = batch.map { $0.place }
        queues.expiry.putBack(batch, into: queue) { [queue] result in
            if case .failure(let fault) = result { return completion(.failure(LetterFault(fault, queue))) }
            remove(keys, page, completion)
        }
    }
}
