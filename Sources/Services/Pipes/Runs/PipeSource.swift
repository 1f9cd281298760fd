import Delivery
import EventModel
import Polling
import Queues
import Router
import ServiceKit

/// The queue of a pipe: at the external service that the configuration names for its ARN, or else in the cluster.
final class PipeSource: QueueSource {
    private let hosted: HostedQueue
    let row: ResourceRow<Pipe>
    let key: ResourceKey
    private weak var router: EventRouter?
    private var external: (any QueueSource)?

    init(
        _ queue: QueueKey,
        of row: ResourceRow<Pipe>,
        at key: ResourceKey,
        router: EventRouter,
        pollers: PollerRegistry
    ) {
        self.row = row
        self.key = key
        self.router = router
        hosted = HostedQueue(queue, router: router, pollers: pollers) {
            QueueReader(
                role: row.record.role,
                session: key.name,
                account: key.account,
                service: ServicePrincipal.pipes,
                sourceARN: key.pipeARN
            )
        }
    }

    /// Why the role could not receive from a queue of the cluster now; nil if it could.
    var refusalToReceive: DeliveryFailure? { current === hosted ? hosted.refusalToReceive : nil }

    private var current: any QueueSource {
        guard let targets = router?.targets, PipeSender.isExternal(row.record.source, dispatcher: targets) else {
            return hosted
        }
        if external == nil {
            let sender = PipeSender(pipe: key, role: row.record.role, to: row.record.source, dispatcher: targets)
            external = (sender.kind as? any ReadableTarget)?.makeSource()
        }
        return external ?? hosted
    }

    /// Completes with why the role cannot read the queue; nil if it can.
    func verify(completion: @escaping (DeliveryFailure?) -> Void) {
        func finish<Value>(_ result: Result<Value, DeliveryFailure>) {
            if case .failure(let failure) = result { completion(failure) } else { completion(nil) }
        }
        guard current !== hosted else { return hosted.verify { finish($0) } }
        call(.attributes, ["AttributeNames": .array(["VisibilityTimeout"])]) { finish($0) }
    }

    func call(_ operation: SourceOperation, _ input: JSONObject, completion: @escaping Completion) {
        current.call(operation, input, completion: completion)
    }

    var hasTenantKey: Bool { row.record.boundKey != nil || hosted.hasTenantKey }

    func endWait() {
        hosted.endWait()
        external?.endWait()
    }

    func report(_ outcome: PollOutcome, of messages: [PolledMessage]) { current.report(outcome, of: messages) }
    func watch(_ watcher: any QueueWatcher) -> Bool { current.watch(watcher) }
    func unwatch(_ watcher: any QueueWatcher) { hosted.unwatch(watcher) }
    func checkEmpty(completion: @escaping (Bool) -> Void) { current.checkEmpty(completion: completion) }
}
