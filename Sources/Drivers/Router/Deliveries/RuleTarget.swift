import Accounting
import Authorization
import Delivery
import Encryption
import EventModel
import EventTransform
import Metrics
import RetryControl
import SansIO
import StorePorts

/// A target revision with its parsed definition: what every target kind needs for deliveries.
package final class RuleTarget {
    package let revision: TargetRevision
    /// Whether the definition has `Input`, `InputPath` or `InputTransformer`.
    let hasInputForm: Bool
    /// Compiled in the target's own turn, because the first event of a bus prepares all its targets in one.
    package private(set) lazy var input: TargetInput = {
        chargeCompiling("InputTransformer")
        return (try? TargetInput(revision.target.definition)) ?? .event
    }()
    /// Whether attempts may wait for ``ExpressionRunner``.
    let mayWaitForExpressions: Bool
    /// What the expression has made of the events in flight, by their sequences.
    var transformed: [UInt64: Result<[UInt8], DeliveryFailure>] = [:]
    /// The size of the expression's largest result of late.
    var usualResultBytes: Int = 0
    /// What all targets of the account share of their events.
    package let events: ParsedEvents
    package let retryPolicy: RetryPolicy
    /// The ARN of the dead-letter queue, if there is one.
    package let deadLetterQueue: String?
    package let roleARN: String?
    /// The other account that has put the target without a role.
    let author: Subscription?
    /// The ARN of the rule, or of the group of schedules.
    package let rule: String
    /// Whether the target belongs to schedules and not to a rule.
    package let isScheduled: Bool
    /// Whether the target belongs to a pipe, or to a function that sends its results in the same way.
    package let isPiped: Bool
    /// Nil unless the target belongs to a subscriber of a retained bus.
    package let subscriber: SubscriberForm?
    /// Whether that pipe or its queue has a tenant's key. The pipe sets it for each batch.
    package var isPipedUnderKey: Bool = false
    /// See ``RouterSettings/strictCompatibility``. The dispatcher sets it.
    var isStrict: Bool = false
    /// The records of a pipe's attempts in flight, by their sequences.
    var piped: [UInt64: PipedRecord] = [:]
    /// The name of the session in which the role acts.
    let session: String
    /// The ARN of the principal that delivers: the role or the account's root.
    let principal: String

    /// Nil unless the target is a webhook.
    private(set) lazy var webhook: MetricSubject? = MetricResource(webhook: revision.target.arn)?
        .subject(of: account, in: revision.bus.region)

    /// Nil unless the rule is ordered.
    let order: OrderField?
    /// For an ordered target, its earlier revisions that may still have deliveries; nil until they are looked up.
    var earlierRevisions: [UInt64]?
    /// The ``ForwardEntry/epoch`` of its entries; 0 until the next one is taken.
    var epoch: UInt64 = 0

    /// When another cell last reported the account of the dead-letter queue as suspended.
    var lettersSuspendedAt: Timestamp?

    /// The account that owns the target, if it is a queue or a function.
    let owner: AccountID?
    /// The same, also for a bus.
    let receiver: AccountID?
    let scheduleKey: ScheduleKey?
    /// The bus whose key the deliveries need; nil for schedules and invocations, which only count in its book.
    let keyedBus: KeyedResource?
    /// The same for a subscriber in the account of its retained bus, with the ARN of that bus.
    let keyedLog: (resource: KeyedResource, bus: String)?

    package static func owner(ofQueueOrFunction text: String) -> AccountID? {
        guard let arn = ARN(text), arn.service == "sqs" || arn.service == "lambda" else { return nil }
        return AccountID(arn.account)
    }

    package var account: AccountID { revision.bus.account }
    /// The service that delivers.
    var service: String {
        guard isPiped else { return isScheduled ? ServicePrincipal.scheduler : ServicePrincipal.events }
        return revision.pipe == nil ? ServicePrincipal.lambda : ServicePrincipal.pipes
    }

    /// Whether a bus gets new events, as from a caller, and not those of the rule's bus.
    var putsEvents: Bool { isScheduled || isPiped }

    /// The classic bus that the events leave; nil if they come from no such bus.
    package var sourceBus: BusAddress? { putsEvents || subscriber != nil ? nil : revision.bus }

    init(_ revision: TargetRevision, events: ParsedEvents, author: Subscription? = nil) {
        self.author = author
        self.events = events
        self.revision = revision
        let definition = revision.target.definition
        hasInputForm =
            definition["Input"]?.string != nil || definition["InputPath"]?.string != nil
            || definition["InputTransformer"]?.object != nil
        mayWaitForExpressions =
            revision.hasExpression || !SubscriberTarget.expressions(in: .object(revision.subscriberSettings)).isEmpty
        subscriber = SubscriberForm(revision, events: events)
        order =
            subscriber == nil
            ? revision.target.orderBy.flatMap { OrderField($0) } : revision.target.orderBy.map { _ in .group }
        retryPolicy = RetryPolicy(ofTarget: definition) ?? RetryPolicy()
        let letters: String? = definition["DeadLetterConfig"]?.object?["Arn"]?.string
        // What a withdrawal stops must not reach the author as a dead letter. PutTargets refuses such a queue.
        deadLetterQueue =
            author == nil || letters.flatMap { AccountID(owning: $0) } == revision.bus.account ? letters : nil
        let partition = ARN.partition(of: revision.bus.region)
        roleARN = definition["RoleArn"]?.string.map { ARN($0)?.canonicalRole(in: partition).description ?? $0 }
        rule = revision.ruleARN
        owner = Self.owner(ofQueueOrFunction: revision.target.arn)
        receiver = owner ?? BusAddress(arn: revision.target.arn)?.account
        isScheduled = revision.scheduleGroup != nil
        isPiped = revision.pipe != nil || revision.sendingFunction != nil
        scheduleKey = isScheduled ? ScheduleKey(definition[ScheduleKey.field]) : nil
        keyedBus = revision.keyedBus
        keyedLog = revision.ownRetainedBus.map { ($0.keyed, $0.description) }
        session =
            revision.scheduleGroup ?? revision.pipe ?? revision.sendingFunction ?? revision.subscriber?.name
            ?? revision.rule
        principal = roleARN ?? "arn:\(partition):iam::\(revision.bus.account):root"
    }

    /// The rule as the sender of events to another bus (spec: control §7.5). A schedule puts events as any caller does.
    package private(set) lazy var sender: EventSender = {
        let subscription: Subscription? = revision.target.subscription
        var role = roleARN.map {
            EventSender.AssumedRole(arn: $0, rule: rule, account: subscription?.account ?? account, service: service)
        }
        role?.boundUse = subscription.map {
            EventSender.BoundUse(by: account, subscription: $0, organization: .unstated)
        }
        var sender: EventSender = EventSender(
            subject: role.map { .role(arn: $0.arn, session: session, account: $0.account) }
                ?? .principal(arn: principal, account: account),
            name: rule,
            role: role,
            isRule: !putsEvents,
            isRoot: role == nil,
            origin: origin
        )
        sender.author = author.map { EventSender.Author($0) }
        return sender
    }()

    package var origin: RequestOrigin { .service(sourceARN: rule, account: account) }

    /// The role that delivers. Schedules and subscribers send their dead letters with it too, but a rule does not.
    func role(forDeadLetter isDeadLetter: Bool) -> EventSender.AssumedRole? {
        isDeadLetter && !isScheduled && subscriber == nil ? nil : sender.role
    }

    /// Who delivers to anything but a bus, and uses its key.
    func subject(forDeadLetter isDeadLetter: Bool) -> AccessRequest.Subject {
        guard role(forDeadLetter: isDeadLetter) == nil else { return sender.subject }
        return .service(name: service, sourceARN: rule, sourceAccount: account)
    }

    /// Charges the account for compiling the paths in a field of the definition.
    package func chargeCompiling(_ field: String) {
        events.linearWork.charge(64 * (revision.target.definition[field]?.bytes.count ?? 0))
    }

    /// The payload that the target's input form makes of the envelope that begins at an offset of a stored event.
    func render(_ stored: [UInt8], from start: Int, acceptedAt: Timestamp, work: WorkBudget) -> TransformOutcome {
        let context = TransformContext(ruleARN: rule, ruleName: revision.rule, ingestionTime: acceptedAt)
        let document: EventDocument =
            switch input {
            case .constant, .expression: EventDocument([])
            case .event: EventDocument(Array(CloudEventField.removed(from: stored[start...])))
            case .path, .transformer: events.document(of: stored, from: start)
            }
        if case .event = input { work.charge(stored.count / 4) }
        return input.render(document, context: context, work: work)
    }
}

extension RetryPolicy {
    /// The policy of a target, with the service's defaults (spec: patterns §5.2); nil if a value is out of its range.
    init?(ofTarget definition: JSONObject) {
        let retry: JSONObject? = definition["RetryPolicy"]?.object
        self.init(
            maximumRetryAttempts: retry?["MaximumRetryAttempts"]?.integer ?? 185,
            maximumEventAgeInSeconds: retry?["MaximumEventAgeInSeconds"]?.integer ?? 86_400
        )
    }
}

extension TargetInput {
    /// Reads and checks the input form of a target definition.
    ///
    /// - Throws: ``TargetInputError`` with the reason for the client.
    public init(_ definition: JSONObject) throws(TargetInputError) {
        var transformer: (variables: [InputVariable], template: String)?
        if let object = definition["InputTransformer"]?.object {
            let variables = (object["InputPathsMap"]?.object?.members ?? []).map { member in
                InputVariable(name: member.key, path: member.value.string ?? "")
            }
            transformer = (variables, object["InputTemplate"]?.string ?? "")
        }
        try self.init(
            input: definition["Input"]?.string,
            inputPath: definition["InputPath"]?.string,
            transformer: transformer
        )
    }
}

extension DeliveryFailure {
    /// A failure that no further attempt can mend. A missing permission or resource must be described without quotes.
    package static func permanent(_ code: String, _ message: String) -> DeliveryFailure {
        let failure: DeliveryFailure = DeliveryFailure(code: code, message: message, isRetryable: false)
        return code == "NO_PERMISSIONS" || code == "NO_RESOURCE" ? failure.quotingNothing : failure
    }

    package static let unreadable = permanent("INTERNAL_ERROR", "The event cannot be read.")

    /// The target's input form makes text that is not JSON.
    static func invalidInput(_ text: [UInt8]) -> DeliveryFailure {
        DeliveryFailure(code: "INVALID_JSON", message: "Invalid input for target.", isRetryable: false, body: text)
    }

    /// The paths of an input transformer take too many steps for an event.
    package static var costlyInput: DeliveryFailure {
        .permanent("INVALID_PARAMETER", WorkBudget.excess("Transforming the input") + ". Use fewer paths with [*].")
    }

    /// The account that owns the target has reached a quota. The delivery waits as for any target that fails for a while; the
    /// owner makes room by receiving messages, or gets a higher quota.
    init(_ excess: QuotaExcess) {
        self.init(
            code: "RESOURCE_LIMIT_EXCEEDED",
            message: excess.description,
            isRetryable: true,
            retryWithin: .seconds(60)
        )
    }

    /// A failure of this cell's own store. It is not the target's fault and does not count as an attempt: the delivery waits
    /// until the store takes it. Only a delivery that the store can never take fails.
    package init(_ error: StoreError) {
        self.init(
            code: "INTERNAL_ERROR",
            message: error.reason,
            isRetryable: error.code != .tooLarge,
            isOwn: error.code != .tooLarge,
            retryAfter: .seconds(1)
        )
    }
}
