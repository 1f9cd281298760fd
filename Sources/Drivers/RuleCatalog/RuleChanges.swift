import EventModel
import SansIO

extension Rule {
    /// Refuses a change of a rule that a service manages (spec: control §3.6). `isForced` tells that its owner insists.
    func checkOwner(isForced: Bool = false) throws(CatalogError) {
        if let managedBy, !isForced { throw .managedRule(rule: name, service: managedBy) }
    }
}

/// Changes of rules and their targets (spec: control §4.2, §4.3).
extension Catalog {
    /// Creates a rule, or replaces everything of an existing one except its creator, tags and targets. The creator
    /// of `rule` is the account that makes the change.
    public func putRule(
        _ rule: Rule,
        on address: BusAddress,
        onlyIfNew: Bool = false,
        completion: @escaping (Result<Rule, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            by: rule.createdBy,
            { [self] state throws(CatalogError) in
                _ = try state.existingBus(address)
                let editor: AccountID = rule.createdBy
                var rule = rule
                var deltas: [CatalogDelta] = []
                if let present = try? state.existingRule(rule.name, on: address) {
                    guard !onlyIfNew else { throw .exists("Rule \(rule.name) already exists.") }
                    try present.checkOwner()
                    rule.createdBy = present.createdBy
                    rule.tags = present.tags
                    rule.targets = present.targets
                    deltas = voidSubscriptions(of: &rule, on: address, former: present, editor: editor)
                } else if state.ruleCount(on: address) >= state.quotas.rulesPerBus {
                    throw .limit
                } else if editor != address.account {
                    try state.checkShareOfRules(of: editor, on: address)
                }
                return (deltas + [.rule(address, name: rule.name, rule)], rule)
            },
            completion: completion
        )
    }

    /// Changes a rule. `change` gets the current rule and returns the new one, or throws. `editor` is the account that
    /// makes the change, unless it is the owner.
    public func updateRule(
        _ name: String,
        on address: BusAddress,
        by editor: AccountID? = nil,
        usesReserve: Bool = false,
        change: @escaping (Rule) throws(CatalogError) -> Rule,
        completion: @escaping (Result<Rule, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            usesReserve: usesReserve,
            { [self] state throws(CatalogError) in
                let present = try state.existingRule(name, on: address)
                try present.checkOwner()
                var rule = try change(present)
                var deltas = newRevisions(of: &rule, on: address, where: { _ in false })
                deltas += voidSubscriptions(of: &rule, on: address, former: present, editor: editor ?? address.account)
                return (rule == present ? [] : deltas + [.rule(address, name: name, rule)], rule)
            },
            completion: completion
        )
    }

    /// No account chooses the events for the role of another. Waiting deliveries were chosen by the subscriber, so they keep their revision.
    private func voidSubscriptions(of rule: inout Rule, on address: BusAddress, former: Rule, editor: AccountID)
        -> [CatalogDelta]
    {
        guard rule.mayWiden(former) else { return [] }
        var deltas: [CatalogDelta] = []
        for (index, var target) in rule.targets.enumerated() {
            guard let subscription = target.subscription, subscription.account != editor, !subscription.isVoid else {
                continue
            }
            target.key = nextKey()
            target.subscription?.isVoid = true
            rule.targets[index] = target
            deltas.append(.revision(key: target.key, TargetRevision(bus: address, rule: rule.name, target: target)))
        }
        return deltas
    }

    /// Gives the targets the order of their rule. Waiting deliveries keep theirs, so a target whose order changes gets a new revision.
    private func newRevisions(of rule: inout Rule, on address: BusAddress, where isNew: (Target) -> Bool)
        -> [CatalogDelta]
    {
        let orderBy = rule.orderBy
        var deltas: [CatalogDelta] = []
        for (index, var target) in rule.targets.enumerated()
        where isNew(target) || !target.orderBy.hasSameTexts(as: orderBy) {
            if !isNew(target) { target.key = nextKey() }
            target.orderBy = orderBy
            rule.targets[index] = target
            deltas.append(.revision(key: target.key, TargetRevision(bus: address, rule: rule.name, target: target)))
        }
        return deltas
    }

    /// Deletes a rule. The bus must exist, the rule need not. One that a service manages has to be forced.
    public func deleteRule(
        _ name: String,
        on address: BusAddress,
        isForced: Bool = false,
        completion: @escaping (Result<Void, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            { state throws(CatalogError) in
                _ = try state.existingBus(address)
                guard let rule = try? state.existingRule(name, on: address) else { return ([], ()) }
                try rule.checkOwner(isForced: isForced)
                guard rule.targets.isEmpty else { throw .ruleHasTargets }
                return ([.rule(address, name: name, nil)], ())
            },
            completion: completion
        )
    }

    /// Adds targets to a rule, or replaces those with the same ids. Each becomes a new revision, except a target that is put
    /// unchanged, whose deliveries stay in their queue.
    ///
    /// - Parameters:
    ///   - targets: id, ARN and definition of each target; the last one of an id counts.
    ///   - name: the rule.
    ///   - address: the rule's bus.
    ///   - subscriber: the caller, if it belongs to another account. It subscribes with the targets that have a role of its account.
    ///   - completion: receives the changed rule.
    public func putTargets(
        _ targets: [(id: String, arn: String, definition: JSONObject)],
        rule name: String,
        on address: BusAddress,
        by subscriber: Subscription? = nil,
        completion: @escaping (Result<Rule, CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            by: subscriber?.account,
            { [self] state throws(CatalogError) in
                var rule = try state.existingRule(name, on: address)
                try rule.checkOwner()
                var isChanged = false
                for target in targets {
                    let index = rule.targets.firstIndex { $0.id == target.id }
                    let subscription: Subscription? = subscriber.flatMap {
                        Subscription.isRole(target.definition["RoleArn"]?.string, of: $0.account) ? $0 : nil
                    }
                    var author: TargetAuthor? = rule.createdBy == address.account ? nil : .owner
                    if let subscriber { author = subscription == nil ? .other(subscriber) : nil }
                    // A target whose revision was lost with a damaged entry gets a new one.
                    if let index, state.revision(rule.targets[index].key) != nil,
                        rule.targets[index].isSame(arn: target.arn, definition: target.definition),
                        rule.targets[index].subscription == subscription, rule.targets[index].author == author
                    {
                        continue
                    }
                    isChanged = true
                    var revision = Target(
                        key: nextKey(),
                        id: target.id,
                        arn: target.arn,
                        definition: target.definition
                    )
                    revision.subscription = subscription
                    revision.author = author
                    revision.isSubscribed = subscriber != nil
                    if let index {
                        rule.targets[index] = revision
                    } else {
                        rule.targets.append(revision)
                    }
                }
                guard isChanged else { return ([], rule) }
                guard rule.targets.count <= state.quotas.targetsPerRule else { throw .limit }
                let deltas = newRevisions(of: &rule, on: address) { state.revision($0.key) == nil }
                return (deltas + [.rule(address, name: name, rule)], rule)
            },
            completion: completion
        )
    }

    /// Removes targets by id, and completes with the ids that did not exist. The revisions stay until ``forget(revisions:)``.
    /// Those of a rule that a service manages have to be forced.
    public func removeTargets(
        _ ids: [String],
        rule name: String,
        on address: BusAddress,
        isForced: Bool = false,
        completion: @escaping (Result<[String], CatalogError>) -> Void
    ) {
        perform(
            for: address.account,
            usesReserve: true,
            { state throws(CatalogError) in
                var rule = try state.existingRule(name, on: address)
                try rule.checkOwner(isForced: isForced)
                let missing = ids.filter { id in !rule.targets.contains { $0.id == id } }
                rule.targets.removeAll { ids.contains($0.id) }
                return (missing.count == ids.count ? [] : [.rule(address, name: name, rule)], missing)
            },
            completion: completion
        )
    }

    /// The keys of target revisions that no rule has any more.
    public var retiredRevisions: [UInt64] { state.index.retired.sorted() }

    /// Removes target revisions. No rule may have them, and no delivery may wait for them.
    public func forget(revisions keys: [UInt64]) {
        guard !keys.isEmpty else { return }
        perform(
            { state throws(CatalogError) in
                (keys.filter { state.revision($0) != nil }.map { .revision(key: $0, nil) }, ())
            },
            completion: { _ in }
        )
    }
}
