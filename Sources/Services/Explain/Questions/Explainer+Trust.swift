import Authorization
import EventModel
import Router
import SansIO

extension Explainer {
    /// Explains an action of STS on a role by its trust policy; nil for any other question.
    func explainTrust(_ question: AccessQuestion, by subject: AccessRequest.Subject, _ work: WorkBudget)
        -> AccessExplanation?
    {
        guard question.action.lowercased().hasPrefix("sts:"), let role = ARN(question.resource), role.service == "iam",
            role.resource.hasPrefix("role/"), let account = AccountID(role.account)
        else { return nil }
        var request = TrustRequest(question.action, on: question.resource, origin: question.origin(of: subject))
        request.assumedKeys = question.context
        guard !context.isRemote(account) else {
            let verdict = decider.decideOwnPolicies(of: subject, request, work: work)
            let line =
                "only the caller's policies are known here; ask the cell of account \(account) about the trust policy"
            var explanation = AccessExplanation(verdict: verdict, lines: [line])
            explanation.isOpen = verdict.isAllowed
            return explanation
        }
        if router.isStrict, case .principal(let arn, _) = subject, PolicyDecider.isRoot(arn) {
            let line = "refused: strictCompatibility is set"
            return AccessExplanation(verdict: .denied("Roles may not be assumed by root accounts."), lines: [line])
        }
        let isProvider = ARN(question.principal)?.resource.hasPrefix("oidc-provider/") ?? false
        let caller: TrustCaller =
            isProvider ? .federated(providerARN: question.principal) : .local(subjectAsSeenHere(subject))
        return decider.explainTrust(caller, request, work: work)
    }
}
