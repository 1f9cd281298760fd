import Backups
import EventModel
import SansIO
import Simulation

/// Growing and shrinking the group, and what its cells must know of the edges.
extension Operator {
    /// The further cells of the group.
    var furtherCells: [Site] { Array(installation.group.dropFirst()) }

    /// The name of the next cell; nil if the group is large enough.
    var nextGroupCell: String? {
        let used: [String] = furtherCells.map(\.name) + ledger.removedCells
        return furtherCells.count < 2 ? GroupNames.further(than: hub.name).first { !used.contains($0) } : nil
    }

    /// `busbar cluster grow` on one machine, and `busbar join` on the others. One of them may be off, and miss it.
    func growGroup(by name: String) throws {
        var machines: [Host] = hub.hosts.shuffled(using: &generator)
        if machines.count == 3, mishaps.allows(.pause), generator.chance(0.5) {
            mishaps.switchOff(installation.machine(of: machines.removeLast()))
        }
        try growGroup(by: name, on: machines)
    }

    /// One machine joins the new cell only after the others.
    func growGroupWithLateJoin(by name: String) throws {
        if hub.seats.count == 1 { try addMember(to: hub) }
        try settle()
        try growGroup(by: name, on: Array(hub.hosts.shuffled(using: &generator).dropLast()))
        for gap in gaps where gap.site.name == name { try close(gap) }
    }

    private func growGroup(by name: String, on machines: [Host]) throws {
        try setGateway(hub, isGranted: true)
        try addCell(name, on: machines[0].name)
        guard let site = installation.site(name) else { preconditionFailure("the cell was just founded") }
        for machine in machines.dropFirst() { try addMember(to: site, named: machine.name) }
        for machine in machines { list(installation.group.map(\.name), on: machine) }
        try coverBackups(of: site)
    }

    /// A new cell gets the kits of the first one, and a bucket if that has one.
    private func coverBackups(of site: Site) throws {
        for kit in ledger[hub.name].kits {
            try command("cluster grow, sharing a kit with \(site.name)", at: site) {
                try tell(site) { $0.kits.register(kit.secret.recipient, isFromFile: false, completion: $1) }
            }
            ledger[site.name].kits.append(kit)
        }
        if bucket(of: hub) != nil, !ledger[site.name].kits.isEmpty { try enableBackup(of: site) }
    }

    /// The files of a machine change only while its processes are stopped.
    private func list(_ cells: [String], on machine: Host) {
        for host in installation.machine(of: machine) {
            let wasRunning: Bool = host.process != nil
            host.stop()
            host.files?.listedCells = cells
            if wasRunning { host.start() }
        }
    }

    /// A cell of the group, and a machine of the first cell that it lacks.
    struct Gap {
        let site: Site
        let machine: Host
    }

    var gaps: [Gap] {
        furtherCells.filter { $0.seats.count < 3 }.flatMap { site in
            hub.hosts.filter { machine in
                !installation.hosts.contains { $0.name == machine.name && $0.files?.identity.cell == site.name }
                    && !ledger.revocations.contains { $0.owner == machine.name }
            }.map { Gap(site: site, machine: $0) }
        }
    }

    /// `busbar cell invite` and `busbar join` for a machine that has missed a cell, after another command there.
    func close(_ gap: Gap) throws {
        try commandGroup(on: gap.machine)
        try addMember(to: gap.site, named: gap.machine.name)
        list(installation.group.map(\.name), on: gap.machine)
    }

    /// `busbar cell retire` for a cell of the group. The other machines keep their files.
    func shrinkGroup(by site: Site) throws {
        try command("cell retire \(site.name), marking it", at: hub) {
            try tell(hub) { leader, done in leader.plane.group.setLeaving(site.name, true) { done($0) } }
        }
        try requireNoNewTenant(in: site)
        for tenant in ledger[site.name].tenants {
            let others: [Site] = installation.group.filter { $0 !== site }
            try move(tenant, from: site, to: others[generator.below(others.count)])
        }
        try retire(site)
        ledger.removedCells.append(site.name)
        list(installation.group.map(\.name), on: hub.hosts[generator.below(hub.seats.count)])
    }

    private func requireNoNewTenant(in site: Site) throws {
        var claim: GrantRequest.Claim = GrantRequest.Claim()
        claim.accounts = ["\(newTenant().account)"]
        try command("tenant add, in \(site.name) while it leaves", at: site) {
            do { _ = try ask(site) { $0.plane.grants.claim(claim, completion: $1) } } catch let refusal as JoinFailure
                where refusal.description.contains("is being removed")
            {
                return
            }
            throw Breach(.group, "\(site.name) takes a tenant while it is being removed")
        }
    }

    /// A command for the whole group on any machine, whatever its files list.
    func commandGroup(on machine: Host) throws {
        try settle()
        let asked: Site? = generator.pick(installation.machine(of: machine))?.site
        let record: GroupRecord? = installation.planted == .unreadRecord ? nil : asked?.serving?.plane.group.record
        let listed: [String] = machine.files?.listedCells ?? []
        let scope: GroupScope = GroupScope(listed: listed.isEmpty ? [hub.name] : listed, record: record)
        let expected: [String] = installation.group.map(\.name)
        installation.say("$ tenant usage, on \(machine.name)")
        guard scope.names == expected else {
            throw Breach(.group, "a command on \(machine.name) acts on \(scope.names) instead of \(expected)")
        }
        if listed != expected, expected.count > 1 { figures["commands on outdated machines", default: 0] += 1 }
    }

    /// The edge restarts with another `uplink.retentionHours`.
    func changeRetention(of edge: Site) {
        let host: Host = edge.hosts[0]
        host.stop()
        host.files?.retentionHours = generator.chance(0.2) ? nil : 24 + nextNumber()
        installation.say("$ uplink.retentionHours: \(host.files?.retentionHours ?? 0), on \(edge.name)")
        host.start()
    }

    /// Events of a tenant wait for an edge. The issuing cell must know that until they have left, also while their cell is away.
    func holdEvents(in site: Site, for edge: Site) throws {
        try settle()
        let accounts: [AccountID] = ledger[edge.name].tenants.map(\.account)
        installation.say("events wait in \(site.name) for \(edge.name)")
        for account in accounts { site.backlogs[account] = 50 }
        if mishaps.allows(.pause), generator.chance(0.3) { mishaps.switchOff(site.hosts) }
        try command("fleet apply, with a backlog in \(site.name)", at: site) {
            guard try hasBacklog(for: accounts) else {
                throw Breach(.group, "\(edge.name) may remove a route that events in \(site.name) need")
            }
        }
        try settle()
        try command("edge list", at: nil) {
            try tell(hub) { leader, done in leader.plane.backlogs.refreshTotals { done(nil) } }
            let totals: [AccountID: UInt64] = try leader(of: hub).plane.backlogs.totals
            guard accounts.allSatisfy({ totals[$0] == 50 }) else {
                throw JoinFailure("it shows \(totals.values.sorted())")
            }
        }
        site.backlogs = [:]
        try command("fleet apply, after the backlog", at: nil) {
            if try hasBacklog(for: accounts) { throw JoinFailure("the edge still waits") }
        }
    }

    private func hasBacklog(for accounts: [AccountID]) throws -> Bool {
        try ask(hub) { (leader: Leadership, done: @escaping (Result<Bool, Never>) -> Void) in
            leader.plane.backlogs.hasBacklog(for: accounts, acceptedUntil: leader.clock.now) { done(.success($0)) }
        }
    }
}
