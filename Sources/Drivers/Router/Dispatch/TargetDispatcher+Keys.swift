import Delivery
import EventModel
import KeyManagement
import RetryControl
import SansIO
import StorePorts

/// The latest pause of a target for a key.
enum KeyWait {
    case waiting
    case ended(Timestamp)
}

extension RuleTarget {
    fileprivate func owns(key arn: String) -> Bool { ARN(arn)?.account == account.description }
}

/// Deliveries wait while a key of their source or their destination is unavailable.
extension TargetDispatcher {
    /// Why nothing can be delivered to a target now. The source decides first.
    package func keyFault(of kind: any TargetKind) -> KeyFault? {
        context.keys.source(of: kind.target)?.fault ?? kind.destinationKey?.fault
    }

    /// The fault for which the deliveries of a target wait.
    package func keyPause(of key: UInt64) -> KeyFault? {
        guard let kind = target(key), let fault = keyFault(of: kind), !fault.isFinal else { return nil }
        waitingForKeys[fault.key, default: []].insert(key)
        if kind.target.owns(key: fault.key) { keyWaits[key] = .waiting }
        notePause(of: kind.target)
        context.keys.note(fault, holding: kind.target.rule)
        return fault
    }

    /// Notes the pauses that only an attempt reveals. The response of an external target cannot pass for one.
    func notePauses(in results: [DeliveryResult], of key: UInt64) {
        let isPaused = results.contains { result in
            guard case .failed(let failure) = result.outcome else { return false }
            return (failure.isOwn || failure.isOfLink) && failure.isKeyPause
        }
        if isPaused, let kind = target(key) { notePause(of: kind.target) }
    }

    /// Removing a target from its rule ends the pause, so that another account's key cannot occupy the sender's storage forever.
    private func notePause(of target: RuleTarget) {
        let revision = target.revision
        if target.keyedBus != nil {
            let rule = try? context.catalog.state.existingRule(revision.rule, on: revision.bus)
            guard rule?.targets.contains(where: { $0.arn == revision.target.arn }) == true else { return }
        }
        keyPauses.note(target)
    }

    func keyChanged(_ arn: String) {
        guard let waiting = waitingForKeys.removeValue(forKey: arn) else { return }
        delivery.retryNow(waiting.sorted())
    }

    /// Keeps deliveries from expiring during a pause, and for their maximum age after it.
    func extending(_ policy: RetryPolicy, of kind: any TargetKind, _ key: UInt64) -> RetryPolicy {
        let age = policy.maximumEventAge
        let hasWaited = timeSinceKeyWait(of: kind, key).map { $0 < age } ?? false
        let isPaused: Bool = waitsForRule(key)
        guard keyPauses.protects(kind.target, within: age) || hasWaited || isPaused else { return policy }
        return policy.lasting(.seconds(10 * 365 * 86_400))
    }

    /// Zero while a key of the target's own account pauses it. The end is observed here, because any policy, alias or binding can
    /// bring it about.
    private func timeSinceKeyWait(of kind: any TargetKind, _ key: UInt64) -> Duration? {
        let now = context.clock.now
        var latest: Timestamp?
        var needsKey = false
        for case let needed? in [context.keys.source(of: kind.target), kind.destinationKey]
        where kind.target.owns(key: needed.arn) {
            needsKey = true
            if let time = context.keys[arn: needed.arn]?.resumed {
                latest = max(latest ?? .zero, now + (time - context.clock.wall))
            }
            guard needed.fault?.isFinal == false else { continue }
            keyWaits[key] = .waiting
            return .zero
        }
        switch keyWaits[key] {
        case .ended(let time)?: return now - max(time, latest ?? time)
        case nil where !needsKey: return nil
        // Without a record, a pause may have lasted until this node took over the target.
        case nil, .waiting?:
            keyWaits[key] = .ended(now)
            return .zero
        }
    }

    /// The attempt with the `Input` of its schedule decrypted. The delivery driver keeps the encrypted one.
    func opened(_ attempt: DeliveryAttempt, of target: RuleTarget) -> DeliveryAttempt {
        guard let key = target.scheduleKey, key.hasInput, let head = StoredEvent.Head(of: attempt.event) else {
            return attempt
        }
        let input = context.keys.openField(attempt.event[head.end...], of: key.schedule, under: key.arn)
        var opened = attempt
        // Targets report an empty event as unreadable.
        opened.event = input.map { Array(attempt.event[..<head.end]) + $0.utf8 } ?? []
        return opened
    }
}
