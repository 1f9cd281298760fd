import Logging
import NIOCore
import NIOPosix
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

extension RunningNode {
    /// Opens the gossip socket, and connects to other nodes.
    static func joinCluster(
        _ configuration: NodeConfiguration,
        _ core: NIOLoopBound<NodeCore>,
        peerPort: Int?,
        on eventLoop: any EventLoop,
        _ log: Logger
    ) async throws {
        if let gossip = configuration.cluster?.gossip {
            let socket = try await openSocket(gossip, on: eventLoop)
            let endpoint = try await eventLoop.submit {
                guard let cluster = core.value.cluster else { return socket.value.endpoint }
                try cluster.startGossip(gossip, through: socket.value, peerPort: peerPort)
                return socket.value.endpoint
            }.get()
            log.info("gossiping", metadata: ["address": "\(endpoint)", "preset": "\(gossip.preset.rawValue)"])
        }
        try await eventLoop.submit { core.value.cluster?.start() }.get()
    }

    private static func openSocket(
        _ gossip: NodeConfiguration.Gossip,
        on eventLoop: any EventLoop
    ) async throws -> NIOLoopBound<UDPPort> {
        do {
            return try await UDPPort.open(on: eventLoop, host: gossip.host, port: gossip.port).get()
        } catch let error as IOError {
            throw StartFailure(description: "cannot gossip on \(gossip.host):\(gossip.port): \(error)")
        }
    }

    /// Tells the other nodes that this node leaves, so that they need not detect it.
    package func leaveCluster(within limit: Duration) async {
        let left = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { [core] in
            guard let cluster = core.value.cluster else { return left.succeed(()) }
            cluster.leave { left.succeed(()) }
        }
        let timer = eventLoop.scheduleTask(in: .milliseconds(limit.milliseconds)) { left.succeed(()) }
        try? await left.futureResult.get()
        timer.cancel()
    }

    /// Logs an event of the peer certificates, and uses new certificates.
    func take(_ event: CertificateEvent) {
        report(event)
        if case .reloaded = event {
            eventLoop.execute { [core] in core.value.cluster?.certificatesReloaded() }
        }
    }

    func report(_ event: CertificateEvent) { event.write(to: log) }
}

/// Checks the certificate files regularly while the node runs.
package struct CertificateService: Service {
    let store: CertificateStore
    let interval: Duration
    let report: @Sendable (CertificateEvent) -> Void

    /// The services for the certificates for peers and those of the API listeners, with their renewal.
    package static func services(
        _ configuration: NodeConfiguration,
        _ peers: CertificateStore?,
        _ listeners: [CertificateStore],
        on eventLoop: any EventLoop,
        log: Logger,
        report: @escaping @Sendable (CertificateEvent, _ isOfPeers: Bool) -> Void
    ) -> [any Service] {
        var services: [any Service] = []
        if let peers, let interval = configuration.cluster?.peers.reloadInterval {
            services.append(CertificateService(store: peers, interval: interval) { report($0, true) })
        }
        if let peers, configuration.cluster?.peers.registrar != nil {
            services.append(
                RenewalService(
                    configuration: configuration,
                    peers: peers,
                    listeners: listeners,
                    eventLoop: eventLoop,
                    log: log,
                    report: report
                )
            )
        }
        for store in listeners {
            let interval = ListenerCertificates.lookInterval
            services.append(CertificateService(store: store, interval: interval) { report($0, false) })
        }
        return services
    }

    package func run(until shutdown: Shutdown) async throws {
        await shutdown.cancelling {
            await store.watch(every: interval, report: report)
        }
    }
}

/// Answers on a peer listener without a cluster, which does not happen.
package final class NoPeers: HTTPRequestHandler {

    package init() {}
    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        reply.send(HTTPResponse(status: 503))
    }
}
