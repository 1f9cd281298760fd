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
        context.keys.note(fault, holding: kind.target.rule)
        return fault
    }

    func keyChanged(_ arn: String) {
        guard let waiting = waitingForKeys.removeValue(forKey: arn) else { return }
        delivery.retryNow(waiting.sorted())
    }

    /// Keeps deliveries from expiring during a pause, and for their maximum age after it. Only keys of the target's own account do
    /// that, so that nobody can fill the storage of another account.
    func extending(_ policy: RetryPolicy, of kind: any TargetKind, _ key: UInt64) -> RetryPolicy {
        guard let elapsed = timeSinceKeyWait(of: kind, key), elapsed < policy.maximumEventAge else { return policy }
        return policy.lasting(.seconds(10 * 365 * 86_400))
    }

    /// Zero during a pause. Its end is observed here, because any policy, alias or binding can bring it about.
    private func timeSinceKeyWait(of kind: any TargetKind, _ key: UInt64) -> Duration? {
        let now = context.clock.now
        var latest = kind.lastKeyRefusal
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
        case nil where !needsKey: return latest.map { now - $0 }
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

extension DeadLetterOutcome {
    init(_ fault: KeyFault) { self = fault.isFinal ? .refused(fault.detail) : .retryLater(fault.detail) }
}
