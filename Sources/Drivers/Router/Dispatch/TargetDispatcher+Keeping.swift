import Delivery
import EventModel
import Queues
import StorePorts

extension TargetDispatcher {
    /// Keeps the letters that, by their `outcomes`, no dead-letter queue has taken; completes with the final outcomes.
    func keep(
        _ letters: [DeadLetter],
        after outcomes: [DeadLetterOutcome],
        target key: UInt64,
        completion: @escaping ([DeadLetterOutcome]) -> Void
    ) {
        guard let target = target(key)?.target, keptLetters.isEnabled(for: target.account),
            context.keys.source(of: target)?.fault?.isFinal != true
        else { return completion(outcomes) }
        var final: [DeadLetterOutcome] = outcomes
        var left: [Int] = []
        var kept: [QueueDelivery] = []
        for index in outcomes.indices where outcomes[index].reasonForDrop != nil {
            let letter: QueueDelivery = keptLetter(letters[index], of: target, after: outcomes[index])
            guard keptLetters.fits(letter, in: target.account) else {
                final[index] = .refused("the letter is larger than all that the account may keep")
                continue
            }
            left.append(index)
            kept.append(letter)
        }
        guard !left.isEmpty else { return completion(final) }
        let givesWay: Bool = isGivingWay(letters, of: key)
        keptLetters.keep(kept, in: keptPartition(of: target), ending: left.map { letters[$0].attempt }) {
            [context] result in
            if case .failure(let error) = result {
                let fields: [String: String] = ["rule": target.rule, "reason": error.message]
                context.warn("undeliverable events wait in their retry queue until they can be kept", fields)
            }
            for index in left {
                switch result {
                case .success: final[index] = .kept(outcomes[index].reasonForDrop ?? "")
                // The backlog may be what fills the store.
                case .failure(let error) where givesWay && error.code == .full:
                    final[index] = .refused("the store has no capacity for the letter")
                case .failure(let error): final[index] = .keepLater(error.reason)
                }
            }
            completion(final)
        }
    }

    /// Where the store has the letters of a target.
    func keptPartition(of target: RuleTarget) -> QueueKey {
        subscriber(of: target).map(target.keptQueue.partition(for:)) ?? target.keptQueue
    }

    /// No consumer reads a kept letter, so it has the event instead of the rendered input.
    private func keptLetter(_ given: DeadLetter, of target: RuleTarget, after outcome: DeadLetterOutcome)
        -> QueueDelivery
    {
        var plain: DeadLetter = given
        let rejectedBytes: Int = given.failure.body?.count ?? .max
        if !target.isScheduled, rejectedBytes > Quotas.maximumEventBytes {
            plain.failure.body = StoredEvent(decoding: given.attempt.event)?.envelope
        }
        var delivery: QueueDelivery = letter(plain, of: target, limit: nil)
        if case .refused(let reason) = outcome { delivery.attributes.append(("DEAD_LETTER_QUEUE_ERROR", reason)) }
        return delivery
    }
}

extension RuleTarget {
    /// Where the letters of this target are kept: always in the account of its rule, schedule or function.
    package var keptQueue: QueueKey { QueueKey(keeping: keptOrigin, region: revision.bus.region, account: account) }

    private var keptOrigin: KeptOrigin {
        if let group = revision.scheduleGroup {
            return .scheduleGroup(group, keyID: scheduleKey?.arn.split(separator: "/").last.map(String.init))
        }
        guard revision.isInvocation, let name = revision.target.arn.split(separator: ":").last else {
            return .bus(revision.bus.name)
        }
        return .function(String(name))
    }
}
