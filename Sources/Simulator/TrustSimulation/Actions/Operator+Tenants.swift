import Backups
import EventModel
import Replication
import SansIO
import Simulation

/// Tenants and settings. The grants are the product's; the data of an account is not moved.
extension Operator {
    private func claim(of tenant: Tenant) -> GrantRequest.Claim {
        var claim: GrantRequest.Claim = GrantRequest.Claim()
        claim.accounts = ["\(tenant.account)"]
        claim.organization = tenant.organization
        return claim
    }

    private func store(in site: Site, _ edit: (inout CellState) -> Void) throws {
        try tell(site) { $0.change(edit, completion: $1) }
    }

    private func grant(_ given: GrantRequest.Claim, to site: Site) throws {
        var claim: GrantRequest.Claim = given
        claim.cell = site.name
        try command("tenant grant \(claim.accounts.first ?? claim.organization ?? "") --to \(site.name)", at: hub) {
            _ = try ask(hub) { $0.plane.grants.claim(claim, completion: $1) }
        }
    }

    /// `busbar tenant add`, perhaps after `busbar tenant grant` in the issuing cell, which an organization needs.
    func add(_ tenant: Tenant, to site: Site, isGrantedFirst: Bool = false) throws {
        let claim: GrantRequest.Claim = claim(of: tenant)
        if isGrantedFirst { try grant(claim, to: site) }
        if let organization = tenant.organization, site !== hub {
            var permit: GrantRequest.Claim = GrantRequest.Claim()
            permit.organization = organization
            try grant(permit, to: site)
        }
        try command("tenant add \(tenant.account), in \(site.name)", at: site) {
            let lagging: [String] = try ask(site) { $0.plane.grants.claim(claim, completion: $1) }
            for process in site.hosts.compactMap(\.process)
            where !lagging.contains(process.host.name) && !process.scope.covers(tenant.account) {
                throw Breach(.effect, "\(process.host.name) is said to cover account \(tenant.account), and does not")
            }
            try store(in: site) { $0.put(tenant) }
        }
        ledger[site.name].tenants.append(tenant)
    }

    /// The operator mistypes an account, and names that of another cell or edge. If the grant succeeds, the cell hosts it.
    func add(foreign tenant: Tenant, to site: Site) throws {
        try command("tenant add \(tenant.account), in \(site.name) too", at: site) {
            do {
                _ = try ask(site) { $0.plane.grants.claim(claim(of: Tenant(account: tenant.account)), completion: $1) }
            } catch let refusal as JoinFailure where refusal.description.contains("\(tenant.account)") {
                return
            }
            try store(in: site) { $0.put(tenant) }
        }
    }

    func move(_ tenant: Tenant, from source: Site, to destination: Site) throws {
        let title: String = "account move \(tenant.account) --to \(destination.name)"
        try command(title, at: source) {
            try store(in: source) { $0.put(tenant, move: .leaving) }
            let lagging: [String]? = try ask(source) {
                $0.plane.grants.offer(
                    tenant.account,
                    organization: tenant.organization,
                    to: destination.name,
                    isDryRun: false,
                    completion: $1
                )
            }
            guard lagging == [] else { throw JoinFailure("\(lagging ?? []) lack their certificates") }
            try store(in: destination) { $0.put(tenant, move: .arriving) }
        }
        try command("\(title), the handover", at: destination) {
            try store(in: source) { $0.remove(tenant.account) }
            try store(in: destination) { $0.put(tenant) }
        }
        ledger[source.name].tenants.removeAll { $0.account == tenant.account }
        ledger[destination.name].tenants.append(tenant)
        // A backup from before a move would bring the account back, which takes an operator's decision.
        for site in [source, destination, hub] { directories[site.name] = nil }
    }

    /// `busbar config set`, or `unset` for a nil value.
    func set(_ setting: Setting, in site: Site) throws {
        try command("config set \(setting.name)=\(setting.value ?? ""), in \(site.name)", at: site) {
            try store(in: site) { $0.change([setting], by: Installation.admin, at: now) }
        }
        ledger[site.name].settings[setting.name] = setting.value
    }

    func changeSetting(in site: Site) throws {
        let name: String = generator.chance(0.5) ? "limits.rulesPerBus" : "limits.busesPerAccount"
        try set(Setting(name: name, value: generator.chance(0.25) ? nil : "\(nextNumber())"), in: site)
    }
}
