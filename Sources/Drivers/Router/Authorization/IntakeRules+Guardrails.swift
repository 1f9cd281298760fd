import AccessPolicy
import Authorization
import Delivery
import EventModel
import SansIO

/// The guardrails about events for which no other policy of this cell is asked.
extension IntakeRules {
    /// Whether a guardrail may bind the events of a path.
    func mayBeGuarded(_ path: IntakePath) -> Bool {
        let owner: AccountID = path.destination.account
        return context.decider.mayBind(path.sender.subject.account, on: owner, isInRemoteCell: context.isRemote(owner))
    }

    /// Why the guardrails refuse events of these kinds; nil if they do not.
    package func guardrailFailure(
        of path: IntakePath,
        sources: @autoclosure () -> [String],
        detailTypes: @autoclosure () -> [String],
        only kind: Guardrail.Kind? = nil
    ) -> DeliveryFailure? {
        guard mayBeGuarded(path) else { return nil }
        var request: AccessRequest = path.request(sources: sources(), detailTypes: detailTypes(), context.resources)
        request.isInRemoteCell = context.isRemote(path.destination.account)
        let sender: AccountID = path.sender.subject.account
        let payer: AccountID = context.hosts(sender) ? sender : path.destination.account
        let work: WorkBudget = path.callWork ?? context.work(of: payer)
        return context.decider.guardrailRefusal(of: request, only: kind, work: work).map { .refusal($0) }
    }

    /// The same for one envelope.
    package func guardrailFailure(of path: IntakePath, envelope: [UInt8]) -> DeliveryFailure? {
        guard mayBeGuarded(path) else { return nil }
        let kind: EventKind = EnvelopeRewriting.kind(envelope)
        return guardrailFailure(of: path, sources: [kind.source], detailTypes: [kind.detailType])
    }
}

extension RouterContext {
    /// Whether a guardrail is attached to an account.
    package func isGuarded(_ account: AccountID) -> Bool { decider.isGuarded(account) }
}
