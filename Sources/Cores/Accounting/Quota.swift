import EventModel

/// Something that an account may use only so much of. The names are the keys of the configuration.
public enum Quota: String, CaseIterable, Sendable {
    /// Megabytes of the messages in the account's queues, of its kept letters and of the events that wait for its targets.
    case storedMegabytes
    /// Megabytes that the account's archives take on disk.
    case archivedMegabytes
    /// Megabytes of events and messages that are being written to the disk.
    case unwrittenMegabytes
    /// Queues in all regions.
    case queues
    /// API calls without an answer, receives that wait for a message included.
    case callsUnderWay
    /// API calls in a second.
    case callsPerSecond
    /// Kilobytes that come in a second, in API calls and from other cells.
    case kilobytesPerSecond
    /// Messages that a FIFO queue takes in a second, or each of its groups if its `FifoThroughputLimit` is `perMessageGroupId`.
    case fifoMessagesPerSecond
    /// Connections on which the account has signed a call.
    case connections

    /// The values that the quota may have.
    public var range: ClosedRange<Int> {
        switch self {
        case .storedMegabytes, .archivedMegabytes, .unwrittenMegabytes: 1...1_000_000_000
        case .kilobytesPerSecond: 1...900_000
        case .queues, .callsUnderWay, .callsPerSecond, .fifoMessagesPerSecond, .connections: 1...1_000_000
        }
    }
}

/// Why an account may not use more of something.
public struct QuotaExcess: Error, Equatable, Sendable, CustomStringConvertible {
    /// The account.
    public var account: AccountID
    /// What it may use no more of.
    public var quota: Quota
    /// How much it may use.
    public var limit: Int
    /// Whether this is the account's share while others use the node, and not a quota of its own.
    public var isShare: Bool
    /// The text for a client, where the name of the quota would not tell what to do.
    package var cause: String?

    /// Creates the reason of a refusal.
    public init(account: AccountID, quota: Quota, limit: Int, isShare: Bool = false) {
        self.account = account
        self.quota = quota
        self.limit = limit
        self.isShare = isShare
    }

    /// The text for a client.
    public var description: String {
        if let cause { return cause }
        let kind = isShare ? "share while other accounts use this node" : "quota"
        return "Account \(account) has reached its \(kind): \(quota.rawValue) is \(limit)."
    }
}
