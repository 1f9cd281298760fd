/// One declaration for each metric.
extension Metric {
    typealias Declared = (SeriesDeclaration, [MetricSubject.Kind])

    private static let everywhere: [MetricSubject.Kind] = [.events, .bus, .rule]

    var declared: Declared { rules ?? calls ?? partnerCalls ?? queues ?? pollers ?? retained ?? own ?? schedules }

    private var rules: Declared? {
        switch self {
        case .matchedEvents:
            (.init("MatchedEvents", .counter, "Events that matched a rule."), Self.everywhere)
        case .receivedEvents:
            (.init("ReceivedEvents", .counter, "Events that a bus accepted, matching or not."), [.events, .bus])
        case .triggeredRules:
            (.init("TriggeredRules", .counter, "Rules triggered by an event or schedule."), Self.everywhere)
        case .invocationsCreated:
            (.init("InvocationsCreated", .counter, "Deliveries created, one per event and target."), [.events])
        case .invocationAttempts:
            (.init("InvocationAttempts", .counter, "Delivery attempts."), Self.everywhere)
        case .successfulInvocationAttempts:
            (.init("SuccessfulInvocationAttempts", .counter, "Successful attempts."), Self.everywhere)
        case .retryInvocationAttempts:
            (.init("RetryInvocationAttempts", .counter, "Retries."), Self.everywhere)
        case .invocations:
            (.init("Invocations", .counter, "Completed deliveries, successful or not."), Self.everywhere)
        case .failedInvocations:
            (.init("FailedInvocations", .counter, "Permanently failed deliveries."), [.rule])
        case .throttledRules:
            (.init("ThrottledRules", .counter, "Deliveries postponed by backpressure."), Self.everywhere)
        case .invocationsSentToDLQ:
            (.init("InvocationsSentToDlq", .counter, "Deliveries moved to a dead-letter queue."), [.rule])
        case .invocationsFailedToBeSentToDLQ:
            (
                .init("InvocationsFailedToBeSentToDlq", .counter, "Deliveries that the dead-letter queue refused."),
                [.rule]
            )
        case .deadLetterInvocations:
            (.init("DeadLetterInvocations", .counter, "Deliveries stopped by loop detection."), [.rule])
        case .startLatency:
            (
                .init(
                    "IngestionToInvocationStartLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from ingestion to the first attempt."
                ), Self.everywhere
            )
        case .completeLatency:
            (
                .init(
                    "IngestionToInvocationCompleteLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from ingestion to the end of the first attempt."
                ), Self.everywhere
            )
        case .successLatency:
            (
                .init(
                    "IngestionToInvocationSuccessLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from ingestion to successful delivery."
                ), Self.everywhere
            )
        default: nil
        }
    }

    private var calls: Declared? {
        switch self {
        case .putEventsCalls: (.init("PutEventsApproximateCallCount", .counter, "PutEvents calls."), [.events])
        case .putEventsSuccesses:
            (.init("PutEventsApproximateSuccessCount", .counter, "Successful PutEvents calls."), [.events])
        case .putEventsFailures:
            (.init("PutEventsApproximateFailedCount", .counter, "Failed PutEvents calls."), [.events])
        case .putEventsThrottled:
            (
                .init("PutEventsApproximateThrottledCount", .counter, "Throttled PutEvents calls."),
                [.events]
            )
        case .putEventsEntries:
            (.init("PutEventsEntriesCount", .counter, "Entries of accepted PutEvents calls."), [.events])
        case .putEventsFailedEntries:
            (.init("PutEventsFailedEntriesCount", .counter, "Failed PutEvents entries."), [.events])
        case .putEventsLatency:
            (
                .init(
                    "PutEventsLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Latency of accepted PutEvents calls."
                ),
                [.events]
            )
        case .putEventsSize:
            (.init("PutEventsRequestSize", .distribution, unit: .bytes, "Size of accepted PutEvents calls."), [.events])
        default: nil
        }
    }

    private var partnerCalls: Declared? {
        switch self {
        case .partnerCalls:
            (.init("PutPartnerEventsApproximateCallCount", .counter, "PutPartnerEvents calls."), [.events])
        case .partnerSuccesses:
            (
                .init("PutPartnerEventsApproximateSuccessCount", .counter, "Successful PutPartnerEvents calls."),
                [.events]
            )
        case .partnerFailures:
            (
                .init("PutPartnerEventsApproximateFailedCount", .counter, "Failed PutPartnerEvents calls."),
                [.events]
            )
        case .partnerThrottled:
            (
                .init(
                    "PutPartnerEventsApproximateThrottledCount",
                    .counter,
                    "Throttled PutPartnerEvents calls."
                ), [.events]
            )
        case .partnerEntries:
            (.init("PutPartnerEventsEntriesCount", .counter, "Entries of accepted PutPartnerEvents calls."), [.events])
        case .partnerFailedEntries:
            (.init("PutPartnerEventsFailedEntriesCount", .counter, "Failed PutPartnerEvents entries."), [.events])
        case .partnerLatency:
            (
                .init(
                    "PutPartnerEventsLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Latency of accepted PutPartnerEvents calls."
                ), [.events]
            )
        default: nil
        }
    }

    private var queues: Declared? {
        switch self {
        case .messagesSent: (.init("NumberOfMessagesSent", .counter, "Messages added to the queue."), [.queue])
        case .messagesReceived: (.init("NumberOfMessagesReceived", .counter, "Messages received."), [.queue])
        case .messagesReceivedAgain:
            (.init("NumberOfMessagesReceivedAgain", .counter, "Receives of a message after its first."), [.queue])
        case .messagesDeleted: (.init("NumberOfMessagesDeleted", .counter, "Messages deleted."), [.queue])
        case .emptyReceives:
            (.init("NumberOfEmptyReceives", .counter, "ReceiveMessage calls without a message."), [.queue])
        case .sentMessageSize:
            (.init("SentMessageSize", .distribution, unit: .bytes, "Size of the messages added."), [.queue])
        case .messagesVisible:
            (.init("ApproximateNumberOfMessagesVisible", .gauge, "Messages available to consumers."), [.queue])
        case .messagesNotVisible:
            (
                .init("ApproximateNumberOfMessagesNotVisible", .gauge, "Messages in flight."),
                [.queue]
            )
        case .messagesDelayed:
            (.init("ApproximateNumberOfMessagesDelayed", .gauge, "Delayed messages."), [.queue])
        case .ageOfOldestMessage:
            (.init("ApproximateAgeOfOldestMessage", .gauge, unit: .seconds, "Age of the oldest message."), [.queue])
        default: nil
        }
    }

    private var own: Declared? {
        let declaration: SeriesDeclaration? =
            switch self {
            case .backlog: .init("Backlog", .gauge, "Deliveries that wait, and events that subscribers have not read.")
            case .backlogAge: .init("BacklogAge", .gauge, unit: .milliseconds, "Age of the oldest of them.")
            case .webhookAttempts: .init("WebhookAttempts", .counter, "Delivery attempts to a webhook.")
            case .webhookFailures: .init("WebhookFailures", .counter, "Attempts that failed.")
            case .webhookLatency:
                .init("WebhookLatency", .distribution, unit: .milliseconds, "Time from ingestion to its success.")
            default: nil
            }
        return declaration.map { ($0, [.resource]) }
    }

    private var schedules: Declared {
        let declaration: SeriesDeclaration =
            switch self {
            case .scheduleAttempts: .init("InvocationAttemptCount", .counter, "Attempts to invoke a target.")
            case .scheduleErrors: .init("TargetErrorCount", .counter, "Attempts that failed at the target.")
            case .scheduleErrorsThrottled:
                .init("TargetErrorThrottledCount", .counter, "Attempts throttled by the target.")
            case .scheduleThrottles:
                .init("InvocationThrottleCount", .counter, "Invocations postponed by backpressure.")
            case .scheduleDropped:
                .init("InvocationDroppedCount", .counter, "Invocations dropped without a dead letter.")
            case .scheduleSentToDLQ:
                .init("InvocationsSentToDeadLetterCount", .counter, "Invocations moved to a dead-letter queue.")
            default:
                .init(
                    "InvocationsFailedToBeSentToDeadLetterCount",
                    .counter,
                    "Invocations that the dead-letter queue refused."
                )
            }
        return (declaration, [.scheduler, .scheduleGroup])
    }
}
