import Backups
import EventModel
import Rollouts
import SansIO
import Simulation

/// Enrolling, labelling and revoking edges.
extension Operator {
    private func invite(_ order: EdgeOrder) throws -> JoinToken {
        try ask(hub) { try $0.plane.requireIssuer().inviteEdge(order, completion: $1) }
    }

    /// `busbar join` with the token of an edge. Returns the files that a new edge gets.
    private func enroll(with token: JoinToken, on host: Host) throws -> NodeFiles {
        guard let edge = token.edge else { throw Breach(.effect, "the token of an edge invites none") }
        let text: String = try token.text()
        let key: String = certificates.makeKey()
        let peers: EdgeCredentials = try command("join, as \(edge.name)", at: hub) {
            let peers: EdgeCredentials = try join(on: host, roots: edge.roots) {
                $0.enrollEdge(token: text, key: key, retentionHours: nil, completion: $1)
            }
            try ModelTrustStore.check(peers, key: key, certificates, now: host.machine.now)
            return peers
        }
        var files: NodeFiles = newFiles(
            .of(edge.name, edge.name, authority: "edges.\(Installation.trustDomain)"),
            role: .edge,
            NodeCredentialSet(peers: peers, api: nil),
            seeds: edge.seeds.compactMap { NodeEndpoint(text: $0)?.host }
        )
        files.peerKey = key
        files.accounts = edge.accounts.compactMap { AccountID($0) }
        return files
    }

    private func order(for tenant: Tenant) -> EdgeOrder {
        var order: EdgeOrder = EdgeOrder(
            name: "shop-\(nextNumber())",
            accounts: ["\(tenant.account)"],
            seconds: Self.tokenSeconds
        )
        order.organization = tenant.organization
        return order
    }

    private func add(_ tenant: Tenant, with token: JoinToken) throws {
        let host: Host = installation.addHost()
        let files: NodeFiles = try enroll(with: token, on: host)
        try found(files, on: host)
        ledger[files.identity.cell].tenants = [tenant]
    }

    func addEdge() throws {
        let tenant: Tenant = newTenant()
        let order: EdgeOrder = order(for: tenant)
        try add(tenant, with: command("edge invite \(order.name ?? "")", at: hub) { try invite(order) })
    }

    /// The operator mistypes an account, and names that of another cell or edge. If the cell accepts that, the edge joins.
    func inviteEdge(forForeign tenant: Tenant) throws {
        if installation.planted == .overlookedGrants, let view = hub.serving?.cluster,
            !view.hosts(tenant.account), view.cell(hosting: tenant.account) == nil
        {
            installation.overlookedAccount = tenant.account
            hub.depose()
        }
        let order: EdgeOrder = order(for: tenant)
        let token: JoinToken? = try command("edge invite \(order.name ?? "") --account \(tenant.account)", at: hub) {
            do { return try invite(order) } catch let refusal as TrustRefusal
                where refusal.text.contains("\(tenant.account)")
            {
                return nil
            }
        }
        if let token { try add(tenant, with: token) }
        if installation.overlookedAccount.take() != nil { hub.depose() }
    }

    func revoke(_ edge: Site) throws {
        let result: EdgeRevocation = try command("edge revoke \(edge.name)", at: hub) {
            try ask(hub) { $0.plane.revokeEdge(edge.name, force: false, completion: $1) }
        }
        edge.isGivenUp = true
        revokedEdges.append(RevokedEdge(site: edge, time: now))
        try noteRevoked(edge.hosts[0].files)
        guard result.warnings.isEmpty, let trust = edge.hosts[0].process?.trust else { return }
        for judge in cells.compactMap(\.serving?.process) {
            guard installation.network.refusal(of: trust, by: judge.trust, at: now) == nil else { continue }
            throw Breach(.effect, "\(judge.host.name) accepts \(edge.name) after a revocation without a warning")
        }
    }

    /// Invites a revoked edge by its name alone. It joins in place, and must be what it was.
    func enrollAgain(_ revoked: RevokedEdge) throws {
        let site: Site = revoked.site
        let host: Host = site.hosts[0]
        var order: EdgeOrder = EdgeOrder(name: site.name, accounts: nil, seconds: Self.tokenSeconds)
        if installation.planted == .forgottenOrganization { order.organization = "" }
        let token: JoinToken = try command("edge invite \(site.name)", at: hub) { try invite(order) }
        let new: NodeFiles = try enroll(with: token, on: host)
        host.stop()
        host.files?.credentials = new.credentials
        host.files?.peerKey = new.peerKey
        host.files?.seeds = new.seeds
        site.isGivenUp = false
        if !installation.sites.contains(where: { $0 === site }) { installation.sites.append(site) }
        revokedEdges.removeAll { $0.site === site }
        // The revocation has withdrawn the credentials of its kits.
        ledger[site.name].kits = []
        directories[site.name] = nil
        host.start()
    }

    func label(_ edge: Site) throws {
        let value: String = "v\(nextNumber())"
        let change: FleetChange = .edit(edge: edge.name, labels: ["site": value], variables: [:], isInvited: false)
        try command("edge label \(edge.name) site=\(value)", at: hub) {
            _ = try ask(hub) { (leader: Leadership, done: @escaping (Result<FleetPreview, any Error>) -> Void) in
                leader.rollouts?.make(change, completion: done)
            }
        }
        ledger[hub.name].labels[edge.name] = value
        ledger.labels[edge.name] = value
    }
}
