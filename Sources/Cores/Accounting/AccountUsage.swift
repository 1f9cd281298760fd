import EventModel
import RetryControl
import SansIO

/// What one account uses of a node, and what it may use.
///
/// Whoever changes something that counts tells it here, so that no question needs a look at everything. A quota refuses growth
/// only: an account that is above it keeps what it has. Without a quota of its own, an account may use half of what the others
/// leave, and everything while no other account is active.
public final class AccountUsage {
    /// The account.
    public let account: AccountID
    /// Bytes of messages in the account's queues and of events for targets of its rules, also while they are being written, and
    /// of its schedules.
    public internal(set) var storedBytes = 0
    /// Bytes that the account's archives take on disk, as of the last look.
    public var archivedBytes = 0 {
        didSet { node.usedBytes += archivedBytes - oldValue }
    }
    /// Bytes of the account's kept letters.
    package internal(set) var keptBytes: Int = 0
    /// The part of ``keptBytes`` that counts for no quota and no share.
    package internal(set) var exemptBytes: Int = 0
    /// The part of ``storedBytes`` and ``keptBytes`` that is in the shares of subscribers.
    package internal(set) var subscriberBytes: Int = 0
    /// The kept letters among them.
    var subscriberLetterBytes: Int = 0
    /// The first megabyte of each share.
    var smallShareBytes: Int = 0
    var subscriberShares: [AccountID: SubscriberShare] = [:]
    /// The same shares in the order of their creation, and the next one to look at.
    var shareLine: (shares: [SubscriberShare], position: Int) = ([], 0)
    /// Bytes of events and messages that are being written to the disk, and of events that wait in memory for queues and buses
    /// of this cell.
    public private(set) var unwrittenBytes = 0
    /// How often ``unwrittenBytes`` became fewer.
    public private(set) var endedWrites: UInt64 = 0
    /// Queues in all regions.
    public private(set) var queues = 0
    /// API calls without an answer.
    public private(set) var callsUnderWay = 0
    /// API calls that were admitted.
    public private(set) var callCount: UInt64 = 0
    /// Open connections whose latest signed call was the account's.
    public private(set) var connections = 0
    /// How often each quota refused something.
    public private(set) var refusals: [Quota: UInt64] = [:]
    /// The counted steps of the account's calls and background work, and the source of their budgets.
    package let work: WorkMeter = WorkMeter()

    /// What counts for the account's bill, and is not recorded yet.
    var billable: BillableCounts = BillableCounts()
    let node: NodeUsage
    /// Until when the account counts as flooding, in milliseconds of uptime.
    var floodsUntil = Int64.min
    package private(set) var quotas: [Quota: Int] = [:]
    private var calls: Pacer?
    private var bytes: Pacer?

    /// The puts that may wait for a crowded shard, in equal parts for the waiting accounts.
    private static let waitingPutsOfCrowd: Int = 4_096
    /// A client with a small pool of connections becomes slower by itself, which costs less than to refuse it.
    private static let minimumWaitingPuts: Int = 16

    init(_ account: AccountID, on node: NodeUsage) {
        self.account = account
        self.node = node
    }

    func apply(_ quotas: [Quota: Int]) {
        guard quotas != self.quotas else { return }
        let now = node.clock.now
        self.quotas = quotas
        Self.change(&calls, to: quotas[.callsPerSecond], now)
        Self.change(&bytes, to: quotas[.kilobytesPerSecond].map { $0 << 10 }, now)
    }

    private static func change(_ pacer: inout Pacer?, to rate: Int?, _ now: Timestamp) {
        guard let rate = rate.map(Double.init) else { return pacer = nil }
        if pacer == nil { pacer = Pacer(rate: rate, now: now) } else { pacer?.change(rate: rate, now: now) }
    }

    func refuse(_ quota: Quota, _ limit: Int, isShare: Bool = false, hint: String? = nil, cause: String? = nil)
        -> QuotaExcess
    {
        if refusals.isEmpty { node.refused.append(account) }
        refusals[quota, default: 0] += 1
        var excess = QuotaExcess(account: account, quota: quota, limit: limit, isShare: isShare)
        excess.cause = cause ?? hint.map { "\(excess) \($0)" }
        node.onExcess(excess)
        return excess
    }

    /// Why one more of something may not be used; nil when it may.
    private func excess(_ quota: Quota, used: Int, free: Int) -> QuotaExcess? {
        if let limit = quotas[quota] { return used < limit ? nil : refuse(quota, limit) }
        // An account that uses less than half needs no look at the others.
        guard used >= max(1, (used + free) / 2) else { return nil }
        let share = share(used: used, free: free)
        return used < share ? nil : refuse(quota, share, isShare: true)
    }

    /// How much the account may use of something that all accounts of the node share: half of what the other active accounts
    /// leave. An account that is alone may use everything, but on a node with several accounts it leaves an eighth. Otherwise
    /// the next one could not even begin.
    ///
    /// - Parameters:
    ///   - used: what the account uses.
    ///   - free: what nobody uses.
    /// - Returns: the most that the account may use.
    public func share(used: Int, free: Int) -> Int {
        if node.isShared(by: account) { return max(1, (used + free) / 2) }
        return node.hasSeveralAccounts ? max(1, (used + free) - (used + free) / 8) : .max
    }
}

/// Writes.
extension AccountUsage {
    /// Notes that more bytes are on their way to the disk, or fewer.
    public func write(_ change: Int) {
        unwrittenBytes += change
        node.unwrittenBytes += change
        if change < 0 { endedWrites += 1 }
    }

    /// Whether much of what may be on its way to the disk is the account's: an eighth, and with a small quota a half, but at most 1 MB.
    /// Further events had better wait then.
    public var isBehind: Bool {
        let capacity = node.capacity.unwrittenBytes
        let most = min(capacity, quotas[.unwrittenMegabytes].map { $0 << 20 } ?? capacity)
        return unwrittenBytes > max(most / 8, min(most / 2, 1 << 20))
    }

    /// Why the account may not write so many bytes more now; nil when it may. A single write may be larger than the quota.
    ///
    /// Also an account that is alone gets no more than the node has for all. A small part is always allowed, so that nobody is
    /// refused for what others write.
    public func excess(writing more: Int) -> QuotaExcess? {
        guard unwrittenBytes > 0 else { return nil }
        let wanted = unwrittenBytes + more
        if let megabytes = quotas[.unwrittenMegabytes] {
            return wanted <= megabytes << 20 ? nil : refuse(.unwrittenMegabytes, megabytes)
        }
        let capacity = node.capacity.unwrittenBytes
        let available = unwrittenBytes + max(0, capacity - node.unwrittenBytes)
        let share = max(capacity / 64, available / 2)
        guard wanted > share else { return nil }
        if node.isShared(by: account) { return refuse(.unwrittenMegabytes, share >> 20, isShare: true) }
        return wanted <= available ? nil : refuse(.unwrittenMegabytes, capacity >> 20)
    }
}

/// Queues.
extension AccountUsage {
    /// Notes that the account has more queues, or fewer.
    public func addQueues(_ change: Int) {
        queues += change
        node.queues += change
    }

    /// Why the account may not have one more queue; nil when it may.
    public func excessForQueue() -> QuotaExcess? {
        excess(.queues, used: queues, free: max(0, node.capacity.queues - node.queues))
    }
}

/// Calls and connections.
extension AccountUsage {
    /// Begins an API call, which counts until ``endCall()``.
    ///
    /// - Parameter size: the bytes of the request.
    /// - Returns: why the call is refused and does not count; nil when it may go on.
    public func beginCall(bytes size: Int) -> QuotaExcess? {
        let now = node.clock.now
        node.note(account, now: now)
        let free = max(0, node.capacity.callsUnderWay - node.callsUnderWay)
        if let excess = excess(.callsUnderWay, used: callsUnderWay, free: free) { return excess }
        if case .wait? = calls?.take(now: now) { return refuse(.callsPerSecond, quotas[.callsPerSecond] ?? 0) }
        if case .wait? = bytes?.take(size, now: now) {
            calls?.giveBack()
            return refuse(.kilobytesPerSecond, quotas[.kilobytesPerSecond] ?? 0)
        }
        callCount &+= 1
        callsUnderWay += 1
        node.callsUnderWay += 1
        return nil
    }

    /// Why no further put may join those of the account that wait for the shard; nil when one may.
    ///
    /// The last put waits for about as many calls of each other waiting account. In a crowd, the share of calls in flight would let it
    /// wait until its client has given up.
    public func excess(waitingPuts count: Int) -> QuotaExcess? {
        let turns: ShardTurns = node.clock.turns
        guard turns.isCrowded, quotas[.callsUnderWay] == nil else { return nil }
        let share: Int = max(Self.minimumWaitingPuts, Self.waitingPutsOfCrowd / turns.waitingAccounts)
        return count < share ? nil : refuse(.callsUnderWay, share, isShare: true)
    }

    /// Whether the account may have twice as many calls under way as now, so that some of them can take longer.
    public var hasCallsToSpare: Bool {
        let free = max(0, node.capacity.callsUnderWay - node.callsUnderWay)
        return 2 * callsUnderWay <= quotas[.callsUnderWay] ?? (callsUnderWay + free) / 2
    }

    /// Ends a call that ``beginCall(bytes:)`` let go on.
    public func endCall() {
        callsUnderWay -= 1
        node.callsUnderWay -= 1
    }

    /// Takes an event that another cell sends to the account. If too many bytes came, returns how long the sender must wait, and
    /// why.
    public func delay(receiving size: Int, now: Timestamp) -> (time: Duration, excess: QuotaExcess)? {
        node.note(account, now: now)
        guard case .wait(let until)? = bytes?.take(size, now: now) else { return nil }
        return (max(.milliseconds(1), until - now), refuse(.kilobytesPerSecond, quotas[.kilobytesPerSecond] ?? 0))
    }

    /// The same for events that their sender retries beside newer ones. A large event would wait for good until the smaller ones
    /// leave a whole second of the rate unused, so half of that is enough, and later events make up for the rest.
    package func delay(receivingDelivery size: Int, now: Timestamp) -> (time: Duration, excess: QuotaExcess)? {
        guard let half = quotas[.kilobytesPerSecond].map({ $0 << 9 }), half > 0, size > half else {
            return delay(receiving: size, now: now)
        }
        if let delay = delay(receiving: half, now: now) { return delay }
        bytes?.giveBack(half)
        _ = bytes?.takeOnCredit(size, now: now)
        return nil
    }

    /// Returns the bytes of an event that ``delay(receiving:)`` has taken, because the event was refused.
    public func giveBack(received size: Int) { bytes?.giveBack(size) }

    /// Counts a connection for the account, until the claim is released.
    public func claimConnection() -> Result<ConnectionClaim, QuotaExcess> {
        let free = max(0, node.capacity.connections - node.connections)
        if let excess = excess(.connections, used: connections, free: free) { return .failure(excess) }
        return .success(ConnectionClaim(self))
    }

    fileprivate func addConnections(_ change: Int) {
        connections += change
        node.connections += change
    }
}

/// A connection that counts for an account as long as this object exists.
public final class ConnectionClaim {
    /// The account.
    public let usage: AccountUsage

    fileprivate init(_ usage: AccountUsage) {
        self.usage = usage
        usage.addConnections(1)
    }

    deinit { usage.addConnections(-1) }
}
