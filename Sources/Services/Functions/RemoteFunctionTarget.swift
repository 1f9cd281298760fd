import Delivery
import EventModel
import PeerProtocol
import Router
import SansIO

/// A function of a remote cell. As for a local one, the delivery stays in this cell's store until a worker has reported success,
/// so the target's retry policy and dead-letter queue apply to the function's failures.
final class RemoteFunctionTarget: TargetKind {
    static let name: String = FunctionTarget.name
    static let action: String = FunctionTarget.action
    static let isLocal: Bool = false

    let target: RuleTarget
    private let context: RouterContext
    private let sender: TargetSender
    private weak var dispatcher: TargetDispatcher?

    init(_ target: RuleTarget, host: any TargetHost, backend queues: InvocationQueues) {
        self.target = target
        context = queues.context
        dispatcher = queues.dispatcher
        let function = host.resources.resource(named: target.revision.target.arn, caller: target.account, region: nil)
        sender = TargetSender(target, action: Self.action, on: function, context: queues.context)
    }

    static func covers(_ arn: ARN, backend: InvocationQueues) -> Bool {
        FunctionReference(arn).map { backend.context.isRemote($0.function.account) } ?? false
    }

    static func scheduledInput(for arn: ARN) -> InputFormat { .json }

    static func check(_ request: TargetRequest) throws(TargetFault) { try FunctionTarget.check(request) }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        try FunctionTarget.checkScheduled(request)
    }

    var limits: BacklogLimits? { sender.limits }

    /// Each attempt is polled.
    var concurrency: Int? { 256 }

    /// Whether invocations that wait for a worker of the other cell may still begin.
    private var isCleared: Bool {
        let clearance: Clearance = Clearance(of: self, dispatcher: dispatcher) { [sender] in sender.refusal == nil }
        return clearance.holds()
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        if let failure = sender.refusal { return report(.all(attempts.count, .failed(failure))) }
        let results = TurnResults(attempts.count, context.clock, report)
        var items: [TargetSender.Item] = []
        let known = target.takePayloads(of: attempts, host: context) { index, payload in
            let message = TargetMessage(payload: payload.body, id: FunctionTarget.requestID(of: payload, for: target))
            let item = TargetSender.Item(payload.attempt, message, traceHeader: payload.traceHeader) {
                results.add(DeliveryResult(index, $0))
            }
            items.append(item)
            return nil
        }
        sender.send(items, until: { [self] in isCleared ? nil : DeliveryFailure.withdrawn })
        for result in known { results.add(result) }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        target.foresee(event, at: context.clock.wall, withoutText: "the function is not invoked") { _ in sender.forecast
        }
    }
}
