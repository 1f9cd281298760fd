import Encryption
import KeyManagement
import Queues
import StorePorts

/// A tenant's key that deliveries need, and why they cannot use it now.
package struct NeededKey {
    let arn: String
    let fault: KeyFault?

    package init(_ arn: String, fault: KeyFault?) {
        self.arn = arn
        self.fault = fault
    }
}

extension KeyCatalog {
    /// The key of a bus, or of an archive of that bus; nil if it has none.
    package func needed(by resource: KeyedResource, on bus: BusAddress) -> NeededKey? {
        key(of: resource).map { NeededKey($0, fault: fault(of: resource, onBus: bus.arn)) }
    }

    /// The key of a queue to which a rule or a schedule sends.
    func needed(by queue: QueueKey, from target: RuleTarget) -> NeededKey? {
        key(of: KeyedResource(queue)).map {
            NeededKey($0, fault: fault(of: queue, .send, by: target.keyUser(isDeadLetter: false)))
        }
    }

    /// Whether the payloads of a target are under a tenant's key.
    package func protects(_ target: RuleTarget) -> Bool {
        target.isPipedUnderKey || target.scheduleKey != nil
            || (target.keyedBus ?? target.keyedLog?.resource).flatMap(key(of:)) != nil
    }

    /// The key under which the deliveries of a target wait: that of their bus or their schedule.
    func source(of target: RuleTarget) -> NeededKey? {
        if let key = target.scheduleKey {
            let user = target.keyUser(isDeadLetter: false)
            return NeededKey(key.arn, fault: fault(of: key.arn, .receive, for: .schedule(key.schedule), by: user))
        }
        if let log = target.keyedLog {
            return key(of: log.resource).map { NeededKey($0, fault: fault(of: log.resource, onBus: log.bus)) }
        }
        return target.keyedBus.flatMap { needed(by: $0, on: target.revision.bus) }
    }
}

extension RuleTarget {
    func keyUser(isDeadLetter: Bool) -> KeyUser {
        KeyUser(subject(forDeadLetter: isDeadLetter), from: origin)
    }
}
