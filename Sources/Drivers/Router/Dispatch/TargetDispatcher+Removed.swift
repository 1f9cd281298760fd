import Delivery
import EventModel

/// Whoever removes a target wants no more calls to it. Its retries become letters, and its first attempts may finish.
extension TargetDispatcher {
    /// Gives attempts to their target, except for the retries of a removed one. A deleted subscriber gets none at all: what waits
    /// for it without an attempt may follow a failed event of its group.
    func attempt(_ attempts: [DeliveryAttempt], at kind: any TargetKind, report: @escaping ([DeliveryResult]) -> Void) {
        if kind.target.subscriber != nil {
            guard isOfDeletedSubscriber(kind.target) else { return transform(attempts, for: kind, report: report) }
            let text: String = "The subscriber was deleted before this event was delivered."
            return report(.all(attempts.count, .failed(.permanent("NO_RESOURCE", text))))
        }
        guard retired.contains(kind.target.revision.target.key), attempts.contains(where: { $0.attempts > 0 }),
            endsRetries(of: kind.target)
        else { return transform(attempts, for: kind, report: report) }
        let first: [Int] = attempts.indices.filter { attempts[$0].attempts == 0 }
        let failure: DeliveryFailure = .permanent(
            "NO_RESOURCE",
            "The target was removed from its rule before this retry."
        )
        report(attempts.indices.filter { attempts[$0].attempts > 0 }.map { DeliveryResult($0, .failed(failure)) })
        guard !first.isEmpty else { return }
        transform(first.map { attempts[$0] }, for: kind) { results in
            report(results.map { DeliveryResult(first[$0.index], $0.outcome) })
        }
    }

    /// Whether the deliveries of a target become letters because its subscriber is gone. They go on if they would be lost otherwise.
    func isOfDeletedSubscriber(_ target: RuleTarget) -> Bool {
        target.subscriber != nil && !context.subscribers.existing.contains(target.revision.rule)
            && deadLetterObstacle(of: target) == nil
    }

    /// Retries go on if they would be lost otherwise, and as on AWS with `strictCompatibility`.
    private func endsRetries(of target: RuleTarget) -> Bool {
        let own: TargetRevision = target.revision
        let state: CatalogState = context.catalog.state
        guard target.keyedBus != nil, !target.isStrict, state.index.retired.contains(own.target.key),
            !context.formerTargets.holds(revision: own.target.key), !isInDoubt(own.target.key)
        else { return false }
        // The target may only have been changed, or its rule renamed.
        let hasSuccessor: Bool = state.rules(withTarget: own.target.arn, on: own.bus).contains { rule in
            rule.name == own.rule
                || state.rule(own.rule, on: own.bus) == nil
                    && rule.targets.contains { $0.key > own.target.key && $0.arn == own.target.arn }
        }
        return !hasSuccessor && deadLetterObstacle(of: target) == nil
    }
}
