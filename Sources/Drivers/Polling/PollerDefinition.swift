import EventModel
import Queues

/// What a mapping or a pipe asks of its poller.
package struct PollerDefinition {
    package enum Kind: String, CaseIterable {
        case mapping
        case pipe
    }

    /// The memory of a poller without messages and filters.
    package static let idleBytes: Int = 2_048

    package let kind: Kind
    package let arn: String
    /// The name of the pipe, or the UUID of the mapping.
    package let name: String
    package let account: AccountID
    package let region: String
    package let queue: QueueKey
    /// The ARN of the function or the target.
    package let target: String
    /// The ARN of a pipe's enrichment.
    package var enrichment: String?
    package var isEnabled: Bool = true
    package var filter: MessageFilter?
    package var batchSize: Int = 10
    /// The most that the records of a batch may have as a JSON array. A larger record is a batch of its own.
    package var maximumBatchBytes: Int = 6_000_000
    /// How long the first message of a batch waits for more.
    package var window: Duration = .zero
    package var maximumConcurrency: Int = 1_000

    package init(
        _ kind: Kind,
        arn: String,
        name: String,
        account: AccountID,
        region: String,
        queue: QueueKey,
        target: String
    ) {
        self.kind = kind
        self.arn = arn
        self.name = name
        self.account = account
        self.region = region
        self.queue = queue
        self.target = target
    }
}
