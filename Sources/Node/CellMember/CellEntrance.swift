import AdminAPI
import Consensus
import EmbeddedStore
import Gateway
import Logging
import NIOCore
import NodeCluster
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import StorePorts
import TLS
import Transport

/// What the listeners of a member hand their requests to, and what a node's role changes there. Belongs to the shard.
final class CellEntrance {
    let api: CellFront
    let admin: CellFront
    let peers: CellPeerHandler
    let gateway: StandbyGateway
    let control: CellNodeControl
    let fetching: CellFetching
    let operations: MemberOperations
    let state: CellStateEndpoints
    /// What this member remembers of events, also while it is a standby; nil if the configuration wants none.
    let history: NodeHistory?
    let secrets: SecretKeeper
    /// The node; nil unless the member is active.
    private(set) var core: NodeCore?
    /// The certificates of the listeners, for the metrics of a standby.
    var certificates: [CertificateStore] = [] {
        didSet { operations.doctor.certificates = certificates }
    }
    private let relay: CellRelay
    private let checkpoints: CheckpointSource
    private let rootKeys: RootKeyVerification
    private let setup: CellSetup

    init(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>, gate: AdminGate, file: String?) throws {
        self.setup = setup
        let clock = EventLoopClock(eventLoop: setup.shard)
        let links = try setup.makeLinks(on: setup.shard, CellRelay.linkSettings)
        relay = CellRelay(links: links, clock: clock)
        relay.side = SideWork(eventLoop: setup.shard)
        history = try NodeHistory(setup.configuration.store, side: SideWork(eventLoop: setup.shard))
        history?.others = MemberHistories(of: setup.member.own.name, links: links, clock: clock) { setup.others }
        let given: GivenCheckpoints = .init(
            directory: setup.directory.givenCheckpoints,
            side: SideWork(eventLoop: setup.shard)
        )
        checkpoints = CheckpointSource(maker: given, clock: clock, log: CellLogger(writingTo: setup.log))
        state = try CellStateEndpoints(setup, relay: relay)
        api = CellFront(.api, relay: relay)
        admin = CellFront(.admin, relay: relay)
        gateway = try setup.makeGateway(front: api, relay: relay, links: links)
        control = CellNodeControl(setup, driver, checkpoints)
        let fetchLinks = try setup.makeLinks(on: setup.shard, .cell)
        fetching = setup.makeFetching(for: driver, links: fetchLinks, clock: clock)
        let doctor = MemberDoctor(setup, links: fetchLinks, gate: gate, state: state, file: file)
        operations = try MemberOperations(setup, driver, front: admin, control: control, doctor: doctor, file: file)
        rootKeys = RootKeyVerification(setup: setup, links: fetchLinks)
        let requests = RelayedRequests(side: relay.side)
        peers = CellPeerHandler(setup, driver, requests, checkpoints, clock: clock)
        secrets = try setup.makeKeeper(file: file, gate: gate, clock: clock) { [weak doctor] in
            doctor?.leading?.core.cluster?.certificatesReloaded()
        }
        peers.secrets = secrets
        peers.kit = MemberKit(file: file, links: fetchLinks, clock: clock, relay: relay, doctor: doctor)
        secrets.catchUp()
        (peers.history, peers.state) = (history, state)
        operations.members = CellAdvertiser(setup, links: links, clock: clock).serve(api, peers)
        peers.operations = operations
        MemberRecorder(setup, clock: clock).start()
        requests.handlers = { [api, admin] listener in listener == .api ? api : admin }
        requests.admitAdmin = { [weak self] in gate.admit($0, $1, isRelayed: true, audit: self?.core?.admin.changes) }
        let mayAnswer = { [board = setup.board] in Uptime.system().milliseconds < board.leaseEnd }
        api.mayAnswer = mayAnswer
        admin.mayAnswer = mayAnswer
        let pages = CellPages(control, clock: clock) { [weak admin] in admin?.isServing ?? false }
        pages.group = setup.configuration.group?.cells
        pages.routes.audit = { [weak self] in self?.core?.admin.changes }
        StoreEndpoints(integrity: setup.integrity).serve(pages.routes)
        state.serve(pages.routes) { [weak self] in self?.core != nil }
        pages.isDraining = { [weak self] in self?.core?.router.isDraining }
        pages.addMetrics = { [weak self] page in
            page.add(setup.integrity.status)
            page.add(self?.state.lastReport)
            setup.keys.addMetrics(to: &page)
            if let self { page.addStandby(relayedCalls: relay.relayedCalls, gateway: gateway.statistics) }
            guard let certificates = self?.certificates, !certificates.isEmpty else { return }
            page.add(certificates.map(\.status), now: .system)
        }
        admin.pages = { pages.routes.answer($0, $1) }
        relay.onFailure = { [log = setup.log] error in
            log.notice("the leader accepts no requests at the moment", metadata: ["reason": "\(error)"])
        }
        serveCheckpoints(driver, from: given)
    }

    private func serveCheckpoints(_ driver: NIOLoopBound<CellDriver>, from given: GivenCheckpoints) {
        let keep: (UInt64?) -> Void = { [setup] index in
            setup.cellLoop.execute { driver.value.keep(after: index) }
        }
        checkpoints.onKeep = keep
        given.copyStore = { [weak self, setup] directory, completion in
            guard let store = self?.core?.store else {
                let completion: NIOLoopBound = NIOLoopBound(completion, eventLoop: setup.shard)
                return setup.cellLoop.execute {
                    driver.value.makeStandbyCheckpoint(at: directory) { result in
                        setup.shard.execute { completion.value(result) }
                    }
                }
            }
            setup.log.notice("making a checkpoint for a member that is too far behind")
            let make = { store.checkpoint(to: directory, onBegin: keep, completion: completion) }
            let next = NIOLoopBound(make, eventLoop: setup.shard)
            setup.cellLoop.execute {
                driver.value.beginCheckpoint()
                setup.shard.execute { next.value() }
            }
        }
    }

    /// Passes requests to another member, or holds them while none is active.
    func follow(_ active: CellMember?) {
        relay.active = active.flatMap { setup.identities.address(of: $0.name, at: $0.endpoint) }
        gateway.routes.leader = relay.active
        if active != nil { secrets.catchUp() }
    }

    /// Has the node of this member answer from now on.
    func serve(_ core: NodeCore) {
        self.core = core
        peers.node = core.cluster?.peerHandler()
        peers.routes = core.gateway?.routes
        gateway.routes.forget()
        core.admin.cellStatus = { [control] in control.status }
        state.connect(core.admin)
        core.admin.encryption?.askMembers = rootKeys.ask
        core.admin.rotation?.rotator.start()
        core.gateway?.api.member = ({ [weak api] in api?.isServing ?? false }, { [weak api] in api?.serve($0, $1) })
        api.own = core.api
        admin.own = core.admin
    }

    /// The node has ended, and another member takes over.
    func withdraw() {
        core = nil
        operations.withdraw()
        peers.node = nil
        peers.routes = nil
        api.own = nil
        admin.own = nil
    }

    /// Holds new requests, and completes when those under way are answered, or after `limit`.
    func hold(within limit: Duration, completion: @escaping () -> Void) {
        var left = 2
        for front in [api, admin] {
            front.hold(within: limit) {
                left -= 1
                if left == 0 { completion() }
            }
        }
    }

    func endLongPolls() {
        relay.endLongPolls()
        gateway.endLongPolls()
    }

    /// Lets the held requests go on, to the new active member.
    func release() {
        api.release()
        admin.release()
    }

    /// Puts the files of the node's store on disk. Completes with the last entry that they contain.
    func persist(completion: @escaping (Result<UInt64, StoreError>) -> Void) {
        guard let store = core?.store else {
            return completion(.failure(StoreError(.closed, "the store is not open")))
        }
        store.persist(completion: completion)
    }
}
