import NIOCore
import SansIO
import TLS

/// The connections to one target, and the requests that wait for one.
///
/// A request goes to the open connection with the fewest streams, of those whose peer has window left for it. Those that begin in
/// the same turn of the loop go there together, because they then share packets and system calls.
///
/// The pool opens one connection at a time: when a request waits because the open ones are full, or when none of them has window
/// left for it. More data on these would wait for the peer's next WINDOW_UPDATE, while another connection sends it at once.
///
/// If the pool belongs to an account, its callers share places, memory and the line of those that wait (``FairShare``).
final class ConnectionPool: ClientConnectionOwner {
    let target: ClientTarget
    /// The owner. The reference cycle ends when the pools are closed.
    private let pools: ConnectionPools
    /// The value of the `host` field for requests to a node.
    let authority: String
    /// Only ``PoolChecks`` uses this.
    var placeInChecks: Int?
    private let shard: ClientShard
    private var connections: [ClientConnection] = []
    private var waiting = WaitingStreams()
    /// Body bytes of requests that are not answered yet.
    private var pendingBytes = 0
    private var callers = CallerShares()
    /// How many requests a connection carries at a time, as the last one was that opened.
    private var requestsPerConnection = 1
    private var pacing: ReconnectPacing
    /// The pacing of attempts while other connections work. It is separate, so that their failures do not delay attempts when no
    /// connection is left.
    private var sparePacing: ReconnectPacing
    /// The generation of the certificates when ``sparePacing`` was last reset for a renewal.
    private var renewalGeneration: UInt64 = 0
    private var retry: Scheduled<Void>?
    private var retryIsSpare = false
    private var isClosing = false
    private var lastFailure: ClientFailure?
    /// The ``ClientConnection/allowance`` of the latest connection when it opened.
    private var allowance: Duration = .zero
    /// Data with which past connections can be resumed, the latest last. It is useless after a reload of the certificates.
    private var resumptions: [TLSResumption] = []

    private static let leavingFactor = 4
    /// While tenants are added, a node has a new certificate every second, and a long poll may keep the connection of each one.
    private static let leastLeavingOfPeer: Int = 128
    private static let leastIdleTime: UInt64 = 1_000_000_000
    /// Attempts are spread over this time, because many nodes may learn at once that a peer is back.
    private static let returnSpan = Duration.milliseconds(200)
    private var settings: PeerLinkSettings { pools.settings }

    init(target: ClientTarget, pools: ConnectionPools, shard: ClientShard) {
        self.target = target
        self.pools = pools
        authority = Self.authority(of: target.endpoint)
        self.shard = shard
        pacing = ReconnectPacing(base: pools.settings.reconnectBase, cap: pools.settings.reconnectCap)
        sparePacing = pacing
    }

    /// The host and port of a request to an endpoint, without the zone of an IPv6 address, which has a meaning only on this
    /// machine (RFC 6874 §4).
    static func authority(of endpoint: NodeEndpoint) -> String {
        guard endpoint.host.utf8.contains(UInt8(ascii: ":")) else { return endpoint.description }
        return NodeEndpoint(host: String(endpoint.host.prefix { $0 != "%" }), port: endpoint.port).description
    }

    /// True when the pool has no work: it only remembers its pacing and the data for resuming.
    var isIdle: Bool { connections.isEmpty && waiting.isEmpty && pendingBytes == 0 }

    /// True when the pool can be removed without a loss.
    func isForgettable(_ now: UInt64) -> Bool { isIdle && pacing.notBefore <= now }

    /// How many connections there are, including those that are being opened or closed.
    var connectionCount: Int { connections.count }

    /// Starts a stream now, or when a connection has room.
    ///
    /// - Throws: why it cannot wait.
    func add(_ stream: ClientStream) throws(ClientFailure) {
        pools.checkSoon(self)
        guard mayKeep(stream.bodyBytes, for: stream.caller) else {
            throw ClientFailure(.overloaded, "\(pendingBytes) bytes wait for \(target.endpoint) already")
        }
        pendingBytes += stream.bodyBytes
        if let caller = stream.caller { callers.add(caller, bytes: stream.bodyBytes) }
        if waiting.isEmpty, mayStart(stream.caller), let connection = mostRoom(for: stream.bodyBytes),
            start(stream, on: connection)
        {
            return
        }
        do {
            try checkWait(of: stream)
        } catch {
            ended(stream)
            throw error
        }
        waiting.append(stream, isUrgent: isUnserved(stream.caller))
        startWaiting()
    }

    /// Whether there is room for the body of one more request.
    private func mayKeep(_ bytes: Int, for caller: UInt64?) -> Bool {
        let limit = settings.maximumPendingBytes
        guard let caller else { return pendingBytes == 0 || pendingBytes + bytes <= limit }
        return FairShare.allows(bytes, beside: callers.use(of: caller).bytes, ofTotal: pendingBytes, limit: limit)
    }

    /// Whether a caller may take one more place on a connection, if there is one.
    private func mayStart(_ caller: UInt64?) -> Bool {
        guard let caller else { return true }
        let places = settings.connectionsPerPeer * requestsPerConnection
        return FairShare.allows(beside: callers.use(of: caller).started, ofTotal: callers.started, limit: places)
    }

    private func start(_ stream: ClientStream, on connection: ClientConnection) -> Bool {
        guard let caller = stream.caller else { return connection.start(stream) }
        // First, because the request may end at once.
        stream.hasStarted = true
        callers.start(caller)
        if connection.start(stream) { return true }
        stream.hasStarted = false
        callers.stop(caller)
        return false
    }

    /// Throws the reason why a request that was added cannot wait.
    private func checkWait(of stream: ClientStream) throws(ClientFailure) {
        let limit = settings.maximumWaitingRequests
        var hasRoom = waiting.count < limit
        if let caller = stream.caller {
            let use = callers.use(of: caller)
            // The request itself is one of them.
            let own = use.requests - use.started - 1
            hasRoom = FairShare.allows(beside: own, ofTotal: waiting.count, limit: limit)
        }
        guard hasRoom else {
            throw ClientFailure(.overloaded, "\(waiting.count) requests wait for \(target.endpoint) already")
        }
        // With an open connection the stream can start before the next attempt.
        if pacing.notBefore >= stream.deadline, !hasOpenConnection {
            let message = lastFailure?.message ?? "no connection"
            // Links report every kind of missing connection alike.
            let reason = target.isPeer ? .unreachable : lastFailure?.reason ?? .unreachable
            throw ClientFailure(reason, "\(target.endpoint) is not tried again in time: \(message)")
        }
    }

    /// Gives up a stream that was added.
    func cancel(_ stream: ClientStream) {
        // First, so that another request can take its place.
        ended(stream)
        if let connection = stream.connection {
            connection.cancel(stream)
        } else {
            waiting.remove(stream)
        }
    }

    /// Notes that a stream has ended.
    func ended(_ stream: ClientStream) {
        pendingBytes -= stream.bodyBytes
        guard let caller = stream.caller else { return }
        if stream.hasStarted {
            stream.hasStarted = false
            callers.stop(caller)
            waiting.unblock(caller, isUrgent: isUnserved(caller))
        }
        callers.remove(caller, bytes: stream.bodyBytes)
    }

    /// The connection for a request whose body has so many bytes; nil if none takes a request.
    private func mostRoom(for bodyBytes: Int = 0) -> ClientConnection? {
        let limit = settings.requestsPerConnection
        var best = (index: -1, room: 0, hasWindow: false)
        for index in connections.indices {
            let room = connections[index].room(limit: limit)
            guard room > 0 else { continue }
            if connections[index].isFree { return connections[index] }
            let hasWindow = connections[index].hasWindow(for: bodyBytes)
            if hasWindow, connections[index].isAboutToSend { return connections[index] }
            if hasWindow == best.hasWindow ? room > best.room : hasWindow { best = (index, room, hasWindow) }
        }
        guard best.index >= 0 else { return nil }
        let connection = connections[best.index]
        // The next request of this turn finds it at once.
        connections.swapAt(0, best.index)
        if !best.hasWindow, connections.count < settings.connectionsPerPeer { connectIfNeeded() }
        return connection
    }

    /// Whether this is a caller without a request under way.
    private func isUnserved(_ caller: UInt64?) -> Bool {
        guard let caller else { return false }
        return callers.use(of: caller).started == 0
    }

    /// Gives waiting streams to connections, and opens one for the rest.
    ///
    /// - Parameter answered: a connection that has just had an answer.
    private func startWaiting(on answered: ClientConnection? = nil) {
        while let caller = waiting.nextCaller {
            guard caller == 0 || mayStart(caller) else {
                // A caller that is alone keeps nobody waiting, and goes on with its next answer.
                guard waiting.hasSeveralTurns else { return }
                waiting.block()
                continue
            }
            let free = answered.flatMap { $0.isFree ? $0 : nil }
            guard let connection = free ?? mostRoom() else { return connectIfNeeded() }
            // Out of the queue first: starting may end the connection, which calls this method again. A connection that refuses
            // a stream has no room afterwards, so the loop ends.
            guard let stream = waiting.popFirst() else { return }
            if let patience = stream.patience, !stream.isInParts { stream.deadline = shard.instant(after: patience) }
            if !start(stream, on: connection) { waiting.putBack(stream) }
        }
    }

    /// Opens a connection, now or when the pacing allows it, unless one is being opened or there are enough.
    private func connectIfNeeded() {
        let isSpare = hasOpenConnection
        if retryIsSpare, !isSpare { cancelRetry() }
        // Each caller can always have one request under way, so there may be some more connections.
        guard retry == nil, mayConnect(limit: settings.connectionsPerPeer + callers.count) else { return }
        let now = shard.now
        let notBefore = isSpare ? sparePacing.notBefore : pacing.notBefore
        guard notBefore > now else { return connect() }
        retryIsSpare = isSpare
        let wait = TimeAmount.nanoseconds(Int64(clamping: notBefore - now))
        retry = shard.eventLoop.assumeIsolated().scheduleTask(in: wait) { [weak self] in
            guard let self else { return }
            retry = nil
            startWaiting()
        }
    }

    /// Makes the next attempt soon, if one is needed.
    func reconnectSoon(_ now: UInt64, using generator: inout SeededGenerator) {
        pacing.hurry(now: now, within: Self.returnSpan, using: &generator)
        guard retry != nil, !retryIsSpare else { return }
        cancelRetry()
        connectIfNeeded()
    }

    private func cancelRetry() {
        retry?.cancel()
        retry = nil
    }

    private func mayConnect(limit: Int) -> Bool {
        // Connections that are leaving can have long streams, so they do not count against the limit. Their own limit applies
        // to a peer that ends every connection.
        let leaving = connections.count { $0.phase == .leaving }
        let leavingLimit: Int = max(
            settings.connectionsPerPeer * Self.leavingFactor,
            target.isPeer ? Self.leastLeavingOfPeer : 0
        )
        return !isClosing && connections.allSatisfy { $0.phase == .open || $0.phase == .leaving }
            && connections.count - leaving < limit && leaving < leavingLimit
    }

    private func connect() {
        pools.checkSoon(self)
        // Without room, the next check of the deadlines tries again.
        guard pools.takeConnection(for: target.account, isUrgent: callers.hasUnserved) else { return }
        pools.counters.connectionAttempts += 1
        let connection = ClientConnection(shard: shard, target: target, owner: self)
        connections.append(connection)
        connection.connect()
    }

    // What connections say

    func takeResumption() -> TLSResumption? { resumptions.popLast() }

    func keep(_ resumption: TLSResumption) {
        if resumptions.count >= settings.connectionsPerPeer { resumptions.removeFirst() }
        resumptions.append(resumption)
    }

    func connectionOpened(_ connection: ClientConnection) {
        pools.counters.connectionsOpened += 1
        allowance = connection.allowance
        if connection.tls?.isResumed == true { pools.counters.connectionsResumed += 1 }
        requestsPerConnection = max(1, connection.room(limit: settings.requestsPerConnection))
        waiting.unblockAll()
        startWaiting()
        // Its own certificate may have been replaced during the handshake, but no other connection has a later one.
        let others: [ClientConnection] = connections.filter { $0 !== connection && $0.hasFormerCertificate }
        guard let former = others.min(by: { $0.stepBeganAt < $1.stepBeganAt }) else { return }
        sparePacing.succeeded()
        former.leaveForNewCertificate()
        renewConnections()
    }

    func connectionIsLeaving(_ connection: ClientConnection, sentAway: Bool) {
        if sentAway { pools.counters.goAways += 1 }
        startWaiting()
    }

    func connectionAnswered(_ connection: ClientConnection) {
        pacing.succeeded()
        sparePacing.succeeded()
        lastFailure = nil
    }

    func connectionHasRoom(_ connection: ClientConnection) {
        if !waiting.isEmpty { startWaiting(on: connection) }
    }

    func connectionEnded(_ connection: ClientConnection, _ error: ClientFailure) {
        connections = connections.filter { $0 !== connection }
        pools.counters.connectionsEnded += 1
        pools.giveConnection(of: target.account)
        if connection.isRefusedByPeer, connection.tls?.hasFormerCertificate == false,
            connections.contains(where: \.hasFormerCertificate)
        {
            pools.counters.certificateRefusals += 1
        }
        if connection.hasFailed, target.account == nil || !connection.hasCarried {
            noteFailure(error)
        } else if connection.wasSentAway, !connection.hasAnswered, !waiting.isEmpty {
            // Wait before the next attempt, because the peer may end every connection before a stream starts.
            pools.drawWait(&pacing)
        }
        startWaiting()
        pools.poolChanged()
    }

    private func noteFailure(_ error: ClientFailure) {
        // The open connections continue to serve waiting streams.
        guard !hasOpenConnection else { return pools.drawWait(&sparePacing) }
        lastFailure = error
        pools.drawWait(&pacing)
        // Waiting requests fail now, because their senders may have another peer to ask.
        failWaiting(error)
    }

    private var hasOpenConnection: Bool { connections.contains { $0.phase == .open } }

    /// How many connections take streams and were made with a former certificate of this node.
    var formerConnections: Int { connections.count { $0.hasFormerCertificate } }

    /// Replaces connections that were made with a former certificate of this node, one by one: the oldest leaves when another one
    /// has opened, so their number does not grow. If the peer refuses the present certificate, the former connections stay, and
    /// further attempts follow ``sparePacing``.
    private func renewConnections() {
        guard connections.contains(where: \.hasFormerCertificate) else { return }
        if renewalGeneration != shard.tls.generation {
            renewalGeneration = shard.tls.generation
            sparePacing.succeeded()
        }
        guard shard.renewalsLeft > 0, sparePacing.notBefore <= shard.now, mayConnect(limit: .max) else { return }
        shard.renewalsLeft -= 1
        connect()
    }

    private func failWaiting(_ error: ClientFailure) {
        let failed = waiting.removeAll()
        var error = error
        error.mayHaveArrived = false
        for stream in failed { stream.fail(error) }
    }

    // Deadlines and closing

    /// Ends streams and connections that take too long.
    func checkDeadlines(_ now: UInt64) {
        for connection in connections { connection.checkDeadlines(now, settings) }
        renewConnections()
        guard !waiting.isEmpty else { return }
        failExpired(now)
        guard target.account != nil else { return }
        // Others may have left room since they had to wait.
        waiting.unblockAll()
        startWaiting()
    }

    /// Fails the waiting requests whose time is up. For a node, each step of the first connection starts that time again.
    private func failExpired(_ now: UInt64) {
        let opening = hasOpenConnection ? nil : connections.first { $0.phase != .leaving }
        let expired = waiting.removeExpired(now) { [allowance] stream in
            guard let opening, let patience = stream.patience else { return false }
            let limit = (patience + allowance).clampedNanoseconds
            // The second condition ends the wait for a peer that closes every connection before a request starts.
            return now - min(now, opening.stepBeganAt) < limit && now - stream.deadline < 5 * limit
        }
        for stream in expired {
            guard let opening else {
                stream.fail(ClientFailure(.timedOut, "no connection to \(target.endpoint) was free in time"))
                continue
            }
            let text = "cannot connect to \(target.endpoint): \(opening.step.rawValue) has not finished in time"
            stream.fail(ClientFailure(.connectTimedOut, text))
        }
    }

    /// Before this time, ``checkDeadlines(_:)`` has nothing to do, unless a request or a connection is added.
    func nextCheck(after now: UInt64) -> UInt64 {
        if isIdle { return PoolChecks.never }
        // Streams to nodes get new deadlines while they are open.
        guard !target.isPeer, waiting.isEmpty else { return now }
        let latest = now + settings.longestCheckInterval.clampedNanoseconds
        return connections.reduce(latest) { min($0, $1.nextCheck(after: now, settings)) }
    }

    /// Closes connections that nobody has used for a moment, because the account needs others.
    func closeIdle(_ now: UInt64) {
        for connection in connections where connection.phase == .open && connection.streams.isEmpty {
            if now - min(now, connection.lastActiveAt) > Self.leastIdleTime { connection.leave() }
        }
    }

    /// Fails the waiting requests, and gives up the connections and TLS sessions. Open streams finish. The pool remains usable.
    func startOver() {
        cancelRetry()
        failWaiting(ClientFailure(.closed, "the operator has changed the account's networks"))
        for connection in connections { connection.leave() }
        resumptions = []
    }

    /// Fails the waiting requests of one caller. Its open streams finish.
    func withdrawWaiting(of caller: UInt64) {
        let error: ClientFailure = ClientFailure(
            .closed,
            "the target or a permission has changed while the request waited"
        )
        for stream: ClientStream in waiting.removeAll(where: { $0.caller == caller }) { stream.fail(error) }
    }

    /// Lets open streams finish, and starts no others.
    func close() {
        isClosing = true
        cancelRetry()
        failWaiting(ClientFailure(.closed, "this node closes its links"))
        for connection in connections { connection.leave() }
    }

    /// Ends the remaining connections.
    func closeNow() {
        let error = ClientFailure(.closed, "this node closed its links", mayHaveArrived: true)
        for connection in connections { connection.close(error) }
    }
}
