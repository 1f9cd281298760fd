import AccessPolicy
import Authorization
import Delivery
import EventModel
import Queues
import Router
import SansIO

/// A queue of this cell or another one, read with a role. Trust, policies and placement are looked up for each call.
package final class HostedQueue: QueueSource {
    private static let actions: [String] = ["ReceiveMessage", "DeleteMessage", "GetQueueAttributes"]
    private static let notServing: DeliveryFailure = DeliveryFailure(
        code: "UNAVAILABLE",
        message: "The node does not serve.",
        isRetryable: true
    )

    private let key: QueueKey
    private weak var router: EventRouter?
    private let api: any QueueAPIPort
    private let reader: () -> QueueReader?
    private var endLongPoll: (() -> Void)?

    /// Why a receive would be refused now; nil if it would not.
    package var refusalToReceive: DeliveryFailure? { router.flatMap { reader()?.refusal(toReceiveFrom: key, in: $0) } }

    /// `reader` returns nil while there is no role.
    package init(_ key: QueueKey, router: EventRouter, pollers: PollerRegistry, reader: @escaping () -> QueueReader?) {
        self.key = key
        self.router = router
        api = pollers.api
        self.reader = reader
    }

    package func call(_ operation: SourceOperation, _ input: JSONObject, completion: @escaping Completion) {
        guard let router, router.isServing else { return completion(.failure(Self.notServing)) }
        switch assumeRole(in: router) {
        case .failure(let failure): completion(.failure(failure))
        case .success(let reader):
            let endWait = api.call(operation, input, on: key, as: reader, completion: completion)
            if input["WaitTimeSeconds"]?.integer ?? 0 > 0 { endLongPoll = endWait }
        }
    }

    /// Checks that the queue exists and that the role may consume it, and completes with its visibility timeout. The policy of a
    /// queue in another cell is only checked for GetQueueAttributes.
    package func verify(completion: @escaping (Result<Duration, DeliveryFailure>) -> Void) {
        guard let router else { return completion(.failure(Self.notServing)) }
        guard case .success(let reader) = assumeRole(in: router) else {
            return visibilityTimeout(completion: completion)
        }
        let work = router.context.work(of: reader.account)
        for action in Self.actions {
            guard let reason: String = reader.denial(of: action, on: key, in: router, work: work) else { continue }
            if GuardrailRefusal.isUndecided(reason) { return completion(.failure(.refusal(reason))) }
            let text = "The provided execution role does not have permissions to call \(action) on SQS. \(reason)"
            return completion(.failure(.permanent("NO_PERMISSIONS", text)))
        }
        visibilityTimeout(completion: completion)
    }

    private func assumeRole(in router: EventRouter) -> Result<QueueReader, DeliveryFailure> {
        guard let one = reader() else {
            return .failure(.permanent("FAILED_TO_ASSUME_ROLE", "There is no role to read the queue with."))
        }
        return one.refusalToAssume(in: router).map { .failure($0) } ?? .success(one)
    }

    package var hasTenantKey: Bool { router?.hasTenantKey(key) == true }

    package func endWait() {
        let end = endLongPoll
        endLongPoll = nil
        end?()
    }

    package func watch(_ watcher: any QueueWatcher) -> Bool {
        guard let router, !router.context.isRemote(key.account) else { return false }
        return router.queues.watch(key, watcher)
    }

    package func unwatch(_ watcher: any QueueWatcher) { router?.queues.unwatch(key, watcher) }

    package func checkEmpty(completion: @escaping (Bool) -> Void) {
        guard let router else { return completion(false) }
        router.queues.checkEmpty(key, completion: completion)
    }

    package func report(_ outcome: PollOutcome, of messages: [PolledMessage]) {
        guard let router, router.isServing else { return }
        let report = OutcomeReport(queue: key, outcome: outcome, receipts: messages.map(\.receiptHandle))
        guard router.context.isRemote(key.account) else { return report.record(in: router, api: api) }
        if let reader = reader() { report.send(as: reader, from: router) }
    }
}
