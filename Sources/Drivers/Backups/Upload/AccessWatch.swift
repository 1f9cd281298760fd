import SansIO

/// When a member checks its access to the backup, and what the results mean for its fitness to lead.
package struct AccessWatch: Sendable {
    private static let interval: Duration = .seconds(600)
    private static let retryInterval: Duration = .seconds(10)
    /// By then every member has noticed a fault of the bucket itself, so none takes over for that.
    private static let patience: Duration = .seconds(1_500)

    /// Why the last check has failed.
    package private(set) var failure: BucketFailure?
    private var failingSince: Timestamp = .zero
    private var lastCheck: Timestamp?

    package init() {}

    package func isDue(at now: Timestamp) -> Bool {
        guard let lastCheck, lastCheck <= now else { return true }
        return now - lastCheck >= (failure == nil ? Self.interval : Self.retryInterval)
    }

    /// Takes the result of ``BucketAccess/check(_:probe:now:)``.
    package mutating func note(_ result: BucketFailure?, at now: Timestamp) {
        if failure == nil || now < failingSince { failingSince = now }
        failure = result
        lastCheck = now
    }

    /// Why the member should not lead. A standby that is refused says so at once, because that interrupts nothing.
    package func problem(isLeader: Bool, at now: Timestamp) -> String? {
        guard let failure, now - failingSince >= Self.patience || !isLeader && !failure.isTemporary else { return nil }
        return "it cannot use the offsite backup: \(failure)"
    }
}
