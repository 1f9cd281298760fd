import Authorization
import Delivery
import EventModel
import QueueAccess
import Queues
import SansIO
import StorePorts

extension TargetDispatcher {
    /// Takes deliveries that are given up to their places (spec: patterns §5.5).
    package func deadLetter(
        _ letters: [DeadLetter],
        target key: UInt64,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    ) {
        guard let kind = target(key) else {
            let outcomes: [DeadLetterOutcome] = letters.map { _ in .noQueue }
            note(outcomes, of: letters, to: nil, target: key)
            return completion(outcomes)
        }
        let writer: TargetLetters = TargetLetters(kind: kind, dispatcher: self)
        LetterPlacement(letters, in: writer.situations(of: letters), writer: writer) { [self] placed in
            for (letter, one) in zip(letters, placed) where one.destination != nil {
                note([one.outcome], of: [letter], to: one.destination, target: key)
            }
            let others: [Int] = letters.indices.filter { placed[$0].destination == nil }
            if !others.isEmpty {
                let outcomes: [DeadLetterOutcome] = others.map { placed[$0].outcome }
                let rest: [DeadLetter] = others.map { letters[$0] }
                writer.noteMissing(outcomes, of: rest)
                note(outcomes, of: rest, to: kind.target.deadLetterQueue, target: key)
            }
            completion(placed.map { $0.outcome })
        }.advance()
    }

    package func evict(_ letters: [DeadLetter], target key: UInt64) -> [DeadLetterOutcome] {
        guard let kind = target(key), !isMoving(key), mayEvict(key) else {
            return letters.map { _ in .retryLater("nothing may be evicted now") }
        }
        let outcomes: [DeadLetterOutcome] = letters.map { _ in .refused("the event was evicted") }
        TargetLetters(kind: kind, dispatcher: self).noteMissing(outcomes, of: letters)
        note(outcomes, of: letters, to: nil, target: key)
        return outcomes
    }

    package func hasRemoteDeadLetterQueue(_ key: UInt64) -> Bool {
        target(key).flatMap { remoteLetterQueue(of: $0.target) } != nil
    }

    private func remoteLetterQueue(of target: RuleTarget) -> QueueKey? {
        guard let queue = target.deadLetterQueue.flatMap({ ARN($0) }).flatMap({ QueueKey($0) }) else { return nil }
        return context.isRemote(queue.account) && queue.account != target.account ? queue : nil
    }

    /// Sends the dead letters of a target; nil unless another cell has its dead-letter queue.
    package func letterSender(of target: RuleTarget) -> TargetSender? {
        remoteLetterQueue(of: target).map { queue in
            let resource = Resolved(queue, in: context.queues).resource
            let action = DeliveryAuthorizer.sendMessage
            return TargetSender(target, action: action, on: resource, isDeadLetter: true, context: context)
        }
    }

    /// Where the store has the kept letters of a target.
    func keptPartition(of target: RuleTarget) -> QueueKey {
        shareholder(of: target).map(target.keptQueue.partition(for:)) ?? target.keptQueue
    }

    /// Tells the observer, the history and the log of the bus what has become of letters.
    private func note(_ outcomes: [DeadLetterOutcome], of letters: [DeadLetter], to queue: String?, target: UInt64) {
        if let revision = context.catalog.state.revision(target) {
            context.observer?.note(outcomes, of: redacted(letters, of: target), to: revision, queue: queue)
        }
        context.history?.note(
            outcomes,
            of: redacted(letters, of: target),
            to: queue,
            keptIn: self.target(target)?.target.keptQueue.description
        ) { place(target) }
        if let logged = loggedTarget(target) {
            context.logs?.note(outcomes, of: redacted(letters, of: target), to: logged)
        }
    }

    /// Why a delivery of a target would be lost if it failed now; nil if it would become a dead letter.
    func deadLetterObstacle(of target: RuleTarget) -> String? {
        if keptLetters.isEnabled(for: target.account) { return nil }
        guard let queue = target.deadLetterQueue else { return "the target has no dead-letter queue now: give it one" }
        let reason: String?
        if let sender = letterSender(of: target) {
            reason = sender.refusal?.message.withoutQuotes
        } else {
            switch context.openDeadLetterQueue(of: target) {
            case .success: reason = nil
            case .failure(.missing): return "the dead-letter queue \(queue) of the target does not exist: create it"
            case .failure(.denied(let failure)): reason = failure.message.withoutQuotes
            case .failure(.key(let fault)): reason = fault.detail
            case .failure(.pull(let text)): reason = text
            }
        }
        return reason.map { "its dead-letter queue would refuse the event if it failed again: \($0)" }
    }
}

extension RuleTarget {
    /// Where the letters of this target are kept: always in the account of its rule, schedule or function.
    package var keptQueue: QueueKey { QueueKey(keeping: keptOrigin, region: revision.bus.region, account: account) }

    private var keptOrigin: KeptOrigin {
        if let name = revision.subscriber?.name { return .subscriber(name) }
        if let group = revision.scheduleGroup {
            return .scheduleGroup(group, keyID: scheduleKey?.arn.split(separator: "/").last.map(String.init))
        }
        guard revision.isInvocation, let name = revision.target.arn.split(separator: ":").last else {
            return .bus(revision.bus.name)
        }
        return .function(String(name))
    }
}
