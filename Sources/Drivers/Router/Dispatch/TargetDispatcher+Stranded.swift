import Delivery
import EventModel

/// Deliveries keep the revision of their target. If its account was mistyped, they would wait for the whole retention although the
/// rule is corrected. They become dead letters instead, whose redrive follows the rule. They are never redirected unasked, because
/// the corrected target belongs to another account.
extension TargetDispatcher {
    /// Names the accounts that no cell has ever been known to host.
    package func strandDeliveries(to accounts: Set<AccountID>) {
        unhostedAccounts = accounts
        let keys: [UInt64] = accounts.flatMap { targetsByOwner[$0] ?? [] }.filter { strandedFailure(of: $0) != nil }
        if !keys.isEmpty { delivery.retryNow(keys.sorted()) }
    }

    /// Why the deliveries of a revision end now; nil if they may still arrive, or would be lost.
    func strandedFailure(of key: UInt64) -> DeliveryFailure? {
        guard let target = target(key)?.target, isAbandoned(target.revision.target.arn, by: target),
            !isInDoubt(key), deadLetterObstacle(of: target) == nil
        else { return nil }
        let arn: String = target.revision.target.arn
        return .permanent("NO_RESOURCE", "No cell hosts the account of \(arn), and the rule no longer sends there.")
    }

    /// Whether an ARN of a replaced or removed target is in an unhosted account, which the rules of its bus have given up.
    func isAbandoned(_ arn: String, by target: RuleTarget) -> Bool {
        let state: CatalogState = context.catalog.state
        let own: TargetRevision = target.revision
        guard state.index.retired.contains(own.target.key), target.keyedBus != nil,
            let account = AccountID(owning: arn), unhostedAccounts.contains(account), !context.knows(account),
            ARN(arn).flatMap({ kinds.entry(for: $0) })?.kind.isExternal != true
        else { return false }
        if let present = state.target(at: own.path, on: own.bus) { return !present.arns.contains(arn) }
        // The rule may only have been renamed.
        return !state.index.revisions(of: target.account).contains { key in
            guard !state.index.retired.contains(key), let other = state.revision(key) else { return false }
            return other.bus == own.bus && other.target.arns.contains(arn)
        }
    }
}
