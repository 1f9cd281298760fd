import EventModel
import RetryControl
import Router

/// A way in which the result of an asynchronous invocation leaves its function. The raw value is the ID of its target revision.
enum ResultKind: String, Sendable {
    case success = "OnSuccess"
    case failure = "OnFailure"
    case deadLetter = "DeadLetterConfig"
}

/// What applies to the asynchronous invocations of a qualifier: its own ``InvokeConfig``, and the settings of its version.
struct AsyncSettings {
    let config: InvokeConfig?
    let version: FunctionVersion

    /// Lambda's defaults hold for what is not set.
    var retries: Int { config?.retries ?? InvokeConfig.retryRange.upperBound }
    var maximumAge: Int { config?.maximumAge ?? InvokeConfig.ageRange.upperBound }

    /// The kinds that get an event that is given up.
    var failureKinds: [ResultKind] { [ResultKind.failure, .deadLetter].filter { destination($0) != nil } }

    func destination(_ kind: ResultKind) -> String? {
        switch kind {
        case .success: config?.onSuccess
        case .failure: config?.onFailure
        case .deadLetter: version.deadLetterTarget
        }
    }

    /// The lower of each limit of a target and of the function.
    func limiting(_ policy: RetryPolicy) -> RetryPolicy {
        let limited: RetryPolicy? = RetryPolicy(maximumRetryAttempts: min(retries, policy.maximumRetryAttempts))
        assert(limited != nil, "stored retries are within their range")
        return (limited ?? policy).lasting(min(policy.maximumEventAge, .seconds(maximumAge)))
    }
}

extension CatalogState {
    /// Nil unless the qualifier has an ``InvokeConfig``, or its version a dead-letter queue. A weighted alias has the queue of
    /// its main version.
    func asyncSettings(of reference: FunctionReference) -> AsyncSettings? {
        guard let deployment = functions[reference.function]?.deployment, let found = version(reference) else {
            return nil
        }
        let config: InvokeConfig? = deployment.invokeConfigs[reference.qualifier ?? FunctionVersion.latest]
        guard config != nil || found.version.deadLetterTarget != nil else { return nil }
        return AsyncSettings(config: config, version: found.version)
    }
}
