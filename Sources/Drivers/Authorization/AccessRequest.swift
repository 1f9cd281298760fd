import AccessPolicy
import EventModel
import SansIO

/// A question to the policy engine: may this principal do this action on that resource?
public struct AccessRequest: Sendable {
    /// Who acts.
    public enum Subject: Sendable, Equatable {
        /// A principal of an account, by its ARN, e.g. `arn:aws:iam::111122223333:root`.
        case principal(arn: String, account: AccountID)
        /// A session of the role that a rule's target names (spec: control §7.5).
        case role(arn: String, session: String, account: AccountID)
        /// A session that STS has issued, with the ARN of its role in the partition of the request.
        case session(role: String, RoleSession)
        /// A principal of an account that a remote cell hosts and the sending node's certificate covers. The remote cell has
        /// asked the principal's own policies. Only the account is proven, so the resource's policy must allow the request,
        /// even if the account owns the resource.
        case remote(arn: String, session: String, account: AccountID, organization: RemoteOrganization)
        /// A service acting for a resource, e.g. `events.amazonaws.com` for a rule (spec: patterns §5.6).
        case service(name: String, sourceARN: String, sourceAccount: AccountID)
    }

    /// Who acts.
    public var subject: Subject
    /// The action, e.g. `events:PutEvents`.
    public var action: String
    /// The canonical ARN of the resource.
    public let resource: String
    /// The account that owns the resource.
    public let resourceAccount: AccountID
    /// The text of the resource's policy; nil if none applies.
    public package(set) var policy: String?
    /// Where the request comes from.
    public let origin: RequestOrigin
    /// The condition keys of the action, such as `events:source` and the tags of the request. The decider derives all global keys.
    public let keys: ConditionValues
    /// Values that replace the true ones, so that an explanation can try others. Never authorize an action with them.
    package var assumedKeys: ConditionValues = []
    /// What another cell states about the organization of the account for which its service acts.
    package var sourceOrganization: RemoteOrganization = .unstated
    /// The region of the resource, if it has one.
    let region: String?
    let resourceTags: [Tag]
    /// Further condition keys that describe the resource.
    let resourceKeys: ConditionValues
    /// Other names of the resource, which can only restrict access.
    let resourceAliases: [String]
    /// Other values of condition keys, which can only restrict access.
    public var contextAliases: ConditionValues
    /// Whether a statement must allow the request. If not, only an explicit Deny refuses it.
    public var needsAllow: Bool = true
    /// Whether another cell has the resource, so that its tags are unknown.
    package var isInRemoteCell: Bool
    /// Whether `kms:ResourceAliases` can have any value.
    let hasUnknownAliases: Bool
    /// Whether `events:source` and `events:detail-type` can have any value where ``keys`` has none.
    package var isForAnyEvent: Bool = false
    /// Whether conditions on these two keys count in the subject's favour. A refusal then holds for every event, and a permission for none.
    package var isForSomeEvent: Bool = false
    /// Whether a subject of another cell is the role of a poller, which names no source but is no client either.
    var isFromPoller: Bool = false
    /// See ``PolicyResource/rule``.
    let rule: SubscriberRule?

    /// Creates a request. The resource determines its tags, `aws:RequestedRegion` and the partition of the subject.
    public init(
        subject: Subject,
        action: String,
        resource: PolicyResource,
        origin: RequestOrigin,
        keys: ConditionValues = []
    ) {
        let partition = resource.region.map(ARN.partition)
        if let partition { self.subject = subject.named(in: partition) } else { self.subject = subject }
        self.action = action
        self.resource = resource.arn
        resourceAccount = resource.account
        policy = subject.account != resource.account && Self.ownerOnlyActions.contains(action) ? nil : resource.policy
        resourceAliases = resource.aliases
        isInRemoteCell = resource.isInRemoteCell
        hasUnknownAliases = resource.hasUnknownAliases
        var aliases: ConditionValues = resource.inheritedTags.map { ("aws:ResourceTag/\($0.key)", [$0.value]) }
        // Principals are declared in the partition `aws`, so a Deny with that name holds in every region.
        if let partition, partition != "aws", subject.name.hasPrefix("arn:") {
            aliases.append(("aws:PrincipalArn", [subject.named(in: "aws").name]))
        }
        contextAliases = aliases
        self.origin = origin
        self.keys = keys
        region = resource.region
        resourceTags = resource.tags
        resourceKeys = resource.attributes
        rule = resource.rule
    }

    /// The resource on whose behalf the subject acts. A service that serves a client, as for a webhook, has one too.
    var source: (arn: String, account: AccountID)? {
        if case .service(_, let arn, let account) = subject { return (arn, account) }
        if case .service(let arn, let account) = origin { return (arn, account) }
        return nil
    }
}

/// The policy engine's answer.
public enum AccessVerdict: Sendable, Equatable {
    /// The request is allowed.
    case allowed
    /// The request is refused; the text is the one that clients see (spec: control §8.9).
    case denied(String)

    /// Whether the request is allowed.
    public var isAllowed: Bool { self == .allowed }
}

/// Decides access for the router and the queues.
public protocol AccessDecider: AnyObject {
    /// Decides a request. It is denied if the budget runs out.
    func decide(_ request: AccessRequest, work: WorkBudget) -> AccessVerdict

    /// Whether a service may assume a role for a resource, e.g. `events.amazonaws.com` for a rule (spec: control §10.1).
    ///
    /// - Parameters:
    ///   - role: the role's ARN.
    ///   - account: the account that owns the resource; roles of other accounts are refused.
    ///   - service: the service's principal.
    ///   - sourceARN: the ARN of the resource.
    ///   - work: the budget of the call or step.
    /// - Returns: the answer; a refusal has AWS's text for roles that cannot be assumed (spec: control §4.2).
    func assume(role: String, of account: AccountID, by service: String, for sourceARN: String, work: WorkBudget)
        -> AccessVerdict

    /// Decides like ``decide(_:work:)`` and explains why, in lines for a person.
    func explain(_ request: AccessRequest, work: WorkBudget) -> AccessExplanation

    /// The organization of an account, as this cell's configuration states it; nil for none.
    func organization(of account: AccountID) -> OrganizationPlace?

    /// What is wrong with a text as the policy of a resource; nil when it is valid.
    func fault(inPolicy text: String, work: WorkBudget) -> String?

    /// What is doubtful about a valid policy, one line each.
    func warnings(aboutPolicy text: String) -> [String]

    /// Whether the decision of a request may depend on one of these condition keys. True if the policies cannot be asked.
    func dependsOn(_ keys: [String], for request: AccessRequest, work: WorkBudget) -> Bool

    /// Whether `busbar:Member` may hide a field of events from the subject. True if the policies cannot be asked.
    func hidesFields(from request: AccessRequest, work: WorkBudget) -> Bool
}

extension AccessDecider {
    /// Any field may be hidden.
    public func hidesFields(from request: AccessRequest, work: WorkBudget) -> Bool { true }

    /// Every key may matter.
    public func dependsOn(_ keys: [String], for request: AccessRequest, work: WorkBudget) -> Bool { true }

    /// No organization.
    public func organization(of account: AccountID) -> OrganizationPlace? { nil }
}

/// A decision with its reasons.
public struct AccessExplanation: Sendable, Equatable {
    /// The answer.
    public var verdict: AccessVerdict
    /// The statement that decided; for a refusal, the statement that came closest and what did not match.
    public var lines: [String]
    /// Whether only this cell's policies were asked, because the remote cell of the bus has not answered.
    public var isOpen = false
    /// The deciding or the closest statement: the kind and index of its policy, its own index, its Sid. Indices start at zero.
    public var statement: (policy: String, policyIndex: Int, index: Int, sid: String?)?

    /// Creates an explanation.
    public init(
        verdict: AccessVerdict,
        lines: [String],
        statement: (policy: String, policyIndex: Int, index: Int, sid: String?)? = nil
    ) {
        self.verdict = verdict
        self.lines = lines
        self.statement = statement
    }

    /// Compares the answers and the lines, which name the statement.
    public static func == (left: AccessExplanation, right: AccessExplanation) -> Bool {
        left.verdict == right.verdict && left.lines == right.lines
    }
}
