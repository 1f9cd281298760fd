import RetryControl
import SansIO

/// How fast messages come to one FIFO queue: to each of its groups, or to the queue as a whole.
public struct GroupRates {
    private struct Group {
        var pacer: Pacer
        var rate: Int
        var usedAt: Timestamp
    }

    /// Even a batch of ten messages at a rate of one a second is forgotten after this time.
    private static let memory = Duration.seconds(10)
    private static let fewGroups = 1_024

    private var groups: [UInt64: Group] = [:]
    private var limit = Self.fewGroups

    /// Creates rates of a queue to which nothing has come yet.
    public init() {}

    /// The groups that are remembered.
    var count: Int { groups.count }

    /// Takes messages into a group; false if they come too fast. After a pause, the messages of one second may come at once. A
    /// batch passes when its first message may come, and the next messages wait for the time of all.
    mutating func take(_ count: Int, of number: UInt64, rate: Int, now: Timestamp) -> Bool {
        var group = groups[number] ?? Group(pacer: Pacer(rate: Double(rate), now: now), rate: rate, usedAt: now)
        if group.rate != rate {
            group.pacer.change(rate: Double(rate), now: now)
            group.rate = rate
        }
        let isTaken = group.pacer.takeOnCredit(count, now: now)
        if isTaken { group.usedAt = now }
        groups[number] = group
        if groups.count > limit { forgetQuiet(now: now) }
        return isTaken
    }

    /// Forgets the groups that took no messages lately.
    mutating func forgetQuiet(now: Timestamp) {
        guard !groups.isEmpty else { return }
        groups = groups.filter { now - $0.value.usedAt < Self.memory }
        limit = max(Self.fewGroups, 2 * groups.count)
    }
}

extension AccountUsage {
    /// Whether ``Quota/fifoMessagesPerSecond`` limits the FIFO queues of the account.
    public var limitsFIFO: Bool { quotas[.fifoMessagesPerSecond] != nil }

    /// Takes messages into a group of a FIFO queue. Returns why they are refused; nil when they may come.
    public func excess(adding count: Int, to group: UInt64, _ rates: inout GroupRates) -> QuotaExcess? {
        guard let limit = quotas[.fifoMessagesPerSecond] else { return nil }
        let isTaken = rates.take(count, of: group, rate: limit, now: node.clock.now)
        return isTaken ? nil : refuse(.fifoMessagesPerSecond, limit)
    }

    /// Forgets the groups of a FIFO queue that took no messages lately.
    public func forgetQuietGroups(_ rates: inout GroupRates) { rates.forgetQuiet(now: node.clock.now) }
}
