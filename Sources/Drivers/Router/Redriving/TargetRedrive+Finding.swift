import Authorization
import Cluster
import Delivery
import Encryption
import EventModel
import EventTransform
import KeyManagement
import PeerProtocol
import Queues
import SansIO

/// The way from a dead letter back to its target.
extension TargetRedrive {
    /// The delivery that a letter leads to by today's rules, or why there is none.
    ///
    /// The target is the one with the same id in the same rule, so a corrected ARN counts. Letters of versions that kept no
    /// delivery lead to the target with the same ARN.
    func delivery(of letter: StoredLetter) -> Result<RepeatedDelivery, LetterFault> {
        let refuse = { (text: String) in Result<RepeatedDelivery, LetterFault>.failure(LetterFault(text: text)) }
        if letter.subscriber == order.queue.account, !isQueueRemote {
            return handover(toSubscriberOf: letter).map(RepeatedDelivery.handover)
        }
        if let account = ARN(letter.rule).flatMap({ AccountID($0.account) }), context.isRemote(account) {
            return refuse("another cell hosts account \(account): run the command there, with the ARN of this queue")
        }
        if letter.isScheduled { return occurrence(of: letter) }
        if let subscriber = SubscriberARN(letter.rule) { return delivery(of: letter, to: subscriber) }
        if let text = lostKey(of: letter, in: order.queue) { return refuse(text) }
        guard letter.kind == .rule else { return handover(of: letter).map(RepeatedDelivery.handover) }
        let state = context.catalog.state
        guard let (bus, name) = BusAddress.rule(arn: letter.rule), state.accounts.contains(bus.account) else {
            return refuse("this cell does not host the account of the rule")
        }
        guard let rule = try? state.existingRule(name, on: bus) else {
            return refuse("the rule does not exist any more")
        }
        let found = rule.targets.first { target in
            letter.kept.map { $0.targetID == target.id } ?? (target.arn == letter.target)
        }
        guard let found else { return refuse("the rule does not have the target any more") }
        if isOfAnotherAccount(found, of: rule, on: bus, than: letter) {
            return refuse("the letter was for another account than the one that has the target now")
        }
        guard !state.paused.contains(bus.account) else {
            return refuse(context.suspensionNotice(of: bus.account) ?? "the account of the rule is moving")
        }
        guard let target = targets.target(found.key)?.target else {
            return refuse("the target's definition cannot be read")
        }
        // A second failure would lose the event.
        let obstacle: String? = obstacles[found.key] ?? self.obstacle(of: target, schedule: nil)
        obstacles[found.key] = .some(obstacle)
        if let obstacle { return refuse(obstacle) }
        let caused: CausedEvents = CausedEvents(envelope: letter.event ?? [], isFromRule: true)
        if let text = refusal(of: caused, to: target) { return refuse(text) }
        let event: [UInt8]
        if let kept = letter.kept {
            event = kept.stored(hasInputForm: target.input != .event)
        } else if let envelope = letter.event {
            event = StoredEvent(envelope: envelope).encoded
        } else {
            return refuse("an earlier version wrote the letter without its event: send the payload yourself")
        }
        return .success(.event(event, target: found.key, bus: bus))
    }

    /// The target of a subscriber cannot change, so its letters go to the one that has its name now.
    private func delivery(of letter: StoredLetter, to subscriber: SubscriberARN) -> Result<
        RepeatedDelivery, LetterFault
    > {
        let refuse = { (text: String) in Result<RepeatedDelivery, LetterFault>.failure(LetterFault(text: text)) }
        let state: CatalogState = context.catalog.state
        // Any cell can write a letter to a queue of another account.
        guard let kept = letter.kept, letter.document != nil, order.queue.account == subscriber.account else {
            return refuse("the letter has no event of a subscriber of this account")
        }
        let found: TargetRevision? =
            subscribers[subscriber]
            ?? state.revision(ofSubscriber: subscriber.name, region: subscriber.region, account: subscriber.account)
        subscribers[subscriber] = .some(found)
        guard let key = found?.target.key, let target = targets.target(key)?.target else {
            return refuse("the subscriber does not exist any more")
        }
        guard !state.paused.contains(subscriber.account) else {
            return refuse(context.suspensionNotice(of: subscriber.account) ?? "the account of the subscriber is moving")
        }
        let obstacle: String? = obstacles[key] ?? self.obstacle(of: target, schedule: nil)
        obstacles[key] = .some(obstacle)
        if let text = obstacle ?? refusal(of: CausedEvents(envelope: letter.event ?? [], isFromRule: true), to: target)
        {
            return refuse(text)
        }
        return .success(.event(kept.event.encoded, target: key, bus: target.revision.book))
    }

    /// An owner may correct the account of its own target. The name of a subscription passes no letters on to its next holder.
    private func isOfAnotherAccount(_ target: Target, of rule: Rule, on bus: BusAddress, than letter: StoredLetter)
        -> Bool
    {
        guard AccountID(owning: target.arn) != AccountID(owning: letter.target) else { return false }
        return letter.receiver != nil || letter.subscriber != nil || target.subscription != nil
            || rule.createdBy != bus.account
    }

    /// Why a kept letter of a deleted bus cannot return to a new bus of that name: it would leave its key.
    private func lostKey(of letter: StoredLetter, in queue: QueueKey) -> String? {
        guard queue.isKept, letter.kind != .invocation, let bus = letter.bus,
            let key = context.keys.key(of: KeyedResource(queue)), context.catalog.state.bus(bus) != nil,
            context.keys.key(of: bus.keyed) != key
        else { return nil }
        return
            "the letter is under the key \(key), which the new bus \(bus.name) does not have: give the bus that key, "
            + "or send the letter elsewhere with --to"
    }

    private var isQueueRemote: Bool {
        context.isRemote(order.queue.account) && context.queues.size(of: order.queue) == nil
    }

    private func route(to target: RuleTarget, schedule: String?) -> LetterRoute {
        let arn = target.revision.target.arn
        return LetterRoute(
            source: schedule ?? target.rule,
            sourceARN: target.rule,
            target: arn,
            action: targets.kinds.deliveryAction(to: arn),
            role: target.roleARN
        )
    }

    /// Why the caller may not send an event to a target that is a bus.
    func refusal(of event: CausedEvents, to target: RuleTarget) -> String? {
        let arn: String = target.revision.target.arn
        guard BusAddress(arn: arn) != nil || RetainedBusARN(arn) != nil else { return nil }
        var asked: LetterRoute = route(to: target, schedule: nil)
        asked.event = event
        return order.refusal(asked)
    }

    /// Why no letter of the page's queue may go to a target, as far as this cell knows.
    func obstacle(of target: RuleTarget, schedule: String?) -> String? {
        if let refusal = order.refusal(route(to: target, schedule: schedule)) { return refusal }
        // Another cell can write any letter, so only the targets that have chosen its queue trust it.
        if isQueueRemote, target.deadLetterQueue != order.queue.description {
            return "the queue is in another cell, and is not the dead-letter queue of the target"
        }
        if let obstacle = targets.deadLetterObstacle(of: target) { return obstacle }
        if !targets.keptLetters.isEnabled(for: target.account), targets.letterSender(of: target) != nil {
            remoteTargets.append((schedule, target))
        }
        return nil
    }

    /// Adds an obstacle for each target whose dead-letter queue in another cell would not take a letter again.
    func askRemoteQueues(of letters: [StoredLetter], completion: @escaping () -> Void) {
        guard context.forwarder != nil, !letters.isEmpty else { return completion() }
        context.clock.inPieces(letters[...], for: .account(order.queue.account)) { [self] letter in
            // An account that keeps its letters loses none that another cell refuses.
            guard letter.kind == .rule || letter.isScheduled,
                let owner = ARN(letter.rule).flatMap({ AccountID($0.account) }),
                !targets.keptLetters.isEnabled(for: owner)
            else { return }
            _ = delivery(of: letter)
        } then: { [self] in
            // The checks are repeated in the turn that writes the deliveries.
            obstacles = [:]
            obstaclesOfSchedules = [:]
            askRemoteQueues(completion: completion)
        }
    }

    private func askRemoteQueues(completion: @escaping () -> Void) {
        guard let forwarder = context.forwarder else { return completion() }
        var missing = 1
        let answered = {
            missing -= 1
            if missing == 0 { completion() }
        }
        for (schedule, target) in remoteTargets {
            guard case .remoteTarget(let owner, let entry)? = targets.letterSender(of: target)?.forecast else {
                continue
            }
            missing += 1
            forwarder.inquire(entry, to: owner, timeout: .seconds(3)) { [self] result in
                defer { answered() }
                guard let failure = DeliveryFailure(result, fromTarget: entry.bus) else { return }
                let text =
                    "its dead-letter queue would not take the event if it failed again: \(failure.message.withoutQuotes)"
                if let schedule {
                    obstaclesOfSchedules[schedule] = text
                } else {
                    obstacles[target.revision.target.key] = text
                }
            }
        }
        answered()
    }
}
