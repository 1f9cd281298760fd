import Accounting
import Delivery
import EventModel
import RuleCatalog

/// The targets of subscribers, and what happens when their storage is full (decision 97).
extension TargetDispatcher {
    /// Nil when the revision is not in the catalog.
    package func ruleTarget(_ key: UInt64) -> RuleTarget? { target(key)?.target }

    package func subscriber(of key: UInt64) -> AccountID? { target(key).flatMap { subscriber(of: $0.target) } }

    /// The other account that a target leads to, if it has subscribed, or if the owner of the bus lets its events be evicted.
    package func subscriber(of target: RuleTarget) -> AccountID? {
        if let subscriber = shareholder(of: target) { return subscriber }
        return target.receiver != target.account && choice(for: target) == .dropOldest ? target.receiver : nil
    }

    /// The account that has subscribed with a target. Its share has the deliveries and the letters. The owner's own targets get no
    /// share, because the owner could then store beyond its quota.
    package func shareholder(of target: RuleTarget) -> AccountID? {
        guard target.keyedBus != nil, let receiver = target.receiver, receiver != target.account else { return nil }
        let revision: TargetRevision = target.revision
        if revision.target.subscription != nil || revision.target.isSubscribed { return receiver }
        guard let rule = context.catalog.state.rule(revision.rule, on: revision.bus) else { return nil }
        return rule.createdBy != target.account ? receiver : nil
    }

    package func share(of key: UInt64) -> SubscriberShare? { room.share(of: key) }

    package func note(isBehind: Bool, target key: UInt64) {
        room.evictions.note(isBehind: isBehind, key, share: room.share(of: key))
    }

    /// The owner's choice for the rule of a target. A new choice holds for waiting deliveries too.
    package func whenFull(of target: RuleTarget) -> WhenFull { choice(for: target) ?? .refuseNew }

    /// Whether the owner lets the oldest events of a target be deleted when the storage is full.
    func mayEvict(_ key: UInt64) -> Bool { ruleTarget(key).flatMap(choice(for:)) == .dropOldest }

    private func choice(for target: RuleTarget) -> WhenFull? {
        guard target.keyedBus != nil else { return nil }
        return context.catalog.state.rule(target.revision.rule, on: target.revision.bus)?.whenFull
    }

    package func backlogLimits(of key: UInt64) -> BacklogLimits? {
        guard let kind = target(key), var limits = kind.limits else { return nil }
        if limits.isBounded, let choice = choice(for: kind.target) {
            limits.overflow = choice == .refuseNew ? .refuseNew : .dropOldest
        }
        return limits
    }
}
