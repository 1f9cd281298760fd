import Backups
import EventModel
import MemoryNode
import MemoryPorts
import Replication
import SansIO
import ServiceKit
import Simulation
import StorePorts

/// Founding, joining and revoking cells and their members.
extension Operator {
    static let tokenSeconds: Int = 86_400
    /// What the file of a new cell sets. Commands change it later, and files never follow.
    private static let firstSetting: Setting = Setting(name: "limits.rulesPerBus", value: "300")

    /// `busbar init`, with a model of the files that it writes.
    func initialize() throws {
        let host: Host = installation.addHost()
        let domain: String = Installation.trustDomain
        func authority(_ kind: String, _ signer: (any AuthorityKey)?, _ permitted: CertificateIdentity?) throws
            -> NewAuthority
        {
            try .make(kind, signedBy: signer, permitted: permitted, certificates: certificates, now: now) {
                generator.next()
            }
        }
        let first: NewAuthority = try authority("root", nil, nil)
        root = AuthorityForge.Root(certificate: first.certificate, key: first.key)
        let signer: any AuthorityKey = try certificates.authority(certificate: root.certificate, key: root.key)
        let nodes: NewAuthority = try authority("node", signer, CertificateIdentity(uris: [domain], dnsNames: []))
        let subtrees: [String] = ["account.\(domain)", "organization.\(domain)"]
        let edges: NewAuthority = try authority("edge", signer, .init(uris: ["edges.\(domain)"], dnsNames: subtrees))
        let name: String = Installation.issuingCell
        var files: NodeFiles = newFiles(
            NodeIdentity.of(name, "\(name)-1"),
            role: .node,
            NodeCredentialSet(
                peers: EdgeCredentials(chain: "", roots: root.certificate, revocationLists: ""),
                api: nil
            ),
            seeds: [host.address]
        )
        files.secrets.append(Secret(.nodeAuthority, key: nodes.key, certificate: nodes.certificate))
        files.secrets.append(Secret(.edgeAuthority, key: edges.key, certificate: edges.certificate))
        try issue(&files, as: "\(name)-1", hosts: [host.address, Self.dnsName(of: name)])
        let secret: KitSecret = try KitSecret(sealer: installation.tools.sealer, certificates: certificates, now: now)
        files.kit = secret.recipient
        try found(files, on: host)
        ledger[name].kits = [Kit(secret: secret, files: files)]
    }

    private static func dnsName(of cell: String) -> String { "\(cell).example.net" }

    func newFiles(_ identity: NodeIdentity, role: AuthorityKind, _ credentials: NodeCredentialSet, seeds: [String])
        -> NodeFiles
    {
        let secrets: [Secret] = [.rootKey, .adminToken].map { Secret($0, key: installation.tools.cipher.makeRootKey()) }
        return NodeFiles(
            identity: identity,
            role: role,
            credentials: credentials,
            peerKey: "",
            secrets: secrets,
            seeds: seeds
        )
    }

    /// Gives a node of the issuing cell new keys, and certificates from its own node CA.
    func issue(_ files: inout NodeFiles, as name: String, hosts: [String]) throws {
        let signer: Signer = Signer(
            .node,
            key: try files.authority(.node, certificates).key,
            roots: try certificates.certificates(in: files.credentials.peers.roots, name: "the roots"),
            trustDomain: Installation.trustDomain,
            lifetime: installation.lifetime,
            certificates: certificates
        )
        let keys: NodeKeys = NodeKeys(certificates)
        let cell: String = files.identity.cell
        var issued: NodeCredentialSet = try signer.first(
            cell: cell,
            node: name,
            peerKey: keys.peer,
            apiKey: keys.api,
            hosts: hosts,
            now: now
        )
        if !files.credentials.peers.revocationLists.isEmpty {
            issued.peers.revocationLists = files.credentials.peers.revocationLists
        }
        files.take(issued, for: keys, as: name)
    }

    /// Starts the first node of a cell, or an edge, on an empty store.
    func found(_ given: NodeFiles, on host: Host) throws {
        var files: NodeFiles = given
        let name: String = files.identity.cell
        ledger[name] = Ledger.Contents()
        if files.role == .node {
            files.settings = [Self.firstSetting]
            ledger[name].settings[Self.firstSetting.name] = Self.firstSetting.value
            ledger.names[name] = [Self.dnsName(of: name)]
        }
        let cipher: any CipherPort = installation.tools.cipher
        let wrapped: [UInt8] = cipher.wrap(cipher.randomBytes(CipherSize.key) ?? [], rootKey: files.rootKeys[0])
        let store: MemoryStore = .offline()
        try store.overwrite([ConfigurationChange(key: Site.rootKeyRow, value: wrapped)])
        host.files = files
        pointNames(at: Site(files.identity, role: files.role, on: host, store: store.offlineImage))
        host.restart()
    }

    /// Points the DNS names of a cell to one of its members.
    func pointNames(at site: Site) {
        for name in ledger.names[site.name] ?? [] { installation.network.names[name] = site.hosts[0].address }
        installation.changes += 1
    }

    private struct Enrollment {
        let token: String
        let keys: NodeKeys
        let response: NodeEnrollmentRequest.Response
    }

    /// `busbar cell invite`, and the first half of `busbar join`.
    private func enroll(_ order: NodeOrder, at site: Site, on host: Host) throws -> Enrollment {
        let title: String = "cell invite \(order.node ?? "")\(order.isRepeat ? " --again" : "")"
        let text: String = try command(title, at: site) {
            // The leader of the issuing cell does not replace its own key.
            hub.handOver(from: host)
            return try ask(site) { try $0.requireAdmissions().invite(order, completion: $1) }
        }
        let roots: String = try JoinToken(text: text).node?.roots ?? ""
        let keys: NodeKeys = NodeKeys(certificates)
        let response: NodeEnrollmentRequest.Response = try command("join", at: site) {
            hub.handOver(from: host)
            let response: NodeEnrollmentRequest.Response = try join(on: host, roots: roots) {
                $0.enrollNode(
                    token: text,
                    peerKey: keys.peer,
                    apiKey: keys.api,
                    host: nil,
                    isInPlace: order.isRepeat,
                    completion: $1
                )
            }
            try ModelTrustStore.check(response.credentials.peers, key: keys.peer, certificates, now: host.machine.now)
            return response
        }
        return Enrollment(token: text, keys: keys, response: response)
    }

    /// With a `machine`, the cell joins the group on that machine of the issuing cell.
    func addCell(_ name: String, on machine: String? = nil) throws {
        let host: Host = installation.addHost()
        let node: String = machine ?? "\(name)-1"
        var order: NodeOrder = NodeOrder(node: node, seconds: Self.tokenSeconds)
        order.newCell = name
        order.names = [Self.dnsName(of: name)]
        order.isGateway = machine != nil || !RouterNode.cells.contains(name) && generator.chance(0.3)
        let enrolled: Enrollment = try enroll(order, at: hub, on: host)
        let seeds: [String] = enrolled.response.seeds.compactMap { NodeEndpoint(text: $0)?.host }
        var files: NodeFiles = newFiles(
            .of(name, node),
            role: .node,
            enrolled.response.credentials,
            seeds: seeds
        )
        files.take(enrolled.response.credentials, for: enrolled.keys, as: node)
        try found(files, on: host)
        ledger.gateways[name] = order.isGateway
    }

    func addMember(to site: Site) throws { try addMember(to: site, named: "\(site.name)-\(1 + nextNumber())") }

    func addMember(to site: Site, named name: String) throws {
        let host: Host = installation.addHost()
        var order: NodeOrder = NodeOrder(node: name, seconds: Self.tokenSeconds)
        order.sharedHosts = ledger.names[site.name] ?? []
        let enrolled: Enrollment = try enroll(order, at: site, on: host)
        let peers: EdgeCredentials = enrolled.response.credentials.peers
        let request: JoinRequest = JoinRequest(token: enrolled.token, claim: name)
        let bundle: [UInt8] = try command("join, as a member", at: site) {
            try join(on: host, roots: peers.roots, chain: peers.chain) { $0.redeem(request, completion: $1) }
        }
        // It gets the leader's configured files, with the rotated secrets in their place.
        var files: NodeFiles = installation.escrows[bundle]
        files.secrets = files.secrets.map(files.held.present)
        files.held = HeldSecrets()
        files.kit = nil
        files.recovery = nil
        files.take(enrolled.response.credentials, for: enrolled.keys, as: name)
        host.files = files
        host.site = site
        host.restart()
        try command("join, until it votes", at: site) {
            try wait(for: "the cell to add \(name)", limit: .seconds(10)) { site.hosts.contains { $0 === host } }
        }
    }

    /// `busbar cell remove`, which is a model, and `busbar cell revoke`. The machine is lost, or runs on.
    func removeMember(of site: Site) throws {
        try settle()
        let host: Host = site.hosts[generator.below(site.seats.count)]
        let files: NodeFiles? = host.files
        let name: String = host.name
        if site.seats.count > 2, generator.chance(0.5) {
            installation.say("the machine of \(name) is lost")
            host.clear()
        }
        site.seats.removeAll { $0.host === host }
        if site.leader?.process.host === host { site.depose() }
        pointNames(at: site)
        try command("cell revoke \(name)", at: site) { try revoke(name, at: site, isConfirmed: false) }
        try noteRevoked(files)
    }

    private func revoke(_ node: String, at site: Site, isConfirmed: Bool) throws {
        _ = try ask(site) {
            try $0.requireAdmissions().revoke(node, force: false, isConfirmed: isConfirmed, completion: $1)
        }
    }

    /// Gives a member new keys in place, perhaps after the issuing cell has revoked it.
    func joinAgain(in site: Site, isRevoked: Bool) throws {
        let host: Host = site.hosts[generator.below(site.seats.count)]
        let name: String = host.name
        let id: String = "\(site.name)/\(name)"
        if isRevoked {
            if site.seats.count == 1 { try requireConfirmation(ofRevoking: id) }
            try command("cell revoke \(id) --yes", at: hub) { try revoke(id, at: hub, isConfirmed: true) }
            installation.run(for: .seconds(generator.below(5)))
        }
        var order: NodeOrder = NodeOrder(node: id, seconds: Self.tokenSeconds)
        order.isRepeat = true
        if site === hub, site.seats.count == 2, try isRefused(order, of: host) { return }
        let enrolled: Enrollment = try enroll(order, at: hub, on: host)
        host.stop()
        try noteRevoked(host.files)
        host.files?.take(enrolled.response.credentials, for: enrolled.keys, as: name)
        host.start()
    }

    /// Whether the issuing cell keeps the key of a member without which it has no quorum.
    private func isRefused(_ order: NodeOrder, of host: Host) throws -> Bool {
        try command("cell invite \(order.node ?? "") --again, in a cell of two", at: hub) {
            hub.handOver(from: host)
            do {
                _ = try ask(hub) { try $0.requireAdmissions().invite(order, completion: $1) }
                return false
            } catch let refusal as TrustRefusal where refusal.text.contains("for its quorum") {
                return true
            }
        }
    }

    private func requireConfirmation(ofRevoking id: String) throws {
        try command("cell revoke \(id)", at: hub) {
            do {
                try revoke(id, at: hub, isConfirmed: false)
            } catch let refusal as TrustRefusal where refusal.status == TrustRefusal.unconfirmedStatus {
                return
            }
            throw Breach(.effect, "\(id), the only node of its cell, is revoked without a confirmation")
        }
    }

    /// A member restarts at another IP address, and `busbar cell set-address` follows.
    func changeAddress(in site: Site) throws {
        let host: Host = site.hosts[generator.below(site.seats.count)]
        let former: String = host.address
        host.stop()
        host.machine.move(to: installation.newAddress())
        host.start()
        pointNames(at: site)
        try change(AddressOrder(member: host.name, host: host.address, removing: [former]), in: site)
    }

    /// Gives the only member of a recovered cell a certificate for its address.
    func keepAddress(of site: Site) throws {
        try change(AddressOrder(member: site.hosts[0].name, host: site.hosts[0].address), in: site)
    }

    /// Restarts the members of a cell a few times, as while a setting is being tried.
    func restart(_ site: Site) throws {
        for _ in 0...generator.below(4) {
            try command("systemctl restart, in \(site.name)", at: site) {
                for host in site.hosts { host.restart() }
                _ = try leader(of: site)
            }
        }
    }

    func addName(to site: Site) throws {
        let name: String = Self.dnsName(of: "\(site.name)-\(nextNumber())")
        try change(AddressOrder(member: nil, host: nil, adding: [name]), in: site)
        ledger.names[site.name, default: []].append(name)
        pointNames(at: site)
    }

    private func change(_ order: AddressOrder, in site: Site) throws {
        try command("cell set-address \(order.member ?? site.name) \(order.host ?? order.adding[0])", at: site) {
            let progress: AddressProgress = try ask(site) {
                $0.plane.facts.change(order, recorded: site.nodes, authority: $0.plane, completion: $1)
            }
            if let pending = progress.pending.first { throw JoinFailure(pending) }
        }
    }

    func retire(_ site: Site) throws {
        let hosted: [AccountID] = ledger[site.name].tenants.map(\.account)
        try command("cell retire \(site.name) --force", at: hub) {
            _ = try ask(hub) {
                $0.plane.facts.retire(
                    site.name,
                    hosted: hosted,
                    isConfirmed: true,
                    force: true,
                    authority: $0.plane,
                    completion: $1
                )
            }
        }
        site.isGivenUp = true
        for host in site.hosts { try noteRevoked(host.files) }
    }

    func setGateway(_ site: Site) throws { try setGateway(site, isGranted: ledger.gateways[site.name] != true) }

    func setGateway(_ site: Site, isGranted: Bool) throws {
        try command("cell gateway \(site.name)\(isGranted ? "" : " --revoke")", at: hub) {
            _ = try ask(hub) {
                try $0.plane.requireIssuer().setGateway(site.name, isGranted: isGranted, completion: $1)
            }
        }
        ledger.gateways[site.name] = isGranted
    }
}

/// The private keys of a node.
struct NodeKeys {
    let peer: String
    let api: String

    init(_ certificates: ModelCertificates) {
        peer = certificates.makeKey()
        api = certificates.makeKey()
    }
}

extension NodeFiles {
    mutating func take(_ issued: NodeCredentialSet, for keys: NodeKeys, as name: String) {
        identity = .of(identity.cell, name, authority: identity.authority)
        credentials = issued
        peerKey = keys.peer
        apiKey = issued.api == nil ? nil : keys.api
    }
}

extension NodeIdentity {
    static func of(_ cell: String, _ node: String, authority: String = Installation.trustDomain) -> NodeIdentity {
        guard let identity = NodeIdentity(authority: authority, cell: cell, node: node) else {
            preconditionFailure("\(cell)/\(node) is no name of a node")
        }
        return identity
    }
}

extension Leadership {
    fileprivate func requireAdmissions() throws -> Admissions {
        guard let admissions else { throw JoinFailure("an edge has no members") }
        return admissions
    }
}
