import Cluster
import EventModel
import Membership
import SansIO
import StorePorts

/// The part of the control plane that the leader of a cell runs, or a single node: the signed facts, the calls to the cell that has
/// enrolled it, and the issuer if it has a CA. Production and the simulator both build it here. Belongs to the shard.
package final class ControlPlane {
    package struct Settings {
        package var own: NodeIdentity
        package var trustDomain: String
        /// Nil without `enrollment`.
        package var issuer: IssuanceSettings?
        /// Nil if the certificates come from an outside CA.
        package var registrar: Registrar?
        /// Whether this node is an edge.
        package var isEdge: Bool = false
        /// How often revocation lists are compared with another cell.
        package var interval: Duration = .seconds(30)

        package init(own: NodeIdentity, trustDomain: String) {
            self.own = own
            self.trustDomain = trustDomain
        }

        fileprivate var guardrailRole: GuardrailKeeper.Role {
            if issuer?.issuesNodes == true { return .issuing }
            guard let cell = registrar?.identity else { return .independent }
            return isEdge ? .edge(registrar: cell) : .following(registrar: cell)
        }
    }

    /// The ports towards other nodes.
    package struct Network {
        let links: any PeerLinkPort
        /// They reach superseded nodes, and work for one.
        let inquiries: any PeerLinkPort
        let neighbours: any NeighbourPort
        let view: any ClusterViewPort
        /// What the node's renewal has last heard. It is called beside the shard.
        let issuers: @Sendable () -> IssuerAddresses

        package init(
            links: any PeerLinkPort,
            inquiries: any PeerLinkPort,
            neighbours: any NeighbourPort,
            view: any ClusterViewPort,
            issuers: @escaping @Sendable () -> IssuerAddresses
        ) {
            self.links = links
            self.inquiries = inquiries
            self.neighbours = neighbours
            self.view = view
            self.issuers = issuers
        }
    }

    package let settings: Settings
    package let ports: TrustPorts
    package let facts: FactKeeper
    package let link: IssuerLink
    package let grants: GrantReporter
    package let guardrails: GuardrailKeeper
    package let group: GroupKeeper
    package let backlogs: BacklogInquiry
    /// Nil without `enrollment`, and until the registry is loaded.
    package private(set) var issuer: Issuer?
    /// Called when ``issuer`` is set, before it has read its CAs.
    package var onIssuer: (Issuer) -> Void = { _ in }

    let view: any ClusterViewPort
    private let store: any StorePort
    private let files: any CredentialFilesPort
    private var desk: EnrollmentDesk?
    private var admissions: Admissions?
    private var isStopped: Bool = false

    /// How long the revocation of an edge waits for other cells, in steps of 50 ms.
    private static let spreadingChecks: Int = 160

    /// `files` are the node's own credentials.
    package init(
        _ settings: Settings,
        ports: TrustPorts,
        store: any StorePort,
        files: any CredentialFilesPort,
        network: Network,
        node: any LeaderPort
    ) {
        self.files = files
        self.settings = settings
        self.ports = ports
        self.store = store
        view = network.view
        facts = FactKeeper(
            .init(
                identity: settings.own,
                trustDomain: settings.trustDomain,
                interval: settings.interval,
                seed: ports.generator.next()
            ),
            ports: .init(
                certificates: ports.certificates,
                trust: ports.trust,
                store: store,
                side: ports.side,
                clock: ports.clock,
                links: network.links,
                inquiries: network.inquiries,
                neighbours: network.neighbours,
                log: ports.log
            )
        )
        link = IssuerLink(
            own: settings.own,
            trustDomain: settings.trustDomain,
            isIssuing: settings.issuer?.issuesNodes == true,
            registrar: settings.registrar,
            links: network.links,
            side: ports.side,
            view: view,
            announced: network.issuers
        )
        grants = GrantReporter(link, clock: ports.clock)
        guardrails = GuardrailKeeper(
            settings.guardrailRole,
            facts.revocations.context,
            store: store,
            side: ports.side,
            clock: ports.clock,
            network: GuardrailKeeper.Network(facts: facts, link: link, view: view)
        )
        group = GroupKeeper(settings.guardrailRole, facts: facts, link: link, view: view, node: node)
        backlogs = BacklogInquiry(facts: facts, link: link, view: view, node: node, registrar: settings.registrar)
        connect(to: node)
    }

    private func connect(to node: any LeaderPort) {
        grants.guardrails = guardrails
        guardrails.hosted = node.place(of:)
        facts.onSuperseded = node.supersede(by:)
        facts.onReview = { [weak guardrails, weak group] in
            [guardrails?.review(), group?.review()].compactMap { $0 }.min()
        }
        link.learned = { [weak self] in
            guard let self, let cell = settings.registrar?.identity else { return [] }
            return [node.uplink].compactMap { $0 } + facts.addresses(of: cell)
        }
        for (path, handler) in facts.routes { view.route(path, to: handler) }
        view.route(EnrollmentRequest.path) { [weak self] request, reply in
            guard let self else { return reply.send(.plain(503, "it is not the leader")) }
            answerEnrollment(request, reply)
        }
        guard let issuer = settings.issuer else { return }
        link.serveIssuer(issuesNodes: issuer.issuesNodes)
        guardrails.serveEdges()
    }

    package var relay: RevocationRelay { facts.revocations }

    /// Why ``issuer`` is nil.
    package var obstacle: String {
        settings.issuer == nil
            ? "the configuration of \(settings.own.node) has no `enrollment` (docs/operations/edges.md#add-an-edge)"
            : "\(settings.own.node) has not loaded its edges; if this lasts, see its log"
    }

    /// Puts the stored facts in force. The node must not accept peers before.
    package func load(completion: @escaping ((any Error)?) -> Void) {
        var errors: [(any Error)?] = []
        let finish: ((any Error)?) -> Void = { [self] error in
            errors.append(error)
            guard errors.count == 3 else { return }
            let failure: (any Error)? = errors.compactMap { $0 }.first
            if failure == nil { reissueOwnCertificate() }
            completion(failure)
        }
        guardrails.load(completion: finish)
        group.load(completion: finish)
        facts.load(completion: finish)
    }

    /// After a restore, the store may revoke the certificate with which this member has started. It could not lead with that, and
    /// only the leader renews it.
    private func reissueOwnCertificate() {
        guard settings.registrar != nil, !settings.isEdge else { return }
        let own: OwnCredentials = OwnCredentials(
            own: settings.own,
            trustDomain: settings.trustDomain,
            issuer: settings.issuer,
            files: files,
            ports: ports
        )
        do { _ = try own.reissue(now: ports.clock.wall) } catch {
            ports.log.warning("the member cannot reissue its own certificate", ["reason": "\(error)"])
        }
    }

    /// Call it when the cell declares other accounts, or other organizations for them.
    package func accountsChanged() {
        guardrails.accountsChanged()
        grants.organizationsChanged()
    }

    /// Begins the regular work. Completes when the issuer is ready, or has failed to load.
    package func start(completion: @escaping () -> Void) {
        facts.start { [view, own = settings.own] in
            view.members.compactMap { member in
                NodeIdentity(authority: own.authority, cell: own.cell, node: member.name).map {
                    PeerNode(identity: $0, endpoint: member.endpoint)
                }
            }
        }
        group.start()
        guard let authority = settings.issuer else { return completion() }
        store.rows(below: (Registry.prefixes + TokenTable.prefixes)[...]) { [self] rows in
            ports.side.run {
                [domain = settings.trustDomain, certificates = ports.certificates, ids = view.members.map(\.id)] in
                Result {
                    Stored(
                        registry: try Registry(rows.get(), trustDomain: domain, certificates: certificates),
                        tokens: TokenTable(try rows.get(), members: ids)
                    )
                }
            } then: { [self] result in
                guard !isStopped else { return completion() }
                do { open(authority, try result.get(), completion: completion) } catch {
                    ports.log.error("the registry cannot be read", ["error": "\(error)"])
                    completion()
                }
            }
        }
    }

    private struct Stored: Sendable {
        let registry: Registry
        let tokens: TokenTable
    }

    private func open(_ authority: IssuanceSettings, _ stored: Stored, completion: @escaping () -> Void) {
        for (key, reason) in stored.registry.malformedRows.sorted(by: { $0.key < $1.key }) {
            ports.log.error("a row of an edge cannot be read, and is left out", ["row": key, "error": reason])
        }
        let loaded: Issuer = Issuer(
            authority,
            own: settings.own,
            trustDomain: settings.trustDomain,
            registry: stored.registry,
            tokens: stored.tokens,
            relay: relay,
            store: store,
            view: view,
            ports: ports
        )
        issuer = loaded
        link.issuer = loaded
        loaded.guardrails = guardrails
        loaded.recorder = group
        guardrails.registryChanged()
        desk = EnrollmentDesk(loaded)
        facts.onLists = { [weak self] in
            if self?.isStopped == false { self?.issuer?.mergeReturnedLists() }
        }
        onIssuer(loaded)
        loaded.refreshAll { _ in completion() }
    }

    /// Lets nodes join this cell. `entries` are those of the store with ``Invitations/prefix``.
    package func admit(to membership: any MembershipPort, entries: [ConfigurationEntry]) -> Admissions {
        precondition(admissions == nil, "a leader has one table of invitations")
        let opened: Admissions = Admissions(
            own: settings.own,
            entries: entries,
            membership: membership,
            link: settings.registrar == nil ? nil : link,
            store: store,
            ports: ports
        )
        admissions = opened
        return opened
    }

    /// The maintenance, at least every 30 seconds. The last reports and the clocks of edges are by their URIs.
    package func tick(contacts: [String: EdgeContact] = [:], clocks: [String: ClockSample] = [:]) {
        guard !isStopped else { return }
        issuer?.maintain(contacts: contacts, clocks: clocks)
        group.tick()
        backlogs.refreshTotals {}
    }

    /// It closes no links.
    package func stop() {
        isStopped = true
        desk = nil
        link.issuer = nil
        issuer?.held.stop()
        admissions?.stop()
        facts.stop()
        guardrails.stop()
        group.stop()
    }

    /// Responds to a request at the enrollment listener.
    package func answerEnrollment(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard request.method == "POST", let kind = EnrollmentDesk.authority(for: request.target) else {
            return reply.send(HTTPResponse(status: 404))
        }
        guard let desk, settings.issuer?.kinds.contains(kind) == true else {
            return reply.send(.plain(503, isStopped ? "it is stopping" : kind == .node ? link.obstacle : obstacle))
        }
        desk.answer(request, reply)
    }

    /// Revokes an edge, and waits a few seconds until the other cells have confirmed that.
    package func revokeEdge(
        _ name: String,
        force: Bool,
        completion: @escaping (Result<EdgeRevocation, TrustRefusal>) -> Void
    ) {
        guard let issuer else { return completion(.failure(TrustRefusal(obstacle))) }
        issuer.revokeEdge(name, force: force) { [self] result in
            guard case .success(let done) = result else { return completion(result) }
            facts.spreadRevocations()
            awaitSpreading(issuer, checks: Self.spreadingChecks) { [self] in
                var warnings: [String] =
                    facts.lagging.map { "cell \($0.cell.cell) has not confirmed the revocation: \($0.problem)" }
                    + facts.stopped.map { "cell \($0.cell) has not confirmed the revocation: it is stopped" }
                if issuer.hasDivergedLists(.edge) {
                    warnings.append("the list from before a restore is not merged yet")
                }
                completion(
                    .success(
                        EdgeRevocation(
                            wasEnrolled: done.wasEnrolled,
                            tokens: done.tokens,
                            warnings: warnings + done.warnings
                        )
                    )
                )
            }
        }
    }

    private func awaitSpreading(_ issuer: Issuer, checks: Int, completion: @escaping () -> Void) {
        guard checks > 0, !isStopped, facts.isSpreading || issuer.hasDivergedLists(.edge) else { return completion() }
        _ = ports.clock.schedule(after: .milliseconds(50), for: .node) { [self] in
            let next: () -> Void = { self.awaitSpreading(issuer, checks: checks - 1, completion: completion) }
            if facts.isSpreading { next() } else { issuer.refresh(.edge) { _ in next() } }
        }
    }

    /// Revokes the nodes of this cell that are no members, and were enrolled before a time or have the name `unused`.
    package func revokeOthers(before time: Timestamp, unused: String?, completion: @escaping ((any Error)?) -> Void) {
        link.send(.revokeOthers(keeping: view.members.map(\.name), before: time.milliseconds, unused: unused)) {
            result in
            if case .failure(let refusal) = result { completion(refusal) } else { completion(nil) }
        }
    }

    /// Makes the keys of some kits the only recovery credentials of this cell or edge, and completes with a certificate for each.
    /// `active` and `revoked` have signing requests, and `held` the present certificates.
    ///
    /// The issuing cell, and a cell with an outside CA, need no credentials and get none.
    package func setRecoveryCredentials(
        active: [String],
        revoked: [String],
        held: [String],
        completion: @escaping (Result<[String], TrustRefusal>) -> Void
    ) {
        guard settings.registrar != nil, settings.issuer?.issuesNodes != true else { return completion(.success([])) }
        let set: CredentialSet = CredentialSet(
            active: active,
            revoked: revoked.suffix(CredentialSet.maximumCount),
            held: held
        )
        link.call(CredentialSet.path, set) { (result: Result<CredentialSet.Response, TrustRefusal>) in
            completion(result.map(\.certificates))
        }
    }
}

extension ControlPlane: CellAuthorityPort {
    package var isEnrolled: Bool { settings.registrar != nil }

    package func changeHosts(
        of member: String?,
        adding: [String],
        removing: [String],
        completion: @escaping (Result<[String], any Error>) -> Void
    ) {
        link.send(.changeHosts(node: member, adding: adding, removing: removing)) { result in
            completion(result.map { $0.lagging ?? [] }.mapError { $0 })
        }
    }

    package func consequences(ofRetiring cell: String) throws -> [String] {
        try requireIssuer().consequences(ofRetiring: cell)
    }

    package func retire(_ cell: String, completion: @escaping ((any Error)?) -> Void) {
        do { try requireIssuer().retire(cell, completion: completion) } catch { completion(error) }
    }

    /// The issuer, if this is the issuing cell.
    package func requireIssuer() throws(TrustRefusal) -> Issuer {
        guard settings.issuer?.issuesNodes == true else {
            throw TrustRefusal(
                settings.registrar.map { "only the issuing cell can do this; run the command on \($0.cell)" }
                    ?? link.obstacle
            )
        }
        guard let issuer else { throw .unavailable(link.obstacle) }
        return issuer
    }
}
