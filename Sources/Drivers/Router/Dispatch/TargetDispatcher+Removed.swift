import Delivery
import EventModel

/// Whoever removes a target wants no more calls to it. Its retries become letters, and its first attempts may finish.
extension TargetDispatcher {
    /// Gives attempts to their target, except for the retries of a removed one.
    func attempt(_ attempts: [DeliveryAttempt], at kind: any TargetKind, report: @escaping ([DeliveryResult]) -> Void) {
        guard retired.contains(kind.target.revision.target.key), attempts.contains(where: { $0.attempts > 0 }),
            endsRetries(of: kind.target)
        else { return transform(attempts, for: kind, report: report) }
        let first: [Int] = attempts.indices.filter { attempts[$0].attempts == 0 }
        let failure: DeliveryFailure = .permanent(
            "NO_RESOURCE",
            kind.target.subscriber == nil
                ? "The target was removed from its rule before this retry."
                : "The subscriber was deleted before this retry."
        )
        report(attempts.indices.filter { attempts[$0].attempts > 0 }.map { DeliveryResult($0, .failed(failure)) })
        guard !first.isEmpty else { return }
        transform(first.map { attempts[$0] }, for: kind) { results in
            report(results.map { DeliveryResult(first[$0.index], $0.outcome) })
        }
    }

    /// Retries go on if they would be lost otherwise, and as on AWS with `strictCompatibility`.
    private func endsRetries(of target: RuleTarget) -> Bool {
        let own: TargetRevision = target.revision
        let state: CatalogState = context.catalog.state
        if own.subscriberPath != nil {
            return !context.subscribers.existing.contains(own.rule) && deadLetterObstacle(of: target) == nil
        }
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
