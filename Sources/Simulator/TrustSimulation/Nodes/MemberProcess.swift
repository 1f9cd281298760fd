import Backups
import Cluster
import EventModel
import SansIO
import Simulation

/// The process of a node or an edge: what it runs in every role, and its listeners.
final class MemberProcess: SimulatedNode, Listening {
    unowned let host: Host
    let clock: RoleClock
    let files: ProcessFiles
    let control: MemberControl
    let secrets: SecretKeeper
    /// Nil outside of the issuing cell.
    let issuer: IssuanceSettings?
    let registrar: Registrar
    private(set) var leadership: Leadership?

    var trust: ModelTrustStore { files.trust }
    var scope: AccountScope { files.scope }
    var identity: NodeIdentity { files.contents.identity }

    init(_ contents: NodeFiles, on host: Host) throws {
        let installation: Installation = host.installation
        self.host = host
        clock = RoleClock(host.machine)
        files = try ProcessFiles(contents, on: host)
        registrar = contents.registrar
        var settings: IssuanceSettings = IssuanceSettings(
            authorities: files,
            issuesNodes: true,
            listener: NodeEndpoint(host: host.address, port: HostNetwork.enrollmentPort)
        )
        settings.lifetime = installation.lifetime
        issuer = contents.isIssuing ? settings : nil
        let ports: TrustPorts = host.ports(clock, files.trust)
        let links: CertifiedLinks = CertifiedLinks(installation.network, clock: clock, trust: files.trust)
        control = MemberControl(
            own: contents.identity,
            trustDomain: Installation.trustDomain,
            role: contents.role,
            registrar: registrar,
            issuer: issuer,
            ports: ports,
            files: files,
            links: RenewalLinks(
                verified: links,
                unverified: CertifiedLinks(installation.network, clock: clock, trust: files.trust, kind: .unverified)
            )
        )
        let cell: SecretKeeper.Cell = SecretKeeper.Cell(links: links) { [unowned host] in
            guard let site = host.site, site.hosts.contains(where: { $0 === host }) else { return nil }
            let leader: NodeIdentity? = site.leader?.process.identity
            return site.nodes.filter { $0.identity != contents.identity }
                .map {
                    SecretKeeper.Member(name: $0.identity.node, address: $0.address, isLeader: $0.identity == leader)
                }
        }
        secrets = SecretKeeper(
            name: host.name,
            files: files,
            cell: contents.role == .edge ? nil : cell,
            clock: clock,
            side: clock,
            log: ports.log
        )
    }

    func start() {
        control.renewal.hostedAccounts = { [files] in Set(files.contents.accounts) }
        control.renewal.onInstalled = { [weak self] in self?.leadership?.filesChanged() }
        secrets.onChange = { [weak self] in self?.leadership?.filesChanged() }
        control.start()
        secrets.catchUp()
    }

    func leave() {}

    func end() {
        resign()
        control.stop()
        secrets.stop()
        clock.end()
    }

    /// Whether others accept its certificate, as far as it knows.
    var isFit: Bool { host.installation.network.refusal(of: trust, by: trust, at: clock.now, isInquiry: true) == nil }

    func lead(_ site: Site) -> Leadership {
        precondition(leadership == nil, "a process leads once at a time")
        let new: Leadership = Leadership(self, of: site)
        leadership = new
        return new
    }

    func resign() { leadership.take()?.stop() }

    func listens(on port: UInt16) -> Bool {
        port == HostNetwork.peerPort
            ? files.contents.role == .node : port == HostNetwork.enrollmentPort && issuer != nil
    }

    func handle(_ request: HTTPRequest, on port: UInt16, _ reply: any HTTPReply) {
        if request.target == SecretKeeper.path {
            let caller: [String] = request.connection.clientIdentity?.uris ?? []
            guard host.site?.nodes.contains(where: { caller == [$0.identity.uri] }) == true else {
                return reply.send(HTTPResponse(status: 403))
            }
            return secrets.answer(request.body) { reply.send($0) }
        }
        guard let leadership, leadership.acceptsPeers else {
            let members: [AdvertisedMember] = host.site?.members ?? []
            if port == HostNetwork.enrollmentPort, let issuer {
                return reply.send(issuer.referral(to: members).response)
            }
            let isJoin: Bool = request.target == JoinRequest.path
            return reply.send(isJoin ? MemberReferral(toPeersOf: members).response : HTTPResponse(status: 503))
        }
        leadership.handle(request, on: port, reply)
    }
}

extension NodeFiles {
    var registrar: Registrar {
        Registrar(
            cell: "\(Installation.trustDomain)/\(Installation.issuingCell)",
            addresses: seeds.map { NodeEndpoint(host: $0, port: HostNetwork.enrollmentPort) }
        )
    }
}

extension Host {
    func ports(_ clock: RoleClock, _ trust: ModelTrustStore) -> TrustPorts {
        let log: TrustLog = TrustLog { [unowned installation, name] _, message, fields in
            installation.say("\(name): \(message) \(fields.map { "\($0)=\($1)" }.sorted().joined(separator: " "))")
        }
        return TrustPorts(certificates: installation.certificates, trust: trust, side: clock, clock: clock, log: log) {
            clock.machine.generator.next()
        }
    }
}
