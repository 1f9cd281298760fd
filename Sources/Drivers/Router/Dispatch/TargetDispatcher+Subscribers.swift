import Delivery
import EventModel
import RuleCatalog

/// The targets whose costs another account bears, and what happens when they are in the way (decision 97).
extension TargetDispatcher {
    /// Nil when the revision is not in the catalog.
    package func ruleTarget(_ key: UInt64) -> RuleTarget? { target(key)?.target }

    package func subscriber(of key: UInt64) -> AccountID? { target(key).flatMap { subscriber(of: $0.target) } }

    /// The account that a target leads to, if it has subscribed, or if the owner of the bus lets it give way.
    package func subscriber(of target: RuleTarget) -> AccountID? {
        guard target.keyedBus != nil, let receiver = target.receiver, receiver != target.account else { return nil }
        let revision: TargetRevision = target.revision
        if revision.target.subscription != nil || revision.target.givesWay { return receiver }
        guard let rule = context.catalog.state.rule(revision.rule, on: revision.bus) else { return nil }
        return rule.createdBy != target.account || rule.whenFull == .dropOldest ? receiver : nil
    }

    /// The owner's choice for the rule of a target, or else the default of the target. A new choice holds for waiting deliveries too.
    package func whenFull(of target: RuleTarget) -> WhenFull {
        if let choice = choice(for: target) { return choice }
        guard target.revision.target.givesWay else { return .refuseNew }
        // No subscriber is to blame for an edge's uplink.
        let usesUplink: Bool = context.settings.peers?.isEdge == true && target.receiver.map(context.isRemote) == true
        return usesUplink ? .refuseNew : .dropOldest
    }

    private func choice(for target: RuleTarget) -> WhenFull? {
        guard target.keyedBus != nil else { return nil }
        return context.catalog.state.rule(target.revision.rule, on: target.revision.bus)?.whenFull
    }

    package func backlogLimits(of key: UInt64) -> BacklogLimits? {
        guard let kind = target(key) else { return nil }
        var limits: BacklogLimits? = kind.limits
        if limits?.isBounded == true {
            if limits?.overflow == .refuseNew {
                if laggards.givesWay(key) { limits?.overflow = .dropOldest }
            } else if let choice = choice(for: kind.target) {
                limits?.overflow = choice == .refuseNew ? .refuseNew : .dropOldest
            }
        }
        guard let bytes = laggards.byteLimit(of: key) else { return limits }
        var lowered: BacklogLimits = limits ?? BacklogLimits()
        lowered.maximumBytes = min(bytes, lowered.maximumBytes ?? .max)
        lowered.overflow = .dropOldest
        lowered.cause =
            "The target had lagged for \(Laggards.patience.components.seconds) s, and its backlog gave way "
            + "because the bus needed the storage."
        return lowered
    }

    /// Follows a change of the owner's choice for a rule.
    func noteChoice(forRule name: String, on bus: BusAddress) {
        let state: CatalogState = context.catalog.state
        let keys: [UInt64] = state.index.revisions(of: bus.account).filter { key in
            state.revision(key).map { $0.bus == bus && $0.rule == name } ?? false
        }.sorted()
        for key in keys {
            laggards.forget(key, keepingLag: true)
            if let target = target(key)?.target { watchIfNeeded(target) }
        }
    }

    func watchIfNeeded(_ target: RuleTarget) {
        guard subscriber(of: target) != nil || choice(for: target) == .dropOldest else { return }
        laggards.watch(target)
    }
}
