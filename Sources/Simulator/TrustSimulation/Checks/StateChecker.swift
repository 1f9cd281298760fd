import Backups
import EventModel
import Membership
import Replication
import SansIO
import Simulation

/// Compares the running nodes with the operator's ledger.
struct StateChecker {
    let installation: Installation
    let ledger: Ledger

    private static let gatewayName: String = "gateway.role.\(Installation.trustDomain)"

    /// At any moment, no two sites serve the same account with a certificate for it.
    func oneHost() -> Breach? {
        var hosts: [AccountID: String] = [:]
        for leader in installation.present.compactMap(\.serving) {
            for account in leader.accounts where leader.process.scope.covers(account) {
                guard let other = hosts.updateValue(leader.site.name, forKey: account) else { continue }
                return Breach(.oneHost, "both \(other) and \(leader.site.name) host account \(account)")
            }
        }
        return nil
    }

    /// In the end, only its host has a certificate that names an account.
    private func exclusiveCoverage(among sites: [Site]) -> Breach? {
        for site in sites {
            let own: [AccountID] = ledger[site.name].tenants.map(\.account)
            for account in site.serving?.process.scope.accounts ?? [] where !own.contains(account) {
                guard let host = sites.first(where: { ledger[$0.name].tenants.contains { $0.account == account } })
                else { continue }
                return Breach(.oneHost, "\(site.name) has a certificate for account \(account) of \(host.name)")
            }
        }
        return nil
    }

    /// Whether events of each tenant of these sites would reach the others, and be accepted as those of its organization.
    func traffic(among sites: [Site]) -> Breach? {
        for site in sites where site.serving == nil {
            return Breach(.traffic, "\(site.name) does not serve: \(site.problem ?? "it has no leader")")
        }
        let leaders: [Leadership] = sites.compactMap(\.serving)
        for sender in leaders {
            for receiver in leaders where receiver !== sender && receiver.site.role == .node {
                guard sender.site.role == .node || receiver.process.issuer != nil,
                    sender.cluster.link(to: receiver.site.name) !== receiver
                else { continue }
                let reason: String? = installation.network.obstacle(between: sender.process, and: receiver.process)
                let text: String = "\(sender.site.name) does not reach \(receiver.site.name)"
                return Breach(.traffic, "\(text): \(reason ?? "it does not find its address")")
            }
            if let breach = coverage(of: sender.process, in: sender.site) { return breach }
        }
        return nil
    }

    private func coverage(of process: MemberProcess, in site: Site) -> Breach? {
        let scope: AccountScope = process.scope
        for tenant in ledger[site.name].tenants {
            guard scope.covers(tenant.account) else {
                return Breach(.traffic, "the certificate of \(process.host.name) lacks account \(tenant.account)")
            }
            if let id = tenant.organization, scope.organizations.covered(OrganizationPlace(id: id)) == nil {
                return Breach(.traffic, "the certificate of \(process.host.name) lacks the organization \(id)")
            }
        }
        return nil
    }

    /// Whether every member could take over, also after a while.
    private func members(of site: Site) -> Breach? {
        for host in site.hosts {
            guard let process = host.process, let leader = site.serving?.process else {
                return Breach(.traffic, "\(host.name) does not run")
            }
            let problem: String = process.control.renewal.problem ?? "its renewal reports nothing"
            if let reason = installation.network.obstacle(between: leader, and: process) {
                return Breach(.traffic, "\(host.name) is cut off from its cell: \(reason); \(problem)")
            }
            guard process.trust.ownChain[0].notAfter - installation.world.now > installation.lifetime / 3 else {
                return Breach(.traffic, "the certificate of \(host.name) is not renewed: \(problem)")
            }
            // A restored issuer learns the later keys and grants of a cell only from the certificates that its nodes show.
            if site.role == .node, problem.contains("another machine is enrolled") {
                return Breach(.traffic, "the issuer does not know the key of \(host.name): \(problem)")
            }
            if let breach = coverage(of: process, in: site) ?? effects(on: process, in: site) { return breach }
        }
        return nil
    }

    private func effects(on process: MemberProcess, in site: Site) -> Breach? {
        let name: String = process.host.name
        if let isGateway = ledger.gateways[site.name],
            process.trust.ownChain[0].identity.dnsNames.contains(Self.gatewayName) != isGateway
        {
            return Breach(.effect, "\(name) \(isGateway ? "lacks" : "has") the certificate of a gateway")
        }
        let wanted: [String] = [process.host.address] + (ledger.names[site.name] ?? [])
        if let hosts = process.files.listenerChain?.first?.hosts,
            let missing = wanted.first(where: { !hosts.contains($0) })
        {
            return Breach(.effect, "the API certificate of \(name) lacks \(missing)")
        }
        for secret in ledger.formerSecrets[site.name] ?? [] where process.files.present(secret.kind) == secret {
            return Breach(.effect, "\(name) uses a \(secret.kind.rawValue) that was replaced")
        }
        return nil
    }

    /// Whether a leader has the tenants, settings and labels of the ledger.
    func contents(of leader: Leadership, _ expected: Ledger.Contents) -> Breach? {
        let name: String = leader.site.name
        let accounts: [AccountID] = expected.tenants.map(\.account).sorted()
        guard leader.accounts == accounts else {
            return Breach(.effect, "\(name) hosts \(leader.accounts) instead of \(accounts)")
        }
        if let setting = leader.settings.keysDiffering(from: expected.settings).first {
            let values: [String] = [leader.settings[setting], expected.settings[setting]].map { $0 ?? "unset" }
            return Breach(.effect, "\(setting) of \(name) is \(values[0]) instead of \(values[1])")
        }
        // A rehearsal has no peers, which bring later labels back.
        for (edge, value) in expected.labels.sorted(by: { $0.key < $1.key })
        where ![value, ledger.labels[edge]].contains(leader.labels(ofEdge: edge)["site"]) {
            return Breach(.effect, "\(edge) has the labels \(leader.labels(ofEdge: edge))")
        }
        return nil
    }

    /// Whether the leader has finished the work that commands have left to it.
    private func chores(of leader: Leadership) -> Breach? {
        let name: String = leader.site.name
        if let pending = leader.kits.pending.first {
            return Breach(.effect, "\(name) is still \(pending.task): \(pending.problem ?? "no failure")")
        }
        if leader.plane.facts.revocations.hasFailedWrite || leader.plane.facts.successions.hasFailedWrite {
            return Breach(.effect, "\(name) has not stored a revocation list or a succession")
        }
        let known: [KitRecipient] = leader.kits.table.kits.map(\.recipient)
        for kit in ledger[name].kits where !known.contains(kit.secret.recipient) {
            return Breach(.effect, "\(name) has lost the kit \(kit.secret.recipient.id)")
        }
        guard let upload = leader.upload, !upload.isCurrent else { return nil }
        return Breach(.effect, "the backup of \(name) is not current: \(upload.failures.joined(separator: "; "))")
    }

    /// Whether the peers of a cell have heard where it may be after a promotion.
    private func announcement(of site: Site) -> Breach? {
        guard let standby = site.serving?.plane.facts.successions.set.own?.standby, !standby.isEmpty else { return nil }
        for peer in installation.present
        where peer !== site && (peer.role == .node || site.name == Installation.issuingCell) {
            guard peer.serving?.plane.facts.successions.set.others[site.identity.description]?.standby != standby else {
                continue
            }
            return Breach(.effect, "\(peer.name) does not know the standby addresses of \(site.name)")
        }
        return nil
    }

    /// The first thing that is not as it must be once the faults have ended.
    func settled() -> Breach? {
        let sites: [Site] = installation.present
        if let breach = traffic(among: sites) { return breach }
        let leaders: [Leadership] = sites.compactMap(\.serving)
        for leader in leaders { if let breach = chores(of: leader) { return breach } }
        for leader in leaders {
            if let breach = members(of: leader.site) ?? contents(of: leader, ledger[leader.site.name]) { return breach }
        }
        for site in sites { if let breach = announcement(of: site) { return breach } }
        for leader in leaders {
            if let breach = guardrails(of: leader) ?? organizations(knownTo: leader) { return breach }
        }
        for leader in leaders { if let breach = record(of: leader) ?? retentions(in: leader) { return breach } }
        return labels(among: leaders) ?? exclusiveCoverage(among: sites)
    }
}
