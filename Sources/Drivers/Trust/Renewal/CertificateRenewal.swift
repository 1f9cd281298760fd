import EventModel
import SansIO

/// The links of a ``CertificateRenewal`` to the enrollment listeners, which do not ask for its certificate.
package struct RenewalLinks {
    let verified: any PeerLinkPort
    /// They accept any server, and carry only requests for ``SignedRoots``.
    let unverified: any PeerLinkPort

    package init(verified: any PeerLinkPort, unverified: any PeerLinkPort) {
        self.verified = verified
        self.unverified = unverified
    }
}

/// Keeps the certificates, roots and revocation lists of a node or an edge up to date. It needs neither a quorum of its own cell nor
/// a valid certificate. Belongs to the shard.
///
/// A node asks without a pause, and the issuer holds the request until it has news. An edge may have a metered link, so it asks only
/// when its cell announces news, or now and then without an uplink.
package final class CertificateRenewal {
    /// Why an edge stays cut off until an operator acts.
    package struct Obstacle: Equatable, Sendable {
        package let problem: String
        package let remedy: String
    }

    /// The listeners that are being asked in turn.
    private struct Round {
        let links: any PeerLinkPort
        var walk: MemberWalk
        var body: [UInt8] = []
        var failures: [String] = []
        /// Those with which the handshake has failed, perhaps because the cell has a new root.
        var unverified: [PeerAddress] = []
    }

    package let registrar: Registrar
    /// How often a new certificate has come into use.
    package private(set) var renewals: UInt64 = 0
    /// Why it cannot renew; nil if it can, or if a node has been failing only for a moment.
    package private(set) var problem: String?
    package private(set) var obstacle: Obstacle?
    /// Further hosts of the issuing cell.
    package var learnedHosts: () -> [String] = { [] }
    /// The accounts that an edge hosts.
    package var hostedAccounts: () -> Set<AccountID> = { [] }
    /// Whether an edge is removing an account. The next certificate may lack it, and the edge could not start with that yet.
    package var isRemovingAccount: () -> Bool = { false }
    /// Called when other files may have come into use.
    package var onInstalled: () -> Void = {}
    /// Called when ``renewals`` or ``problem`` may have changed.
    package var onStatus: () -> Void = {}

    private let role: AuthorityKind
    private let credentials: OwnCredentials
    private let links: RenewalLinks
    private let ports: TrustPorts
    private var isBusy: Bool = false
    private var isStopped: Bool = false
    private var timer: TimerToken?
    /// See ``RenewalRequest/version``.
    private var version: String?
    /// Where the last request of a node has succeeded; nil if it has failed.
    private var leader: NodeEndpoint?
    private var failingSince: Uptime?
    private var lacksListenerCertificate: Bool = false
    /// The ticks since an edge last had an uplink to its registrar. One that starts may have missed a change of trust, so it asks at
    /// its second tick.
    private var ticksOffline: Int = CertificateRenewal.ticksPerAttempt - 2
    /// The ticks that an edge skips after a failure that is unlikely to pass.
    private var ticksToSkip: Int = 0

    private static let ticksPerAttempt: Int = 6
    /// A failover or a restart of the issuing cell is no problem of a node.
    private static let patience: Duration = .seconds(300)

    init(
        _ role: AuthorityKind,
        _ credentials: OwnCredentials,
        registrar: Registrar,
        links: RenewalLinks,
        ports: TrustPorts
    ) {
        self.role = role
        self.credentials = credentials
        self.registrar = registrar
        self.links = links
        self.ports = ports
    }

    func start() {
        if role == .node { attempt() }
    }

    func stop() {
        isStopped = true
        if let timer { ports.clock.cancel(timer) }
    }

    /// Takes the registrar's response to the report of an edge. `uplink` has the connection that it came over.
    package func reported(to leader: PeerAddress, hasCredentials: Bool, over uplink: any PeerLinkPort) {
        precondition(role == .edge, "only edges report")
        guard !hasCredentials else { return attempt(at: leader, over: uplink) }
        problem = nil
        obstacle = nil
    }

    /// An edge without an uplink asks the enrollment listeners: at once if its certificate has expired, and otherwise now and then,
    /// which also tells a revoked edge why it is refused.
    package func tick(isConnected: Bool) {
        precondition(role == .edge, "a node has its own timer")
        ticksToSkip = max(0, ticksToSkip - 1)
        ticksOffline = isConnected ? 0 : ticksOffline + 1
        if !isConnected, isExpired || ticksOffline % Self.ticksPerAttempt == 0 { attempt() }
    }

    private var isExpired: Bool { ports.trust.ownChain.contains { $0.notAfter < ports.clock.wall } }

    /// Asks the members of the issuing cell in turn, until the leader responds.
    private func attempt(at peer: PeerAddress? = nil, over uplink: (any PeerLinkPort)? = nil) {
        guard !isStopped, !isBusy, ticksToSkip == 0, !isRemovingAccount() || isExpired else { return }
        isBusy = true
        ports.side.run {
            [credentials, role, version, hosted = hostedAccounts(), isFirst = leader == nil, now = ports.clock.wall] in
            let reissued: Result<Bool, any Error> = Result { try credentials.reissue(now: now) }
            let body: Result<[UInt8], any Error> = Result {
                guard role == .node else { return try credentials.request(hosting: hosted).jsonBytes }
                let isNew: Bool = if case .success(true) = reissued { true } else { isFirst }
                return try credentials.request(withChains: isNew, version: version).jsonBytes
            }
            return Preparation(reissued: reissued, body: body, announced: credentials.issuerListeners())
        } then: { [self] prepared in
            let peers: [PeerAddress] = peer.map { [$0] } ?? listeners(announced: prepared.announced)
            var round: Round = Round(links: uplink ?? links.verified, walk: MemberWalk(peers))
            do {
                if try prepared.reissued.get() {
                    ports.log.notice("the member has reissued its own certificates, because no leader has renewed them")
                    noteInstalled(isRenewed: true)
                }
            } catch {
                round.failures.append("it cannot reissue them itself: \(error)")
            }
            do { round.body = try prepared.body.get() } catch { return fail("\(error)", isLasting: true) }
            ask(round)
        }
    }

    private struct Preparation: Sendable {
        let reissued: Result<Bool, any Error>
        let body: Result<[UInt8], any Error>
        let announced: [NodeEndpoint]
    }

    /// The members may have been replaced, or the cell promoted, since the configuration was written. The hosts at which the cell
    /// was last seen come first, because each former address can cost a connect timeout.
    private func listeners(announced: [NodeEndpoint]) -> [PeerAddress] {
        let hosts: [String] = learnedHosts() + (ports.trust.incarnations.hosts[registrar.cell] ?? [])
        let recorded: [NodeEndpoint] = announced + registrar.addresses
        var all: [NodeEndpoint] = [leader].compactMap { $0 } + recorded.filter { hosts.contains($0.host) }
        all += hosts.flatMap { host in registrar.addresses.map { NodeEndpoint(host: host, port: $0.port) } }
        all += recorded
        // This node may not reach its own listener at the address that others use.
        if let own = credentials.authority?.listener {
            all.append(NodeEndpoint(host: ["0.0.0.0": "127.0.0.1", "::": "::1"][own.host] ?? own.host, port: own.port))
        }
        var seen: Set<NodeEndpoint> = []
        return all.filter { seen.insert($0).inserted }.map { PeerAddress(endpoint: $0, uri: nil) }
    }

    private func ask(_ begun: Round) {
        guard !isStopped else { return }
        var round: Round = begun
        guard let peer = round.walk.next() else { return recoverRoots(after: round) }
        let path: String = role == .edge ? EnrollmentRequest.path : RenewalRequest.path
        let timeout: Duration = role == .edge ? .seconds(120) : RenewalRequest.longestWait + .seconds(5)
        begun.links.exchange(begun.body, path: path, with: peer, timeout: timeout) { [self] result in
            guard !isStopped else { return }
            switch result {
            case .failure(let error):
                round.failures.append("\(peer.endpoint): \(error.message)")
                if error.code == .handshake, credentials.authority == nil, round.links === links.verified {
                    round.unverified.append(peer)
                }
            case .success(let reply) where !registrar.has(reply.identity):
                round.failures.append("\(peer.endpoint): it is not a node of \(registrar.cell)")
            case .success(let reply):
                if take(reply, from: peer.endpoint) { return }
                let text: String = round.walk.follow(reply)
                round.failures.append("\(peer.endpoint): \(text.isEmpty ? "status \(reply.status)" : text)")
            }
            // Another leader may have been restored from a backup, and then needs the chains.
            guard leader == nil else { return fail(round.failures.joined(separator: "; "), isLasting: false) }
            ask(round)
        }
    }

    /// Returns false unless the response is that of the leader.
    private func take(_ reply: PeerReply, from endpoint: NodeEndpoint) -> Bool {
        if reply.status == JoinRequest.refusedStatus {
            let text: String = reply.body.line()
            let obstacle: Obstacle = Obstacle(
                problem: "\(registrar.cell) refuses this edge: \(text)",
                remedy: "see `busbar edge list` in that cell"
            )
            fail(role == .edge ? text : "\(registrar.cell) refuses: \(text)", isLasting: true, obstacle)
        } else if role == .edge, reply.status == 200, let received = EdgeCredentials(untrustedJSON: reply.body) {
            install(NodeCredentialSet(peers: received, api: nil), nil, from: endpoint)
        } else if role == .node, reply.status == 200, let response = RenewalResponse(untrustedJSON: reply.body) {
            install(response.credentials, response, from: endpoint)
        } else if role == .node, reply.status == 204 {
            succeed(at: endpoint)
        } else {
            return false
        }
        return true
    }

    private func install(_ received: NodeCredentialSet, _ response: RenewalResponse?, from endpoint: NodeEndpoint) {
        ports.side.run { [credentials, now = ports.clock.wall] in
            Result { try credentials.install(received, issuers: response?.issuers, now: now) }
        } then: { [self] result in
            do { noteInstalled(isRenewed: try result.get()) } catch {
                return fail("the new ones cannot be installed: \(error)", isLasting: true)
            }
            guard credentials.uses(received) else {
                return fail("the new ones are not valid yet; check the clocks", isLasting: false)
            }
            version = response?.version
            lacksListenerCertificate = received.api == nil && credentials.files.listenerChain != nil
            succeed(at: endpoint)
        }
    }

    /// Fetches ``SignedRoots``, and adds them to its own. The renewal that follows runs over a verified connection, and removes the
    /// former ones.
    private func recoverRoots(after round: Round) {
        let failure: String = round.failures.joined(separator: "; ")
        guard let authority = ports.trust.ownChain.dropFirst().first else { return fail(failure, isLasting: false) }
        let inquiry: RootsInquiry = RootsInquiry(
            role: role,
            authority: authority,
            links: links.unverified,
            certificates: ports.certificates,
            random: { [ports] in ports.generator.next() },
            known: ports.trust.roots
        )
        inquiry.ask(round.unverified) { [self] outcome in
            guard !isStopped else { return }
            switch outcome {
            case .proven(let roots): add(roots: roots, after: failure)
            case .unanswered: fail(failure, isLasting: false)
            case .unproven:
                let noun: String = role.rawValue
                let obstacle: Obstacle = Obstacle(
                    problem: "\(registrar.cell) seems to have replaced both its root CA and the key of its \(noun) CA, "
                        + "so this \(noun) cannot verify it",
                    remedy: role == .edge ? "enroll the edge again" : "join again with `busbar cell invite --again`"
                )
                fail("\(obstacle.problem); \(obstacle.remedy) (\(failure))", isLasting: false, obstacle)
            }
        }
    }

    private func add(roots: String, after failure: String) {
        ports.side.run { [files = credentials.files] in
            Result { try files.add(roots: roots) }
        } then: { [self] result in
            do {
                guard try result.get() else { return fail(failure, isLasting: false) }
            } catch {
                return fail("the new roots of \(registrar.cell) cannot be stored: \(error)", isLasting: false)
            }
            ports.log.notice("the \(role.rawValue) has missed a change of the root CA, and follows it now")
            noteInstalled(isRenewed: false)
            guard role == .edge else { return fail(failure, isLasting: false) }
            ticksOffline = Self.ticksPerAttempt - 1
            finish(nil, nil)
        }
    }

    private func noteInstalled(isRenewed: Bool) {
        if isRenewed { renewals += 1 }
        onInstalled()
        onStatus()
    }

    private func succeed(at endpoint: NodeEndpoint) {
        guard role == .node else { return finish(nil, nil) }
        leader = endpoint
        failingSince = nil
        let foreign: String =
            "the node CA has not issued api.pem for this key; give the listeners' own certificate another file name"
        finish(lacksListenerCertificate ? foreign : nil, nil)
        attempt()
    }

    /// A lasting failure needs an operator.
    private func fail(_ reason: String, isLasting: Bool, _ obstacle: Obstacle? = nil) {
        guard role == .node else {
            if isLasting { ticksToSkip = Self.ticksPerAttempt }
            return finish(reason, obstacle)
        }
        let since: Uptime = failingSince ?? ports.clock.uptime
        let time: Duration = .milliseconds(ports.clock.uptime.milliseconds - since.milliseconds)
        let pause: Duration =
            isLasting ? .seconds(10) : leader != nil ? .zero : time < .seconds(60) ? .milliseconds(500) : .seconds(5)
        leader = nil
        failingSince = since
        finish(isLasting || time >= Self.patience ? reason : problem, nil)
        if !isStopped { timer = ports.clock.schedule(after: pause, for: .node) { [self] in attempt() } }
    }

    private func finish(_ failure: String?, _ cause: Obstacle?) {
        assert(isBusy, "an attempt ends once")
        isBusy = false
        obstacle = cause
        guard failure != problem else { return }
        let subject: String = role == .edge ? "the certificate" : "the certificates"
        if let failure {
            ports.log.warning("\(subject) cannot be renewed", ["reason": failure])
        } else {
            ports.log.notice("\(subject) can be renewed again")
        }
        problem = failure
        onStatus()
    }
}
