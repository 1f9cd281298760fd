import Delivery
import EventModel
import RuleCatalog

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
        target(key)?.target.order?.hash(of: event) ?? 0
    }

    package func takesChains(_ key: UInt64) -> Bool { target(key)?.takesChains ?? false }

    /// Whether an ordered target waits until everything is delivered that was accepted before it or its rule's order was changed.
    package func awaitsEarlierRevision(_ key: UInt64) -> Bool {
        guard let target = target(key)?.target, target.order != nil, !isMoving(key) else { return false }
        let (state, own) = (context.catalog.state, target.revision)
        let earlier =
            target.earlierRevisions
            ?? state.index.retired.filter { other in
                guard other < key, let revision = state.revision(other) else { return false }
                return (revision.bus, revision.rule, revision.target.id, revision.target.arn) == (
                    own.bus, own.rule, own.target.id, own.target.arn
                )
            }.sorted()
        target.earlierRevisions = earlier.filter { !delivery.isDrained($0) }
        return target.earlierRevisions?.isEmpty == false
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

    /// The standard queues of ordered rules, and the unordered rules that have got events from ordered ones since the start.
    package var orderBreaks: [OrderBreak] {
        let state = context.catalog.state
        return state.revisions.compactMap { key, revision -> OrderBreak? in
            let (arn, sender) = (revision.target.arn, orderedSenders[key])
            guard revision.target.orderBy != nil || sender != nil, !state.index.retired.contains(key) else {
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
