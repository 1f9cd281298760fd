import Delivery
import EventModel
import KeyManagement

/// The text of a failure can quote its event. The history, the overview and the log are not under the event's key, so they get no such
/// text for a bus or a schedule with a tenant's key. The dead letter keeps it.
extension TargetDispatcher {
    /// The codes whose texts never quote an event or a response.
    private static let plainCodes: Set<String> = [
        "CONNECTION_FAILURE", "CROSS_ACCOUNT_INGESTION_FAILED", "FAILED_TO_ASSUME_ROLE", "LOOP_DETECTED",
    ]
    /// The same, unless the target is an HTTP endpoint or an external service.
    private static let plainCodesInCluster: Set<String> = [
        "NO_PERMISSIONS", "NO_RESOURCE", "RESOURCE_LIMIT_EXCEEDED", "THROTTLING",
    ]

    func redacted(_ failure: DeliveryFailure, of key: UInt64) -> DeliveryFailure {
        guard !failure.isOwn, !failure.isOfLink, !Self.plainCodes.contains(failure.code),
            !failure.code.hasPrefix("KMS"),
            let kind = keyedTarget(key)
        else { return failure }
        let isEndpoint = ARN(kind.target.revision.target.arn)?.resource.hasPrefix("api-destination/") == true
        if !isEndpoint, !type(of: kind).isExternal, Self.plainCodesInCluster.contains(failure.code) { return failure }
        var failure = failure
        failure.message =
            "The text of \(failure.code) may quote an event under a KMS key, so only a dead letter has it."
        failure.body = nil
        return failure
    }

    func redacted(_ results: [DeliveryResult], of key: UInt64) -> [DeliveryResult] {
        var results = results
        for index in results.indices {
            guard case .failed(let failure) = results[index].outcome else { continue }
            results[index].outcome = .failed(redacted(failure, of: key))
        }
        return results
    }

    func redacted(_ letters: [DeadLetter], of key: UInt64) -> [DeadLetter] {
        letters.map { letter in
            var letter = letter
            letter.failure = redacted(letter.failure, of: key)
            return letter
        }
    }

    func redacted(_ fact: DeliveryFact, of key: UInt64) -> DeliveryFact {
        switch fact {
        case .attemptFailed(let failure, let willRetry):
            .attemptFailed(redacted(failure, of: key), willRetry: willRetry)
        case .dropped(let ref, let failure, let reason):
            .dropped(ref: ref, failure: redacted(failure, of: key), reason: reason)
        default: fact
        }
    }

    private func keyedTarget(_ key: UInt64) -> (any TargetKind)? {
        guard let kind = target(key) else { return nil }
        let hasKey = kind.target.scheduleKey != nil || kind.target.keyedBus.flatMap(context.keys.key(of:)) != nil
        return hasKey ? kind : nil
    }
}
