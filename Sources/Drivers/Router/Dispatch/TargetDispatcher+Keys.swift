import Delivery
import EventModel
import KeyManagement
import RetryControl
import SansIO
import StorePorts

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
        context.keys.note(fault, holding: kind.target.rule)
        return fault
    }

    func keyChanged(_ arn: String) {
        guard let waiting = waitingForKeys.removeValue(forKey: arn) else { return }
        delivery.retryNow(waiting.sorted())
    }

    /// Keeps deliveries from expiring during a pause, and for their maximum age after it. Only keys of the target's own account do
    /// that, so that nobody can fill the storage of another account.
    func extending(_ policy: RetryPolicy, of kind: any TargetKind) -> RetryPolicy {
        let isHeld = { [context] (needed: NeededKey?) -> Bool in
            guard let needed, let key = context.keys[arn: needed.arn],
                ARN(needed.arn)?.account == kind.target.account.description
            else { return false }
            return needed.fault != nil || key.resumed.map { context.clock.wall - $0 < policy.maximumEventAge } == true
        }
        guard isHeld(context.keys.source(of: kind.target)) || isHeld(kind.destinationKey) else { return policy }
        return policy.lasting(.seconds(10 * 365 * 86_400))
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
