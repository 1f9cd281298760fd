import Delivery
import EventModel
import RuleCatalog
import SansIO
import StorePorts

/// A rule's target at which the order of events ends.
package struct OrderBreak: Hashable {
    package let rule: String
    package let target: String
    /// The ordered rule that sends events to the unordered `rule`; nil if `rule` is ordered, and its target is a standard queue.
    package let sender: String?
}

/// The targets of ordered rules.
extension TargetDispatcher {
    package func isOrdered(_ key: UInt64) -> Bool { target(key)?.target.order != nil }

    package func key(of event: [UInt8], target key: UInt64) -> UInt64 {
        guard let target = target(key)?.target, let order = target.order else { return 0 }
        if target.subscriber != nil { return RetainedDocument(stored: event)?.orderKey ?? 0 }
        return target.events.hash(of: order, in: event)
    }

    package func takesChains(_ key: UInt64) -> Bool {
        guard let kind = target(key) else { return false }
        // A subscriber retries an event that a classic bus denies, which the bus takes for the end of it.
        return kind.target.subscriber.map { $0.takesArrays || kind.takesChains && !$0.forwardsEnvelopes }
            ?? kind.takesChains
    }

    /// Whether all keys of an ordered target wait for the events that were accepted before its rule's order was set or changed.
    /// Those are not filed by the present key.
    package func awaitsEarlierRevision(_ key: UInt64) -> Bool {
        earlierRevisions(of: key).contains { !hasSameOrder($0, as: key) }
    }

    package func precedingTargets(of key: UInt64) -> [PrecedingTarget] {
        earlierRevisions(of: key).compactMap { other in
            guard hasSameOrder(other, as: key) else { return nil }
            return PrecedingTarget(other, isRetired: context.catalog.state.index.retired.contains(other))
        }
    }

    private func hasSameOrder(_ other: UInt64, as key: UInt64) -> Bool {
        let field: String? = context.catalog.state.revision(other)?.target.orderBy
        return field.hasSameTexts(as: context.catalog.state.revision(key)?.target.orderBy)
    }

    /// The revisions that an ordered target may have replaced, until each has been without deliveries once.
    private func earlierRevisions(of key: UInt64) -> [UInt64] {
        guard let target = target(key)?.target, target.order != nil, target.earlierRevisions?.isEmpty != true,
            !isMoving(key)
        else { return [] }
        let known: [UInt64] = target.earlierRevisions ?? findEarlierRevisions(of: target.revision, key: key)
        let waiting: [UInt64] = known.filter(hasDeliveries)
        target.earlierRevisions = waiting
        return waiting
    }

    private func hasDeliveries(_ key: UInt64) -> Bool { !delivery.isDrained(key) || context.appending[key].count > 0 }

    /// Makes the targets that may replace a retired revision look for it. They may have seen it without deliveries before.
    func alertSuccessors(of key: UInt64) {
        let state: CatalogState = context.catalog.state
        guard let revision = state.revision(key), revision.target.orderBy != nil, hasDeliveries(key) else { return }
        let successors: Set<UInt64> = state.index.revisions(of: revision.bus.account).filter {
            $0 > key && state.revision($0)?.target.arn == revision.target.arn
        }
        for successor in successors.sorted() { target(successor)?.target.earlierRevisions = nil }
    }

    private func findEarlierRevisions(of own: TargetRevision, key: UInt64) -> [UInt64] {
        let state: CatalogState = context.catalog.state
        return state.index.revisions(of: own.bus.account).filter { other in
            guard other < key, hasDeliveries(other), let revision = state.revision(other),
                revision.bus == own.bus, revision.target.arn == own.target.arn
            else { return false }
            let isSameOrder: Bool = revision.target.orderBy.hasSameTexts(as: own.target.orderBy)
            // A rule is renamed by creating the new one before the old one is deleted.
            guard revision.rule == own.rule else { return isSameOrder && own.subscriberPath == nil }
            return state.index.retired.contains(other) && (isSameOrder || revision.target.id == own.target.id)
        }.sorted()
    }

    /// Counts the deliveries that an ordered target will never get.
    func noteGaps(in fact: DeliveryFact, of key: UInt64) {
        let count: UInt64 =
            switch fact {
            case .deadLettered(let count), .discarded(let count), .kept(let count, _, _, _): UInt64(count)
            case .dropped: 1
            case .expired(let count): count
            default: 0
            }
        guard count > 0, let target = target(key)?.target, target.order != nil else { return }
        context.statistics.orderGaps += count
        target.epoch = 0
    }

    /// Notes the targets of an event that an ordered rule has sent.
    func noteOrderedEvent(for keys: [UInt64], from rule: String) {
        for key in keys where orderedSenders[key] == nil { orderedSenders[key] = rule }
    }

    /// The ordered targets whose events wait because the receiver refuses their epoch.
    package var orderFences: [OrderFence] { context.fencedTargets(where: hasDeliveries) }

    /// The standard queues of ordered rules, and the unordered rules that have got events from ordered ones since the start.
    package var orderBreaks: [OrderBreak] {
        let state = context.catalog.state
        return state.revisions.compactMap { key, revision -> OrderBreak? in
            let (arn, sender) = (revision.target.arn, orderedSenders[key])
            guard revision.target.orderBy != nil || sender != nil, revision.subscriberPath == nil,
                !state.index.retired.contains(key)
            else {
                return nil
            }
            guard revision.target.orderBy == nil else {
                let isStandardQueue = ARN(arn)?.service == "sqs" && !arn.hasSuffix(".fifo")
                return isStandardQueue ? OrderBreak(rule: revision.ruleARN, target: arn, sender: nil) : nil
            }
            guard let rule = try? state.existingRule(revision.rule, on: revision.bus), rule.managedBy == nil,
                rule.state != .disabled,
                !rule.tags.contains(where: { $0.key == Rule.orderTag })
            else { return nil }
            return OrderBreak(rule: revision.ruleARN, target: arn, sender: sender)
        }.sorted { ($0.rule, $0.target) < ($1.rule, $1.target) }
    }
}

extension CatalogState {
    /// The rules whose targets do not follow their order tag, because an earlier release has stored it.
    package var rulesWithIdleOrder: [String] {
        let idle = revisions.filter { key, revision in
            guard !index.retired.contains(key), let rule = try? existingRule(revision.rule, on: revision.bus) else {
                return false
            }
            return rule.orderBy != nil && revision.target.orderBy == nil && rule.targets.contains { $0.key == key }
        }
        return Set(idle.values.map(\.ruleARN)).sorted()
    }
}
