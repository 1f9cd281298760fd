import Authorization
import Cluster
import EventModel
import PeerProtocol
import Router
import ServiceKit

/// The ids of principals of other cells, by ARN. An entry without an id is matched by name.
package typealias RemoteIDs = [String: String?]

/// Binds the principals of trust policies to their ids.
extension IAMStore {
    /// The call between cells that turns the ARN of a principal into its id, or into nothing.
    static let lookupMethod: String = "iam.principalID"

    package func trustPolicy(ofRole name: String, in account: AccountID, remote: (arn: String, id: String)?) -> String?
    {
        identity(.role, named: name, in: account).flatMap { trustPolicy(of: $0, remote: remote) }
    }

    /// A trust policy with the current ARNs of its principals, and the ids of those that were deleted.
    package func trustPolicy(of role: IAMIdentity, remote: (arn: String, id: String)? = nil) -> String? {
        role.trust?.text { text, id in
            guard var arn = ARN(text), let owner = AccountID(arn.account), let named = Self.trusted(arn) else {
                return id
            }
            guard isHosted(owner) else {
                // Only the caller's cell knows the current id.
                guard let remote, let caller = PrincipalName(remote.arn), caller.account == owner else { return text }
                if remote.id == id { return arn.service == "iam" ? remote.arn : text }
                return caller.name == named.name && named.kind.declared == caller.kind ? id : text
            }
            let current = identity(id: id, in: owner) ?? identity(named.kind, named: named.name, in: owner)
            guard let current, current.id == id, !isHidden(current, in: owner) else { return id }
            if arn.service == "iam" { arn.resource = current.kind.rawValue + current.path + current.name }
            return arn.description
        }
    }

    /// The trust policies of an account that may trust the holder of a name, whoever that is. Their edits spare the principals
    /// that are bound to a random id.
    func trustPolicies(of account: AccountID, affectedBy change: PrincipalChange) -> [StoredPolicy] {
        (indexes[account]?.names[.role] ?? []).compactMap { _, id in
            let key: ResourceKey = identities.key(id, of: account)
            guard let role = identities[key], let trust = role.trust, change.mayAffect(trust.text) else { return nil }
            return StoredPolicy(of: role.arn(in: account), text: trust.text) { [identities] _, completion in
                guard identities[key]?.trust?.applying(change) != nil else { return completion(nil) }
                identities.put(key, usesReserve: true) { present throws(ResourceError) in
                    guard var role = present else { throw .notFound(key) }
                    role.trust = role.trust?.applying(change) ?? role.trust
                    return role
                } completion: { (result: Result<IAMIdentity, ResourceError>) in
                    guard case .failure(let error) = result, error != .notFound(key) else { return completion(nil) }
                    completion(error)
                }
            }
        }
    }

    /// Validates a trust policy. `remoteID` binds a user or role of an account that this cell does not host.
    func trustPolicy(validating text: String, partition: String, remoteID: (String, AccountID) -> String?)
        throws(IAMError) -> TrustPolicy
    {
        try TrustPolicy(validating: text, partition: partition) { text throws(IAMError) in
            guard let arn = ARN(text), let owner = AccountID(arn.account), !text.contains("*") else {
                throw Self.invalid(text)
            }
            guard Self.trusted(arn) != nil else { return nil }
            guard isHosted(owner) else { return remoteID(text, owner) }
            guard let id = principalID(text, in: owner) else { throw Self.invalid(text) }
            return id
        }
    }

    func principalID(_ text: String, in account: AccountID) -> String? {
        guard let arn = ARN(text), let named = Self.trusted(arn),
            let identity = identity(named.kind, named: named.name, in: account),
            identity.name == named.name, arn.service == "sts" || identity.path == PrincipalName(text)?.path
        else { return nil }
        return identity.id
    }

    /// Asks another cell for the id of a principal; nil if no cell with IAM hosts its account.
    func lookUp(
        _ arn: String,
        of owner: AccountID,
        for account: AccountID,
        completion: @escaping (Result<String?, IAMError>) -> Void
    ) {
        guard let forwarder = router.forwarder else { return completion(.success(nil)) }
        let frame = CallFrame(method: Self.lookupMethod, account: owner, source: account, body: Array(arn.utf8))
        forwarder.call(frame, timeout: .seconds(5), isIdempotent: true) { result in
            switch result {
            case .success(let bytes):
                let id = String(decoding: bytes, as: UTF8.self)
                completion(UniqueID.isOfPrincipal(id) ? .success(id) : .failure(Self.invalid(arn)))
            case .failure(let failure) where failure.code == .noRoute || failure.code == .unsupported:
                completion(.success(nil))
            case .failure(let failure):
                completion(
                    .failure(
                        IAMError(
                            .serviceFailure,
                            "The cell of \(arn) did not confirm the principal: \(failure.message)"
                        )
                    )
                )
            }
        }
    }

    private static func invalid(_ arn: String) -> IAMError {
        IAMError(.malformedPolicy, #"Invalid principal in policy: "AWS":"\#(arn)""#)
    }

    /// The user or role behind the ARN of a principal.
    private static func trusted(_ arn: ARN) -> (kind: IAMIdentity.Kind, name: String)? {
        if let name = PrincipalName(arn.description) { return (.init(name.kind), name.name) }
        let parts = arn.resource.split(separator: "/")
        return parts.count == 3 && parts[0] == "assumed-role" ? (.role, String(parts[1])) : nil
    }
}
