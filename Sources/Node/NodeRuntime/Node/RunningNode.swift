import AWSWire
import AdminAPI
import Assembly
import EmbeddedStore
import Enrollment
import Gateway
import Glibc
import Logging
import NIOCore
import NIOPosix
import NodeCluster
import NodeSettings
import NodeSupport
import Offsite
import Replication
import RootKeys
import SansIO
import StorePorts
import TLS
import Transport
import WebhookSources

/// A node that serves.
package final class RunningNode: Sendable {
    package let configuration: NodeConfiguration
    package let listeners: NodeListeners
    /// The node's certificates for peers; nil without a cluster.
    let certificates: CertificateStore?
    package let core: NIOLoopBound<NodeCore>
    package let eventLoop: any EventLoop
    let log: Logger

    private init(
        _ configuration: NodeConfiguration,
        _ listeners: NodeListeners,
        certificates: CertificateStore?,
        core: NIOLoopBound<NodeCore>,
        eventLoop: any EventLoop,
        log: Logger
    ) {
        self.configuration = configuration
        self.listeners = listeners
        self.certificates = certificates
        self.core = core
        self.eventLoop = eventLoop
        self.log = log
    }

    /// Starts a lone node: opens its store, and then its listeners.
    static func start(
        _ configuration: NodeConfiguration,
        file: String? = nil,
        keys: StoreKeyCache,
        hasAllIdentities: Bool,
        log: Logger
    ) async throws -> RunningNode {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: LoopRounds())
        let eventLoop = group.next()
        eventLoop.nameThread("busbar-shard")
        let certificates = try configuration.openPeerCertificates()
        try await keys.unlock(storeIn: configuration.store.directory, log: log)
        let core: NIOLoopBound<NodeCore>
        do {
            core = try await openCore(
                configuration,
                file,
                certificates,
                changes: nil,
                keys: keys,
                hasAllIdentities: hasAllIdentities,
                on: eventLoop,
                log
            )
        } catch let error as StoreError where error.code == .corrupt {
            guard (try? StoreDescription(of: configuration.store.directory))?.isFromLaterVersion != true else {
                throw error
            }
            throw StoreError(.corrupt, "\(error.message). \(StoreIntegrity.remedy). 'busbar restore' restores a backup")
        }
        let gate: AdminGate = AdminGate(configuration, log: log)
        try await eventLoop.submit { core.value.openOwnRotations(file: file, gate: gate, on: eventLoop, log: log) }
            .get()
        try await eventLoop.submit { gate.informWorkers(of: core.value) }.get()
        if file == nil { try await eventLoop.submit { core.value.admin.keepFixedTenants() }.get() }
        let listeners = try await NodeListeners.open(
            configuration,
            peerCertificates: certificates,
            group: group,
            gate: gate
        ) {
            core.value.admin.changes
        } handler: { purpose in
            switch purpose {
            case .api: core.value.api
            case .admin: core.value.admin
            case .monitoring: MonitoringEndpoints(core.value.admin)
            case .enrollment: EnrollmentListener { core.value.fleet }
            case .peers: core.value.cluster?.peerHandler() ?? NoPeers()
            }
        }
        listeners.report(to: log, configuration)
        try await eventLoop.submit {
            try core.value.serveFleet(file: file, on: eventLoop, peerPort: listeners.peers?.port)
        }.get().get()
        try await eventLoop.flatSubmit { core.value.startKits(file: file, log: log) }.get()
        eventLoop.execute { core.value.admin.rotation?.rotator.start() }
        return try await serve(configuration, listeners, certificates, core, on: eventLoop, log)
    }

    /// Starts the node of a cell's new active member, whose listeners are open. The changes of its store become durable in the cell.
    package static func takeOver(
        _ configuration: NodeConfiguration,
        file: String?,
        listeners: NodeListeners,
        certificates: CertificateStore?,
        changes: any ChangeLog,
        integrity: StoreIntegrity,
        keys: StoreKeyCache,
        board: CellBoard,
        history: NIOLoopBound<NodeHistory?>,
        onStoreFailure: @escaping @Sendable (StoreError) -> Void,
        on eventLoop: any EventLoop,
        log: Logger
    ) async throws -> RunningNode {
        let core = try await openCore(
            configuration,
            file,
            certificates,
            changes: changes,
            integrity: integrity,
            keys: keys,
            board: board,
            history: history,
            onStoreFailure: onStoreFailure,
            on: eventLoop,
            log
        )
        let gate: AdminGate = listeners.gate
        try await eventLoop.submit { gate.informWorkers(of: core.value) }.get()
        return try await serve(configuration, listeners, certificates, core, on: eventLoop, log)
    }

    private static func openCore(
        _ configuration: NodeConfiguration,
        _ file: String?,
        _ certificates: CertificateStore?,
        changes: (any ChangeLog)?,
        integrity: StoreIntegrity? = nil,
        keys: StoreKeyCache,
        hasAllIdentities: Bool = true,
        board: CellBoard? = nil,
        history: NIOLoopBound<NodeHistory?>? = nil,
        onStoreFailure: (@Sendable (StoreError) -> Void)? = nil,
        on eventLoop: any EventLoop,
        _ log: Logger
    ) async throws -> NIOLoopBound<NodeCore> {
        let extending = ServiceManager.own.extendTime()
        defer { extending?.cancel() }
        let core = try await eventLoop.submit {
            let core = try NodeCore(
                configuration,
                file: file,
                certificates: certificates,
                changes: changes,
                integrity: integrity,
                board: board,
                history: history?.value,
                eventLoop: eventLoop,
                log: log
            )
            core.serveDoctor(file: file, side: SideWork(eventLoop: eventLoop))
            core.store.onFailure = onStoreFailure
            return NIOLoopBound(core, eventLoop: eventLoop)
        }.get()
        let encryption = EncryptionStart(core: core, keys: keys, configuration: configuration, log: log)
        try await encryption.unlock()
        try await OffsiteStart(core: core, keys: keys, configuration: configuration, log: log).run()
        try await eventLoop.submit { try core.value.openFleet(on: eventLoop) }.get().get()
        try await eventLoop.flatSubmit { core.value.openGuardrails(log: log) }.get()
        try await eventLoop.flatSubmit { core.value.catchUpWithGuardrails() }.get()
        try await core.recallPrincipals(in: configuration.dataDirectory, hasAllIdentities: hasAllIdentities, log: log)
        let started = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { core.value.start(started) }
        try await started.futureResult.get()
        try await encryption.enable()
        let offsite: OffsiteSettings? = configuration.offsite
        if let offsite { try await startOffsite(offsite, core, keys: keys, log: log) }
        try await eventLoop.submit {
            core.value.offsiteControl = OffsiteControl(core.value, started: offsite, log: log) {
                try await startOffsite($0, core, keys: keys, log: log)
            }
        }.get()
        return core
    }

    /// Runs at the start, and after each change of the settings.
    private static func startOffsite(
        _ offsite: OffsiteSettings,
        _ core: NIOLoopBound<NodeCore>,
        keys: StoreKeyCache,
        log: Logger
    ) async throws {
        let eventLoop: any EventLoop = core.eventLoop
        let rows = try await core.perform {
            $0.store.configuration(prefix: SuccessionRows.prefix, within: .nodeWithoutLimit, completion: $1)
        }
        let incarnation = try SuccessionRows(rows).incarnation
        let restored = try await core.perform {
            $0.store.configuration(prefix: RestoredBackup.key, within: .nodeWithoutLimit, completion: $1)
        }
        let clear: @Sendable () throws -> Void = {
            try eventLoop.makeFutureWithTask {
                try await core.perform { $0.store.configure([RestoredBackup.removal], completion: $1) }
            }.wait()
        }
        try await eventLoop.submit {
            let clearRestored = restored.isEmpty ? nil : clear
            core.value.startOffsite(offsite, as: incarnation, keys: keys, clearRestored: clearRestored, log: log)
        }.get()
    }

    /// Connects an open core with its listeners and with other nodes.
    private static func serve(
        _ configuration: NodeConfiguration,
        _ listeners: NodeListeners,
        _ certificates: CertificateStore?,
        _ core: NIOLoopBound<NodeCore>,
        on eventLoop: any EventLoop,
        _ log: Logger
    ) async throws -> RunningNode {
        try await eventLoop.submit {
            let admin = core.value.admin
            if listeners.admin == nil { core.value.front.fallback = listeners.gate.fallback(to: admin) }
            admin.servers =
                listeners.servers + [listeners.webhooks, listeners.admin, listeners.monitoring].compactMap { $0 }
            admin.certificates = [certificates].compactMap { $0 } + listeners.certificates
            admin.peerServer = listeners.peers
            core.value.loops = listeners.loops
            core.value.parts.webhookSources.baseURL = {
                [webhooks = configuration.webhooks, port = listeners.webhooks?.port] in
                webhooks.baseURL(endpoint: $0, port: port)
            }
        }.get()
        try await joinCluster(configuration, core, peerPort: listeners.peers?.port, on: eventLoop, log)
        let places: Logger.Metadata = ["cell": "\(configuration.cell)", "data": "\(configuration.dataDirectory)"]
        log.info("the node serves", metadata: places)
        return RunningNode(
            configuration,
            listeners,
            certificates: certificates,
            core: core,
            eventLoop: eventLoop,
            log: log
        )
    }

    /// The limit for closing the store, which still writes its pending data.
    package static let closingTimeout = Duration.seconds(10)

    /// The longest duration of ``stop()``: leaving the cluster and finishing requests may take `limit` each.
    package static func longestStop(_ limit: Duration) -> Duration {
        limit + limit + NodeListeners.adminTimeout + closingTimeout
    }

    /// Stops accepting, lets requests in flight finish, and closes the store, unless the disk hangs.
    func stop() async {
        ServiceManager.own.stopping()
        log.info("stopping")
        await end()
        log.info("stopped")
    }

    /// Ends as ``stop()`` does, for a new image of this process. Returns the sockets of the listeners, where clients wait for it.
    package func end(for change: CellChange) async -> KeptSockets {
        ServiceManager.own.beginningAnew()
        log.notice("finishing work in flight before the restart", metadata: ["reason": "\(change)"])
        let sockets = await listeners.keepSockets(configuration)
        await end()
        return sockets
    }

    private func end() async {
        let limit = configuration.stopTimeout
        async let drained: Void = drainGateways(within: limit)
        await leaveCluster(within: limit)
        await drained
        await listeners.close(within: limit)
        guard await closeCore() else { Self.endWithoutStore() }
    }

    /// Finishes relayed requests, because their channels close as soon as the peer listener does.
    private func drainGateways(within limit: Duration) async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            eventLoop.execute { [core] in
                guard let host = core.value.gateway?.host else { return continuation.resume() }
                host.drain(within: limit) { continuation.resume() }
            }
        }
    }

    /// Ends deliveries and closes the store. Returns false if it does not close in time.
    package func closeCore() async -> Bool {
        let stopped = eventLoop.makePromise(of: Void.self)
        eventLoop.execute { [core] in core.value.stop(stopped) }
        if await stopped.futureResult.completes(within: Self.closingTimeout) { return true }
        // Deliveries whose end was not written are repeated after the next start, as after a crash.
        log.error("the store did not close, ending without it", metadata: ["waited": "\(Self.closingTimeout)"])
        return false
    }

    /// Ends the process at once. `exit` would wait for RocksDB's threads, which may hang forever on a broken disk. No log lines
    /// are lost, because they are written immediately.
    package static func endWithoutStore() -> Never {
        _exit(1)
    }
}

extension NodeConfiguration {
    /// Opens the node's certificates for peers; nil without a cluster.
    package func openPeerCertificates() throws -> CertificateStore? {
        try cluster.map { cluster in
            let store = try CertificateStore(
                files: cluster.peers.certificateFiles,
                policy: cluster.peers.certificatePolicy
            )
            try SharedRevocations.peers.load(for: self, into: store)
            return store
        }
    }
}
