import Authorization
import Delivery
import EventModel
import KeyManagement
import QueueAccess
import Queues

/// A rule, a schedule or a pipe that sends to its target or to its dead-letter queue.
package struct TargetWriter: QueueWriter {
    let target: RuleTarget
    let isDeadLetter: Bool
    let authorizer: DeliveryAuthorizer

    package func denial(on queue: PolicyResource) -> DeliveryFailure? {
        authorizer.refusal(of: DeliveryAuthorizer.sendMessage, on: queue, from: target, isDeadLetter: isDeadLetter)
    }

    package func keyUser(for queue: PolicyResource) -> KeyUser { target.keyUser(isDeadLetter: isDeadLetter) }
}

extension RouterContext {
    package var queueEntrance: QueueEntrance { QueueEntrance(queues: queues, keys: keys) }

    /// Opens the dead-letter queue of a target, if this cell has it.
    package func openDeadLetterQueue(of target: RuleTarget) -> Result<OpenQueue, QueueRefusal<DeliveryFailure>> {
        let queue: QueueKey? = target.deadLetterQueue.flatMap { ARN($0) }.flatMap { QueueKey($0) }
        return queueEntrance.open(queue, for: TargetWriter(target: target, isDeadLetter: true, authorizer: authorizer))
    }
}
