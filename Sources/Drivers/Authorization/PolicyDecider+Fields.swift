import AccessPolicy
import SansIO

extension PolicyDecider {
    /// Whether `busbar:Member` may hide a field of events from the subject. True if the policies cannot be asked.
    public func hidesFields(from request: AccessRequest, work: WorkBudget) -> Bool {
        if guardrailsHideFields(from: request, work: work) { return true }
        if let rehearsal, rehearsal.work === work { return !answer(.fields, request, in: rehearsal).isAllowed }
        return evaluateFields(request, work: work)
    }

    func evaluateFields(_ request: AccessRequest, work: WorkBudget) -> Bool {
        let asked: Question = question(request, passes: 2, omitsUnusedContext: true, work: work)
        guard case .ask(let authorization, let policies) = asked else { return true }
        return policies.hidesFields(from: authorization)
    }
}
