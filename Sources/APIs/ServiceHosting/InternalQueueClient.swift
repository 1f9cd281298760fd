import AWSWire
import Accounting
import Delivery
import EventModel
import Polling
import Queues
import SansIO
import StorePorts

/// Runs the calls of pollers as the front serves them to clients.
package final class InternalQueueClient: QueueAPIPort {
    private weak var front: APIFront?
    private let readReceipt: (String, Queue) -> MessageKey?

    package init(front: APIFront, readReceipt: @escaping (String, Queue) -> MessageKey?) {
        self.front = front
        self.readReceipt = readReceipt
    }

    package func call(
        _ operation: SourceOperation,
        _ input: JSONObject,
        on queue: QueueKey,
        as reader: QueueReader,
        completion: @escaping QueueSource.Completion
    ) -> () -> Void {
        guard let front, let model = front.services["sqs"]?.model, let served = model.operations[operation.rawValue]
        else {
            completion(.failure(DeliveryFailure(code: "UNAVAILABLE", message: "SQS is not served.", isRetryable: true)))
            return {}
        }
        let usage = front.ledger[reader.account]
        if let excess = usage.beginCall(bytes: 0) {
            completion(.failure(DeliveryFailure(code: "THROTTLING", message: excess.description, isRetryable: true)))
            return {}
        }
        var (caller, input) = (
            Caller.session(reader.session, of: reader.role, reader.account, for: reader.sourceARN), input
        )
        // The source counts only for the trust policy. Other cells accept none but rules and schedule groups.
        caller.source = nil
        input["QueueUrl"] = .string("/\(queue.account)/\(queue.name)")
        let call = APICall(
            caller: caller,
            region: queue.region,
            requestID: EventID.make(using: &front.generator),
            now: front.clock.now,
            input: input,
            endpoint: "",
            work: usage.work.budget(),
            isSecure: true
        )
        var endWait: (() -> Void)?
        var isOpen = true
        call.onClientEnd = { if isOpen { endWait = $0 } }
        served.run(call) { [throttling = model.throttling] result in
            (isOpen, endWait) = (false, nil)
            usage.endCall()
            completion(result.map { $0 ?? [:] }.mapError { Self.failure($0, throttling: throttling) })
        }
        return {
            let end = endWait
            end?()
        }
    }

    package func messageKey(ofReceipt handle: String, in queue: Queue) -> MessageKey? {
        readReceipt(handle, queue)
    }

    private static func failure(_ error: AWSError, throttling: AWSErrorKind) -> DeliveryFailure {
        let code =
            switch error.kind.code {
            case AWSErrorKind.queueAccessDenied.code: "NO_PERMISSIONS"
            case AWSErrorKind.queueDoesNotExist.code: "NO_RESOURCE"
            case throttling.code: "THROTTLING"
            default: error.kind.shape
            }
        let isRetryable = code == "THROTTLING" || error.kind.fault == .receiver
        return DeliveryFailure(code: code, message: error.message, isRetryable: isRetryable)
    }
}
