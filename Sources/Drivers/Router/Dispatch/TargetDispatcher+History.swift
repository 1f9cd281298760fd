import Delivery
import SansIO
import StorePorts

/// What the history gets of deliveries.
extension TargetDispatcher {
    package func note(_ results: [DeliveryResult], of attempts: [DeliveryAttempt], began: Timestamp) {
        guard let target = attempts.first?.ref.target else { return }
        if results.contains(where: { $0.isMiss }) {
            notePauses(in: results, of: target)
            if let revision = context.catalog.state.revision(target) {
                context.observer?.note(redacted(results, of: target), of: attempts, to: revision)
            }
        } else if !context.watchedAccounts.isEmpty, let prepared = self.target(target)?.target, prepared.isScheduled,
            context.watchedAccounts.contains(prepared.account)
        {
            context.observer?.note(results, of: attempts, to: prepared.revision)
        }
        context.history?.note(redacted(results, of: target), of: attempts, to: { place(target) }, began: began)
        if let logged = loggedTarget(target) {
            context.logs?.note(redacted(results, of: target), of: attempts, to: logged, began: began)
        }
    }

    /// The target, if it is that of a rule whose bus is logged.
    func loggedTarget(_ key: UInt64) -> RuleTarget? {
        guard !context.loggedBuses.isEmpty, let target = target(key)?.target, target.keyedBus != nil else { return nil }
        return context.loggedBuses.contains(target.revision.bus) ? target : nil
    }

    package func note(deferred attempts: [DeliveryAttempt], target key: UInt64) {
        guard let history = context.history, let form: SubscriberForm = target(key)?.target.subscriber else { return }
        let documents: [RetainedDocument?] = attempts.map { RetainedDocument(stored: $0.event) }
        history.note(read: attempts, documents, by: form.subscriber, from: form.bus)
    }

    package func note(_ ref: DeliveryRef, postponedUntil due: Timestamp) {
        context.history?.note(ref, postponedUntil: due)
    }

    /// Describes a target for the history, which outlives the revision.
    func place(_ key: UInt64) -> String {
        let revision = context.catalog.state.revision(key)
        return HistoryFact.Place(
            key: key,
            rule: revision?.ruleARN ?? "",
            id: revision?.target.id ?? "",
            arn: revision?.target.arn ?? ""
        ).text
    }
}

extension DeliveryResult {
    /// Whether the event has not reached its target.
    fileprivate var isMiss: Bool {
        switch outcome {
        case .settled, .delivered: false
        case .discarded, .failed: true
        }
    }
}
