import Consensus
import Replication
import StorePorts

/// The ``StoreModel`` of a standby, on a thread that takes a random time for each operation.
final class SimulatedStandby: StandbyPort {
    private let site: CellSite
    private let disk: MemberDisk
    private let host: MemberHost
    private unowned let workload: CellWorkload
    private var checker: CellChecker { workload.checker }
    private var busyUntil: Int64 = 0
    private var isOpen: Bool = false

    init(_ site: CellSite, disk: MemberDisk, host: MemberHost, workload: CellWorkload) {
        self.site = site
        self.disk = disk
        self.host = host
        self.workload = workload
    }

    func perform(_ operation: StandbyOperation, then completion: @escaping (StoreError?) -> Void) {
        // Operations run in order, so one that was already queued still finds the store whole.
        if site.hasDeletedStore { checker.report("\(site.name) uses the store that it has deleted") }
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

    /// ``SimulatedCheckpointMaker`` takes the state from the store.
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

    func deleteStore(then completion: @escaping (StoreError?) -> Void) {
        enqueue { [self] in
            checker.count("deleted stores")
            site.store = StoreModel()
            site.hasStore = false
            workload.churn?.note(.storeDeleted, on: site)
            completion(nil)
        }
    }

    func discardCheckpoint(then completion: @escaping (StoreError?) -> Void) {
        enqueue { [site] in
            site.fetched = nil
            completion(nil)
        }
    }

    /// The power may fail after the store is replaced, and before the driver moves the base of the log.
    func installCheckpoint(keepsFormer: Bool, then completion: @escaping (StoreError?) -> Void) {
        enqueue { [self] in
            guard let fetched = site.fetched, fetched.missingBytes == 0 else {
                return checker.report("\(site.name) has no checkpoint to install")
            }
            let state: StoreModel.State = fetched.checkpoint.state
            site.fetched = nil
            site.storeBytes = nil
            site.purged = fetched.checkpoint.purged
            if !site.isGone { workload.purges.check(site.purged, "the checkpoint that \(site.name) installs") }
            workload.progress?.allowCheckpoints()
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
