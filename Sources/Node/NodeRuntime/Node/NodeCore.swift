import AWSWire
import AccountMigration
import Accounting
import AdminAPI
import Archiving
import Assembly
import Authorization
import Brokers
import Cluster
import EmbeddedStore
import Encryption
import Enrollment
import EventModel
import Functions
import Gateway
import HTTPTargets
import IdentityAPI
import Logging
import Metering
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Offsite
import Partners
import Queues
import Replication
import Router
import SansIO
import Scheduler
import Sessions
import TLS
import Transport
import WebhookSources

/// The drivers of a node with their adapters: everything on the node's one shard.
///
/// It is created and used only on that event loop.
package final class NodeCore {
    let configuration: NodeConfiguration
    package let store: EmbeddedStore
    package let parts: AssembledNode
    package var router: EventRouter { parts.router }
    package var front: APIFront { parts.front }
    package let admin: AdminEndpoints
    /// The node's part in the cluster; nil without a cluster.
    package let cluster: ClusterNode?
    /// Nil without a cluster.
    package let gateway: NodeGateway?
    /// Its part in the fleet of edges; nil without a cluster, and before the start.
    package var fleet: FleetNode? { didSet { environment.fleet = fleet } }
    /// The audit log; nil if the configuration wants none.
    package let audit: NodeAudit?
    private let environment: SystemEnvironment
    private let clock: EventLoopClock
    let log: Logger
    private var decider: PolicyDecider { router.decider }
    /// Runs the functions that have an HTTP URL; nil without any, and before the start.
    private var functions: FunctionURLs?
    /// Nil without an offsite backup, and before the start.
    var uploader: UploadThreads?
    package let backupKeys: BackupKeyring
    var switchPause: SwitchPause = SwitchPause()
    /// Nil for a lone node.
    let board: CellBoard?
    let shard: any EventLoop
    /// Nil before the start.
    var offsiteControl: OffsiteControl?
    /// Nil without a configuration file.
    lazy var escrowFiles: EscrowFiles? = file.map { file in
        EscrowFiles(of: file, side: side, clock: router.clock)
    }
    /// Nil before the start.
    var control: LeaderControl?
    private let file: String?
    let side: SideWork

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
        (self.configuration, self.log) = (configuration, log)
        self.file = file
        clock = EventLoopClock(eventLoop: eventLoop)
        let cellClock: any ClockPort = if let board { LeaderClock(clock, board: board) } else { clock }
        let loopClock = NIOLoopBound(clock, eventLoop: eventLoop)
        let record = integrity ?? .logging(configuration, to: log)
        store = try EmbeddedStore.open(configuration: configuration.tunedStore, changes: changes, integrity: record) {
            work in
            eventLoop.execute { loopClock.value.take(work) }
        }
        backupKeys = BackupKeyring(store: store, cipher: OpenSSLCipher())
        self.board = board
        shard = eventLoop
        audit = NodeAudit(configuration, eventLoop: eventLoop, clock: cellClock, log: log)
        let side = SideWork(eventLoop: eventLoop)
        self.side = side
        let reloads = ReloadEndpoint(side: side)
        let ports: ClusterPorts? = try Self.clusterPorts(configuration, certificates, on: eventLoop, clock)
        let moving: MovingIdentities? = file == nil ? nil : MovingIdentities(side: side)
        environment = SystemEnvironment(
            configuration,
            clock: cellClock,
            store: store,
            history: try history ?? NodeHistory(configuration.store, side: side),
            network: ports,
            identities: moving,
            board: board,
            eventLoop: eventLoop,
            log: log
        )
        let settings = configuration.assemblySettings(isReplicated: changes != nil)
        parts = AssembledNode(hosting: Set(configuration.accounts.map(\.id)), settings, in: environment)
        if let ports, let peers = parts.peers {
            cluster = try ClusterNode(ports, router: parts.router, peers: peers, clock: clock, log: log)
            if configuration.cellMembers != nil { peers.forwarder.expectRoutes() }
        } else {
            cluster = nil
        }
        environment.cluster = cluster
        gateway = try NodeGateway(configuration, cluster: cluster, front: parts.front, eventLoop: eventLoop)
        admin = AdminEndpoints(
            parts,
            configuration,
            store: store,
            cluster: cluster,
            gateway: gateway,
            spans: environment.spans,
            reloads: reloads,
            clock: clock,
            side: side,
            log: log
        )
        moving?.tenants = admin.tenants
        configure()
    }

    private static func clusterPorts(
        _ configuration: NodeConfiguration,
        _ certificates: CertificateStore?,
        on eventLoop: any EventLoop,
        _ clock: EventLoopClock
    ) throws -> ClusterPorts? {
        guard let cluster = configuration.cluster, let certificates else { return nil }
        return try ClusterPorts(
            cluster,
            proxy: configuration.proxy,
            certificates: certificates,
            eventLoop: eventLoop,
            clock: clock
        )
    }

    private func configure() {
        store.shardTurns = clock.turns
        store.refuseRow = { [weak encryption = router.encryption] in encryption?.refusal(ofDirect: $0) }
        router.ledger.capacity.connections = configuration.apiLimits.maximumConnections
        parts.outbound.services = ServiceDirectory(configuration.services)
        if configuration.gateway != nil {
            parts.teams.otherCells = { [weak cluster] in cluster?.accountsOfCoreCells ?? [] }
        }
        apply(configuration)
        connectObservers()
        _ = admit(AccountTables(configuration.accounts, quotas: configuration.accountQuotas))
    }

    /// Gives the services those settings that can change while they run, and whose change costs nothing.
    package func apply(_ configuration: NodeConfiguration) {
        router.sealer = configuration.endpoints.sealing.map(ConnectionSealer.init)
        router.schedules.settings.missed = configuration.schedules.missed
        parts.webIdentities.issuers = configuration.issuers
        parts.webhookSources.grants.all = configuration.serviceEvents
        parts.brokers.grants = configuration.brokers
        parts.networks.rules = configuration.networks
        parts.partners.registry = configuration.partners
        offsiteControl?.use(configuration.offsite)
    }

    /// The handler of the API listeners.
    package var api: any HTTPRequestHandler { gateway?.entrance ?? front }

    var loops: IOLoops? {
        didSet { loops?.setTurns(areShort: clock.isShared) }
    }

    /// Counts API calls in the metrics, and logs what policies, quotas and moves report.
    private func connectObservers() {
        decider.onUnreadablePolicy = { [log] fault in
            log.error("a stored policy cannot be read; it denies everything", metadata: ["fault": "\(fault)"])
        }
        front.observer = { [admin] service, operation, status, error in
            admin.count(service: service, operation: operation, status: status, error: error)
        }
        router.ledger.onExcess = { [notices = environment.notices] in notices.write(.overQuota($0)) }
        parts.moves.onNews = { [log] account, text in log.notice("\(text)", metadata: ["account": "\(account)"]) }
        parts.moves.onFrozen = { [log] frozen in
            log.warning(
                "an account stays frozen, because its move does not go on",
                metadata: [
                    "account": "\(frozen.account)", "cell": "\(frozen.cell)", "state": "\(frozen.state)",
                    "advice": "\(frozen.advice)",
                ]
            )
        }
        parts.moves.onHostingChange = { [weak cluster] in cluster?.accountsChanged() }
        parts.moves.advise = { [weak cluster] in cluster?.advice(afterMoveTo: $0) ?? [] }
    }

    /// Replaces the accounts and principals that the node knows. Returns the former ones, because it takes long to free many.
    package func admit(_ tables: AccountTables) -> AccountTables {
        let former = AccountTables(
            accounts: router.catalog.state.accounts,
            keys: front.keys,
            directory: decider.directory
        )
        front.keys = tables.keys
        gateway?.api.legacyKeys = tables.legacyKeys
        decider.directory = tables.directory
        router.host(tables.accounts)
        router.targets.accountsWithSuspendedRights = tables.withSuspendedRights
        parts.sessions.declaredRolesChanged()
        parts.networks.accountsChanged()
        router.ledger.apply(tables.quotas)
        parts.usage.note(names: tables.names)
        (parts.quotaSources.general, parts.quotaSources.own) = tables.quotaSources
        router.ledger.hasSeveralAccounts = tables.accounts.count > 1
        cluster?.accountsChanged()
        fleet?.plane.accountsChanged()
        for fault in decider.directory.faults {
            log.error("a policy cannot be read; whom it is for is refused everything", metadata: ["fault": "\(fault)"])
        }
        return former
    }

    /// Recovers and resumes deliveries; succeeds when the node may serve.
    func start(_ promise: EventLoopPromise<Void>) {
        audit?.join(front, admin, configuration.audit.hasEvents ? router : nil)
        parts.start { [self] result in
            switch result {
            case .failure(let error): promise.fail(error)
            case .success(let report):
                tell(report)
                do {
                    functions = try FunctionURLs(
                        configuration.functions,
                        proxy: configuration.proxy,
                        memory: configuration.memory,
                        catalog: parts.functions,
                        shard: promise.futureResult.eventLoop,
                        clock: router.clock,
                        on: environment.calls.eventLoop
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
        _ = clock.schedule(after: .seconds(1), for: .node) { [weak self] in self?.watchSharing() }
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
        if let closed: EventLoopFuture<Void> = switchPause.closed {
            return closed.assumeIsolated().whenComplete { [self] _ in stopOffsite(promise) }
        }
        admin.isReady = false
        gateway?.stop()
        router.stop()
        parts.brokers.stop()
        control?.stop()
        escrowFiles?.stop()
        fleet?.stop()
        functions?.stop()
        let end = { [self, audit, router, history = environment.historyFiles] in
            router.history?.flush()
            history?.close()
            audit.map { $0.close { self.stopOffsite(promise) } } ?? stopOffsite(promise)
        }
        let closeStore = { [calls = environment.calls, store, router, usage = parts.usage] in
            calls.close { router.metrics.finish { usage.finish { store.close(completion: end) } } }
        }
        guard let cluster else { return closeStore() }
        cluster.stop(within: .seconds(1)).assumeIsolated().whenComplete { _ in closeStore() }
    }
}

extension NodeConfiguration {
    fileprivate func assemblySettings(isReplicated: Bool) -> AssemblySettings {
        var settings = AssemblySettings()
        (settings.router, settings.regions, settings.isReplicated) = (routerSettings, regions, isReplicated)
        settings.archives.gatheringTime = archiveGatheringTime
        (settings.allowedNetworks, settings.hasAuthorities) = (endpoints.allowedNetworks, endpoints.authorities != nil)
        settings.destinationLimits = endpoints.limits
        settings.maximumBodyBytes = http.maximumBodyBytes
        settings.policyCacheBytes = memory.scaled(settings.policyCacheBytes, atLeast: 1 << 20)
        settings.functionURLs = functions.map(\.function)
        return settings
    }

    private var routerSettings: RouterSettings {
        var settings = RouterSettings()
        settings.quotas = quotas
        settings.regions = Set(regions)
        settings.strictCompatibility = strictCompatibility
        settings.keptLetters = keptLetters
        settings.maximumHops = maximumHops
        settings.schedules = schedules
        settings.peers = cluster?.peerSettings
        fit(&settings)
        return settings
    }
}
