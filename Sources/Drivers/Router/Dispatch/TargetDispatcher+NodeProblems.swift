import Delivery
import EventModel

/// A problem of this node must not end a tenant's deliveries. They wait without using up attempts, as if the node were down.
extension TargetDispatcher {
    /// Why nothing is attempted for a target: the store has deliveries of an account that this node does not know.
    package func missingAccount(of key: UInt64) -> DeliveryFailure? {
        let state = context.catalog.state
        guard let account = state.revision(key)?.bus.account, !state.accounts.contains(account),
            !state.withheld.contains(account)
        else { return nil }
        return .nodeProblem("NO_RESOURCE", "This node does not serve account \(account) at the moment.")
    }

    /// Whether a refusal may be due to what this node lacks.
    func isInDoubt(_ key: UInt64) -> Bool {
        context.environment.unfitCause != nil || missingAccount(of: key) != nil
            || target(key).flatMap(accountWithSuspendedRights) != nil
    }

    /// The account of a target's sender or of its role, if a file has suspended some of its rights.
    private func accountWithSuspendedRights(_ kind: any TargetKind) -> AccountID? {
        guard !accountsWithSuspendedRights.isEmpty else { return nil }
        let ofRole: AccountID? = kind.target.roleARN.flatMap { ARN($0) }.flatMap { AccountID($0.account) }
        return [kind.target.account, ofRole].compactMap(\.self).first(where: accountsWithSuspendedRights.contains)
    }

    /// Why a refusal is not final; nil if it is.
    private func doubt(at kind: any TargetKind) -> String? {
        if let cause = context.environment.unfitCause { return "The leader of the cell is unfit (\(cause))" }
        return accountWithSuspendedRights(kind).map { "An operator's file has suspended some rights of account \($0)" }
    }

    /// Holds back the refusals that depend on this node's identities, certificate or settings, while these are in doubt.
    func deferringRefusals(at kind: any TargetKind, _ report: @escaping ([DeliveryResult]) -> Void) -> (
        [DeliveryResult]
    ) -> Void {
        guard let cause = doubt(at: kind) else { return report }
        return { results in
            report(
                results.map { result in
                    guard case .failed(let failure) = result.outcome, !failure.isOwn,
                        Self.dependentCodes.contains(failure.code)
                    else { return result }
                    let text = "\(cause), so this is not final: "
                    var held: DeliveryFailure = .nodeProblem("INTERNAL_ERROR", text)
                    held.message = failure.message.prefixed(by: text)
                    return DeliveryResult(result.index, .failed(held))
                }
            )
        }
    }

    private static let dependentCodes: Set<String> = [
        "NO_PERMISSIONS", "NO_RESOURCE", "FAILED_TO_ASSUME_ROLE", "INVALID_PARAMETER", "CROSS_ACCOUNT_INGESTION_FAILED",
    ]
}
