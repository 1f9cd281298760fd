import AWSWire
import Accounting
import Queues
import StorePorts

extension QueueService {
    static let noSuchQueue = AWSError(.queueDoesNotExist, "The specified queue does not exist.")

    /// The error for a fault of the queue driver (spec: control §13.6).
    static func error(_ fault: QueueFault, queue name: String) -> AWSError {
        switch fault {
        case .noSuchQueue: return noSuchQueue
        case .attributeDiffers(let attribute):
            return AWSError(
                .queueNameExists,
                "A queue already exists with the same name and a different value for attribute \(attribute)"
            )
        case .tooManyQueues(let limit):
            return AWSError(.queueOverLimit, "The account has reached its limit of \(limit) queues.")
        case .overQuota(let excess):
            // More calls and messages fit in later, but more queues only after a change.
            return AWSError(excess.quota == .queues ? .queueOverLimit : .queueThrottled, excess.description)
        case .tooManyTags(let limit):
            return AWSError(.invalidParameterValue, "Queue \(name) cannot have more than \(limit) tags.")
        case .tooLarge(let text): return AWSError(.queueOverLimit, text)
        case .purgeInProgress:
            return AWSError(
                .purgeQueueInProgress,
                "Only one PurgeQueue operation on \(name) is allowed every 60 seconds."
            )
        case .attemptEnded(let id):
            return AWSError(
                .invalidParameterValue,
                "Value \(id) for parameter ReceiveRequestAttemptId is invalid. Reason: The receiveRequestAttemptId is not valid "
                    + "anymore since the receive call is not retryable."
            )
        case .overLimit(let count):
            return AWSError(
                .queueOverLimit,
                "Queue \(name) has \(count) messages in flight, as many as a standard queue may have."
            )
        case .busy: return AWSError(.queueThrottled, "Request is throttled.")
        case .draining:
            return AWSError(.queueThrottled, "Request is throttled: the node is draining and takes no new messages.")
        case .pull(let text): return AWSError(.invalidParameterValue, text)
        case .key(let fault): return self.error(fault)
        case .store(let error): return self.error(error)
        }
    }

    /// The error for a failure of the store. Clients retry when the disk is full, because that may pass.
    static func error(_ failure: StoreError) -> AWSError {
        switch failure.code {
        case .full: return AWSError(.queueThrottled, "Request is throttled: the store is full.")
        case .conflict:
            return AWSError(.queueThrottled, "Request is throttled: another change of the queue came first.")
        case .failed where failure.message == StoreError.upgradeRequired:
            return AWSError(.invalidParameterValue, "The cell cannot have pull queues yet. \(failure.reason)")
        case .failed, .tooLarge, .corrupt, .closed:
            return AWSError(.internalFailure, "The request failed because of an internal error.")
        }
    }

    /// Answers with a driver's result.
    static func answer<Value>(
        _ result: Result<Value, QueueFault>,
        queue name: String,
        _ reply: Respond,
        _ output: (Value) -> APIResult
    ) {
        switch result {
        case .success(let value): reply(output(value))
        case .failure(let fault): reply(.failure(error(fault, queue: name)))
        }
    }
}
