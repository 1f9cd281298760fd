import Authorization
import Delivery
import EventModel
import PeerProtocol
import Router

/// Gives the deliveries of other cells to the workers of this one. Nothing is stored: the sender keeps each until it has succeeded.
///
/// A function with ``AsyncSettings`` takes the deliveries over instead, so that its own retries and destinations apply.
struct FunctionInbox: TargetInbox {
    let resources: ResourceResolver
    let queues: InvocationQueues
    private var workers: FunctionWorkers { queues.workers }
    let action: String = FunctionTarget.action
    let isLongRunning: Bool = true

    func resource(_ arn: ARN) -> Result<PolicyResource, InboxRefusal> {
        guard let reference = FunctionReference(arn) else {
            return .failure(InboxRefusal(.target(.noResource, "Function not found: \(arn)")))
        }
        return .success(resources.function(reference).resource)
    }

    /// Only senders that the policies allow learn which qualifiers exist.
    private func missingQualifier(_ arn: ARN) -> PeerVerdict? {
        guard let reference = FunctionReference(arn), resources.catalog.lacksQualifier(of: reference) else {
            return nil
        }
        return .target(.noResource, "Function not found: \(arn)")
    }

    func foresee(_ arn: ARN) -> PeerVerdict {
        if let verdict = missingQualifier(arn) { return verdict }
        guard let reference = FunctionReference(arn), !workers.isServed(reference.function) else { return .accepted }
        return Self.verdict(on: DeliveryOutcome(.returned(.noWorker), of: reference, workers))
    }

    func accept(_ deliveries: [IncomingDelivery], to arn: ARN) {
        if let verdict = missingQualifier(arn) {
            for delivery in deliveries { delivery.finish(verdict) }
            return
        }
        let reference = FunctionReference(arn)
        for delivery in deliveries {
            // Workers put the ID into paths and headers.
            guard let reference, let id = delivery.message.id, id.utf8.count == 36,
                id.allSatisfy({ $0 == "-" || ($0.isASCII && $0.isHexDigit) })
            else {
                delivery.finish(.malformed("The invocation has no valid request ID."))
                continue
            }
            // A slice would keep the rest of the message in memory, uncounted.
            var invocation = Invocation(reference, requestID: id, payload: Array(delivery.payload)[...])
            invocation.traceHeader = delivery.traceHeader
            let settings: AsyncSettings? = queues.settings(of: reference)
            // Stored invocations have no order.
            if let settings, !delivery.isOrdered, keepsFailures(of: reference, settings) {
                store(invocation, finish: delivery.finish)
            } else {
                run(invocation, under: settings, of: delivery)
            }
        }
    }

    /// Whether an event that is given up here has a place. If not, it stays with its sender, who may have one.
    private func keepsFailures(of reference: FunctionReference, _ settings: AsyncSettings) -> Bool {
        queues.dispatcher.keptLetters.isEnabled(for: reference.function.account) || !settings.failureKinds.isEmpty
    }

    private func store(_ invocation: Invocation, finish: @escaping (PeerVerdict) -> Void) {
        let reference: FunctionReference = invocation.function
        let payload: [UInt8] = Array(invocation.payload)
        queues.accept(payload, for: reference, traceHeader: invocation.traceHeader, requestID: invocation.requestID) {
            guard case .failure(let fault) = $0 else { return finish(.accepted) }
            finish(Self.verdict(on: .failed(DeliveryFailure(fault, of: reference.function))))
        }
    }

    private func run(_ invocation: Invocation, under settings: AsyncSettings?, of delivery: IncomingDelivery) {
        let finish: (PeerVerdict) -> Void = delivery.finish
        let clearance: Clearance = Clearance(isAllowed: delivery.mayBegin)
        let refusal: InvocationRefusal? = queues.run(
            invocation,
            under: settings,
            count: 1,
            settling: [],
            clearance: clearance
        ) {
            finish(Self.verdict(on: $1))
        }
        if let refusal {
            finish(Self.verdict(on: DeliveryOutcome(.returned(refusal), of: invocation.function, workers)))
        }
    }

    private static func verdict(on outcome: DeliveryOutcome) -> PeerVerdict {
        guard case .failed(let failure) = outcome else { return .accepted }
        let text = String(
            decoding: failure.message.exposed(for: .sender).utf8.prefix(FrameLimits().reasonBytes),
            as: UTF8.self
        )
        return .target(
            failure.isOwn ? .noWorker : failure.code == "TIMEOUT" ? .functionTimedOut : .functionFailed,
            text
        )
    }
}
