import EventModel
import SansIO

/// Rules for particular actions, which API calls and explanations share.
extension AccessRequest {
    /// The actions that no queue policy can grant to another account.
    public static let ownerOnlyActions: Set<String> = [
        "sqs:AddPermission", "sqs:RemovePermission", "sqs:CreateQueue", "sqs:DeleteQueue", "sqs:ListQueues",
        "sqs:ListQueueTags", "sqs:SetQueueAttributes", "sqs:TagQueue", "sqs:UntagQueue", "sqs:StartMessageMoveTask",
        "sqs:ListMessageMoveTasks", "sqs:CancelMessageMoveTask",
    ]

    /// The actions on a bus whose resource is `*` within an account (spec: control §8.4).
    private static let wildcardActions: Set<String> = [
        "events:PutPermission", "events:RemovePermission", "events:ListRules", "events:ListRuleNamesByTarget",
    ]

    /// The requests that must all be allowed for an action. One that is granted on `*` can still be denied on its bus, except
    /// to the account's root, so that no policy locks a bus for good.
    public static func checks(
        subject: Subject,
        action: String,
        resource: PolicyResource,
        origin: RequestOrigin,
        keys: ConditionValues = []
    ) -> [AccessRequest] {
        var request = AccessRequest(subject: subject, action: action, resource: resource, origin: origin, keys: keys)
        guard isGrantedOnAll(action, of: subject, on: resource) else { return [request] }
        let all = PolicyResource.all(of: resource.account, in: resource.region)
        let grant = AccessRequest(subject: subject, action: action, resource: all, origin: origin, keys: keys)
        request.needsAllow = false
        // Guardrails hold for the root too.
        if PolicyDecider.isRoot(subject.name) { request.policy = nil }
        return [grant, request]
    }

    /// Whether Busbar itself acts for the account without a role. Tenants' policies see the account's root, and guardrails a service.
    var isOwnWork: Bool {
        switch origin {
        case .service: break
        case .client(let connection) where connection.isOwnWork: break
        case .client, .simulation: return false
        }
        switch subject {
        case .principal(let arn, _), .remote(let arn, _, _, _): return PolicyDecider.isRoot(arn)
        case .role, .session, .service: return false
        }
    }

    /// Whether an action has two ``checks(subject:action:resource:origin:keys:)``. Otherwise, the plain request is the only one.
    package static func isGrantedOnAll(_ action: String, of subject: Subject, on resource: PolicyResource) -> Bool {
        action.utf8.span.starts(with: "events:") && subject.account == resource.account
            && wildcardActions.contains(action)
    }
}

extension AccessRequest.Subject {
    /// The root of an account of this cell. A request gives it the partition of its resource.
    package static func root(of account: AccountID) -> Self {
        .principal(arn: "arn:aws:iam::\(account):root", account: account)
    }

    /// The account of the principal, or the one for which a service acts.
    package var account: AccountID {
        switch self {
        case .principal(_, let account), .role(_, _, let account), .remote(_, _, let account, _),
            .service(_, _, let account):
            account
        case .session(_, let session): session.account
        }
    }

    /// The role's ARN and the session's name, if the subject is a session of a role of this cell.
    package var roleSession: (role: String, name: String)? {
        switch self {
        case .role(let arn, let name, _): (arn, name)
        case .session(let arn, let session): (arn, session.name)
        case .principal, .remote, .service: nil
        }
    }

    /// The subject under its name in a partition, so that `aws:PrincipalArn` does not depend on what the caller wrote.
    func named(in partition: String) -> Self {
        if case .service = self { return self }
        if partition == "aws", name.hasBytePrefix("arn:aws:") { return self }
        let present = name.utf8.dropFirst("arn:".utf8.count).prefix { $0 != UInt8(ascii: ":") }
        guard !present.elementsEqual(partition.utf8), var arn = ARN(name) else { return self }
        arn.partition = partition
        switch self {
        case .principal: return .principal(arn: arn.description, account: account)
        case .role(_, let session, _): return .role(arn: arn.description, session: session, account: account)
        case .session(_, let session): return .session(role: arn.description, session)
        case .remote(_, let session, _, let organization):
            return .remote(arn: arn.description, session: session, account: account, organization: organization)
        case .service: return self
        }
    }
}
