import Consensus
import Replication
import StorePorts

/// The ``StoreModel`` of a standby, on a thread that takes a random time for each operation.
final class SimulatedStandby: StandbyPort {
    private let site: CellSite
    private let disk: MemberDisk
    private let transfer: SimulatedTransfer
    private let host: MemberHost
    private let checker: CellChecker
    private var busyUntil: Int64 = 0
    private var isOpen: Bool = false

    init(_ site: CellSite, disk: MemberDisk, transfer: SimulatedTransfer, host: MemberHost, checker: CellChecker) {
        (self.site, self.disk, self.transfer, self.host, self.checker) = (site, disk, transfer, host, checker)
    }

    func perform(_ operation: StandbyOperation, then completion: @escaping (StoreError?) -> Void) {
        enqueue { [self] in
            guard isOpen || open() else { return completion(StoreError(.failed, "the store lacks entries")) }
            switch operation {
            case .open, .prepareTakeover: break
            case .apply(let entries): for entry in entries { site.apply(entry, checker: checker) }
            case .persist: site.store.persisted(upTo: site.store.state.index)
            }
            completion(nil)
        }
    }

    /// ``MemberListener`` takes the state from the store.
    func makeCheckpoint(at directory: String, then completion: @escaping (StoreError?) -> Void) {
        checker.count("checkpoints of standbys")
        perform(.open, then: completion)
    }

    private func open() -> Bool {
        let base = disk.log?.base.index ?? 0
        site.hasStore = true
        isOpen = site.store.reopen(at: base)
        if !isOpen { checker.report("the log of \(site.name) begins at \(base), which its store lacks") }
        return isOpen
    }

    func close(then completion: @escaping (StoreError?) -> Void) { enqueue { completion(nil) } }

    func discardCheckpoint(then completion: @escaping (StoreError?) -> Void) { close(then: completion) }

    /// The power may fail after the store is replaced, and before the driver moves the base of the log.
    func installCheckpoint(keepsFormer: Bool, then completion: @escaping (StoreError?) -> Void) {
        enqueue { [self] in
            guard let state = transfer.fetched else {
                return checker.report("\(site.name) has no checkpoint to install")
            }
            checker.count("checkpoints")
            (site.store, site.hasStore, site.isCorrupt) = (StoreModel(state), true, false)
            guard site.machine.generator.chance(0.1) else { return completion(nil) }
            checker.count("crashes within checkpoints")
            host.end(for: .milliseconds(500), losingCache: true)
        }
    }

    private func enqueue(_ work: @escaping () -> Void) {
        let (machine, now) = (site.machine, site.machine.world.time)
        // The cost is a latency that operations share, because the real store takes less time for smaller batches.
        busyUntil = max(busyUntil + 1, now + Int64(50 + machine.generator.below(site.applyTime)))
        machine.later(busyUntil - now, work)
    }
}
