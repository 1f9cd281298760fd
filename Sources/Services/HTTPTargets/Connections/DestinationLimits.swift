/// The operator's limits for ``DestinationSettings``. They also cap values that were stored under higher limits.
package struct DestinationLimits: Sendable, Equatable {
    package var maximumTimeoutSeconds: Int = 60
    /// Also applies to destinations without a setting; nil for no limit.
    package var maximumConcurrency: Int?

    package init() {}

    /// The timeout in effect.
    package func timeoutSeconds(of settings: DestinationSettings) -> Int {
        min(settings.timeoutSeconds ?? DestinationSettings.defaultTimeoutSeconds, maximumTimeoutSeconds)
    }

    /// The concurrency in effect; nil if each target only adapts its own.
    package func concurrency(of settings: DestinationSettings) -> Int? {
        guard let chosen: Int = settings.concurrency else { return maximumConcurrency }
        return min(chosen, maximumConcurrency ?? chosen)
    }
}
