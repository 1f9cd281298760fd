import Authorization
import Delivery
import EventModel
import KeyManagement
import Queues
import Router
import SansIO

extension QueueReader {
    /// Why a receive would be refused now; nil if it would not. The policy and the key of a queue in another cell are unknown.
    package func refusal(toReceiveFrom queue: QueueKey, in router: EventRouter) -> DeliveryFailure? {
        let context: RouterContext = router.context
        if let notice: String = context.suspensionNotice(of: account) ?? context.suspensionNotice(of: queue.account) {
            return DeliveryFailure(code: "THROTTLING", message: notice, isRetryable: true)
        }
        if let failure: DeliveryFailure = refusalToAssume(in: router) { return failure }
        let work: WorkBudget = context.work(of: account)
        if let text: String = denial(of: SourceOperation.receive.rawValue, on: queue, in: router, work: work) {
            return .refusal(text)
        }
        let user: KeyUser = KeyUser(subject, from: .node(in: queue.region), work: work)
        return router.keys.fault(of: queue, .receive, by: user).map { DeliveryFailure($0) }
    }

    func refusalToAssume(in router: EventRouter) -> DeliveryFailure? {
        let work: WorkBudget = router.context.work(of: account)
        switch router.decider.assume(role: role, of: account, by: service, for: sourceARN, work: work) {
        case .allowed: return nil
        case .denied(let text): return .refusal(text, code: "FAILED_TO_ASSUME_ROLE")
        }
    }

    /// Why the policies of this cell refuse the role an action of SQS; nil if they do not.
    func denial(of action: String, on queue: QueueKey, in router: EventRouter, work: WorkBudget) -> String? {
        let resource: PolicyResource = Resolved(queue, in: router.queues).resource
        let request: AccessRequest = AccessRequest(
            subject: subject,
            action: "sqs:\(action)",
            resource: router.context.isRemote(queue.account) ? resource.inRemoteCell : resource,
            origin: .node(in: queue.region)
        )
        guard case .denied(let text) = router.decider.decide(request, work: work) else { return nil }
        return text
    }
}
