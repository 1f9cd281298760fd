import EventModel
import SansIO

/// The steps that the recovery of a cell and its rehearsal share. `Recovery` decides which are taken.
final class RecoveryCourse {
    let backup: any RecoveryBackup
    let steps: any RecoveryStepPort
    var setup: RecoverySetup
    var progress: RecoveryProgress
    /// See ``AccountFates/homes(ofAccountsIn:)``.
    var homesElsewhere: [AccountID: String] = [:]
    /// Nil until this run has restored.
    private(set) var acquaintances: Acquaintances?

    var recovery: Recovery { progress.recovery }

    init(
        _ backup: any RecoveryBackup,
        steps: any RecoveryStepPort,
        options: RecoveryOptions,
        setup: RecoverySetup,
        console: any RecoveryConsole
    ) throws {
        self.backup = backup
        self.steps = steps
        self.setup = setup
        let subject: Recovery.Subject = try backup.subject(now: console.now)
        let recovery: Recovery = Recovery(options.purpose, of: subject, now: console.now, random: console.nextRandom())
        progress = RecoveryProgress(options.request(for: backup), recovery: recovery)
    }

    /// Where the configuration and keys come from.
    var summary: String {
        guard !backup.hasEscrow else {
            return "The configuration and keys are those of \(recovery.subject.node), from the backup's escrow."
        }
        return "The backup has no escrow for this kit, so the machine's files are those of \(backup.kitTime): "
            + "repeat later changes of admin tokens, CAs and listeners, and write a new kit."
    }

    /// Returns the recovery point.
    @discardableResult
    func restore() throws -> Timestamp {
        let goal: Timestamp? = progress.request.until.flatMap { Timestamp(rfc3339: $0) }
        let times: RestoredTimes = try steps.restore(until: goal, homesElsewhere: homesElsewhere)
        progress.backupTime = times.access.milliseconds
        try readStore()
        return times.data
    }

    /// Learns of the peers, and of retired cells that the files do not know.
    func readStore() throws {
        let known: Acquaintances = try steps.acquaintances()
        acquaintances = known
        guard [.own, .nodeAuthority].contains(recovery.subject.issuer) else { return }
        let retired: [String] = try known.retiredCells(among: setup.cells + [backup.cell], using: steps.certificates)
        guard !retired.contains(backup.cell) else { throw GroupRoster.refusal(of: backup.cell) }
        guard !retired.isEmpty else { return }
        progress.retiredCells = (progress.retiredCells ?? []) + retired
        setup.remove(retired)
        try steps.listCells(of: setup)
    }

    func check() throws {
        var obstacles: [String] = try steps.obstacles()
        if !backup.hasEscrow, !isKitLater, let authority: Certificate = try steps.nodeAuthority(),
            try acquaintances?.hasReplaced(authority, using: steps.certificates) == true
        {
            obstacles.append("the node CA was replaced after the kit was written; use a later kit")
        }
        guard !obstacles.isEmpty else { return }
        var advice: [String] = [
            "Nothing is superseded. Correct \(steps.configurationName) or its files, and run the command again."
        ]
        if [.nodeAuthority, .edgeAuthority].contains(recovery.subject.issuer), !recovery.isRenamed {
            advice.append(
                "For a new certificate, invite \(recovery.node) again at the issuing cell, and run `busbar join` here."
            )
        }
        throw RecoveryObstacles(
            "the recovered node would not serve:",
            recovery.warnings + obstacles,
            advice: recovery.purpose == .rehearsal ? [] : advice
        )
    }

    /// Whether the kit was written after the backup. If their CAs differ, the kit then has the later one.
    private var isKitLater: Bool {
        guard let written: Timestamp = Timestamp(rfc3339: backup.kitTime), let time: Int64 = progress.backupTime
        else { return false }
        return written.milliseconds > time
    }

    /// Those of the recovery, and a line for each peer that would not find the cell at this machine's address.
    var warnings: [String] {
        guard let acquaintances else { return recovery.warnings }
        let address: String? = progress.request.address
        let resolving: [String] =
            address.flatMap(steps.resolve).map { own in
                [own] + acquaintances.announcedHosts.filter { steps.resolve($0) == own }
            } ?? []
        let place: String = address.map { "at \($0)" } ?? "at a new address"
        let lost: [LostPeer] = acquaintances.lostPeers(at: address, resolving: resolving)
        return recovery.warnings
            + lost.filter { !setup.companions.contains($0.name) }.map { peer in
                let remedy: String =
                    peer.names.isEmpty ? "" : ". It does once \(peer.names.joined(separator: " or ")) points there"
                return "\(peer.name) would not find the cell \(place): \(peer.reason)\(remedy)"
            }
    }
}
