import AccessPolicy
import Authorization
import EventModel
import Router
import SansIO
import ServiceKit

extension IAMStore {
    /// Edits all resource policies of the cell that name a principal. After a failure it can be repeated.
    func updatePolicies(for change: PrincipalChange, completion: @escaping (IAMError?) -> Void) {
        findPolicies(affectedBy: change) { [self] affected in
            affected[...].forEachInTurn { [self] (policy, next: @escaping (Result<Void, IAMError>) -> Void) in
                update(policy, for: change) { [self] error in
                    if let error { return next(.failure(error)) }
                    router.clock.yield(for: change.owner) { next(.success(())) }
                }
            } completion: { result in
                if case .failure(let error) = result { completion(error) } else { completion(nil) }
            }
        }
    }

    /// Completes with the resource policies of the cell that a change edits, in the order of their resources.
    func findPolicies(affectedBy change: PrincipalChange, completion: @escaping ([StoredPolicy]) -> Void) {
        var affected: [(arn: String, policy: StoredPolicy)] = []
        let work: WorkBudget = router.context.work(about: AccountID(change.account))
        router.clock.inPieces(router.storedPolicies[...], for: change.owner, of: 4) { policy in
            guard change.mayAffect(policy.text) else { return }
            work.charge(PolicyWeight(policy.text).steps)
            if change.applied(to: policy.text) != nil { affected.append((policy.resourceARN(), policy)) }
        } then: {
            completion(affected.sorted { $0.arn < $1.arn }.map(\.policy))
        }
    }

    func update(_ policy: StoredPolicy, for change: PrincipalChange, completion: @escaping (IAMError?) -> Void) {
        // Otherwise any account could block the deletion of another's principal with a policy that cannot grow.
        let skip = { [self] (reason: String) in
            router.warn(
                "a resource policy keeps the name of a deleted or renamed principal",
                ["resource": policy.resourceARN(), "reason": reason]
            )
        }
        let edit = { [self] (text: String) -> String in
            let edited = change.applied(to: text) ?? text
            if edited.utf8.count > PolicyDocument.maximumBytes {
                skip("the policy would be too long")
            } else if change.isDeletion, locksKey(edited, of: policy.resourceARN()) {
                skip("nobody else could change the policy of the key")
            } else {
                return edited
            }
            return text
        }
        policy.update(edit) { failure in
            switch failure {
            case nil: break
            case .tooLarge(let reason)?: skip(reason)
            case let failure?:
                let error = IAMError(failure)
                return completion(IAMError(error.code, "A resource policy names this principal. \(error.message)"))
            }
            completion(nil)
        }
    }

    /// Whether a resource is a key, and none of the principals in a policy could replace it. Nobody can undo that.
    private func locksKey(_ policy: String, of arn: String) -> Bool {
        guard let parsed = ARN(arn), parsed.service == "kms", let account = AccountID(parsed.account) else {
            return false
        }
        var key = router.resources.resource(named: arn, caller: account, region: nil)
        key.policy = policy
        let statements = PolicyDocument(stored: policy, attachment: .resource)?.statements ?? []
        let named = statements.flatMap { $0.principals?.names ?? [] }.compactMap { PrincipalName($0.text) }
        let subjects: [AccessRequest.Subject] = named.filter { principalID($0.arn, in: account) != nil }.map {
            $0.kind == .role
                ? .role(arn: $0.arn, session: "any", account: account) : .principal(arn: $0.arn, account: account)
        }
        let work = router.context.work(of: account)
        return !(subjects + [.principal(arn: "arn:aws:iam::\(account):root", account: account)]).contains {
            let request = AccessRequest(
                subject: $0,
                action: "kms:PutKeyPolicy",
                resource: key,
                origin: .node(in: parsed.region)
            )
            return router.decider.decideResourcePolicy(request, work: work).isAllowed
        }
    }
}
