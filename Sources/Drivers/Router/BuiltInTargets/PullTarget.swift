import Delivery
import EventModel
import QueueAccess
import Queues
import SansIO
import StorePorts

/// The target of a subscriber whose events are pulled. It makes the checks and the messages of a delivery to a queue, but writes nothing.
package struct PullTarget {
    private let dispatcher: TargetDispatcher
    private let kind: QueueTarget
    private let form: SubscriberForm
    private let key: UInt64
    private var context: RouterContext { dispatcher.context }

    /// Nil unless the revision is that of a subscriber with a queue of this cell.
    package init?(_ key: UInt64, in dispatcher: TargetDispatcher) {
        guard let kind = dispatcher.target(key) as? QueueTarget, let form = kind.target.subscriber else { return nil }
        self.dispatcher = dispatcher
        self.kind = kind
        self.form = form
        self.key = key
    }

    /// Why the subscriber may not send to its queue now; nil if it may.
    package var obstacle: DeliveryFailure? {
        if let failure = dispatcher.standstill(of: key) { return failure }
        if case .failure(let refusal) = kind.open() { return DeliveryFailure(refusal, by: kind.arn) }
        return context.keys.source(of: kind.target)?.fault.map { DeliveryFailure($0) }
    }

    /// Completes with the message of each event, mostly before it returns.
    package func render(
        _ attempts: [DeliveryAttempt],
        completion: @escaping ([Result<QueueDelivery, DeliveryFailure>]) -> Void
    ) {
        form.records(of: attempts.map { RetainedDocument(stored: $0.event) }, for: kind.target, in: context) {
            records in
            guard context.isServing, case .success(let queue) = kind.open() else {
                return completion(attempts.map { _ in .failure(ExpressionRunner.postponed) })
            }
            completion(
                zip(attempts, records).map { attempt, record in record.flatMap { message(attempt, $0, for: queue) } }
            )
        }
    }

    private func message(_ attempt: DeliveryAttempt, _ record: SubscribedRecord, for queue: OpenQueue)
        -> Result<QueueDelivery, DeliveryFailure>
    {
        guard let head = StoredEvent.Head(of: attempt.event) else { return .failure(.unreadable) }
        var delivery = QueueDelivery(
            ref: attempt.ref,
            payload: record.body,
            traceHeader: head.traceHeader.isEmpty ? nil : context.traceHeader(head, for: attempt),
            acceptedAt: attempt.acceptedAt
        )
        do throws(DeliveryFailure) {
            try QueueParameters(record.parameters, isFIFO: queue.queue.attributes.isFIFO)
                .complete(&delivery, for: record, of: kind.target.rule)
        } catch {
            return .failure(error)
        }
        return queue.check(&delivery).map { .failure(DeliveryFailure($0)) } ?? .success(delivery)
    }

    /// Notes for the counters, the metrics and the history that events have become messages.
    package func noteDelivered(_ attempts: [DeliveryAttempt]) {
        let results: [DeliveryResult] = .all(attempts.count, .settled)
        context.books[kind.target.revision.book, default: BusBook()].created += UInt64(attempts.count)
        dispatcher.note(deferred: attempts, target: key)
        context.metrics.watch(attempts, of: key, kind.target) { _ in }(results)
        dispatcher.note(results, of: attempts, began: context.clock.now)
        dispatcher.record(.delivered(count: attempts.count, retried: 0), target: key)
    }
}
