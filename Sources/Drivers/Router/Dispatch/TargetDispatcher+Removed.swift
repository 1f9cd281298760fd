import Delivery
import EventModel
import RetryControl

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
        guard retired.contains(kind.target.revision.target.key) else {
            return transform(attempts, for: kind, report: report)
        }
        let explained: ([DeliveryResult]) -> Void = namingDeletion(ofPausedRuleOf: kind.target, report)
        guard attempts.contains(where: { $0.attempts > 0 }), endsRetries(of: kind.target) else {
            return transform(attempts, for: kind, report: explained)
        }
        let first: [Int] = attempts.indices.filter { attempts[$0].attempts == 0 }
        let failure: DeliveryFailure = .permanent(
            "NO_RESOURCE",
            "The target was removed from its rule before this retry."
        )
        report(attempts.indices.filter { attempts[$0].attempts > 0 }.map { DeliveryResult($0, .failed(failure)) })
        guard !first.isEmpty else { return }
        transform(first.map { attempts[$0] }, for: kind) { results in
            explained(results.map { DeliveryResult(first[$0.index], $0.outcome) })
        }
    }

    /// Deleting a paused rule releases its events, but its webhook and its role are often deleted with it, as for a subscription.
    /// The letters then name the deletion of the rule, because nothing was wrong with the target.
    private func namingDeletion(ofPausedRuleOf target: RuleTarget, _ report: @escaping ([DeliveryResult]) -> Void)
        -> ([DeliveryResult]) -> Void
    {
        let own: TargetRevision = target.revision
        guard target.keyedBus != nil, context.catalog.state.rule(own.rule, on: own.bus) == nil,
            keyPauses.protects(target, within: target.retryPolicy.maximumEventAge)
        else { return report }
        let opening: String = "The rule \(own.rule) was deleted during a pause, before this event was delivered. "
        let codes: [String] = ["NO_RESOURCE", "NO_PERMISSIONS", "FAILED_TO_ASSUME_ROLE"]
        return { results in
            report(
                results.map { result in
                    guard case .failed(var failure) = result.outcome, !failure.isRetryable, !failure.isDenial,
                        codes.contains(failure.code)
                    else { return result }
                    failure.code = "NO_RESOURCE"
                    failure.message = failure.message.prefixed(by: opening)
                    return DeliveryResult(result.index, .failed(failure))
                }
            )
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
