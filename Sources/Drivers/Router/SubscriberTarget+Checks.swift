import EventModel
import Queues
import SansIO

/// The checks of CreateSubscriber and UpdateSubscriber (spec: retained-buses §5).
extension SubscriberTarget {
    /// Checks a configuration whose members have valid types, lengths and ranges.
    package static func check(
        _ subscriber: SubscriberARN,
        bus: RetainedBusARN,
        configuration: JSONObject,
        router: EventRouter
    ) throws(TargetFault) {
        let invocation: JSONObject = configuration["InvokeConfiguration"]?.object ?? [:]
        let text: String = invocation["TargetArn"]?.string ?? ""
        guard !text.contains(":aws-sdk:") else {
            throw .unsupported("Busbar has no universal targets for subscribers. They have the targets of rules.")
        }
        guard let arn = ARN.ofResource(text) else { throw .malformed(text) }
        try checkPlace(of: arn, for: subscriber, bus: bus, kinds: router.targets.kinds)
        try checkBlocks(in: invocation, for: arn)
        try checkTransformer(configuration["Transformer"]?.object ?? [:], for: arn)
        if let text = deadLetterQueue(of: configuration) {
            guard let queue = ARN.ofResource(text), queue.service == "sqs", queue.region == subscriber.region,
                AccountID(queue.account) == subscriber.account
            else { throw .invalid("OnFailureConfiguration.Arn must be a queue of the subscriber's account and region") }
            try router.targets.kinds.refusePullQueue(queue, of: subscriber.account)
        }
        if QueueKey(arn).flatMap(router.queues.queue)?.attributes.isPull == true { try checkPulling(configuration) }
        let revision: TargetRevision =
            revision(for: subscriber, bus: bus, isOrdered: false, configuration: configuration, key: 0)
        guard let qualified = ARN.ofResource(revision.target.arn) else { throw .malformed(revision.target.arn) }
        do throws(SubscriberExpressions.Refusal) { _ = try SubscriberExpressions(of: revision) } catch {
            throw .invalid(error.text)
        }
        var definition: JSONObject = [:]
        definition["RoleArn"] = invocation["RoleArn"]
        var request: TargetRequest =
            TargetRequest(definition: definition, id: subscriber.name, arn: qualified, bus: revision.bus)
        request.subscribed = revision.subscriberSettings["Parameters"]?.object ?? [:]
        try router.targets.kinds.check(request)
    }

    /// Refuses the settings that a pull queue would ignore.
    private static func checkPulling(_ configuration: JSONObject) throws(TargetFault) {
        func value(_ block: String, _ name: String) -> JSONValue? { configuration[block]?.object?[name] }
        guard value("RetryPolicy", "MaxRetryAttempts")?.integer == nil,
            value("RetryPolicy", "MaxEventAgeInSeconds")?.integer == nil
        else {
            throw .invalid(
                "RetryPolicy cannot limit the events of a pull queue. Give the queue a RedrivePolicy instead"
            )
        }
        guard value("BatchConfiguration", "MaxBatchWindowInSeconds")?.integer ?? 0 == 0 else {
            throw .invalid("BatchConfiguration.MaxBatchWindowInSeconds must be 0 for a pull queue")
        }
        guard value("InvokeConfiguration", "SqsParameters")?.object?["MessageDeduplicationId"]?.string ?? "" == ""
        else {
            throw .invalid(
                "SqsParameters.MessageDeduplicationId has no effect on a pull queue. Let the publisher set DeduplicationId"
            )
        }
    }

    /// Buses can be anywhere, as for rules, and so can what the node's configuration leads out of the cluster.
    private static func checkPlace(
        of arn: ARN,
        for subscriber: SubscriberARN,
        bus: RetainedBusARN,
        kinds: TargetRegistry
    ) throws(TargetFault) {
        guard RetainedBusARN(arn) != bus else {
            throw .invalid("InvokeConfiguration.TargetArn must not reference the subscriber's own event bus")
        }
        if RetainedBusARN(arn) != nil || LocalBusTarget.isBus(arn) { return }
        if let entry = kinds.entry(for: arn), entry.kind.isExternal,
            entry.missingConfiguration(arn, subscriber.account) == nil
        {
            return
        }
        guard AccountID(arn.account) == subscriber.account else {
            throw .invalid(
                "Target resource account (\(arn.account)) must match the subscriber account (\(subscriber.account))"
            )
        }
        guard arn.region == subscriber.region else {
            throw .invalid("TargetArn must be in region \(subscriber.region)")
        }
    }

    private static func checkBlocks(in invocation: JSONObject, for arn: ARN) throws(TargetFault) {
        let expected: String? = block(for: arn)
        for member in invocation.members where member.key.hasSuffix("Parameters") && member.key != expected {
            guard member.value.object?.members.isEmpty == false else { continue }
            let hint: String = expected.map { "Expected \($0)" } ?? "It takes no parameters"
            throw .invalid("\(member.key) is not supported for target ARN. \(hint)")
        }
        guard let expected, let parameters = invocation[expected]?.object else { return }
        for name in ["DurableExecutionName", "TenantId"] where parameters[name]?.string?.isEmpty == false {
            throw .unsupported("Busbar does not support \(expected).\(name).")
        }
        if let qualifier = parameters["Qualifier"]?.string, !qualifier.isEmpty, isQualified(arn),
            !arn.resource.hasSuffix(":\(qualifier)")
        {
            throw .invalid("LambdaParameters.Qualifier differs from the qualifier in TargetArn")
        }
        if let seconds = parameters["InvocationTimeoutSeconds"]?.string, !seconds.isEmpty, !isExpression(seconds),
            !(1...30).contains(Int(seconds) ?? 0)
        {
            throw .invalid("\(expected).InvocationTimeoutSeconds must be a number from 1 to 30")
        }
    }

    private static func checkTransformer(_ transformer: JSONObject, for arn: ARN) throws(TargetFault) {
        let type: String = transformer["Type"]?.string ?? "RAW"
        guard type == "RAW" || !LocalBusTarget.isBus(arn) else {
            throw .invalid("Transformer.Type must be RAW for a classic event bus")
        }
        let expression: String? = transformer["JsonataConfiguration"]?.object?["Expression"]?.string
        guard (type == "JSONATA") == (expression != nil) else {
            throw .invalid("Transformer.JsonataConfiguration is required for the type JSONATA, and only for that")
        }
    }
}
