import Delivery
import EventModel
import EventTransform
import SansIO

/// What a poller gives its batches to.
package protocol BatchHandler: AnyObject {
    /// How many batches it can run at once, or why it can run none. The poller then receives nothing, so that messages do not
    /// use up their receive counts.
    var capacity: Result<Int, DeliveryFailure> { get }
    /// Why messages that were received some time ago may no longer be handled; nil if they may.
    var refusalAfterWait: DeliveryFailure? { get }
    /// Runs a batch. Completes exactly once and within a bounded time, possibly inside this call.
    func handle(_ batch: [PolledMessage], completion: @escaping (BatchOutcome) -> Void)
}

extension BatchHandler {
    package var capacity: Result<Int, DeliveryFailure> { .success(.max) }
    package var refusalAfterWait: DeliveryFailure? { nil }
}

/// The result of a batch. Failed messages return after their visibility timeout, and the others are deleted.
package enum BatchOutcome: Equatable {
    case succeeded
    /// The messages with these IDs failed. In a FIFO group, the handler must include all that follow a failed one.
    case partial(failed: Set<String>, DeliveryFailure)
    case failed(DeliveryFailure)

    /// Reads `batchItemFailures` from the response of a function (spec: pipes §8).
    package init(response: [UInt8], messageIDs: [String]) {
        func invalid(_ reason: String) -> BatchOutcome {
            .failed(DeliveryFailure(code: "INVALID_BATCH_RESPONSE", message: reason, isRetryable: true))
        }
        let list: String = "batchItemFailures"
        guard let fields = JSONFields([list], in: response.isEmpty ? Array("null".utf8) : response) else {
            self = invalid("The response of the function is not JSON.")
            return
        }
        let known: Set<TextKey> = Set(messageIDs.map { TextKey($0) })
        var failed: Set<TextKey> = []
        let isValid: Bool = fields.allElements(of: list, choosing: ["itemIdentifier"]) { (entry: JSONFields) -> Bool in
            let id: TextKey = TextKey(entry.string("itemIdentifier") ?? "")
            failed.insert(id)
            return known.contains(id)
        }
        guard isValid || !fields.has(list) else {
            self = invalid("Each entry of batchItemFailures needs an itemIdentifier that is a messageId of the batch.")
            return
        }
        guard !failed.isEmpty else {
            self = .succeeded
            return
        }
        let text = "The function reported \(failed.count) of \(messageIDs.count) messages as failed."
        self = .partial(
            failed: Set(failed.map(\.text)),
            DeliveryFailure(code: "BATCH_ITEM_FAILURES", message: text, isRetryable: true)
        )
    }
}
