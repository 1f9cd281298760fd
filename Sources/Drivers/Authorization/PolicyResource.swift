import AccessPolicy
import EventModel
import Queues

/// Condition keys with their values.
public typealias ConditionValues = [(key: String, values: [String])]

/// A resource as policies see it: its canonical ARN, owner, tags and policy.
///
/// No initializer takes the text of a request. Values come from ``ResourceResolver``, which derives them from the same typed
/// address that the action uses.
public struct PolicyResource: Sendable {
    /// The canonical ARN, or `*`.
    public let arn: String
    /// The account that owns the resource.
    public private(set) var account: AccountID
    /// The region in which the resource is used; nil if it is unknown.
    package let region: String?
    package var tags: [Tag] = []
    /// The text of the resource-based policy.
    package var policy: String?
    /// Other names of the resource. They can restrict access, but never grant it.
    package var aliases: [String] = []
    /// The tags of the resource's container. They can restrict access, but never grant it.
    package var inheritedTags: [Tag] = []
    /// Further condition keys that describe the resource.
    package var attributes: ConditionValues = []
    /// Whether another cell has the resource, so that its tags are unknown.
    package var isInRemoteCell: Bool = false
    /// Whether it is a KMS key whose cell could not list its aliases.
    package var hasUnknownAliases: Bool = false
    /// Whether the ARN is that of an alias which this cell does not have. Its own cell may know what it stands for.
    package var isUnresolvedAlias: Bool = false
    /// For a subscriber or its bus, the rule that guardrails see in a request that defines the subscriber.
    package var rule: SubscriberRule?

    package init(
        arn: String,
        account: AccountID,
        region: String?,
        tags: [Tag] = [],
        policy: String? = nil,
        aliases: [String] = [],
        inheritedTags: [Tag] = [],
        attributes: ConditionValues = []
    ) {
        self.arn = arn
        self.account = account
        self.region = region
        self.tags = tags
        self.policy = policy
        self.aliases = aliases
        self.inheritedTags = inheritedTags
        self.attributes = attributes
    }

    /// The resource `*`, for actions that have no resource.
    public static func all(of account: AccountID, in region: String?) -> PolicyResource {
        PolicyResource(arn: "*", account: account, region: region)
    }

    /// The resource for a check in which only the policies of a caller of `account` decide.
    public func forIdentityPolicies(of account: AccountID) -> PolicyResource {
        var resource = self
        resource.account = account
        resource.policy = nil
        return resource
    }
}

/// A resolved name: the address that an action uses, and the same resource as policies see it.
public struct Resolved<Address: Sendable>: Sendable {
    /// What the action uses.
    public let address: Address
    /// What the policy check uses.
    public let resource: PolicyResource

    package init(address: Address, resource: PolicyResource) {
        self.address = address
        self.resource = resource
    }
}

extension Resolved where Address == Queue? {
    /// Resolves a queue that exists, for an action that needs more than its key.
    package init(keeping queue: Queue) {
        address = queue
        resource = Resolved<QueueKey>(queue).resource
    }
}

extension Resolved where Address == QueueKey {
    /// Resolves a queue that exists.
    public init(_ queue: Queue) {
        self.init(queue.key, arn: queue.arnText, tags: queue.tags, policy: queue.attributes.policy)
    }

    /// Resolves a queue that may not exist. Expired messages have the permissions of their queue.
    public init(_ key: QueueKey, in driver: QueueDriver) {
        if let source = key.expiredFrom {
            var resource: PolicyResource = Resolved(source, in: driver).resource
            resource.aliases.append(key.description)
            self.init(address: key, resource: resource)
        } else if let queue = driver.queue(key) {
            self.init(queue)
        } else {
            self.init(key, arn: key.description, tags: [], policy: nil)
        }
    }

    private init(_ key: QueueKey, arn: String, tags: [Tag], policy: String?) {
        address = key
        resource = PolicyResource(
            arn: arn,
            account: key.account,
            region: key.region,
            tags: tags,
            policy: policy
        )
    }
}

extension ARN {
    /// The ARN with the partition of its region. An ARN without a region is unchanged.
    package var canonical: ARN {
        region.isEmpty ? self : ARN(service: service, region: region, account: account, resource: resource)
    }

    /// The canonical ARN of a role that is used in a region of `partition`. Roles are declared in the partition `aws`, so that
    /// name is valid everywhere.
    package func canonicalRole(in partition: String) -> ARN {
        var role = self
        if role.partition != "aws" { role.partition = partition }
        return role
    }
}
