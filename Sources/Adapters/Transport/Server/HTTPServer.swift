import Glibc
import NIOCore
import NIOPosix
import SansIO
import Synchronization
import TLS

/// One listener for HTTP/1.1 and HTTP/2, with or without TLS, on the given event loops.
public final class HTTPServer: Sendable {
    /// Computes `HTTPRequest.preparation` on an I/O loop.
    package typealias Preparer = @Sendable (HTTPRequest) -> (any AnyObject & Sendable)?

    /// The part of a server on one event loop.
    private struct Member: Sendable {
        let eventLoop: any EventLoop
        let shard: NIOLoopBound<ServerShard>
        let counters: LoopCounters
        /// The same for all members.
        let limits: SharedLimits
        /// Nil if the handler runs on this loop.
        var handover: Handover?

        init(_ shard: ServerShard) {
            eventLoop = shard.eventLoop
            self.shard = NIOLoopBound(shard, eventLoop: shard.eventLoop)
            counters = shard.counters
            limits = shard.limits
        }
    }

    /// The loops that accept connections, and those that serve them.
    private struct Loops: Sendable {
        let accepting: any EventLoopGroup
        let serving: any EventLoopGroup

        var bootstrap: ServerBootstrap { ServerBootstrap(group: accepting, childGroup: serving) }
    }

    private struct Listening: Sendable {
        /// Nil while the server accepts no connections.
        var channel: (any Channel)?
        var isShutDown: Bool = false
    }

    private let listening: Mutex<Listening>
    private let address: SocketAddress?
    private let members: [Member]
    /// Binds a new socket to a host and a port.
    private let rebind: @Sendable (String, Int) async throws -> any Channel

    private init(
        channel: any Channel,
        members: [Member],
        rebind: @escaping @Sendable (String, Int) async throws -> any Channel
    ) {
        listening = Mutex(Listening(channel: channel))
        address = channel.localAddress
        self.members = members
        self.rebind = rebind
    }

    /// Binds a listener.
    ///
    /// - Parameters:
    ///   - group: the loops that connections are spread over.
    ///   - host: an address or name to bind.
    ///   - port: the port; 0 lets the system choose, see ``port``.
    ///   - socket: what ``keepSocket()`` of an earlier server at this address has returned; nil to open a new socket.
    ///   - tls: certificates; nil for plain text.
    ///   - configuration: limits and deadlines.
    ///   - makeHandler: called once on each loop; what it returns is used on that loop only.
    /// - Returns: the running server.
    /// - Throws: ``InvalidConfiguration``, or the system's error when it cannot bind.
    public static func start(
        group: any EventLoopGroup,
        host: String,
        port: Int,
        socket: CInt? = nil,
        tls: TLSContext?,
        configuration: HTTPServerConfiguration = HTTPServerConfiguration(),
        makeHandler: @escaping @Sendable (any EventLoop) -> any HTTPRequestHandler
    ) async throws -> HTTPServer {
        let problems = configuration.validate()
        guard problems.isEmpty else { throw InvalidConfiguration(problems: problems) }
        var members: [Member] = []
        for eventLoop in group.makeIterator() {
            let limits = members.first?.limits
            let member = try await eventLoop.submit {
                Member(
                    ServerShard(
                        eventLoop: eventLoop,
                        configuration: configuration,
                        tls: tls,
                        handler: ForwardingHandler.before(makeHandler(eventLoop), for: configuration.trustedProxies),
                        counters: LoopCounters(),
                        limits: limits
                    )
                )
            }.get()
            members.append(member)
        }
        return try await open(Loops(accepting: group, serving: group), host, port, socket, configuration, members)
    }

    /// Binds a listener with one handler on `shard`, and its connections on `loops`. The handler takes bodies in parts only at `channels`.
    ///
    /// The shard accepts the connections, so a shard that is behind gets no new clients.
    package static func start(
        shard: any EventLoop,
        loops: any EventLoopGroup,
        host: String,
        port: Int,
        socket: CInt? = nil,
        tls: TLSContext?,
        configuration: HTTPServerConfiguration,
        prepare: @escaping Preparer,
        channels: [ChannelRoute] = [],
        makeHandler: @escaping @Sendable (any EventLoop) -> any HTTPRequestHandler
    ) async throws -> HTTPServer {
        let problems = configuration.validate()
        guard problems.isEmpty else { throw InvalidConfiguration(problems: problems) }
        let handler = try await shard.submit {
            NIOLoopBound(
                ForwardingHandler.before(makeHandler(shard), for: configuration.trustedProxies),
                eventLoop: shard
            )
        }.get()
        let limits = try await handler.run { SharedLimits(configuration, knowsSenders: $0.senderDirectory != nil) }
            .get()
        let channels = try await handler.run { handler in
            channels.filter {
                (handler as? any HTTPStreamHandler)?.takesInParts(method: "POST", target: $0.path) == true
            }
        }.get()
        var members: [Member] = []
        for eventLoop in loops.makeIterator() {
            let handover = try await Handover.open(from: eventLoop, to: handler, prepare: prepare, channels: channels)
            var member = try await handover.loopEnd.run { end in
                Member(
                    ServerShard(
                        eventLoop: eventLoop,
                        configuration: configuration,
                        tls: tls,
                        handler: end,
                        counters: LoopCounters(),
                        limits: limits
                    )
                )
            }.get()
            member.handover = handover
            members.append(member)
        }
        return try await open(
            Loops(accepting: shard, serving: loops),
            host,
            port,
            socket,
            configuration,
            members
        )
    }

    private static func open(
        _ loops: Loops,
        _ host: String,
        _ port: Int,
        _ socket: CInt?,
        _ configuration: HTTPServerConfiguration,
        _ members: [Member]
    ) async throws -> HTTPServer {
        members.first?.limits.loops.withLock { $0 = members.map(\.shard) }
        let gate: ConnectionGate = ConnectionGate(limit: configuration.maximumConnections)
        do {
            let channel: any Channel = try await bind(loops.bootstrap, host, port, socket, configuration, members, gate)
            return HTTPServer(channel: channel, members: members) {
                try await bind(loops.bootstrap, $0, $1, nil, configuration, members, gate)
            }
        } catch {
            await release(members)
            throw error
        }
    }

    private static func release(_ members: [Member]) async {
        for member in members { await member.handover?.close() }
        members.first?.limits.loops.withLock { $0 = [] }
    }

    private static func bind(
        _ bootstrap: ServerBootstrap,
        _ host: String,
        _ port: Int,
        _ socket: CInt?,
        _ configuration: HTTPServerConfiguration,
        _ members: [Member],
        _ gate: ConnectionGate
    ) async throws -> any Channel {
        let high = configuration.outputHighWaterBytes
        let bootstrap =
            bootstrap
            .serverChannelOption(.maxMessagesPerRead, value: UInt(gate.acceptsPerRound))
            .serverChannelOption(.backlog, value: configuration.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.socketOption(.init(rawValue: SO_REUSEPORT)), value: configuration.sharesPort ? 1 : 0)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    // A failed accept leaves the socket readable, so the loop would try again without end. SwiftNIO's
                    // own backoff only delays the next read, and the failed one is still pending.
                    let backoff = AcceptBackoffHandler(shouldForwardIOErrorCaught: false) { error in
                        members.first?.limits.onAcceptFailure.withLock { $0 }?(error)
                        _ = channel.setOption(.autoRead, value: false)
                        channel.eventLoop.scheduleTask(in: .milliseconds(100)) {
                            _ = channel.setOption(.autoRead, value: true)
                        }
                        return nil
                    }
                    try channel.pipeline.syncOperations.addHandlers(backoff, AcceptBrake(gate: gate))
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            // One read of at most 64 KB in each turn, so that no connection occupies the loop for long.
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(minimum: 2048, initial: 16 << 10, maximum: 64 << 10)
            )
            .childChannelOption(.writeBufferWaterMark, value: .init(low: high / 4, high: high))
            .childChannelInitializer { channel in
                guard let member = members.first(where: { $0.eventLoop === channel.eventLoop }) else {
                    return channel.eventLoop.makeFailedFuture(ChannelError.inappropriateOperationForState)
                }
                return enter(gate, on: member).flatMapThrowing {
                    channel.closeFuture.whenComplete { _ in gate.leave() }
                    try channel.pipeline.syncOperations.addHandler(ServerConnection(shard: member.shard.value))
                }
            }
        guard let socket else { return try await bootstrap.bind(host: host, port: port).get() }
        let channel = try await bootstrap.withBoundSocket(socket).get()
        // The bootstrap sets no backlog for an open socket.
        _ = listen(socket, configuration.backlog)
        return channel
    }

    /// Counts a new connection. At the limit, it replaces one that is idle or unsigned, and fails if there is none.
    private static func enter(_ gate: ConnectionGate, on member: Member) -> EventLoopFuture<Void> {
        if gate.enter() { return member.eventLoop.makeSucceededVoidFuture() }
        member.counters.hit(.connections)
        return member.limits.closeOldest(of: 64, from: member.eventLoop) { _ in true }.flatMapThrowing { hasRoom in
            guard hasRoom else {
                member.counters.connectionsRefused.increment()
                throw ChannelError.operationUnsupported
            }
            gate.enterInPlaceOfAnother()
        }
    }

    /// Sets what is told, at most once in ten seconds, that the system refuses to accept connections.
    public func onAcceptFailure(_ report: @escaping @Sendable (IOError) -> Void) {
        let quietUntil = Mutex(NIODeadline.distantPast)
        let limited: @Sendable (IOError) -> Void = { error in
            let isDue = quietUntil.withLock { time in
                guard time <= .now() else { return false }
                time = .now() + .seconds(10)
                return true
            }
            if isDue { report(error) }
        }
        members.first?.limits.onAcceptFailure.withLock { $0 = limited }
    }

    /// The port that the listener is bound to.
    public var port: Int { address?.port ?? 0 }

    /// The address that the listener is bound to, without the port.
    public var host: String { address?.ipAddress ?? "" }

    /// The counters of all loops, added up.
    public var counters: HTTPServerCounters {
        var sum = HTTPServerCounters()
        for member in members { sum += member.counters.snapshot }
        return sum
    }

    /// Adds up what all connections hold at the moment.
    ///
    /// - Returns: the sums.
    /// - Throws: when the event loops are shut down.
    public func load() async throws -> HTTPServerLoad {
        var sum = HTTPServerLoad()
        for member in members { sum += try await member.eventLoop.submit { member.shard.value.load }.get() }
        sum.bufferedBytes = members.first?.limits.budgets.withLock { $0.held } ?? 0
        return sum
    }

    /// Keeps the socket of the listener open when the server stops. Later connections wait there for the next server, instead of being
    /// refused.
    ///
    /// - Returns: the descriptor, which belongs to the caller; nil when the listener is closed.
    public func keepSocket() async -> CInt? {
        guard let channel = listening.withLock({ $0.channel }) else { return nil }
        let kept = try? await channel.eventLoop.submit {
            try channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) { dup($0) }
        }.get()
        guard let kept, kept >= 0 else { return nil }
        return kept
    }

    /// Stops listening, so that clients are refused and try another address, or listens again. Open connections end after their
    /// requests. Calls must not overlap.
    package func setAccepting(_ isAccepting: Bool) async throws {
        guard isAccepting else {
            try await listening.withLock { $0.channel.take() }?.close().get()
            for member in members { try await member.eventLoop.submit { member.shard.value.endConnections() }.get() }
            return
        }
        guard listening.withLock({ $0.channel == nil && !$0.isShutDown }) else { return }
        let channel: any Channel = try await rebind(host, port)
        let isWanted: Bool = listening.withLock { state in
            if !state.isShutDown { state.channel = channel }
            return !state.isShutDown
        }
        if !isWanted { try await channel.close().get() }
    }

    /// Closes the connections that have sent everything and only wait for their clients to close, which pooling clients never do.
    public func endLingering() {
        for member in members { member.eventLoop.execute { member.shard.value.endLingering() } }
    }

    /// Stops: accepts no more, closes idle connections at once, and lets requests that are being handled finish.
    ///
    /// - Parameters:
    ///   - limit: after this time, the remaining connections are closed.
    ///   - endsWaits: whether handlers that only wait for something answer now, as when a client ends its side; see
    ///     ``HTTPReply/onClientEnd``.
    public func shutdown(within limit: Duration, endsWaits: Bool = false) async {
        let channel: (any Channel)? = listening.withLock { state in
            state.isShutDown = true
            return state.channel.take()
        }
        // This fails only when the listener is closed already.
        try? await channel?.close().get()
        await withTaskGroup(of: Void.self) { group in
            for member in members {
                group.addTask {
                    let finished = member.eventLoop.flatSubmit { member.shard.value.shutDown(within: limit, endsWaits) }
                    try? await finished.get()
                }
            }
        }
        await Self.release(members)
    }
}
