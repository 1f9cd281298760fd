import AccessPolicy
import Router
import SansIO
import ServiceKit

extension EventRouter {
    /// Edits all resource policies of the cell that name a principal. After a failure it can be repeated.
    func updatePolicies(for change: PrincipalChange, completion: @escaping (IAMError?) -> Void) {
        var affected: [(arn: String, policy: StoredPolicy)] = []
        clock.inPieces(storedPolicies[...], of: 16) { policy in
            if change.applied(to: policy.text) != nil { affected.append((policy.resourceARN(), policy)) }
        } then: { [self] in
            update(affected.sorted { $0.arn < $1.arn }.map(\.policy)[...], for: change, completion: completion)
        }
    }

    private func update(
        _ policies: ArraySlice<StoredPolicy>,
        for change: PrincipalChange,
        completion: @escaping (IAMError?) -> Void
    ) {
        guard let policy = policies.first else { return completion(nil) }
        // Otherwise any account could block the deletion of another's principal with a policy that cannot grow.
        let skip = { [self] (reason: String) in
            warn(
                "a resource policy keeps the name of a deleted or renamed principal",
                ["resource": policy.resourceARN(), "reason": reason]
            )
        }
        let edit = { (text: String) -> String in
            let edited = change.applied(to: text) ?? text
            guard edited.utf8.count > PolicyDocument.maximumBytes else { return edited }
            skip("the policy would be too long")
            return text
        }
        policy.update(edit) { [self] failure in
            switch failure {
            case nil: break
            case .tooLarge(let reason)?: skip(reason)
            case let failure?:
                let error = IAMError(failure)
                return completion(IAMError(error.code, "A resource policy names this principal. \(error.message)"))
            }
            clock.yield { [self] in update(policies.dropFirst(), for: change, completion: completion) }
        }
    }
}
