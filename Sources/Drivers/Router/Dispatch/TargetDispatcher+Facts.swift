import Accounting
import Delivery
import EventModel
import Queues
import StorePorts

/// Counts and logs what happens to deliveries.
extension TargetDispatcher {
    package func record(_ fact: DeliveryFact, target: UInt64) {
        let fact = redacted(fact, of: target)
        guard let revision = context.catalog.state.revision(target) else { return recordOrphan(fact, target) }
        let bus = revision.book
        let arn = revision.target.arn
        context.metrics.record(fact, of: target, revision)
        if revision.target.orderBy != nil { noteGaps(in: fact, of: target) }
        switch fact {
        case .delivered(let count, let retried):
            context.books[bus, default: BusBook()].delivered += UInt64(count)
            if retried > 0 { context.books[bus, default: BusBook()].retried += UInt64(retried) }
            context.ledger[bus.account].count(deliveries: count)
            if !context.watchedAccounts.isEmpty, context.watchedAccounts.contains(bus.account) {
                context.observer?.noteSuccess(of: revision)
            }
        case .discarded(let count):
            context.books[bus, default: BusBook()].dropped += UInt64(count)
            context.statistics.lost += UInt64(count)
        case .attemptFailed(let failure, let willRetry):
            context.books[bus, default: BusBook()].failedAttempts += 1
            context.notice(.attemptFailed(target: arn, rule: revision.ruleARN, failure: failure, willRetry: willRetry))
        case .heldBack(let failure, let count):
            context.books[bus, default: BusBook()].heldBack += UInt64(count)
            guard !isRulePaused(target) else { break }
            context.notice(.heldBack(target: arn, rule: revision.ruleARN, failure: failure, count: count))
        case .deadLettered(let count):
            context.books[bus, default: BusBook()].deadLettered += UInt64(count)
        case .dropped(let ref, let failure, let reason):
            context.books[bus, default: BusBook()].dropped += 1
            context.statistics.lost += 1
            context.notice(
                .dropped(
                    target: arn,
                    rule: revision.ruleARN,
                    event: ref.event,
                    failure: failure,
                    reason: reason
                )
            )
        case .expired(let count):
            context.books[bus, default: BusBook()].expired += count
            context.statistics.lost += count
            context.notice(.expired(target: arn, rule: revision.ruleARN, count: count))
        case .kept(let count, let expired, let failure, let reason):
            context.books[bus, default: BusBook()].dropped += UInt64(count - expired)
            context.books[bus, default: BusBook()].expired += UInt64(expired)
            context.books[bus, default: BusBook()].kept += UInt64(count)
            context.statistics.lost += UInt64(count)
            keptLetters.statistics.keptDeliveries += UInt64(count)
            let fields: [String: String] = [
                "target": arn, "rule": revision.ruleARN, "count": "\(count)", "code": failure.code,
                "failure": failure.message.withoutQuotes, "reason": reason,
                "queue": self.target(target)?.target.keptQueue.name ?? "",
            ]
            let text: String = "undeliverable events were kept; `busbar dlq` shows and redrives them"
            context.notice(.service(ServiceNotice(kind: "kept letters", .warning, text, fields: fields)))
        case .overflowed(let count):
            context.statistics.overflowed += UInt64(count)
            context.notice(.overflowed(target: arn, rule: revision.ruleARN, count: count))
        case .storeFailed(let error):
            context.notice(.storeFailed(error))
        case .drained:
            if revision.scheduleGroup == nil { forgetIfRetired(target) } else { onScheduledTargetDrained(target) }
        }
    }

    /// Records deliveries whose target revision is missing in the catalog, for example because its entry is damaged.
    private func recordOrphan(_ fact: DeliveryFact, _ target: UInt64) {
        switch fact {
        case .dropped(let ref, let failure, let reason):
            context.statistics.orphaned += 1
            let name = "revision \(target)"
            context.notice(.dropped(target: name, rule: "unknown", event: ref.event, failure: failure, reason: reason))
        case .storeFailed(let error):
            context.notice(.storeFailed(error))
        default: break
        }
    }
}
