import Delivery
import Metrics

extension MetricSubject {
    package init(_ subscriber: SubscriberARN, on bus: RetainedBusARN) {
        self.init(
            .subscriber,
            account: subscriber.account,
            region: subscriber.region,
            name: subscriber.name,
            bus: bus.name
        )
    }
}

/// The metrics of the deliveries of a subscriber.
extension Tally {
    func countForSubscriber(_ fact: DeliveryFact, hasQueue: Bool) {
        let lost: Int
        switch fact {
        case .delivered(let events, _): return count(.subscriberDelivered, times: events)
        case .deadLettered(let events): return count(.subscriberSentToDLQ, times: events)
        case .dropped: lost = 1
        case .expired(let events): lost = Int(clamping: events)
        case .kept(let events, _, _, _): lost = events
        case .discarded, .heldBack, .attemptFailed, .overflowed, .storeFailed, .drained: return
        }
        count(.subscriberDropped, times: lost)
        if hasQueue { count(.subscriberFailedToBeSentToDLQ, times: lost) }
    }

    /// Counts the results of one call. `attempt` tells what the attempt of a result was.
    func countForSubscriber(_ results: [DeliveryResult], attempt: (Int) -> (isRetry: Bool, bytes: Int)) {
        var tried: Int = 0
        for result in results {
            let (isRetry, bytes) = attempt(result.index)
            if case .failed(let failure) = result.outcome {
                if failure.isOwn { continue }
                if failure.code == "INVALID_JSON" { count(.subscriberTransformFailures) }
            } else {
                add(.subscriberBytes, bytes)
            }
            tried += 1
            if isRetry { count(.subscriberRetries) }
        }
        guard tried > 0 else { return }
        count(.subscriberAttempts, times: tried)
        count(.subscriberInvocations)
    }
}
