import Consensus
import Replication
import SansIO

/// A member as far as it survives its process: a machine, the files of the log, the store, and who it is.
final class CellSite: IntegrityPort {
    let machine: Machine
    let clock: MemberClock
    /// The name of the member, which survives the loss of its data.
    let name: String
    /// The number of the member, which does not.
    private(set) var id: UInt64
    private(set) var files: SimulatedLogFiles
    var store = StoreModel()
    /// Whether a process has opened the store.
    var hasStore: Bool = false
    /// Whether a scrub has found a corrupt table, so that the store must be replaced.
    var isCorrupt: Bool = false
    let hasCorruptJournal: Bool = false
    var acceptsLoss: Bool = false
    var isReplaying: Bool = false
    var hasDeletedStore: Bool = false
    var fetched: PartialCheckpoint?
    /// The size of its store, if that differs from the others'.
    var storeBytes: Int?
    /// The size of the disk.
    var diskBytes: Int = 1 << 40
    /// The last purge that has rewritten the files of the store.
    var purged: UInt64 = 0
    /// The change about a purge that waits for its commit while this member leads.
    var lastPurgeChange: UInt64 = 0
    /// How often the machine's life has changed because the process restarted itself, and whether it does so now.
    var ownLifeChanges: Int = 0
    var isRestarting: Bool = false
    /// True once the machine is switched off for good.
    private(set) var isOff: Bool = false
    var commitRecord: [UInt8]?
    var clockRecord: [UInt8]?
    /// The clock record as it is on the disk, because it is never fsynced.
    private var flushedClockRecord: [UInt8]?
    var hasWrongKey: Bool = false
    /// The newest format that its program says it reads, from its next start; nil for the present one.
    var format: UInt8?
    /// The cell state according to this machine's configuration and identity files.
    var entries: [String: String] = TenantLedger.firstEntries
    var invitedNames: [String] = []
    var restarts: RestartHistory = RestartHistory()
    /// True once it is to leave the cell.
    var isGone = false
    /// True after a fault has damaged the files of the log.
    var isDamaged = false
    /// True if the next process finds what the last one has written without synchronising it.
    var keepsCache = false
    /// The most microseconds that the disk and a turn of the store take.
    var diskTime = 2000
    var applyTime = 2000

    init(_ machine: Machine) {
        self.machine = machine
        clock = MemberClock(machine)
        name = machine.name
        id = machine.generator.next() | 1
        files = SimulatedLogFiles(seed: machine.generator.next())
    }

    /// The process, unless it is down.
    var process: SimulatedMember? { machine.node as? SimulatedMember }

    /// Whether the member would answer a request now. If it is paused, it may do so when it wakes.
    var mayAnswer: Bool { process?.mayAnswer ?? false }

    var member: Consensus.CellMember { Consensus.CellMember(id: id, name: name, endpoint: machine.endpoint) }

    var configured: CellSettings.Member { CellSettings.Member(name: name, endpoint: machine.endpoint) }

    /// Begins a process with the files as the last one has left them.
    func boot(for workload: CellWorkload) -> SimulatedMember {
        if isRestarting { ownLifeChanges += 1 }
        isRestarting = false
        if !keepsCache {
            files.crash()
            // Both count only until the machine restarts.
            (commitRecord, restarts) = (nil, RestartHistory())
            clock.reboot()
            if let flushedClockRecord, machine.generator.chance(0.3) { clockRecord = flushedClockRecord }
        }
        flushedClockRecord = clockRecord
        keepsCache = false
        return SimulatedMember(self, setup: workload.setup(of: self), workload: workload)
    }

    func switchOff() {
        isOff = true
        isRestarting = false
        machine.boot = nil
        machine.crash()
    }

    /// The edits in this machine's files, against the state in its own store.
    func inputs(in ledger: TenantLedger) -> [FileInput] {
        let state: CellState = ledger.content(of: self).state
        return [FileSource.identities, .settings].compactMap { source in
            FileInput(source, of: name, entries: source.entries(in: entries), intent: .confirm, for: state) {
                FileInput.First(source.entries(in: TenantLedger.firstEntries))
            }
        }
    }

    /// Applies the next entry to the store, and shows it to the checker.
    func apply(_ entry: LogEntry, checker: CellChecker) {
        let isWhole = store.apply(entry)
        if !isWhole { checker.report("\(name) does not know to what the change at \(store.state.index) refers") }
        checker.applied(store.state.index, entry, sum: store.whole == nil ? store.state.sum : nil, by: name)
    }

    /// Changes a bit or removes the end of a file, while the process is down.
    func damage() {
        isDamaged = true
        if machine.generator.chance(0.5) {
            files.flipBit()
        } else if let name = machine.generator.pick((try? files.names()) ?? []), let size = try? files.size(of: name),
            size > 0
        {
            files.cut(name, to: machine.generator.below(size))
        }
    }

    /// Removes all data. The machine comes back as another member, which waits to be added.
    func wipe() {
        (store, hasStore, isCorrupt) = (StoreModel(), false, false)
        loseLog()
    }

    /// Removes the log and the member's id, and leaves the store.
    func loseLog() {
        files = SimulatedLogFiles(seed: machine.generator.next())
        (commitRecord, clockRecord, flushedClockRecord, invitedNames) = (nil, nil, nil, [])
        isDamaged = false
        hasDeletedStore = false
        fetched = nil
        id = machine.generator.next() | 1
    }
}
