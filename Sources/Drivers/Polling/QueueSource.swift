import Delivery
import EventModel
import Queues

/// The SQS operations that a poller calls.
package enum SourceOperation: String {
    case receive = "ReceiveMessage"
    case delete = "DeleteMessageBatch"
    case attributes = "GetQueueAttributes"
}

/// A queue as a poller sees it: the JSON API of SQS. A source that implements only ``call(_:_:completion:)`` is long polled.
package protocol QueueSource: AnyObject {
    typealias Completion = (Result<JSONObject, DeliveryFailure>) -> Void

    /// Adds `QueueUrl` to the input and calls an operation. Completes exactly once, possibly inside this call.
    func call(_ operation: SourceOperation, _ input: JSONObject, completion: @escaping Completion)
    /// Whether the messages, or what the handler adds to them, are known to be under a tenant's key.
    var hasTenantKey: Bool { get }
    /// Asks the long poll in progress to complete early.
    func endWait()
    /// Subscribes to the queue; false if it cannot wake a watcher. The poller repeats this before each receive.
    func watch(_ watcher: any QueueWatcher) -> Bool
    func unwatch(_ watcher: any QueueWatcher)
    /// Completes with whether a watched queue certainly has no messages, without receiving any.
    func checkEmpty(completion: @escaping (Bool) -> Void)
    /// Records what became of messages, for `busbar explain`.
    func report(_ outcome: PollOutcome, of messages: [PolledMessage])
}

extension QueueSource {
    package var hasTenantKey: Bool { false }
    package func endWait() {}
    package func watch(_ watcher: any QueueWatcher) -> Bool { false }
    package func unwatch(_ watcher: any QueueWatcher) {}
    package func checkEmpty(completion: @escaping (Bool) -> Void) { completion(false) }
    package func report(_ outcome: PollOutcome, of messages: [PolledMessage]) {}

    package func visibilityTimeout(completion: @escaping (Result<Duration, DeliveryFailure>) -> Void) {
        call(.attributes, ["AttributeNames": .array(["VisibilityTimeout"])]) { result in
            let timeout = result.flatMap { output -> Result<Duration, DeliveryFailure> in
                let seconds = output["Attributes"]?.object?["VisibilityTimeout"]?.string.flatMap { UInt16($0) }
                return seconds.map { .success(.seconds($0)) } ?? .failure(.malformedResponse)
            }
            completion(timeout)
        }
    }
}

extension DeliveryFailure {
    var isDenial: Bool { code == "NO_PERMISSIONS" }

    static let malformedResponse: DeliveryFailure = DeliveryFailure(
        code: "MALFORMED_RESPONSE",
        message: "The response of the queue cannot be read.",
        isRetryable: true
    )
}
