import AWSWire
import AccountMigration
import Accounting
import Archiving
import Authorization
import Cluster
import Compression
import EmbeddedStore
import Encryption
import EventModel
import Explain
import Functions
import Gateway
import HTTPTargets
import Logging
import NIOCore
import NodeSettings
import Partners
import Queues
import Replication
import Router
import SansIO
import ServiceHosting
import ServiceRegistry
import Sessions
import SigV4
import TLS
import Transport
import WebhookSources

/// The drivers of a node with their adapters: everything on the node's one shard.
///
/// It is created and used only on that event loop.
final class NodeCore {
    let configuration: NodeConfiguration
    let store: EmbeddedStore
    let router: EventRouter
    let front: APIFront
    let admin: AdminEndpoints
    /// The node's part in the cluster; nil without a cluster.
    let cluster: ClusterNode?
    /// Nil without a cluster.
    let gateway: NodeGateway?
    /// Its part in the fleet of edges; nil without a cluster, and before the start.
    var fleet: FleetNode?
    /// The audit log; nil if the configuration wants none.
    let audit: NodeAudit?
    private let calls: OutboundCalls
    private let clock: EventLoopClock
    private let history: NodeHistory?
    private let log: Logger
    private let decider: PolicyDecider
    /// Runs the functions that have an HTTP URL; nil without any, and before the start.
    private var functions: FunctionURLs?
    /// Keeps the identities of accounts that move; nil for a node without a configuration file.
    private let movingIdentities: MovingIdentities?

    /// Opens the store and creates the drivers. Blocks the event loop while the store opens; nothing else runs on the loop yet.
    ///
    /// - Parameters:
    ///   - configuration: the node's configuration.
    ///   - file: the file of the configuration, if there is one.
    ///   - certificates: the node's certificates for peers; nil without a cluster.
    ///   - changes: where the changes of the store become durable; nil for a lone node.
    ///   - integrity: the known corruption of a member of a cell; nil for a lone node, which has its own record.
    ///   - board: the clock and the fitness of a member of a cell; nil for a lone node.
    ///   - history: the open history of a member of a cell; nil for a lone node, which opens its own.
    ///   - eventLoop: the shard.
    ///   - log: the logger.
    /// - Throws: the error of the store, the certificates or the key ring.
    init(
        _ configuration: NodeConfiguration,
        file: String? = nil,
        certificates: CertificateStore?,
        changes: (any ChangeLog)? = nil,
        integrity: StoreIntegrity? = nil,
        board: CellBoard? = nil,
        history: NodeHistory? = nil,
        eventLoop: any EventLoop,
        log: Logger
    ) throws {
        self.configuration = configuration
        self.log = log
        clock = EventLoopClock(eventLoop: eventLoop)
        let cellClock: any ClockPort = if let board { LeaderClock(clock, board: board) } else { clock }
        let loopClock = NIOLoopBound(clock, eventLoop: eventLoop)
        let record = integrity ?? .logging(configuration, to: log)
        store = try EmbeddedStore.open(configuration: configuration.store, changes: changes, integrity: record) {
            work in
            eventLoop.execute { loopClock.value.take(work) }
        }
        audit = NodeAudit(configuration, eventLoop: eventLoop, clock: cellClock, log: log)
        var random = SystemRandomNumberGenerator()
        decider = PolicyDecider(clock: cellClock)
        let zones = SystemTimeZones()
        router = EventRouter(
            accounts: Set(configuration.accounts.map(\.id)),
            store: store,
            clock: cellClock,
            decider: decider,
            seed: random.next(),
            settings: configuration.routerSettings,
            zones: zones
        )
        let services = ServiceRegistry.all(archives: configuration.archiveSettings)
        services.install(in: router)
        router.functionCode.inspector = .beside(eventLoop)
        self.history = try history ?? NodeHistory(configuration.store, side: SideWork(eventLoop: eventLoop))
        if let history = self.history { router.history = EventHistory(history, clock: router.clock) }
        calls = OutboundCalls(configuration, for: router, shard: eventLoop, log: log)
        router.services = ServiceDirectory(configuration.services)
        router.webhookSources.grants.all = configuration.serviceEvents
        router.partners.registry = configuration.partners
        cluster = try Self.cluster(configuration, certificates, router, eventLoop, clock, seed: random.next(), log: log)
        front = APIFront(
            keys: AccessKeys(),
            clock: cellClock,
            digest: OpenSSLDigest(),
            seed: random.next(),
            verifier: SigV4Verifier(validRegions: configuration.regions)
        )
        front.ledger = router.ledger
        front.defaultRegion = configuration.regions.first ?? front.defaultRegion
        router.ledger.capacity.connections = configuration.http.maximumConnections
        services.serve(on: front, router: router, digest: OpenSSLDigest(), zones: zones)
        router.operations = front
        router.replays.callsWait = { [weak front] in front?.hasWaitingCalls ?? false }
        admin = AdminEndpoints(router: router, store: store, side: SideWork(eventLoop: eventLoop))
        gateway = try NodeGateway(configuration, cluster: cluster, front: front, eventLoop: eventLoop)
        movingIdentities = file.map { [admin] in
            MovingIdentities(file: $0, eventLoop: eventLoop, reloads: admin.reloads)
        }
        router.moves.join(cluster, keeper: movingIdentities, CellRequirement.all(configuration, router), log: log)
        front.isPaused = { [router] in router.catalog.state.paused.contains($0) }
        connectEncryption(isInCell: changes != nil)
        connectAdmin()
        connectObservers(board)
        _ = admit(AccountTables(configuration.accounts, quotas: configuration.accountQuotas))
    }

    /// The handler of the API listeners.
    var api: any HTTPRequestHandler { gateway?.entrance ?? front }

    var loops: IOLoops? {
        didSet { loops?.setTurns(areShort: clock.isShared) }
    }

    private func connectEncryption(isInCell: Bool) {
        router.encryption.cipher = OpenSSLCipher()
        router.encryption.compressor = ZstdCompressor()
        router.encryption.sharesCiphertext = isInCell
        router.encryption.onHistoryKey = { [history] in history?.encrypt(with: $0) }
        router.encryption.onCorruption = { [store] in store.report($0) }
        store.refuseRow = { [weak encryption = router.encryption] in encryption?.refusal(ofDirect: $0) }
    }

    private func connectAdmin() {
        admin.drain = DrainEndpoint(router: router, links: cluster?.links, log: log)
        admin.backup = BackupEndpoint(store: store, configuration: configuration, clock: clock, log: log)
        admin.gateway = gateway
        admin.join(cluster, configuration)
    }

    /// Counts API calls in the metrics and writes the router's notices to the log. Tells the router of the member's fitness.
    private func connectObservers(_ board: CellBoard?) {
        router.context.unfitCause = { board?.deliveryProblem?.rawValue }
        decider.onUnreadablePolicy = { [log] fault in
            log.error("a stored policy cannot be read; it denies everything", metadata: ["fault": "\(fault)"])
        }
        front.observer = { [admin] service, operation, status, error in
            admin.count(service: service, operation: operation, status: status, error: error)
        }
        let notices = RouterLog(log: log, clock: router.clock)
        router.notice = { notice in notices.write(notice) }
        router.ledger.onExcess = { excess in notices.write(.overQuota(excess)) }
    }

    private static func cluster(
        _ configuration: NodeConfiguration,
        _ certificates: CertificateStore?,
        _ router: EventRouter,
        _ eventLoop: any EventLoop,
        _ clock: any ClockPort,
        seed: UInt64,
        log: Logger
    ) throws -> ClusterNode? {
        guard let cluster = configuration.cluster, let certificates else { return nil }
        let node = try ClusterNode(
            cluster,
            proxy: configuration.proxy,
            certificates: certificates,
            router: router,
            eventLoop: eventLoop,
            clock: clock,
            seed: seed,
            log: log
        )
        let side = SideWork(eventLoop: eventLoop)
        node.cache = RemoteCellCache(directory: configuration.dataDirectory, side: side, log: log)
        if configuration.cellMembers != nil { node.forwarder.expectRoutes() }
        return node
    }

    /// Replaces the accounts and principals that the node knows. Returns the former ones, because it takes long to free many.
    func admit(_ tables: AccountTables) -> AccountTables {
        let former = AccountTables(
            accounts: router.catalog.state.accounts,
            keys: front.keys,
            directory: decider.directory
        )
        front.keys = tables.keys
        gateway?.api.legacyKeys = tables.legacyKeys
        decider.directory = tables.directory
        router.host(tables.accounts)
        router.sessions.declaredRolesChanged()
        router.ledger.apply(tables.quotas)
        router.ledger.hasSeveralAccounts = tables.accounts.count > 1
        cluster?.accountsChanged()
        for fault in decider.directory.faults {
            log.error("a policy cannot be read; whom it is for is refused everything", metadata: ["fault": "\(fault)"])
        }
        return former
    }

    /// Recovers and resumes deliveries; succeeds when the node may serve.
    func start(_ promise: EventLoopPromise<Void>) {
        audit?.join(front, admin, configuration.audit.hasEvents ? router : nil)
        let eventLoop = promise.futureResult.eventLoop
        admin.spans = SpanExporter.start(configuration, for: router, eventLoop: eventLoop, log: log)
        router.start { [self] result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let report):
                tell(report)
                do {
                    functions = try FunctionURLs(
                        configuration.functions,
                        proxy: configuration.proxy,
                        router: router,
                        shard: promise.futureResult.eventLoop,
                        on: calls.eventLoop
                    )
                } catch {
                    return promise.fail(error)
                }
                watchSharing()
                gateway?.start()
                admin.isReady = true
                promise.succeed(())
            }
        }
    }

    /// Looks each second whether several accounts are active. While they are, calls wait less for other work of the node.
    private func watchSharing() {
        let isShared = router.ledger.isShared
        if isShared != store.isShared {
            store.isShared = isShared
            clock.isShared = isShared
            ThreadTurns.set(areShort: isShared)
            loops?.setTurns(areShort: isShared)
        }
        _ = clock.schedule(after: .seconds(1)) { [weak self] in self?.watchSharing() }
    }

    private func tell(_ report: EventRouter.StartReport) {
        for line in report.damage {
            log.error("the intake journal is corrupt", metadata: ["damage": "\(line)"])
        }
        for key in report.unreadableEntries {
            log.error("a catalog entry cannot be read and is left alone", metadata: ["key": "\(key)"])
        }
        log.info(
            "the store is open",
            metadata: [
                "recovered": "\(report.recoveredRecords)", "parked": "\(report.parkedDeliveries)",
                "directory": "\(configuration.store.directory)",
            ]
        )
    }

    func stop(_ promise: EventLoopPromise<Void>) {
        admin.isReady = false
        gateway?.stop()
        router.stop()
        fleet?.stop()
        functions?.stop()
        let end = { [audit, router, history] in
            router.history?.flush()
            history?.close()
            audit.map { $0.close { promise.succeed(()) } } ?? promise.succeed(())
        }
        let closeStore = { [calls, store, router] in
            calls.close { router.metrics.finish { store.close(completion: end) } }
        }
        guard let cluster else { return closeStore() }
        cluster.stop(within: .seconds(1)).assumeIsolated().whenComplete { _ in closeStore() }
    }
}

extension NodeConfiguration {
    fileprivate var archiveSettings: ArchiveSettings {
        var settings = ArchiveSettings()
        settings.gatheringTime = archiveGatheringTime
        settings.reservedBytes = store.minimumFreeBytes
        return settings
    }

    fileprivate var routerSettings: RouterSettings {
        var settings = RouterSettings()
        settings.quotas = quotas
        settings.regions = Set(regions)
        settings.strictCompatibility = strictCompatibility
        settings.maximumHops = maximumHops
        settings.catalogBytes = catalogMegabytes << 20
        settings.schedules = schedules
        settings.peers = cluster?.peerSettings
        return settings
    }
}
