import AWSWire
import AccountMigration
import Accounting
import Archiving
import Authorization
import Brokers
import BusFeeds
import Cluster
import Encryption
import EventModel
import Explain
import Functions
import HTTPTargets
import Health
import IAM
import IdentityAPI
import Logs
import Mappings
import Metering
import Partners
import Pipes
import Polling
import QueuesAPI
import RetainedBuses
import Router
import SansIO
import ServiceHosting
import Sessions
import SigV4
import StackRecords
import StorePorts
import Subscribers
import WebhookSources

/// The router, the services and the APIs of a node. Production, the simulator and the tests all make them here (architecture §13).
package final class AssembledNode {
    package let router: EventRouter
    package let front: APIFront
    package let pollers: PollerRegistry
    package let iam: IAMStore
    package let networks: NetworkAccess
    package let outbound: OutboundTargets
    package let functions: FunctionCatalog
    package let mappings: MappingCatalog
    package let partners: PartnerService
    package let archives: ArchiveCatalog
    package let replays: Replays
    package let webhookSources: SourceCatalog
    package let brokers: BrokerLinks
    package let brokerSources: BrokerSourceCatalog
    package let brokerDestinations: DestinationCatalog
    package let logs: LogCatalog
    package let retainedBuses: RetainedBusCatalog
    package let busReaders: BusReaders
    package let subscribers: SubscriberCatalog
    package let pipes: PipeCatalog
    package let stacks: StackCatalog
    package let health: HealthMonitor
    package let explainer: Explainer
    package let sessions: SessionIssuer
    package let webIdentities: WebIdentityVerifier
    package let teams: TeamFinder
    package let usage: UsageMeter
    package let moves: AccountMoves
    package let quotaSources: QuotaSources = QuotaSources()
    /// Nil for a node without other cells.
    package let peers: NodePeers?

    /// Assembles a node that hosts these accounts. It does nothing before ``start(completion:)``.
    package init(hosting accounts: Set<AccountID>, _ settings: AssemblySettings, in environment: any NodeEnvironment) {
        let (router, front) = Self.core(accounts, settings, environment)
        (self.router, self.front) = (router, front)
        // Services load in this order, and an account's data is removed in the reverse one.
        let queues = InternalQueueClient(front: front, readReceipt: QueueService.messageKey)
        pollers = PollerRegistry(router, api: queues, side: environment.side)
        iam = IAMStore(router)
        networks = NetworkAccess(settings, router)
        outbound = OutboundTargets(router, clients: environment.clients, networks: networks, digest: environment.digest)
        outbound.endpoints.limits = settings.destinationLimits
        functions = FunctionCatalog(router, inspector: environment.codeInspector)
        mappings = MappingCatalog(router, pollers: pollers, functions: functions.port)
        partners = PartnerService(router)
        archives = ArchiveCatalog(router, settings: settings.archives)
        replays = Replays(of: archives, settings: ReplaySettings()) { [weak front] in front?.hasWaitingCalls == true }
        webhookSources = SourceCatalog(router)
        brokers = BrokerLinks(
            environment.brokerNetwork,
            access: networks,
            clock: environment.clock,
            seed: environment.seed &+ 2
        )
        let echoes = EchoMemory(clock: router.clock) { [brokers] in brokers.grant(of: $0, to: $1) != nil }
        brokerSources = BrokerSourceCatalog(router, links: brokers, echoes: echoes)
        brokerDestinations = DestinationCatalog(router, links: brokers, echoes: echoes)
        logs = LogCatalog(router)
        retainedBuses = RetainedBusCatalog(router, digest: environment.digest)
        RetainedIntake.connect(retainedBuses, to: router)
        busReaders = BusReaders(router, buses: retainedBuses)
        subscribers = SubscriberCatalog(router, feed: GuardedFeed(router, FeedRouter(router, local: busReaders)))
        pipes = PipeCatalog(router, pollers: pollers, functions: functions.port)
        stacks = StackCatalog(router)
        health = HealthMonitor(router, pollers: pollers)
        explainer = Explainer(router, pollers: pollers, health: health, describeCell: environment.describeCell)
        sessions = SessionIssuer(router)
        webIdentities = WebIdentityVerifier(router, port: environment.issuers, networks: networks)
        teams = TeamFinder(iam)
        usage = UsageMeter(router)
        moves = AccountMoves(
            router,
            keeper: environment.identities,
            requirements: CellRequirement.all(
                settings,
                router,
                outbound,
                iam,
                webIdentities,
                quotaSources,
                prerequisitesOf: [partners, webhookSources.grants]
            ) + networks.joinMoves(of: router, outbound.endpoints, brokers, iam, webIdentities),
            findCell: environment.node,
            isGone: environment.isGone
        )
        if let network = environment.network, let forwarder = router.forwarder, let settings = settings.router.peers {
            explainer.answerRemoteCells()
            let receiver = PeerReceiver(router: router, settings: settings, migration: moves)
            peers = NodePeers(network, forwarder, receiver, router, seed: environment.seed &+ 1)
        } else {
            peers = nil
        }
        front.serve(Self.apis.map { $0.make(self, environment) }, of: router)
    }

    /// Recovers the store, loads the services, and resumes deliveries and moves.
    package func start(completion: @escaping (Result<EventRouter.StartReport, StoreError>) -> Void) {
        router.start { [self] result in
            if case .success = result { moves.resume() }
            completion(result)
        }
    }

    private static func bodies(
        _ settings: AssemblySettings,
        _ environment: any NodeEnvironment,
        _ ledger: AccountLedger
    )
        -> BodyDecoder
    {
        BodyDecoder(
            maximumBytes: settings.maximumBodyBytes,
            gunzip: environment.gunzip,
            side: environment.side,
            memory: ledger.memory
        )
    }

    private static func core(_ accounts: Set<AccountID>, _ all: AssemblySettings, _ environment: any NodeEnvironment)
        -> (EventRouter, APIFront)
    {
        var seeds = SeededGenerator(seed: ~environment.seed)
        let (clock, settings) = (SteadyClock(environment.clock), all.router)
        let store = EncryptedStore(
            environment.store,
            clock: environment.clock,
            cipher: environment.cipher,
            compressor: environment.compressor,
            sharesCiphertext: all.isReplicated,
            onHistoryKey: environment.encryptHistory,
            onCorruption: environment.report
        )
        let ledger = AccountLedger(clock: clock)
        let catalog = Catalog(
            accounts: accounts,
            quotas: settings.quotas,
            regions: settings.regions,
            beginsWithNewAccounts: settings.peers?.isEdge ?? false,
            store: store,
            clock: clock,
            memory: ledger.memory
        )
        let front = APIFront(
            clock: environment.clock,
            digest: environment.digest,
            seed: seeds.next(),
            verifier: all.regions.isEmpty ? SigV4Verifier() : SigV4Verifier(validRegions: all.regions),
            ledger: ledger,
            bodies: bodies(all, environment, ledger)
        ) { catalog.state.paused.contains($0) }
        front.defaultRegion = all.regions.first ?? front.defaultRegion
        let forwarder = environment.network.map { network in
            PeerForwarder(
                directory: network.directory,
                links: network.links,
                clock: clock,
                seed: seeds.next(),
                settings: network.settings,
                economy: network.economies?.accepted,
                compressor: network.compressor,
                dialled: network.dialled
            )
        }
        let context = RouterContext(
            store: store,
            clock: clock,
            catalog: catalog,
            ledger: ledger,
            decider: PolicyDecider(clock: environment.clock, cacheBytes: all.policyCacheBytes),
            forwarder: forwarder,
            operations: front,
            environment: environment,
            seed: environment.seed,
            settings: settings
        )
        return (EventRouter(context), front)
    }
}
