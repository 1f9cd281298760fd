import AdminAPI
import Logging
import NodeSettings
import NodeSupport
import Replication
import RootKeys
import Transport
import UnixSignals

/// A node from start to stop: the shard, the listeners, and the signals that end the process.
package struct NodeProcess {
    private let configuration: NodeConfiguration
    private let file: String?
    private let shared: SingleNodeSettings?
    private let identities: SingleNodeIdentities?
    private let ready: @Sendable (RunningNode) async -> Void

    /// Creates the process of a node.
    ///
    /// - Parameters:
    ///   - configuration: the node's configuration.
    ///   - file: the file of the configuration, which is read again on SIGHUP; nil to leave the signal alone.
    ///   - settings: those that the configuration has from the file and from commands; nil without a file.
    ///   - identities: those from which the configuration has its accounts; nil without a file.
    ///   - ready: called once when the node serves.
    package init(
        _ configuration: NodeConfiguration,
        file: String? = nil,
        settings: SingleNodeSettings? = nil,
        identities: SingleNodeIdentities? = nil,
        ready: @escaping @Sendable (RunningNode) async -> Void = { _ in }
    ) {
        self.configuration = configuration
        self.file = file
        shared = settings
        self.identities = identities
        self.ready = ready
    }

    package func run() async throws {
        let settings = LogSettings(configuration)
        let log = Self.logger(configuration, settings)
        FileDescriptorLimit.raise()
        let hangUps = file == nil ? nil : await UnixSignalsSequence(trapping: .sighup)
        let keys = StoreKeyCache(configuration, file: file, log: log)
        let node = try await RunningNode.start(
            configuration,
            file: file,
            keys: keys,
            hasAllIdentities: identities != nil && identities?.earlyFailure == nil,
            log: log
        )
        let monitoring = Task { await keys.monitor() }
        defer { monitoring.cancel() }
        let (changes, asked) = AsyncStream.makeStream(of: CellChange.self)
        var services: [any Service] = [NodeService(node: node, changes: changes, asked: asked, ready: ready)]
        services += CertificateService.services(
            configuration,
            node.certificates,
            node.listeners.certificates,
            on: node.eventLoop,
            log: log
        ) {
            if $1 { node.take($0) } else { node.report($0) }
        }
        if let file, let hangUps, let shared, let identities {
            services.append(
                ReloadService(
                    node: node,
                    signals: hangUps,
                    file: file,
                    settings: shared,
                    identities: identities,
                    log: settings
                ) {
                    asked.yield($0)
                }
            )
        }
        try await Self.run(services, log: log)
    }

    package static func logger(_ configuration: NodeConfiguration, _ settings: LogSettings) -> Logger {
        var log = Logger(label: "busbar") { _ in LogOutput(settings) }
        log[metadataKey: "node"] = "\(configuration.node)"
        return log
    }

    /// Runs services until the process gets a signal to end.
    package static func run(_ services: [any Service], log: Logger) async throws {
        let signals: UnixSignalsSequence = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        try await ServiceGroup.run(services) {
            guard let signal: UnixSignal = await signals.first(where: { _ in true }) else { return }
            log.debug("shutting down", metadata: ["signal": "\(signal)"])
        }
    }
}

/// Announces a running node and keeps it running until the service group stops. Signals are trapped before the services
/// start, so they are safe once the node was announced.
private struct NodeService: Service {
    let node: RunningNode
    /// What the node is to become.
    let changes: AsyncStream<CellChange>
    let asked: AsyncStream<CellChange>.Continuation
    let ready: @Sendable (RunningNode) async -> Void

    func run(until shutdown: Shutdown) async throws {
        ServiceManager.own.ready("serving", log: node.log)
        ServiceManager.own.watch([node.eventLoop] + (node.listeners.loops?.all ?? []))
        await ready(node)
        shutdown.onRequest { asked.finish() }
        for await change in changes where !shutdown.isRequested {
            let sockets = await node.end(for: change)
            // A signal to end may have come meanwhile. The new image would not know of it.
            if shutdown.isRequested { return node.log.info("stopped") }
            CellRestart.now(.changed(change.description), keeping: sockets, log: node.log)
        }
        await node.stop()
    }
}
