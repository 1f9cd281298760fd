import EventModel
import Expressions
import SansIO

/// The target of a subscriber of a retained bus.
///
/// Its revision has the fields of a rule's target that mean the same, and the subscriber's own settings in ``field``. The event of a
/// delivery is ``RetainedEvent/stored``.
package enum SubscriberTarget {
    static let field: String = "Subscriber"
    /// The ``Target/orderBy`` of a FIFO subscriber.
    static let orderField: String = "EventGroupId"
    private static let targetID: String = "target"

    /// The revision for a configuration that ``check(_:bus:configuration:router:)`` has accepted.
    ///
    /// - Parameters:
    ///   - subscriber: the subscriber.
    ///   - bus: the bus that it reads.
    ///   - isOrdered: whether its type is `FIFO`.
    ///   - configuration: `InvokeConfiguration`, `Transformer`, `BatchConfiguration`, `RetryPolicy` and `OnFailureConfiguration`.
    ///   - key: the revision's key.
    ///   - rewinds: the number of its latest rewind, or 0. Duplicate windows tell the replayed events of each rewind from all earlier ones.
    /// - Returns: the revision.
    package static func revision(
        for subscriber: SubscriberARN,
        bus: RetainedBusARN,
        isOrdered: Bool,
        configuration: JSONObject,
        key: UInt64,
        rewinds: Int = 0
    ) -> TargetRevision {
        let invocation: JSONObject = configuration["InvokeConfiguration"]?.object ?? [:]
        var arn: String = invocation["TargetArn"]?.string ?? ""
        var parameters: JSONObject = ARN(arn).flatMap(block(for:)).flatMap { invocation[$0]?.object } ?? [:]
        if let qualifier = parameters["Qualifier"]?.string, !isExpression(qualifier) {
            if !qualifier.isEmpty, !arn.hasSuffix(":\(qualifier)") || ARN(arn).map(isQualified) == false {
                arn += ":\(qualifier)"
            }
            parameters["Qualifier"] = nil
        }
        var own: JSONObject = ["Bus": .string(bus.description), "Parameters": .object(parameters)]
        own["Transformer"] = configuration["Transformer"]
        own["MaxBatchSize"] = .integer(batchSize(of: configuration))
        own["MaxBatchWindowInSeconds"] = configuration["BatchConfiguration"]?.object?["MaxBatchWindowInSeconds"]
        own["Rewinds"] = .integer(rewinds)
        var definition: JSONObject = ["Arn": .string(arn), field: .object(own)]
        definition["RoleArn"] = invocation["RoleArn"]
        definition["RetryPolicy"] = retryPolicy(of: configuration)
        definition["DeadLetterConfig"] = deadLetterQueue(of: configuration).map { .object(["Arn": .string($0)]) }
        var target: Target = Target(key: key, id: targetID, arn: arn, definition: definition)
        target.orderBy = isOrdered ? orderField : nil
        return TargetRevision(
            bus: BusAddress(region: subscriber.region, account: subscriber.account, name: BusAddress.defaultName),
            rule: TargetRevision.rule(ofSubscriber: "\(subscriber.name)/\(subscriber.id)"),
            target: target
        )
    }

    /// `MaxBatchSize`, or its default for the target.
    package static func batchSize(of configuration: JSONObject) -> Int {
        if let given = configuration["BatchConfiguration"]?.object?["MaxBatchSize"]?.integer { return given }
        let arn: ARN? = configuration["InvokeConfiguration"]?.object?["TargetArn"]?.string.flatMap { ARN($0) }
        return arn?.service == "kinesis" || arn?.service == "firehose" ? 500 : 10
    }

    /// The member of `InvokeConfiguration` with the parameters for a target; nil if it takes none.
    static func block(for arn: ARN) -> String? {
        switch arn.service {
        case "sqs": "SqsParameters"
        case "sns": "SnsParameters"
        case "lambda": "LambdaParameters"
        case "kinesis": "KinesisParameters"
        case "states": "StepFunctionsParameters"
        case "events" where arn.resource.hasPrefix("api-destination/"): "HttpParameters"
        case "events" where RetainedBusARN(arn) != nil: "EventBusV2Parameters"
        default: nil
        }
    }

    package static func isExpression(_ text: String) -> Bool { Expression.isExpression(text) }

    /// The expressions among the names and the texts of parameters.
    package static func expressions(in value: JSONValue) -> [String] {
        switch value {
        case .object(let object):
            object.members.flatMap { (isExpression($0.key) ? [$0.key] : []) + expressions(in: $0.value) }
        case .array(let elements): elements.flatMap(expressions(in:))
        default: value.string.map { isExpression($0) ? [$0] : [] } ?? []
        }
    }

    /// Whether the ARN of a function has a version or an alias.
    static func isQualified(_ arn: ARN) -> Bool { arn.resource.utf8.count { $0 == UInt8(ascii: ":") } > 1 }

    static func deadLetterQueue(of configuration: JSONObject) -> String? {
        configuration["OnFailureConfiguration"]?.object?["Arn"]?.string
    }

    /// The policy in the words of a rule; nil unless the subscriber has set a limit.
    private static func retryPolicy(of configuration: JSONObject) -> JSONValue? {
        let given: JSONObject = configuration["RetryPolicy"]?.object ?? [:]
        let (attempts, age): (Int?, Int?) = (given["MaxRetryAttempts"]?.integer, given["MaxEventAgeInSeconds"]?.integer)
        guard attempts != nil || age != nil else { return nil }
        return .object([
            "MaximumRetryAttempts": .integer(attempts ?? 5), "MaximumEventAgeInSeconds": .integer(age ?? 300),
        ])
    }
}

extension TargetRevision {
    /// The subscriber that has this target; nil for the target of anything else.
    package var subscriber: SubscriberARN? { subscriberPath == nil ? nil : SubscriberARN(ruleARN) }

    /// Where its deliveries are counted. Those of subscribers have a book for each account and region, under a name that no bus can have.
    package var book: BusAddress {
        subscriberPath == nil ? bus : BusAddress(region: bus.region, account: bus.account, name: "(subscribers)")
    }

    /// The bus that the subscriber reads.
    package var subscribedBus: RetainedBusARN? { subscriberSettings["Bus"]?.string.flatMap { RetainedBusARN($0) } }

    /// The most events of a subscriber in one call to its target.
    package var maximumBatch: Int { subscriberSettings["MaxBatchSize"]?.integer ?? 1 }

    /// How long the events of a subscriber wait for their batch to fill.
    package var batchWindow: Duration { .seconds(subscriberSettings["MaxBatchWindowInSeconds"]?.integer ?? 0) }

    /// Whether the owner has limited the retries.
    package var hasRetryPolicy: Bool { target.definition["RetryPolicy"] != nil }

    var subscriberSettings: JSONObject {
        subscriberPath == nil ? [:] : target.definition[SubscriberTarget.field]?.object ?? [:]
    }
}

extension CatalogState {
    /// The present revision of the subscriber with a name; nil if there is none.
    package func revision(ofSubscriber name: String, region: String, account: AccountID) -> TargetRevision? {
        let prefix: String = TargetRevision.rule(ofSubscriber: "\(name)/")
        let keys: Set<UInt64> = index.revisions(of: account).filter { key in
            guard let revision = revision(key), !index.retired.contains(key) else { return false }
            return revision.bus.region == region && revision.rule.utf8.starts(with: prefix.utf8)
        }
        return keys.max().flatMap { revision($0) }
    }
}
