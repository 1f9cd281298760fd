import AWSWire
import Cluster
import EventModel
import Logging
import Membership
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Rollouts
import Router
import SansIO
import StorePorts
import TLS
import Transport

/// A node's part in the fleet of edges: every node relays revocations, an edge reports and renews, and a cell with an edge CA
/// enrolls. Belongs to the shard.
package final class FleetNode {
    package let cluster: ClusterNode
    package let plane: ControlPlane
    package let side: SideWork
    package let examinations: EdgeExaminations
    /// Nil unless this node is an edge.
    package let reporter: EdgeReporter?

    /// Nil as long as ``issuer`` is.
    package internal(set) var rollouts: RolloutService?
    /// True until the first attempt to load the registry and the plan has ended.
    package private(set) var isLoading: Bool
    let backlogs: BacklogWatch
    /// Since when each account of a target has been found unhosted.
    var unhostedSince: [AccountID: Timestamp] = [:]
    /// The edges whose state is being rendered.
    var fetching: Set<String> = []
    let view: NodeView
    /// Failed attempts on these links do not delay the reconnects for events.
    package let links: PeerLinks
    private let files: CredentialFiles
    private var otherLinks: [PeerLinks]
    /// Nil unless this node is an enrolled edge.
    private var member: MemberControl?
    private var cloned: Set<NodeIdentity> = []
    private let prompter: ReportPrompter
    private var timer: TimerToken?

    private static let longestInterval: Duration = .seconds(30)
    /// How long the report of an absent edge stays in memory, in milliseconds.
    private static let contactRetention: Int64 = 7 * 86_400_000

    package var facts: FactKeeper { plane.facts }
    /// Nil without `enrollment`, and until the registry is loaded.
    package var issuer: Issuer? { plane.issuer }
    /// The last report of each edge, by its URI.
    package var contacts: [String: EdgeContact] { view.contacts }
    package var members: () -> [AdvertisedMember] { view.listMembers }

    package init(
        _ cluster: ClusterNode,
        node: ServingNode,
        store: any StorePort,
        proxy: ProxySettings,
        eventLoop: any EventLoop
    ) throws {
        let uplink = cluster.configuration.uplink
        let selector: ProxySelector? = uplink == nil ? nil : proxy.forConfiguredServers
        let files: CredentialFiles = CredentialFiles(peers: cluster.certificates)
        let inquiries: PeerLinks = try .forControl(
            files.peers,
            eventLoop: eventLoop,
            proxy: selector,
            isForInquiries: true
        )
        self.cluster = cluster
        self.files = files
        side = SideWork(eventLoop: eventLoop)
        links = try .forControl(files.peers, eventLoop: eventLoop, proxy: selector)
        otherLinks = [inquiries]
        view = NodeView(cluster)
        plane = ControlPlane(
            Self.settings(of: cluster),
            ports: TrustPorts(files.peers, side: side, clock: cluster.router.clock, log: cluster.log),
            store: store,
            files: files,
            network: .init(links: links, inquiries: inquiries, neighbours: cluster, view: view) { files.issuers() },
            node: node
        )
        prompter = ReportPrompter(cluster.uplinks)
        backlogs = BacklogWatch(cluster.router, others: plane.backlogs) { cluster.uplinks.accounts(of: $0) != nil }
        backlogs.onEnd = { cluster.uplinks.requestReport(from: $0) }
        isLoading = cluster.configuration.enrollment != nil
        examinations = EdgeExaminations(clock: cluster.router.clock, prompt: cluster.uplinks.requestReport)
        var control: MemberControl?
        if let registrar = uplink?.registrar {
            let unverified = try PeerLinks.unverified(eventLoop: eventLoop, settings: .rosters, proxy: selector)
            otherLinks.append(unverified)
            control = MemberControl(
                own: cluster.identity,
                trustDomain: cluster.configuration.trustDomain,
                role: .edge,
                registrar: registrar,
                issuer: nil,
                ports: plane.ports,
                files: files,
                links: RenewalLinks(verified: links, unverified: unverified)
            )
            control?.renewal.connect(to: cluster, files)
        }
        member = control
        reporter = uplink == nil ? nil : EdgeReporter(cluster, plane, renewal: control?.renewal)
        node.reporter = reporter
        connect()
    }

    /// Follows the control plane, and serves the requests of edges.
    private func connect() {
        plane.group.onEdgeNews = { [weak self] in
            self?.prompter.prompt()
            self?.noteSiblingCells()
        }
        facts.onChange = { [weak self] in self?.prompter.prompt() }
        plane.guardrails.onEdgeNews = { [weak self] in
            self?.prompter.prompt()
            self?.reporter?.reportToRegistrar()
        }
        reporter?.onSuccessions = { [facts, links = cluster.links] in facts.heard($0, from: $1, at: $2, over: links) }
        cluster.routes[EdgeReport.path] = { [weak self] in self?.takeReport($0, $1) }
        cluster.routes[EdgeExaminations.path] = { [examinations, domain = cluster.configuration.trustDomain] in
            let node = $0.connection.clientIdentity.flatMap { NodeIdentity($0, trustDomain: domain) }
            $1.send(HTTPResponse(status: examinations.take($0.body, from: node)))
        }
        cluster.routes[FleetOffer.path] = { [weak self] in self?.sendState($0, $1) }
    }

    private static func settings(of cluster: ClusterNode) -> ControlPlane.Settings {
        let configuration = cluster.configuration
        var settings: ControlPlane.Settings = ControlPlane.Settings(
            own: cluster.identity,
            trustDomain: configuration.trustDomain
        )
        settings.issuer = configuration.enrollment?.issuerSettings
        settings.registrar = configuration.peers.registrar ?? configuration.uplink?.registrar
        settings.isEdge = configuration.uplink != nil
        settings.interval = min(configuration.peers.reloadInterval, longestInterval)
        return settings
    }

    /// Puts the stored revocations and successions in force. The node must not accept peers before.
    package func loadRevocations() -> EventLoopFuture<Void> {
        let loaded: EventLoopPromise<Void> = side.eventLoop.makePromise()
        plane.load { [self] error in
            if let error { return loaded.fail(error) }
            for event in files.takeEvents().peers { event.write(to: cluster.log) }
            loaded.succeed(())
        }
        return loaded.futureResult
    }

    /// Begins the regular work. Completes when the registry, the CAs and the plan of the edges are loaded, so that a command right
    /// after the start finds them. A large registry takes long to decode, so a failover waits at most a second.
    package func start(members: @escaping () -> [AdvertisedMember], audit: AuditTrail?) -> EventLoopFuture<Void> {
        view.listMembers = members
        view.trail = audit
        member?.start()
        noteSiblingCells()
        schedule(after: .seconds(1))
        let ready: EventLoopPromise<Void> = side.eventLoop.makePromise()
        side.eventLoop.scheduleTask(in: .seconds(1)) { ready.succeed(()) }
        var pending: Int = 1
        let finish: () -> Void = { [weak self] in
            pending -= 1
            guard pending == 0 else { return }
            self?.isLoading = false
            ready.succeed(())
        }
        plane.onIssuer = { [weak self] issuer in
            pending += 1
            self?.startRollouts(issuer, completion: finish)
        }
        plane.start(completion: finish)
        return ready.futureResult
    }

    package func stop() {
        plane.stop()
        member?.stop()
        rollouts?.stop()
        if let timer { cluster.router.clock.cancel(timer) }
        for each in [links] + otherLinks { _ = each.close(within: .zero) }
    }

    private func noteSiblingCells() {
        let own: CellIdentity = CellIdentity(of: cluster.identity)
        let names: [String] = plane.group.record?.siblings(of: own.cell) ?? []
        cluster.siblingCells = Set(names.map { CellIdentity(authority: own.authority, cell: $0) })
    }

    private func schedule(after delay: Duration) {
        timer = cluster.router.clock.schedule(after: delay, for: .node) { [weak self] in self?.tick() }
    }

    private func tick() {
        schedule(after: plane.settings.interval)
        reviewAccounts()
        reporter?.selfCheck.tick()
        reporter?.tick()
        prompter.prompt()
        let clocks = Dictionary(cluster.uplinks.clocks.map { ($0.key.uri, $0.value) }) { first, _ in first }
        plane.tick(contacts: contacts, clocks: clocks)
        cloned = logClones(since: cloned)
        let oldest = cluster.router.clock.wall.milliseconds - Self.contactRetention
        for (uri, contact) in contacts where contact.time < oldest { view.contacts[uri] = nil }
    }

    private func takeReport(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let certificate = request.connection.clientIdentity,
            let node = NodeIdentity(certificate, trustDomain: cluster.configuration.trustDomain),
            request.body.count <= EdgeReport.maximumBytes, let report = EdgeReport(untrustedJSON: request.body),
            report.isPlausible
        else { return reply.send(HTTPResponse(status: 400)) }
        if contacts.count < Registry.maximumEdges || contacts[node.uri] != nil {
            view.contacts[node.uri] = report.contact(at: cluster.router.clock.wall)
            view.contacts[node.uri]?.unhostedAccounts = unhosted(reported: report.unknownAccounts)
        }
        plane.take(report.claims, of: node)
        consultRollouts(report, of: node) { [self] isDecided in
            guard isDecided else { return reply.send(HTTPResponse(status: 503)) }
            watchBacklog(report, of: node)
            var response = prompter.respond(to: node) { [unowned self] in self.response(to: report, of: node) }
            if examinations.awaits(node) { response.wantsDiagnosis = true }
            reply.send(HTTPResponse(status: 200, body: response.jsonBytes))
        }
    }

    /// It has no side effects, because the ``ReportPrompter`` repeats it.
    private func response(to report: EdgeReport, of node: NodeIdentity) -> EdgeReport.Response {
        let news: EdgeNews = plane.news(for: node, after: report.claims)
        var response = EdgeReport.Response(revocations: plane.relay.set.digests, hasCredentials: news.hasCredentials)
        response.successions = news.successions
        response.guardrails = news.guardrails
        response.labels = news.labels
        if cloned.contains(node) { response.isCloned = true }
        response.fleet = enrolledName(of: node).flatMap { rollouts?.offer(to: $0) }
        if backlogs.hasBacklog(for: node) { response.fleet?.hasBacklog = true }
        response.unhostedAccounts = unhosted(reported: report.unknownAccounts)
        return response
    }
}

extension CertificateRenewal {
    /// Tells the renewal of an edge what the edge hosts, and has its links use new certificates.
    fileprivate func connect(to cluster: ClusterNode, _ files: CredentialFiles) {
        hostedAccounts = { Set(cluster.router.catalog.state.accounts) }
        isRemovingAccount = { !cluster.router.catalog.state.moving.isSubset(of: cluster.router.catalog.state.accounts) }
        learnedHosts = { [cell = registrar.cell] in
            cluster.follower.cells.filter { "\($0.identity)" == cell }.flatMap(\.members).map(\.endpoint.host).sorted()
        }
        onInstalled = {
            for event in files.takeEvents().peers { event.write(to: cluster.log) }
            cluster.certificatesReloaded()
        }
    }
}
