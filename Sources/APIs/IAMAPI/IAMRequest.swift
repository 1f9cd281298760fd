import AWSWire
import Authorization
import EventModel
import IAM
import Router

/// An entity or the error for its absence, with the resource that policies see.
typealias Found<Entity: Sendable> = Resolved<Result<Entity, IAMError>>

/// One call, and the entities that it names. Policies see an entity's stored ARN, however the request spells it.
struct IAMRequest {
    static let boundaryKey: String = "iam:PermissionsBoundary"

    let call: APICall
    var router: EventRouter { store.router }
    let store: IAMStore
    let fields: IAMFields

    init(_ call: APICall, _ store: IAMStore, _ fields: IAMFields = IAMFields()) {
        (self.call, self.store, self.fields) = (call, store, fields)
    }

    var account: AccountID { call.caller.account }
    var partition: String { ARN.partition(of: call.region) }
    var otherPartitions: [String] { router.context.partitions.union(["aws"]).subtracting([partition]).sorted() }

    /// An ARN in the partition of the call, or in another one.
    func named(_ text: String, in other: String? = nil) -> String {
        var arn = ARN(text)
        arn?.partition = other ?? partition
        return arn?.description ?? text
    }

    func found<Entity: Sendable>(_ entity: Result<Entity, IAMError>, as arn: String, tags: [Tag]? = nil) -> Found<
        Entity
    > {
        Resolved(
            entity: entity,
            as: arn,
            of: account,
            tags: tags ?? [],
            region: call.region,
            otherPartitions: otherPartitions
        )
    }

    func identity(_ kind: IAMIdentity.Kind, named name: String) -> Found<IAMIdentity> {
        guard let identity = store.identity(kind, named: name, in: account) else {
            return found(
                .failure(.missing(kind.rawValue, name)),
                as: "arn:aws:iam::\(account):\(kind.rawValue)/\(name)"
            )
        }
        return found(.success(identity), as: identity.arn(in: account), tags: identity.tags)
    }

    /// The user in `UserName`, or else the caller; nil for the root.
    static func userOrCaller(_ request: IAMRequest) throws(IAMError) -> Found<IAMIdentity?> {
        let caller = request.call.caller
        var name = PrincipalName(caller.arn)?.name
        if request.has("UserName") {
            name = try request.name("UserName")
        } else {
            guard case .principal = caller.subject else {
                throw IAMError(.validation, "Must specify userName when calling with non-User credentials")
            }
        }
        guard let name else { return request.found(.success(nil), as: caller.arn) }
        let user = request.identity(.user, named: name)
        return request.found(user.address.map(Optional.some), as: user.resource.arn, tags: user.resource.tags)
    }

    /// The stored ARN of the request's policy, if it can be attached or be a boundary.
    func attachable() throws(IAMError) -> String {
        let arn = fields.policyARN
        guard let policy = store.policy(arn, in: account), policy.owner != .configuration else {
            throw IAMError(.noSuchEntity, "Policy \(arn) does not exist or is not attachable.")
        }
        return policy.arn
    }
}

extension IAMError {
    static func missing(_ noun: String, _ name: String) -> IAMError {
        IAMError(.noSuchEntity, "The \(noun) with name \(name) cannot be found.")
    }
}
