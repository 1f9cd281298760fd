import Consensus
import SansIO

/// A member as far as it survives its process: a machine, the files of the log, the store, and who it is.
final class CellSite {
    let machine: Machine
    /// The name of the member, which survives the loss of its data.
    let name: String
    /// The number of the member, which does not.
    private(set) var id: UInt64
    private(set) var files: SimulatedLogFiles
    var store = StoreModel()
    /// The last entry that a process knew to be committed.
    var committed: (index: UInt64, term: UInt64)?
    /// The base of a new log, for a machine that is there when the cell is formed; nil for one that waits to be added.
    var founding: LogBase?
    /// True once another machine has taken its place.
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
        name = machine.name
        id = machine.generator.next() | 1
        files = SimulatedLogFiles(seed: machine.generator.next())
    }

    /// The process, unless it is down.
    var process: MemberProcess? { machine.node as? MemberProcess }

    /// Whether the member would answer a request now. If it is paused, it may do so when it wakes.
    var mayAnswer: Bool { process?.mayAnswer ?? false }

    var member: Consensus.CellMember { Consensus.CellMember(id: id, name: name, endpoint: machine.endpoint) }

    /// Begins a process with the files as the last one has left them.
    func boot(for workload: CellWorkload) -> MemberProcess {
        if !keepsCache { files.crash() }
        keepsCache = false
        return MemberProcess(self, workload: workload)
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
        files = SimulatedLogFiles(seed: machine.generator.next())
        store = StoreModel()
        committed = nil
        founding = nil
        isDamaged = false
        id = machine.generator.next() | 1
    }
}
