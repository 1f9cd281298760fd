import Delivery
import EventModel
import Polling
import Queues
import Router
import ServiceKit

/// The queue of a pipe: at the external service that the configuration names for its ARN, or else in the cluster.
final class PipeSource: QueueSource {
    private let hosted: HostedQueue
    /// Finds the target kind of the queue's ARN, which a reload can change.
    private let address: PipeSender
    private var external: (any QueueSource)?

    init(_ queue: QueueKey, of pipe: Pipe, at key: ResourceKey, router: EventRouter) {
        address = PipeSender(pipe: key, role: pipe.role, to: pipe.source, dispatcher: router.targets)
        hosted = HostedQueue(queue, router: router) { [role = pipe.role] in
            QueueReader(
                role: role,
                session: key.name,
                account: key.account,
                service: ServicePrincipal.pipes,
                sourceARN: key.pipeARN
            )
        }
    }

    private var current: any QueueSource {
        guard address.isExternal else { return hosted }
        if external == nil { external = (address.kind as? any ReadableTarget)?.makeSource() }
        return external ?? hosted
    }

    /// Completes with why the role cannot read the queue; nil if it can.
    func verify(completion: @escaping (DeliveryFailure?) -> Void) {
        func finish<Value>(_ result: Result<Value, DeliveryFailure>) {
            if case .failure(let failure) = result { completion(failure) } else { completion(nil) }
        }
        guard address.isExternal else { return hosted.verify { finish($0) } }
        call(.attributes, ["AttributeNames": .array(["VisibilityTimeout"])]) { finish($0) }
    }

    func call(_ operation: SourceOperation, _ input: JSONObject, completion: @escaping Completion) {
        current.call(operation, input, completion: completion)
    }

    func endWait() {
        hosted.endWait()
        external?.endWait()
    }

    func report(_ outcome: PollOutcome, of messages: [PolledMessage]) { current.report(outcome, of: messages) }
    func watch(_ watcher: any QueueWatcher) -> Bool { current.watch(watcher) }
    func unwatch(_ watcher: any QueueWatcher) { hosted.unwatch(watcher) }
    func checkEmpty(completion: @escaping (Bool) -> Void) { current.checkEmpty(completion: completion) }
}
