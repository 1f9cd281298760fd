/// One declaration for each metric.
extension Metric {
    typealias Declared = (SeriesDeclaration, [MetricSubject.Kind])

    private static let everywhere: [MetricSubject.Kind] = [.events, .bus, .rule]

    var declared: Declared { rules ?? calls ?? partnerCalls ?? queues ?? pollers ?? schedules }

    private var rules: Declared? {
        switch self {
        case .matchedEvents:
            (.init("MatchedEvents", .counter, "Events that matched a rule."), Self.everywhere)
        case .triggeredRules:
            (.init("TriggeredRules", .counter, "Matches of rules, and times of their schedules."), Self.everywhere)
        case .invocationsCreated:
            (.init("InvocationsCreated", .counter, "Deliveries made, one for each event and target."), [.events])
        case .invocationAttempts:
            (.init("InvocationAttempts", .counter, "Attempts to deliver an event to a target."), Self.everywhere)
        case .successfulInvocationAttempts:
            (.init("SuccessfulInvocationAttempts", .counter, "Attempts that succeeded."), Self.everywhere)
        case .retryInvocationAttempts:
            (.init("RetryInvocationAttempts", .counter, "Attempts after a failed one."), Self.everywhere)
        case .invocations:
            (.init("Invocations", .counter, "Deliveries that ended, with success or without."), Self.everywhere)
        case .failedInvocations:
            (.init("FailedInvocations", .counter, "Deliveries that ended without success."), [.rule])
        case .throttledRules:
            (.init("ThrottledRules", .counter, "Deliveries put off, for lack of capacity here."), Self.everywhere)
        case .invocationsSentToDLQ:
            (.init("InvocationsSentToDlq", .counter, "Deliveries moved to a dead-letter queue."), [.rule])
        case .invocationsFailedToBeSentToDLQ:
            (
                .init("InvocationsFailedToBeSentToDlq", .counter, "Deliveries that the dead-letter queue refused."),
                [.rule]
            )
        case .deadLetterInvocations:
            (.init("DeadLetterInvocations", .counter, "Deliveries not made because of a loop."), [.rule])
        case .startLatency:
            (
                .init(
                    "IngestionToInvocationStartLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from the acceptance of an event to the first attempt."
                ), Self.everywhere
            )
        case .completeLatency:
            (
                .init(
                    "IngestionToInvocationCompleteLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from the acceptance of an event to the end of the first attempt."
                ), Self.everywhere
            )
        case .successLatency:
            (
                .init(
                    "IngestionToInvocationSuccessLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time from the acceptance of an event to its arrival at the target."
                ), Self.everywhere
            )
        default: nil
        }
    }

    private var calls: Declared? {
        switch self {
        case .putEventsCalls: (.init("PutEventsApproximateCallCount", .counter, "PutEvents calls."), [.events])
        case .putEventsSuccesses:
            (.init("PutEventsApproximateSuccessCount", .counter, "PutEvents calls that succeeded."), [.events])
        case .putEventsFailures:
            (.init("PutEventsApproximateFailedCount", .counter, "PutEvents calls that were refused."), [.events])
        case .putEventsThrottled:
            (
                .init("PutEventsApproximateThrottledCount", .counter, "PutEvents calls that came too fast."),
                [.events]
            )
        case .putEventsEntries:
            (.init("PutEventsEntriesCount", .counter, "Entries of accepted PutEvents calls."), [.events])
        case .putEventsFailedEntries:
            (.init("PutEventsFailedEntriesCount", .counter, "Entries that were refused one by one."), [.events])
        case .putEventsLatency:
            (
                .init(
                    "PutEventsLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time that accepted PutEvents calls took."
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
                .init("PutPartnerEventsApproximateSuccessCount", .counter, "PutPartnerEvents calls that succeeded."),
                [.events]
            )
        case .partnerFailures:
            (
                .init("PutPartnerEventsApproximateFailedCount", .counter, "PutPartnerEvents calls that were refused."),
                [.events]
            )
        case .partnerThrottled:
            (
                .init(
                    "PutPartnerEventsApproximateThrottledCount",
                    .counter,
                    "PutPartnerEvents calls that were throttled."
                ), [.events]
            )
        case .partnerEntries:
            (.init("PutPartnerEventsEntriesCount", .counter, "Entries of accepted PutPartnerEvents calls."), [.events])
        case .partnerFailedEntries:
            (.init("PutPartnerEventsFailedEntriesCount", .counter, "Entries of these calls that failed."), [.events])
        case .partnerLatency:
            (
                .init(
                    "PutPartnerEventsLatency",
                    .distribution,
                    unit: .milliseconds,
                    "Time that accepted PutPartnerEvents calls took."
                ), [.events]
            )
        default: nil
        }
    }

    private var queues: Declared? {
        switch self {
        case .messagesSent: (.init("NumberOfMessagesSent", .counter, "Messages added to the queue."), [.queue])
        case .messagesReceived: (.init("NumberOfMessagesReceived", .counter, "Messages received."), [.queue])
        case .messagesDeleted: (.init("NumberOfMessagesDeleted", .counter, "Messages deleted."), [.queue])
        case .emptyReceives:
            (.init("NumberOfEmptyReceives", .counter, "ReceiveMessage calls without a message."), [.queue])
        case .sentMessageSize:
            (.init("SentMessageSize", .distribution, unit: .bytes, "Size of the messages added."), [.queue])
        case .messagesVisible:
            (.init("ApproximateNumberOfMessagesVisible", .gauge, "Messages that wait for a consumer."), [.queue])
        case .messagesNotVisible:
            (
                .init("ApproximateNumberOfMessagesNotVisible", .gauge, "Messages received and not yet deleted."),
                [.queue]
            )
        case .messagesDelayed:
            (.init("ApproximateNumberOfMessagesDelayed", .gauge, "Messages whose delay is not over."), [.queue])
        case .ageOfOldestMessage:
            (.init("ApproximateAgeOfOldestMessage", .gauge, unit: .seconds, "Age of the oldest message."), [.queue])
        default: nil
        }
    }

    private var schedules: Declared {
        let declaration: SeriesDeclaration =
            switch self {
            case .scheduleAttempts: .init("InvocationAttemptCount", .counter, "Attempts to invoke a target.")
            case .scheduleErrors: .init("TargetErrorCount", .counter, "Attempts that the target failed.")
            case .scheduleErrorsThrottled:
                .init("TargetErrorThrottledCount", .counter, "Attempts that the target refused as too many.")
            case .scheduleThrottles:
                .init("InvocationThrottleCount", .counter, "Invocations put off, for lack of capacity here.")
            case .scheduleDropped:
                .init("InvocationDroppedCount", .counter, "Invocations given up without a dead letter.")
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
