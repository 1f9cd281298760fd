import AccessPolicy
import Assembly
import Backups
import EventModel
import MemoryNode
import MemoryPorts
import Replication
import Rollouts
import Router
import SansIO
import ServiceKit
import Simulation
import StorePorts

/// What runs where a store serves: the product's drivers, wired as in a node.
///
/// `@unchecked Sendable`: a world has one thread.
final class Leadership: @unchecked Sendable {
    /// The files in an escrow, and their place on the shelf.
    struct Deposit {
        let files: NodeFiles
        let place: [UInt8]
    }

    let process: MemberProcess
    let site: Site
    let clock: RoleClock
    let store: MemoryStore
    let ports: TrustPorts
    let links: CertifiedLinks
    let cluster: ModelCluster
    let plane: ControlPlane
    let keyring: BackupKeyring
    private(set) lazy var control: LeaderControl = makeControl()
    private(set) var admissions: Admissions?
    private(set) var rollouts: RolloutService?
    private(set) var traffic: RouterNode?
    var upload: Upload?

    /// The settings and the tenants.
    var state: CellState = CellState()
    var settings: [String: String] = [:]
    var tenants: [Tenant] = []
    /// Those that it hosts, in order.
    var accounts: [AccountID] = []
    var storeKey: StoreKeyForms = StoreKeyForms(plain: [], wrapped: [], isRootKeyRemote: false)
    var escrow: Deposit?
    var isSynchronizing: Bool = false
    private(set) var acceptsPeers: Bool = false
    private(set) var isServing: Bool = false
    /// Whether a change could not be committed, so that the store is ahead of the log.
    private(set) var hasLostWrites: Bool = false
    private var isStopped: Bool = false
    /// The requests that have no response yet.
    private var replies: [Exchange] = []

    var installation: Installation { site.installation }
    var rotator: SecretRotator { control.rotator }

    var kits: KitKeeper {
        guard let kits = control.kits else { preconditionFailure("a simulated node has files") }
        return kits
    }

    init(_ process: MemberProcess, of site: Site) {
        let network: HostNetwork = site.installation.network
        self.process = process
        self.site = site
        clock = RoleClock(process.host.machine)
        store = MemoryStore(site.image) { [clock] in clock.after(.microseconds(200), $0) }
        ports = process.host.ports(clock, process.trust)
        links = CertifiedLinks(network, clock: clock, trust: process.trust)
        cluster = ModelCluster(process, of: site)
        keyring = BackupKeyring(store: store, cipher: site.installation.tools.cipher)
        var settings: ControlPlane.Settings = .init(own: process.identity, trustDomain: Installation.trustDomain)
        settings.issuer = process.issuer
        settings.registrar = process.registrar
        settings.isEdge = site.role == .edge
        let node: ModelLeader = ModelLeader()
        plane = ControlPlane(
            settings,
            ports: ports,
            store: store,
            files: process.files,
            network: ControlPlane.Network(
                links: links,
                inquiries: CertifiedLinks(network, clock: clock, trust: process.trust, kind: .inquiry),
                neighbours: cluster,
                view: cluster,
                issuers: { [files = process.files] in files.issuers() }
            ),
            node: node
        )
        node.leader = self
    }

    func start() {
        store.replicate = { [weak self] in self?.replicate($0, completion: $1) }
        plane.facts.onChange = { [installation] in installation.changes += 1 }
        plane.guardrails.onEdgeNews = { [installation] in installation.changes += 1 }
        plane.group.onEdgeNews = { [installation] in installation.changes += 1 }
        if let chain = process.files.listenerChain, !chain.isEmpty {
            plane.facts.listenerHosts = { [files = process.files] in files.listenerChain?.first?.hosts }
        }
        do {
            guard !process.host.isDiskFailing else { throw JoinFailure("the disk fails") }
            try plantFaults()
            guard try openStore() else { return site.supersede() }
        } catch {
            return site.depose(because: "\(error)")
        }
        run([adoptState, plane.load, startPlane, loadKeys, startKits, startServices][...])
    }

    typealias Step = (@escaping ((any Error)?) -> Void) -> Void

    private func run(_ steps: ArraySlice<Step>) {
        guard let step = steps.first else { return serve() }
        step { [self] error in
            guard clock.isActive else { return }
            if let error { site.depose(because: "\(error)") } else { run(steps.dropFirst()) }
        }
    }

    private func startPlane(_ done: @escaping ((any Error)?) -> Void) {
        acceptsPeers = true
        plane.start { [self] in
            // A node that cannot read its registry asks for a restart.
            done(process.issuer != nil && plane.issuer == nil ? JoinFailure("the registry is not loaded") : nil)
        }
    }

    private func loadKeys(_ done: @escaping ((any Error)?) -> Void) { keyring.load { done($0.failure) } }

    private func startKits(_ done: @escaping ((any Error)?) -> Void) {
        control.startKits(kit: process.files.contents.kit, recovery: process.files.contents.recovery) { [self] error in
            if error == nil { rotator.start() }
            done(error)
        }
    }

    private func startServices(_ done: @escaping ((any Error)?) -> Void) {
        do {
            if site.role == .node {
                admissions = plane.admit(to: site, entries: try store.configuration(prefix: Invitations.prefix))
            }
        } catch {
            return done(error)
        }
        if installation.hasRouters, !site.isIsolated { traffic = RouterNode(for: self) }
        let startRouter: () -> Void = { [self] in traffic?.parts.start { done($0.failure) } ?? done(nil) }
        guard let issuer = plane.issuer else { return startRouter() }
        rollouts = RolloutService(for: issuer, of: plane, store: store) { [] }
        rollouts?.start(completion: startRouter)
    }

    private func serve() {
        isServing = true
        installation.changes += 1
        applyState()
        tick()
    }

    private func tick() {
        clock.after(.seconds(10)) { [self] in tick() }
        plane.tick()
        reportHoldings()
        filesChanged()
        if site.role == .edge { process.control.renewal.tick(isConnected: uplink != nil) }
    }

    func stop() {
        pause()
        upload?.stop()
        upload = nil
    }

    /// Stops everything but the upload.
    func pause() {
        guard !isStopped else { return }
        isStopped = true
        isServing = false
        acceptsPeers = false
        clock.end()
        store.crash()
        for reply in exchange(&replies, with: []) where reply.isOpen { reply.breakDown() }
        plane.stop()
        control.stop()
        rollouts?.stop()
        traffic?.parts.router.stop()
        cluster.end()
        installation.changes += 1
    }

    /// A change is committed a moment before it is acknowledged.
    private func replicate(_ image: MemoryStore.Image, completion: @escaping () -> Void) {
        clock.after(.milliseconds(1)) { [self] in
            hasLostWrites = hasLostWrites || !site.hasQuorum(process)
            installation.changes += 1
            guard !hasLostWrites else { return }
            site.commit(image)
            upload?.wake()
            clock.after(.milliseconds(2), completion)
        }
    }

    func handle(_ request: HTTPRequest, on port: UInt16, _ reply: any HTTPReply) {
        replies.removeAll { !$0.isOpen }
        if let exchange = reply as? Exchange { replies.append(exchange) }
        if port == HostNetwork.enrollmentPort { return plane.answerEnrollment(request, reply) }
        if request.target == JoinRequest.path { return admit(request, reply) }
        if let route = cluster.routes[request.target] { return route(request, reply) }
        guard isServing, let receiver = traffic?.parts.peers?.receiver else {
            return reply.send(HTTPResponse(status: 503))
        }
        receiver.handle(request, reply)
    }

    private func admit(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let admissions, let join = JoinRequest(untrustedJSON: request.body),
            let certificate = request.connection.clientIdentity,
            let node = NodeIdentity(certificate, trustDomain: Installation.trustDomain)
        else { return reply.send(HTTPResponse(status: 503)) }
        let scope: AccountScope = AccountScope(certificate, trustDomain: Installation.trustDomain)
        let caller: NodeEndpoint = NodeEndpoint(host: request.connection.remoteAddress, port: HostNetwork.peerPort)
        do {
            let uncovered: AccountID? = accounts.first { !scope.covers($0) }
            let address: NodeEndpoint = try admissions.admit(join, from: node.node, at: caller, uncovered: uncovered)
            try admissions.redeem(join, from: node.node, at: address) { [self] error in
                let bundle: [UInt8] = installation.escrows.put(process.files.contents)
                reply.send(error == nil ? HTTPResponse(status: 200, body: bundle) : HTTPResponse(status: 503))
            }
        } catch {
            reply.send(HTTPResponse(status: JoinRequest.refusedStatus, body: Array("\(error)".utf8)))
        }
    }

    func labels(ofEdge name: String) -> [String: String] { rollouts?.plan?.edges[name]?.labels ?? [:] }

    /// Where an edge is connected to its registrar.
    var uplink: PeerAddress? {
        guard site.role == .edge, let other = cluster.link(to: Installation.issuingCell)?.process else { return nil }
        return PeerAddress(endpoint: other.host.machine.endpoint, uri: other.identity.uri)
    }

    /// A model of an edge's report and of the response, after which the drivers fetch what is new.
    func report(to registrar: Leadership) {
        guard let address = uplink, registrar.plane.issuer != nil else { return }
        let claims: EdgeClaims = EdgeClaims(
            certificate: process.trust.ownChain[0].fingerprint,
            trust: Signer.trust(in: process.trust),
            guardrails: plane.guardrails.excerptDigest,
            retentionHours: process.files.contents.retentionHours
        )
        registrar.plane.take(claims, of: process.identity)
        let news: EdgeNews = registrar.plane.news(for: process.identity, after: claims)
        // The renewal outlasts a leadership, so its request must too. The uplink of a real edge lasts as long as its process.
        let lasting: CertifiedLinks = CertifiedLinks(installation.network, clock: process.clock, trust: process.trust)
        process.control.renewal.reported(to: address, hasCredentials: news.hasCredentials, over: lasting)
        plane.guardrails.heard(digest: news.guardrails)
        _ = plane.group.heard(labels: news.labels)
        _ = plane.facts.heard(news.successions, from: registrar.site.identity, at: address, over: links)
        guard plane.relay.digest != registrar.plane.relay.digest, !isSynchronizing else { return }
        isSynchronizing = true
        plane.relay.synchronize(with: address, over: links) { [self] _ in isSynchronizing = false }
    }

    /// See ``PlantedFault/overlookedGrants``. The next leader gets the row back.
    private func plantFaults() throws {
        guard process.issuer != nil else { return }
        if let row = installation.overlookedGrant.take() {
            try store.overwrite([ConfigurationChange(key: row.key, value: row.value)])
        }
        guard let account = installation.overlookedAccount,
            let row = try store.configuration(prefix: "grant/account/\(account)").first
        else { return }
        installation.overlookedGrant = row
        try store.overwrite([ConfigurationChange(key: row.key, value: nil)])
    }
}

extension Result {
    var failure: (any Error)? { if case .failure(let error) = self { error } else { nil } }
}
