import AccessPolicy
import SansIO

extension PolicyDecider {
    /// What the policy of a retained bus withholds from the subject of a request to subscribe; nil if it cannot be asked.
    package func limits(on request: AccessRequest, work: WorkBudget) -> [EventLimit]? {
        guard let text = request.policy else { return [] }
        guard let policy = resourcePolicy(text, work: work) else { return nil }
        guard !policy.limits.isEmpty else { return [] }
        guard case .ask(let authorization, _) = question(request, work: work) else { return nil }
        return policy.limits(on: authorization)
    }
}
