import EventModel
import Queues
import StorePorts

extension EventRouter {
    /// Lets the messages that expire in queues become kept letters, and tells of those that do not.
    func connectExpiry() {
        queues.expiry.handling = { [weak self] account in
            guard let self else { return .postpone }
            guard keptLetters.isEnabled(for: account) else { return .delete }
            return context.isServing && context.hosts(account) ? .keep : .postpone
        }
        queues.expiry.onOutcome = { [weak self] in self?.note($1, in: $0) }
    }

    private func note(_ outcome: MessageExpiry.Outcome, in queue: QueueKey) {
        switch outcome {
        case .kept(let count):
            keptLetters.scheduleSweep()
            context.observer?.noteExpiry(of: count, in: queue, areKept: true)
        case .deleted(let count):
            let fields: [String: String] = ["queue": queue.description, "count": "\(count)"]
            context.warn("messages were deleted at the end of their retention", fields)
            context.observer?.noteExpiry(of: count, in: queue, areKept: false)
        case .postponed(let error):
            let fields: [String: String] = ["queue": queue.description, "reason": error.reason]
            context.warn("expired messages stay in their queue until they can be kept", fields)
        }
    }
}
