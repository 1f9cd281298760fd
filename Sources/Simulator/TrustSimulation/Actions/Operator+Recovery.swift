import Backups
import EventModel
import Membership
import MemoryPorts
import Replication
import SansIO
import Simulation

/// Rehearsals, restores, recoveries and planned switches.
extension Operator {
    /// What a cell is brought back from.
    enum Origin {
        case bucket
        /// `--until`.
        case moment(Moment)
        case directory(DirectoryBackup)
    }

    private struct Plan {
        let site: Site
        let place: RecoverySource.Place
        let kit: Kit
        let until: Timestamp?
        /// What the store will have.
        let contents: Ledger.Contents
        /// That of the site.
        let incarnation: Incarnation
    }

    func bucket(of site: Site) -> MemoryBucket? { bucket(ofCell: site.name) }

    func bucket(ofCell cell: String) -> MemoryBucket? {
        ledger[cell].settings[SettingKey.offsiteURL].flatMap { installation.buckets[$0] }
    }

    private func plan(for site: Site, from origin: Origin) -> Plan {
        var contents: Ledger.Contents = ledger[site.name]
        var place: RecoverySource.Place? = bucket(of: site).map { .bucket($0) }
        var until: Timestamp?
        switch origin {
        case .bucket: break
        case .moment(let moment): until = moment.time
        case .directory(let backup):
            place = .directory(backup.place, backup.time)
            contents = backup.contents
        }
        guard let place, let kit = generator.pick(contents.kits) else {
            preconditionFailure("it has a backup and a kit")
        }
        return Plan(
            site: site,
            place: place,
            kit: kit,
            until: until,
            contents: contents,
            incarnation: site.hosts[0].incarnations.own
        )
    }

    /// What a rehearsal has found.
    struct Rehearsed {
        let checker: PlanChecker
        /// By cell.
        let peers: [String: Acquaintances]
    }

    /// A further cell that is recovered with the kit of its group also reads the bucket of the first one.
    private func entries(for plan: Plan) -> [String: RecoveryBench.Entry] {
        let first: String = plan.kit.files.identity.cell
        var entries: [String: RecoveryBench.Entry] = [:]
        entries[first] = bucket(ofCell: first).map { RecoveryBench.Entry(place: .bucket($0), expected: nil) }
        entries[plan.site.name] = RecoveryBench.Entry(place: plan.place, expected: plan.contents)
        return entries
    }

    /// The rehearsal must pass for exactly these sites.
    func rehearse(
        _ sites: [Site],
        from entries: [String: RecoveryBench.Entry],
        kit: Kit,
        choosing choices: [CellChoice],
        until: Timestamp?
    ) throws -> Rehearsed {
        // Time may have leapt since the last upload, and the bucket would then look abandoned.
        installation.run(for: .seconds(30)) {
            sites.allSatisfy { bucket(of: $0) == nil || now - $0.latestUpload < .seconds(3_600) }
        }
        let names: [String] = sites.map(\.name)
        installation.say("$ recover --rehearse, of \(names)")
        let bench: RecoveryBench =
            RecoveryBench(on: installation.addHost(), kit: kit, entries: entries.mapValues(\.readOnly), by: self)
        do {
            let found: RecoveryPlan = try bench.rehearse(choosing: choices, until: until)
            guard bench.passed == names else { throw JoinFailure("it has passed for \(bench.passed)") }
            return Rehearsed(
                checker: PlanChecker(rehearsed: found, installation: installation),
                peers: try bench.cells.mapValues { try $0.acquaintances() }
            )
        } catch {
            throw Breach(.recovery, "the rehearsal of \(names) fails: \((error as? Breach)?.text ?? "\(error)")")
        }
    }

    @discardableResult
    private func rehearse(_ plan: Plan) throws -> Rehearsed {
        let choice: CellChoice = CellChoice(cell: plan.site.name)
        return try rehearse([plan.site], from: entries(for: plan), kit: plan.kit, choosing: [choice], until: plan.until)
    }

    func rehearse(_ site: Site) throws {
        try settle()
        try rehearse(plan(for: site, from: .bucket))
        try command("recover --rehearse, noting it", at: site) {
            try tell(site) { $0.kits.noteRehearsal(at: now, completion: $1) }
        }
    }

    /// Does what the rehearsal advises for the peers that would not find the cell, and nothing more.
    func guide(_ rehearsed: Rehearsed, for cell: String, to host: Host) throws {
        let companions: [String] = rehearsed.checker.rehearsed.cells.map(\.subject.cell)
        let all: [LostPeer] = rehearsed.peers[cell]?.lostPeers(at: host.address) ?? []
        let lost: [LostPeer] = all.filter { !companions.contains($0.name) }
        for peer in lost {
            guard let name = peer.names.first else {
                throw Breach(.recovery, "nothing helps \(peer.name): \(peer.reason)")
            }
            installation.network.names[name] = host.address
        }
        figures[lost.isEmpty ? "recoveries that peers find" : "recoveries with a repointed name", default: 0] += 1
    }

    /// Rehearses, loses a site, and recovers it on another machine. The lost site may come back.
    func recover(_ site: Site, from origin: Origin) throws {
        try settle()
        let plan: Plan = plan(for: site, from: origin)
        let host: Host = spares[site.name].flatMap { generator.chance(0.5) ? $0 : nil } ?? installation.addHost()
        let rehearsed: Rehearsed = try rehearse(plan)
        installation.say("the site of \(site.name) is lost")
        for member in site.hosts { member.stop() }
        site.isGivenUp = true
        if site.name != Installation.issuingCell, mishaps.allows(.pause), generator.chance(0.25) {
            mishaps.switchOff(hub.hosts)
        }
        try guide(rehearsed, for: site.name, to: host)
        if case .directory(let backup) = origin { goBack(site, to: backup) }
        ledger[site.name] = plan.contents
        let recovered: Site = try run(.disaster, plan, on: host, checker: rehearsed.checker)
        if generator.chance(0.3) {
            installation.say("the lost site of \(site.name) comes back")
            for member in site.hosts { member.start() }
            try settle()
        }
        spares[site.name] = nil
        if bucket(of: recovered) != nil { try keepSpare(installation.addHost(), for: recovered) }
        switched.remove(site.name)
    }

    /// Hands a site over to its spare machine, which is the former one after a switch.
    func switchSites(_ site: Site) throws {
        try settle()
        guard let host = spares[site.name] else { preconditionFailure("a site with a bucket has a spare") }
        let recovered: Site = try run(.plannedSwitch, plan(for: site, from: .bucket), on: host, checker: nil)
        let former: Host = site.hosts[0]
        for member in site.hosts { member.clear() }
        installation.sites.removeAll { $0 === site }
        try keepSpare(former, for: recovered)
        switched.insert(site.name)
    }

    /// Repeats the command until it succeeds, with `--set-aside` if it asks for that. Returns its last plan.
    func run(
        _ given: RecoveryOptions,
        on bench: RecoveryBench,
        choosing choices: [CellChoice],
        at site: Site,
        checker: PlanChecker?
    ) throws -> RecoveryPlan {
        var options: RecoveryOptions = given
        var last: RecoveryPlan?
        try command("recover \(site.name), as \(options.purpose), on \(options.address ?? "")", at: site) {
            var disagreement: Breach?
            let outcome: Result<Void, any Error> = Result {
                try bench.recover(choosing: choices, options: options) { plan in
                    last = plan
                    disagreement = checker?.agreement(with: plan)
                }
            }
            if let disagreement { throw disagreement }
            options.setsAside = (outcome.failure as? RecoveryFailure)?.description.contains("--set-aside") == true
            try outcome.get()
        }
        guard let last else { throw Breach(.recovery, "the recovery of \(site.name) has shown no plan") }
        return last
    }

    private func run(_ purpose: Recovery.Purpose, _ plan: Plan, on host: Host, checker: PlanChecker?) throws -> Site {
        let site: Site = plan.site
        let bench: RecoveryBench = RecoveryBench(on: host, kit: plan.kit, entries: entries(for: plan), by: self)
        bench.hosts[site.name] = host
        let options: RecoveryOptions = bench.options(purpose, until: plan.until)
        let choice: CellChoice = CellChoice(cell: site.name)
        let shown: RecoveryPlan = try run(options, on: bench, choosing: [choice], at: site, checker: checker)
        let done: RecoveringCell = try bench.recovered(site.name)
        if let breach = try checker?.outcome(of: done, plannedAs: shown) { throw breach }
        if purpose == .plannedSwitch {
            guard site.serving == nil else { throw Breach(.oneHost, "both sites of \(site.name) serve after a switch") }
            guard done.copy.origin == site.place else {
                throw Breach(.recovery, "the switch of \(site.name) loses changes")
            }
        }
        try noteReplacement(of: site, as: plan.incarnation, by: done)
        let recovered: Site = try done.start()
        try bringIntoService([done])
        return recovered
    }

    func noteReplacement(of site: Site, as incarnation: Incarnation, by done: RecoveringCell) throws {
        site.isGivenUp = true
        for member in site.hosts where member.files?.peerKey != done.copy.files.peerKey {
            try noteRevoked(member.files, incarnation: incarnation)
        }
        figures[done.isRenamed ? "recoveries with new keys" : "recoveries without the issuer", default: 0] += 1
        directories[site.name] = nil
        moments[site.name] = []
    }

    /// Does what is left to the operator once the nodes have started.
    func bringIntoService(_ cells: [RecoveringCell]) throws {
        do {
            // Without the issuer, the node has the certificate for the address of the lost one.
            for site in cells.filter({ !$0.isRenamed }).compactMap(\.site) where site.role == .node {
                try replaceKeyIfRevoked(of: site)
                try keepAddress(of: site)
            }
            try settle()
        } catch let breach as Breach {
            throw Breach(.recovery, "after the recovery of \(cells.map(\.source.cell)): \(breach.text)")
        }
        for site in cells.compactMap(\.site) { pointNames(at: site) }
    }

    /// Without the issuer, a recovery keeps the key in the backup, and cannot know that it was revoked since. The node must stay
    /// revoked, and say so once the issuer is back. The operator then does what it asks for.
    private func replaceKeyIfRevoked(of site: Site) throws {
        let host: Host = site.hosts[0]
        let key: String = try certificates.id(ofKey: host.files?.peerKey ?? "")
        guard ledger.revocations.contains(where: { $0.key == key }) else { return }
        installation.say("the key of \(host.name) in the backup is revoked")
        mishaps.heal()
        try expect {
            host.process?.control.renewal.problem?.contains("must join again") == true
                ? nil : Breach(.recovery, "\(host.name) does not say that it is revoked")
        }
        try joinAgain(in: site, isRevoked: false)
    }

    /// `busbar restore` of a directory on the only machine of a site without a bucket.
    func restoreInPlace(_ site: Site, from backup: DirectoryBackup) throws {
        try settle()
        let host: Host = site.hosts[0]
        guard let files = host.files, let kit = backup.contents.kits.first else { preconditionFailure("it has a kit") }
        installation.say("$ restore, of \(site.name)")
        host.stop()
        let copy: RestoredCopy = RestoredCopy(files, on: host)
        try copy.restore(
            from: RecoverySource(.directory(backup.place, backup.time), kit: kit, in: installation),
            until: nil
        )
        installation.sites.removeAll { $0 === site }
        goBack(site, to: backup)
        _ = try copy.serve()
    }

    /// What a directory lacks is lost. Only revocations and enrollments return, from the peers.
    private func goBack(_ site: Site, to backup: DirectoryBackup) {
        ledger[site.name] = backup.contents
        ledger.forgetful = site.name
        guard site.name == Installation.issuingCell else { return }
        ledger.names[site.name] = backup.names
        ledger.gateways = [:]
        revokedEdges = []
    }
}
