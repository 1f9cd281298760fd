import EventModel
import Expressions
import SansIO

/// An event bus as its owner described it. Members that echo requests are kept as JSON.
public struct Bus: Sendable, Equatable {
    /// When the bus was created.
    public var created: Timestamp
    /// When the bus was last changed.
    public var modified: Timestamp
    /// The owner's description.
    public var description: String?
    /// The key identifier as given. The key ring has the key that it named.
    public var kmsKeyIdentifier: String?
    /// `DeadLetterConfig` as given.
    public var deadLetterConfig: JSONObject?
    /// `LogConfig` as given.
    public var logConfig: JSONObject?
    /// The resource policy, byte for byte, or nil.
    public var policy: String?
    /// Tags in the order in which they were set.
    public var tags: [Tag] = []

    /// Creates a bus without optional members.
    public init(created: Timestamp) {
        self.created = created
        modified = created
    }
}

/// A rule of a bus.
public struct Rule: Sendable, Equatable {
    /// Whether a rule takes events.
    public enum State: String, Sendable {
        /// The rule takes events.
        case enabled = "ENABLED"
        /// The rule takes no events.
        case disabled = "DISABLED"
        /// The rule takes events, read-only management events included.
        case enabledWithAllManagementEvents = "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"
    }

    /// The rule's name, unique on its bus.
    public var name: String
    /// The event pattern, byte for byte.
    @TextKeys public var pattern: String?
    /// The schedule expression, as given.
    public var schedule: String?
    /// Whether the rule takes events.
    public var state: State = .enabled
    /// The owner's description.
    @TextKeys public var description: String?
    /// `RoleArn` of the rule, kept as given.
    public var roleARN: String?
    /// The account that created the rule.
    public var createdBy: AccountID
    /// The service that made the rule and alone may change it; nil for the owner's rules.
    public var managedBy: String?
    /// Tags in the order in which they were set.
    public var tags: [Tag] = []
    /// Targets in the order in which they were put.
    public var targets: [Target] = []

    /// The tag that makes a rule ordered. Its value is a field of the events, or ``unordered``.
    public static let orderTag: String = "busbar:order-by"
    /// Says that a rule needs no order, although an ordered rule sends it events.
    public static let unordered: String = "none"

    /// The field by whose values the targets get events in order; nil for no order.
    public var orderBy: String? { tags.first { $0.key == Self.orderTag && $0.value != Self.unordered }?.value }

    /// Creates a rule without targets.
    public init(name: String, createdBy: AccountID) {
        self.name = name
        self.createdBy = createdBy
    }
}

/// A target of a rule. A change makes a new revision with a new key; deliveries keep their revision (spec: patterns §5.1).
public struct Target: Sendable, Equatable {
    /// The revision's key.
    public var key: UInt64
    /// The target's id, unique in its rule.
    public var id: String
    /// The ARN that events go to.
    public var arn: String
    /// The target exactly as it was put.
    public var definition: JSONObject
    /// The ``Rule/orderBy`` of its rule when the revision was made.
    public var orderBy: String?
    /// Set if the role belongs to another account than the rule.
    package var subscription: Subscription?
    /// Read it with ``CatalogState/author(of:rule:on:)``.
    package var author: TargetAuthor?
    /// Whether another account has put it. False for targets that were stored in format 5 or earlier.
    package var isSubscribed: Bool = false

    package init(key: UInt64, id: String, arn: String, definition: JSONObject) {
        self.key = key
        self.id = id
        self.arn = arn
        self.definition = definition
    }

    /// Compares the ARN and the definition byte by byte.
    func isSame(arn: String, definition: JSONObject) -> Bool {
        guard self.arn.utf8.elementsEqual(arn.utf8) else { return false }
        return JSONValue.object(self.definition).bytes == JSONValue.object(definition).bytes
    }
}

/// A target revision with its rule: all that a delivery needs, kept as long as deliveries wait.
public struct TargetRevision: Sendable, Equatable {
    /// The rule's bus.
    public var bus: BusAddress
    /// The rule's name.
    public var rule: String
    /// The target.
    public var target: Target

    package init(bus: BusAddress, rule: String, target: Target) {
        self.bus = bus
        self.rule = rule
        self.target = target
    }

    /// The ARN of the rule, of the pipe, of the subscriber, of the sending function, or of the group whose schedules have the target.
    public var ruleARN: String {
        if let sendingFunction {
            let resource: String = "function:\(sendingFunction)"
            return ARN(service: "lambda", region: bus.region, account: "\(bus.account)", resource: resource).description
        }
        if let subscriberPath {
            let resource: String = "subscriber/\(subscriberPath)"
            return ARN(service: "events", region: bus.region, account: "\(bus.account)", resource: resource).description
        }
        guard let pipe else { return scheduleGroup.map { bus.groupARN($0) } ?? bus.ruleARN(rule) }
        return ARN(service: "pipes", region: bus.region, account: "\(bus.account)", resource: "pipe/\(pipe)")
            .description
    }
}

extension TargetRevision {
    /// The name of the rule of accepted invocations. No rule can have it.
    package static let invocationRule: String = "lambda:Invoke"

    /// Whether the deliveries are invocations that a caller of Invoke left to this cell, and not events of a rule.
    package var isInvocation: Bool { rule == Self.invocationRule }

    /// Whether the target is a retained bus.
    package var leadsToRetainedBus: Bool { ARN(target.arn)?.resource.utf8.starts(with: "event-busv2/".utf8) ?? false }

    /// Whether the `InputTemplate` is `{% … %}`.
    package var hasExpression: Bool {
        target.definition["InputTransformer"]?.object?["InputTemplate"]?.string.map(Expression.isExpression) ?? false
    }

    private static let pipePrefix: String = "pipes:"

    /// The name of the pipe that has this target. Such a revision is not in the catalog.
    package var pipe: String? {
        rule.hasBytePrefix(Self.pipePrefix) ? String(rule.dropFirst(Self.pipePrefix.count)) : nil
    }

    package static func rule(ofPipe name: String) -> String { pipePrefix + name }

    private static let functionPrefix: String = "function:"

    /// The name of the function that sends its results to this target, as a pipe would. Such a revision is not in the catalog.
    package var sendingFunction: String? {
        rule.hasBytePrefix(Self.functionPrefix) ? String(rule.dropFirst(Self.functionPrefix.count)) : nil
    }

    package static func rule(ofFunction name: String) -> String { functionPrefix + name }

    private static let subscriberPrefix: String = "subscriber:"

    /// `NAME/ID` of the subscriber of a retained bus that has this target.
    package var subscriberPath: String? {
        rule.hasBytePrefix(Self.subscriberPrefix) ? String(rule.dropFirst(Self.subscriberPrefix.count)) : nil
    }

    package static func rule(ofSubscriber path: String) -> String { subscriberPrefix + path }
}
