import NIOCore
import SansIO
import TLS

/// The pools for all targets of a client on one event loop. They share limits, jitter, deadlines and closing.
final class ConnectionPools {
    var settings: PeerLinkSettings
    var counters = PeerLinkCounters()
    let shard: ClientShard
    private var pools: [ClientTarget: ConnectionPool] = [:]
    /// The pool that was used last. Mostly it is the next one, too.
    private var latest: ConnectionPool?
    private(set) var checks = PoolChecks()
    private var hosts = AccountShares()
    private var connections = AccountShares()
    /// The accounts that could not open a connection since the last sweep.
    private var crowded: Set<UInt64> = []
    /// When pools without work were last removed.
    private var lastCleanup: UInt64 = 0
    private var random: SeededGenerator
    private var sweepIsScheduled = false
    private var isClosing = false
    private var closed: EventLoopPromise<Void>?

    init(
        eventLoop: any EventLoop,
        tls: TLSContext,
        settings: PeerLinkSettings,
        seed: UInt64,
        isAllowed: (@Sendable (String) -> Bool)? = nil
    ) {
        precondition(settings.problems().isEmpty, "the settings must be valid")
        self.settings = settings
        shard = ClientShard(
            eventLoop: eventLoop,
            tls: tls,
            http2: settings.http2,
            connectTimeout: settings.connectTimeout,
            isAllowed: isAllowed
        )
        shard.toleratesSlowLinks = settings.toleratesSlowLinks
        random = SeededGenerator(seed: seed)
    }

    /// The pool of a node's address.
    ///
    /// - Throws: why there can be none.
    func pool(for peer: PeerAddress) throws(ClientFailure) -> ConnectionPool {
        if let latest, !isClosing, latest.target.isNode(peer) { return latest }
        return try pool(for: ClientTarget(peer: peer))
    }

    /// The target's pool.
    ///
    /// - Throws: why there can be none.
    func pool(for target: ClientTarget) throws(ClientFailure) -> ConnectionPool {
        if isClosing { throw ClientFailure(.closed, "this node closes its links") }
        if let latest, latest.target == target { return latest }
        if let pool = pools[target] {
            latest = pool
            return pool
        }
        if !hasRoom(for: target) { forgetIdle(for: target) }
        guard hasRoom(for: target) else {
            throw ClientFailure(.overloaded, "there are links to \(pools.count) peers already")
        }
        let pool = ConnectionPool(target: target, pools: self, shard: shard)
        pools[target] = pool
        checks.add(pool)
        latest = pool
        if let account = target.account { hosts.take(account) }
        return pool
    }

    private func hasRoom(for target: ClientTarget) -> Bool {
        guard let account = target.account else { return pools.count < settings.maximumPeers }
        return hosts.allows(account, limit: settings.maximumPeers)
    }

    /// Removes pools without work. For an account, which may ask often without success, only once in a while.
    private func forgetIdle(for target: ClientTarget) {
        let now = shard.now
        let isRecent = now - min(now, lastCleanup) < settings.sweepInterval.clampedNanoseconds
        guard target.account == nil || !isRecent else { return }
        lastCleanup = now
        latest = nil
        pools = pools.filter { !$0.value.isForgettable(now) }
        checks.removeAll { $0.isForgettable(now) }
        hosts = AccountShares()
        for account in pools.keys.compactMap(\.account) { hosts.take(account) }
    }

    /// Counts one more connection; false if the account may have no more. One that is urgent, for a caller without a request under
    /// way, may go beyond the limit, but not beyond twice the limit: a system has only so many sockets. The node itself has no
    /// limit here.
    func takeConnection(for account: UInt64?, isUrgent: Bool) -> Bool {
        guard let account else { return true }
        let limit = settings.maximumConnections
        if !connections.allows(account, limit: limit) {
            crowded.insert(account)
            guard isUrgent, connections.allows(account, limit: 2 * limit) else { return false }
        }
        connections.take(account)
        return true
    }

    func giveConnection(of account: UInt64?) {
        if let account { connections.give(account) }
    }

    /// Runs an action on a later turn of the loop.
    func later(_ action: @escaping () -> Void) {
        shard.eventLoop.assumeIsolated().execute(action)
    }

    /// Notes a failed attempt, and draws the wait before the next one.
    func drawWait(_ pacing: inout ReconnectPacing) {
        counters.connectionFailures += 1
        pacing.failed(now: shard.now, using: &random)
    }

    /// Lets nodes be tried again soon although recent attempts failed.
    ///
    /// - Parameter endpoints: where they are; nil for all nodes.
    func reconnectSoon(to endpoints: Set<NodeEndpoint>?) {
        let now = shard.now
        for pool in Array(pools.values) where endpoints?.contains(pool.target.endpoint) ?? true {
            pool.reconnectSoon(now, using: &random)
        }
    }

    /// See ``DetachedHTTPClient/closeConnections(of:)``.
    func closeConnections(of accounts: Set<UInt64>) {
        for pool: ConnectionPool in Array(pools.values) where pool.target.account.map(accounts.contains) == true {
            pool.startOver()
        }
    }

    /// Fails the requests of a caller that wait for a connection.
    func withdrawWaiting(of caller: HTTPCaller) {
        for pool: ConnectionPool in pools.values.filter({ $0.target.account == caller.account }) {
            pool.withdrawWaiting(of: caller.number)
        }
    }

    /// How many connections there are, including those that are being opened or closed.
    var openConnections: Int { pools.values.reduce(0) { $0 + $1.connectionCount } }

    /// How many connections take streams and were made with a former certificate of this node.
    var formerConnections: Int { pools.values.reduce(0) { $0 + $1.formerConnections } }

    /// Lets the next sweep check a pool, because it has new deadlines.
    func checkSoon(_ pool: ConnectionPool) {
        checks.set(0, for: pool)
        scheduleSweep()
    }

    /// Uses one timer for all deadlines: a timer for each request would cost more than the regular checks.
    private func scheduleSweep() {
        guard !sweepIsScheduled else { return }
        sweepIsScheduled = true
        let interval = TimeAmount.milliseconds(settings.sweepInterval.milliseconds)
        shard.eventLoop.assumeIsolated().scheduleTask(in: interval) { [weak self] in
            guard let self else { return }
            sweepIsScheduled = false
            sweep()
        }
    }

    private func sweep() {
        let now = shard.now
        shard.trustChecksLeft = ClientShard.trustChecksPerSweep
        shard.renewalsLeft = ClientShard.renewalsPerSweep
        let crowded = crowded
        self.crowded = []
        for pool in crowded.isEmpty ? [] : Array(pools.values) {
            if let account = pool.target.account, crowded.contains(account) { pool.closeIdle(now) }
        }
        for pool in checks.due(at: now) {
            pool.checkDeadlines(now)
            let next = pool.nextCheck(after: now)
            checks.set(next, for: pool)
        }
        if !checks.isEmpty { return scheduleSweep() }
        // The latest header can have the secrets of an account.
        shard.header = HTTP1RequestHead()
    }

    /// Starts nothing new, lets open requests finish, and closes the remaining connections after `limit`.
    ///
    /// - Returns: completes when every completion has run and no connection is left.
    func close(within limit: Duration) -> EventLoopFuture<Void> {
        shard.eventLoop.preconditionInEventLoop()
        isClosing = true
        let promise = closed ?? shard.eventLoop.makePromise(of: Void.self)
        closed = promise
        for pool in Array(pools.values) { pool.close() }
        let delay = TimeAmount.milliseconds(max(0, limit.milliseconds))
        let timer = shard.eventLoop.assumeIsolated().scheduleTask(in: delay) { [self] in
            for pool in Array(pools.values) { pool.closeNow() }
            poolChanged()
        }
        promise.futureResult.assumeIsolated().whenComplete { _ in timer.cancel() }
        poolChanged()
        return promise.futureResult
    }

    /// A connection ended. Completes ``close(within:)`` when it was the last one.
    func poolChanged() {
        guard isClosing, openConnections == 0 else { return }
        latest = nil
        pools = [:]
        checks.removeAll { _ in true }
        guard let closed else { return }
        self.closed = nil
        // On a later turn: the last connection's requests fail after this call, and refused requests fail on the next turn.
        later { closed.succeed() }
    }
}
