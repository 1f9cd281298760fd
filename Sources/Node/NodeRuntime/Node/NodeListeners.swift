import AWSWire
import AdminAPI
import Enrollment
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import SansIO
import SourcesAPI
import TLS
import Transport

/// The open listeners of a node, with the certificates that they show.
package struct NodeListeners: Sendable {
    /// What a listener is for.
    package enum Purpose: Sendable {
        case api
        /// Health, metrics and questions of operators.
        case admin
        /// Health and metrics alone.
        case monitoring
        /// Other nodes.
        case peers
        /// Edges without a valid certificate.
        case enrollment
    }

    /// What the I/O loops of a listener do besides TLS and HTTP.
    private struct LoopWork: Sendable {
        var prepare: IOLoops.Preparer = { $1.prepare($0) }
        var channels: [ChannelRoute] = []
    }

    /// Decides who may use the admin API.
    package let gate: AdminGate
    package let loops: IOLoops?
    /// The API listeners, in the order of the configuration.
    package private(set) var servers: [HTTPServer] = []
    /// The listener of the admin endpoints, if they have their own.
    private(set) var admin: HTTPServer?
    /// The listener that serves nothing but health and metrics.
    private(set) var monitoring: HTTPServer?
    /// The listener that serves nothing but webhooks.
    private(set) var webhooks: HTTPServer?
    /// The listener for other nodes.
    private(set) var peers: HTTPServer?
    private(set) var enrollment: HTTPServer?
    /// The certificates of the API listeners.
    package private(set) var certificates: [CertificateStore] = []

    /// Limits the time for closing the admin listener, and that of peers when it comes last.
    static let adminTimeout = Duration.seconds(1)

    /// Opens all listeners of a configuration; the one for other nodes only with certificates. Handlers are made on the event loop.
    package static func open(
        _ configuration: NodeConfiguration,
        peerCertificates: CertificateStore?,
        group: MultiThreadedEventLoopGroup,
        gate: AdminGate,
        audit: @escaping @Sendable () -> OperatorChanges?,
        prepareForPeers: @escaping IOLoops.Preparer = { _, _ in nil },
        handler: @escaping @Sendable (Purpose) -> any HTTPRequestHandler
    ) async throws -> NodeListeners {
        @Sendable func withConsole(_ next: any HTTPRequestHandler, isAdmin: Bool) -> any HTTPRequestHandler {
            ConsoleFront(next, isAdmin: isAdmin, configuration, gate: gate, audit: audit) ?? next
        }
        let loops = try IOLoops(configuration)
        var opened = NodeListeners(gate: gate, loops: loops)
        var shown = ListenerCertificates {
            try SharedRevocations.clients.load(for: configuration, into: $0)
        }
        let kept = KeptSockets.takeOver(for: configuration.allListeners)
        for listener in configuration.listeners {
            let tls = try shown.context(for: listener.tls)
            opened.servers.append(
                try await bind(listener, kept, tls, configuration.apiLimits, group, loops) { _ in
                    withConsole(handler(.api), isAdmin: false)
                }
            )
        }
        if let webhooks = configuration.webhooks.listener {
            let tls = try shown.context(for: webhooks.tls)
            let limits = configuration.withinDescriptors(configuration.http)
            opened.webhooks = try await bind(webhooks, kept, tls, limits, group, loops, for: " for webhooks") { _ in
                WebhooksOnly(handler(.api))
            }
        }
        let minor = configuration.withinDescriptors(configuration.http, isMinor: true)
        if let admin = configuration.admin {
            let tls = try shown.context(for: admin.tls)
            opened.admin = try await bind(admin, kept, tls, minor, group) { _ in
                withConsole(gate.protect(handler(.admin), audit: audit), isAdmin: true)
            }
        }
        if let monitoring = configuration.monitoring {
            let tls = try shown.context(for: monitoring.tls)
            opened.monitoring = try await bind(monitoring, kept, tls, minor, group) { _ in
                gate.protect(monitoring: handler(.monitoring), host: monitoring.host)
            }
        }
        if let peers = configuration.cluster?.peers, let listener = peers.listener, let peerCertificates {
            let tls = try peerCertificates.makeContext(
                role: .server,
                verification: .required,
                minimumVersion: .tls13,
                applicationProtocols: .http2
            )
            let limits = configuration.withinDescriptors(peers.limits)
            let work = LoopWork(prepare: prepareForPeers, channels: loops?.peerChannels ?? [])
            opened.peers = try await bind(listener, kept, tls, limits, group, loops, work, for: " for peers") { _ in
                handler(.peers)
            }
        }
        if let listener = configuration.cluster?.enrollment?.listener, let peerCertificates {
            let tls = try peerCertificates.makeContext(role: .server, verification: .none, minimumVersion: .tls13)
            let limits = configuration.withinDescriptors(EnrollmentListener.limits, isMinor: true)
            opened.enrollment = try await bind(listener, kept, tls, limits, group) { _ in handler(.enrollment) }
        }
        opened.certificates = shown.stores
        return opened
    }

    /// Opens a listener. An error message contains `purpose`, such as ` for peers`.
    private static func bind(
        _ listener: NodeConfiguration.Listener,
        _ kept: KeptSockets,
        _ tls: TLSContext?,
        _ limits: HTTPServerConfiguration,
        _ group: MultiThreadedEventLoopGroup,
        _ loops: IOLoops? = nil,
        _ work: LoopWork = LoopWork(),
        for purpose: String = "",
        handler: @escaping @Sendable (any EventLoop) -> any HTTPRequestHandler
    ) async throws -> HTTPServer {
        var limits: HTTPServerConfiguration = limits
        limits.sharesPort = listener.isShared
        limits.trustedProxies = listener.trustedProxies
        do {
            if let loops {
                return try await HTTPServer.start(
                    shard: group.next(),
                    loops: loops.group,
                    host: listener.host,
                    port: listener.port,
                    socket: kept[listener],
                    tls: tls,
                    configuration: limits,
                    prepare: { work.prepare($0, loops.preparer) },
                    channels: work.channels,
                    makeHandler: handler
                )
            }
            return try await HTTPServer.start(
                group: group,
                host: listener.host,
                port: listener.port,
                socket: kept[listener],
                tls: tls,
                configuration: limits,
                makeHandler: handler
            )
        } catch let error as IOError {
            throw StartFailure(description: "cannot listen\(purpose) on \(listener.host):\(listener.port): \(error)")
        }
    }

    /// Tells the operator where the node listens.
    package func report(to log: Logger, _ configuration: NodeConfiguration) {
        warnOfDescriptors(to: log, configuration)
        if let peers { log.info("serving peers", metadata: ["address": "\(peers.host):\(peers.port)"]) }
        if let enrollment {
            log.info("enrolling edges", metadata: ["address": "\(enrollment.host):\(enrollment.port)"])
        }
        for (server, listener) in zip(servers, configuration.listeners) {
            log.info(
                "serving the API",
                metadata: [
                    "address": "\(server.host):\(server.port)", "tls": "\(listener.tls != nil)",
                    "threads": "\(loops?.all.count ?? 0)",
                ]
            )
        }
        if let webhooks { log.info("serving webhooks", metadata: ["address": "\(webhooks.host):\(webhooks.port)"]) }
        if let admin { log.info("serving health and metrics", metadata: ["address": "\(admin.host):\(admin.port)"]) }
        if let warning = configuration.adminWarning { log.warning("\(warning)") }
        if let warning: String = configuration.secrets.warning { log.warning("\(warning)") }
        if let monitoring {
            log.info(
                "serving health and metrics alone",
                metadata: ["address": "\(monitoring.host):\(monitoring.port)"]
            )
        }
    }

    private func warnOfDescriptors(to log: Logger, _ configuration: NodeConfiguration) {
        let (connections, descriptors) = (configuration.apiLimits.maximumConnections, FileDescriptorLimit.highest)
        if connections < configuration.http.maximumConnections {
            log.warning(
                "the limit on open files reduces the connections of each listener; raise it with LimitNOFILE or ulimit -n",
                metadata: ["openFiles": "\(descriptors)", "connections": "\(connections)"]
            )
        }
        for (server, _) in all(configuration) {
            server.onAcceptFailure { [address = "\(server.host):\(server.port)"] error in
                log.warning("cannot accept connections", metadata: ["address": "\(address)", "error": "\(error)"])
            }
        }
    }

    /// The open listeners, each with its part of the configuration.
    private func all(_ configuration: NodeConfiguration) -> [(HTTPServer, NodeConfiguration.Listener)] {
        let others = [
            (admin, configuration.admin), (monitoring, configuration.monitoring),
            (peers, configuration.cluster?.peers.listener), (webhooks, configuration.webhooks.listener),
            (enrollment, configuration.cluster?.enrollment?.listener),
        ]
        var all = Array(zip(servers, configuration.listeners))
        for case (let server?, let listener?) in others { all.append((server, listener)) }
        return all
    }

    /// The ports that the listeners have, also where the system has chosen them.
    func ports(_ configuration: NodeConfiguration) -> Set<Int> { Set(all(configuration).map(\.0.port)) }

    /// Keeps the sockets open for the next image of this process.
    func keepSockets(_ configuration: NodeConfiguration) async -> KeptSockets {
        var kept = KeptSockets()
        for (server, listener) in all(configuration) {
            if let socket = await server.keepSocket() { kept.add(socket, host: listener.host, port: server.port) }
        }
        return kept
    }

    /// Accepts no more, and lets requests in flight finish. Those that only wait for something, such as the next message of a queue, are
    /// answered at once.
    func close(within limit: Duration) async {
        await Self.close(servers + [webhooks, peers], within: limit, endsWaits: true)
        await Self.close([admin, monitoring, enrollment], within: Self.adminTimeout)
    }

    /// The same for a member of a cell. The requests may wait for another member to take over, and only its messages to the listener for
    /// peers tell when it has. So this listener closes after them.
    package func closeInCell(within limit: Duration) async {
        await Self.close(servers + [webhooks], within: limit)
        await Self.close([peers, admin, monitoring, enrollment], within: Self.adminTimeout, endsWaits: true)
    }

    /// Finishes the requests of clients before a former leader restarts, and returns the sockets at which new connections wait.
    ///
    /// The peer listener stays open, so the member votes until the restart. `endLongPolls` is called repeatedly.
    package func closeForRestart(_ configuration: NodeConfiguration, endLongPolls: @escaping @Sendable () -> Void) async
        -> KeptSockets
    {
        let sockets = await keepSockets(configuration)
        let hurrying = Task {
            while true {
                try await Task.sleep(for: .milliseconds(200))
                endLongPolls()
                for server in servers + [webhooks, admin, monitoring] { server?.endLingering() }
            }
        }
        defer { hurrying.cancel() }
        await Self.close(servers + [webhooks], within: configuration.stopTimeout)
        await Self.close([admin, monitoring], within: Self.adminTimeout, endsWaits: true)
        return sockets
    }

    private static func close(_ servers: [HTTPServer?], within limit: Duration, endsWaits: Bool = false) async {
        await withTaskGroup(of: Void.self) { tasks in
            for server in servers.compactMap({ $0 }) {
                tasks.addTask { await server.shutdown(within: limit, endsWaits: endsWaits) }
            }
        }
    }
}
