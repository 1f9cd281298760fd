import Backups
import EventModel
import MemoryPorts
import Replication
import SansIO
import Simulation

/// The recovery of all cells of the group.
extension Operator {
    func prepareGroupRecovery() -> Work? {
        furtherCells.isEmpty && ledger.removedCells.isEmpty ? nil : recoverGroup
    }

    /// Rehearses, loses all machines of the group, and recovers its cells on one machine, perhaps to a time before a move.
    private func recoverGroup() throws {
        let kit: Kit = try commonKit()
        for site in installation.group where bucket(of: site) == nil { try enableBackup(of: site) }
        try settle()
        if generator.chance(0.5) { try moveWithinGroup() }
        let until: Timestamp? = generator.chance(0.5) ? generator.pick(commonMoments) : nil
        let lost: [Site] = installation.group
        let incarnations: [Incarnation] = lost.map { $0.hosts[0].incarnations.own }
        // The backups of removed cells stay where they are.
        var entries: [String: RecoveryBench.Entry] = [:]
        for cell in lost.map(\.name) + ledger.removedCells {
            entries[cell] = bucket(ofCell: cell).map { RecoveryBench.Entry(place: .bucket($0), expected: ledger[cell]) }
        }
        let rehearsed: Rehearsed = try rehearse(lost, from: entries, kit: kit, choosing: [], until: until)
        installation.say("the machines of the group are lost")
        let bench: RecoveryBench = RecoveryBench(on: installation.addHost(), kit: kit, entries: entries, by: self)
        for site in lost {
            for member in site.hosts { member.stop() }
            site.isGivenUp = true
            try guide(rehearsed, for: site.name, to: bench.host(of: site.name))
        }
        var options: RecoveryOptions = bench.options(.disaster, until: until)
        options.starts = true
        let shown: RecoveryPlan = try run(options, on: bench, choosing: [], at: lost[0], checker: rehearsed.checker)
        guard installation.group.map(\.name) == lost.map(\.name) else {
            throw Breach(.recovery, "the recovery of \(lost.map(\.name)) has given \(installation.group.map(\.name))")
        }
        for move in rehearsed.checker.rehearsed.accounts.returns { noteReturn(move) }
        for (site, incarnation) in zip(lost, incarnations) {
            let done: RecoveringCell = try bench.recovered(site.name)
            if let breach = try rehearsed.checker.outcome(of: done, plannedAs: shown) { throw breach }
            try noteReplacement(of: site, as: incarnation, by: done)
        }
        try bringIntoService(lost.map { try bench.recovered($0.name) })
        if !ledger.removedCells.isEmpty { figures["recoveries after a removal", default: 0] += 1 }
        for site in installation.group {
            try keepSpare(installation.addHost(), for: site)
            switched.remove(site.name)
        }
    }

    /// A kit of the first cell that all cells know. `busbar kit write` makes one if there is none.
    private func commonKit() throws -> Kit {
        let common: [Kit] = ledger[hub.name].kits.filter { kit in
            furtherCells.allSatisfy { ledger[$0.name].kits.contains { $0.secret == kit.secret } }
        }
        if let kit: Kit = generator.pick(common) { return kit }
        try writeKit(of: hub, isReplacing: ledger[hub.name].kits.count >= 3)
        guard let kit: Kit = ledger[hub.name].kits.last else { preconditionFailure("it was just written") }
        for site in furtherCells {
            try command("kit write, in \(site.name)", at: site) {
                try tell(site) { $0.kits.register(kit.secret.recipient, isFromFile: false, completion: $1) }
            }
            ledger[site.name].kits.append(kit)
        }
        return kit
    }

    private func moveWithinGroup() throws {
        guard let source: Site = generator.pick(installation.group),
            let destination: Site = generator.pick(installation.group.filter { $0 !== source })
        else { return }
        let tenant: Tenant = newTenant()
        try add(tenant, to: source)
        try settle()
        // A restore includes the first upload after its time.
        installation.run(for: .seconds(75))
        try move(tenant, from: source, to: destination)
        try settle()
    }

    /// The latest times to which all cells can go back.
    private var commonMoments: [Timestamp] {
        (moments[hub.name] ?? []).map(\.time).filter { time in
            now - time < Upload.retention - .seconds(86_400)
                && furtherCells.allSatisfy { moments[$0.name]?.contains { $0.time == time } == true }
        }.suffix(3)
    }

    private func noteReturn(_ move: AccountFates.Move) {
        let moved: [Tenant] = ledger[move.holder].tenants.filter { $0.account.description == move.account }
        ledger[move.holder].tenants.removeAll(where: moved.contains)
        ledger[move.home].tenants += moved
        figures["accounts that return to their data", default: 0] += 1
    }
}
