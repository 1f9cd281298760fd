/// What an account has done since the counts were last taken. docs/operations/onboarding.md#bill-by-usage defines each figure.
package struct BillableCounts: Equatable, Sendable {
    /// Events that the account's buses have accepted.
    package var events: Int = 0
    /// Successful deliveries of its rules, schedules, invocations, pipes and mappings.
    package var deliveries: Int = 0
    /// Messages that callers have sent to its queues.
    package var messages: Int = 0
    /// The size of these events and messages.
    package var bytes: Int = 0

    package init() {}
}

extension AccountUsage {
    /// Counts events that are durable, or need not be.
    package func count(events: Int, bytes: Int) {
        billable.events &+= events
        billable.bytes &+= bytes
    }

    /// Counts messages that are durable.
    package func count(messages: Int, bytes: Int) {
        billable.messages &+= messages
        billable.bytes &+= bytes
    }

    package func count(deliveries: Int) { billable.deliveries &+= deliveries }

    /// Returns the counts, and begins new ones.
    package func takeBillable() -> BillableCounts {
        defer { billable = BillableCounts() }
        return billable
    }
}
