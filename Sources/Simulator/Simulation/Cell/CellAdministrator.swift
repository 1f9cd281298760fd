import Replication
import SansIO

/// A careless operator: runs admin commands on random members, and lets their clocks, keys and settings diverge. The mistakes
/// outlast the faults, so the cell must settle with them.
final class CellAdministrator {
    private unowned let workload: CellWorkload
    private var generator: SeededGenerator
    private var lastKey: Int = 0
    /// Only one clock is wrong by hours: after a power failure, nothing can outvote a majority.
    private let skewed: CellSite?
    private var ledger: TenantLedger { workload.ledger }

    init(_ workload: CellWorkload, seed: UInt64) {
        self.workload = workload
        generator = SeededGenerator(seed: seed)
        skewed = generator.pick(workload.sites)
    }

    func act(makesMistakes: Bool) {
        let sites = workload.sites.filter { !$0.isGone }
        guard let site = generator.pick(sites) else { return }
        let affected = sites.filter { $0 === site || generator.chance(0.3) }
        switch generator.below(makesMistakes ? 20 : 15) {
        case 0..<6: grant(on: site, copyingTo: affected)
        case 6..<12: revoke(on: site)
        case 12..<15: reload(site)
        case 15, 16:
            workload.checker.count("skewed clocks")
            skewed?.clock.skew = .seconds(3600 * (generator.pick([-30, -2, 0, 2, 30]) ?? 0))
        case 17:
            workload.checker.count("changed sealing keys")
            let isWrong = generator.chance(0.5)
            for member in affected { member.hasWrongKey = isWrong }
        default:
            workload.checker.count("drifted settings")
            let value = "\(generator.next())"
            for member in affected { member.entries[TenantLedger.setting] = value }
            if affected.count > sites.count / 2 { ledger.intended.insert(value) }
        }
    }

    /// The copies are submitted later, perhaps after the key was revoked.
    private func grant(on site: CellSite, copyingTo members: [CellSite]) {
        lastKey += 1
        for member in members { member.entries["\(TenantLedger.account)/key/\(lastKey)"] = "active" }
        reload(site)
    }

    private func revoke(on site: CellSite) {
        guard let key = generator.pick(site.entries.keys.filter { CellState.parent(of: $0) != nil }.sorted()) else {
            return
        }
        site.entries[key] = nil
        ledger.withdrawn.insert(key)
        reload(site)
    }

    /// Submits the edits in a member's files to whoever believes to lead. A lost response makes it send them again.
    private func reload(_ site: CellSite) {
        guard site.machine.isRunning else { return }
        if let value = site.entries[TenantLedger.setting] { ledger.intended.insert(value) }
        let inputs: [FileInput] = site.inputs(in: ledger)
        submit(inputs)
        if !generator.chance(0.9) { submit(inputs) }
    }

    private func submit(_ inputs: [FileInput]) {
        workload.request { [self] service in
            service.take(inputs) { [self] former, state in
                for (key, value) in inputs.flatMap(\.changes) where CellState.parent(of: key) != nil {
                    if value == nil, former.entries[key] != nil {
                        workload.checker.count("revocations")
                        ledger.revoked.insert(key)
                    } else if state.entries[key] != nil {
                        ledger.granted.insert(key)
                    }
                }
            }
        }
    }
}
