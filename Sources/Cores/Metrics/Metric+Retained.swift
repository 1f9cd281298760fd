extension Metric {
    var retained: Declared? {
        guard let publishing else { return subscribing.map { ($0, [.retained, .subscriber]) } }
        return (publishing, [.retained, .retainedBus] + (self == .publishBytes ? [.publisher] : []))
    }

    private var publishing: SeriesDeclaration? {
        switch self {
        case .publishCalls: .init("PublishEventsApproximateCallCount", .counter, "PutEvents and PutRawEvents calls.")
        case .publishSuccesses: .init("PublishEventsApproximateSuccessCallCount", .counter, "Successful calls.")
        case .publishFailures:
            .init("PublishEventsApproximateFailedCallCount", .counter, "Calls that failed as a whole.")
        case .publishThrottled: .init("PublishEventsApproximateThrottledCallCount", .counter, "Throttled calls.")
        case .publishEntries: .init("PublishEventsEntryCount", .counter, "Entries of successful calls.")
        case .publishFailedEntries: .init("PublishEventsFailedEntriesCount", .counter, "Entries that failed.")
        case .publishBytes:
            .init("PublishEventsIngressBytes", .distribution, unit: .bytes, "Size of the published entries of a call.")
        default: nil
        }
    }

    private var subscribing: SeriesDeclaration? {
        switch self {
        case .filterEvaluated: .init("FilterEvaluated", .counter, "Events that the position has passed.")
        case .filterMatched: .init("FilterMatched", .counter, "Events that matched the filter.")
        case .subscriberAttempts: .init("EventDeliveryAttempts", .counter, "Delivery attempts, counted for each event.")
        case .subscriberInvocations: .init("TargetInvocations", .counter, "Batches handed to the target.")
        case .subscriberRetries: .init("RetryInvocationAttempts", .counter, "Attempts after the first.")
        case .subscriberDelivered: .init("EventsDelivered", .counter, "Events that the target took.")
        case .subscriberBytes: .init("EgressBytes", .distribution, unit: .bytes, "Size of the delivered events.")
        case .subscriberTransformFailures:
            .init("EventTransformationFailures", .counter, "Events that could not be transformed.")
        case .subscriberSentToDLQ:
            .init("OnFailureDestinationDelivered", .counter, "Events moved to the dead-letter queue.")
        case .subscriberFailedToBeSentToDLQ:
            .init("OnFailureDestinationFailed", .counter, "Events that the dead-letter queue refused.")
        case .subscriberDropped: .init("EventsDropped", .counter, "Events given up outside a dead-letter queue.")
        case .subscriberStartLatency:
            .init(
                "IngestionToInvocationStartTime",
                .distribution,
                unit: .milliseconds,
                "Time from ingestion to the first attempt."
            )
        case .subscriberEndLatency:
            .init(
                "IngestionToInvocationEndTime",
                .distribution,
                unit: .milliseconds,
                "Time from ingestion to successful delivery."
            )
        case .subscriberBacklogAge:
            .init("ApproximateBacklogAge", .gauge, unit: .milliseconds, "Age of the event at the position.")
        default: nil
        }
    }
}
