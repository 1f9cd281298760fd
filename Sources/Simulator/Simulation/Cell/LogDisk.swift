import Consensus
import MemoryPorts

/// The disk under a member's log, with the faults of its machine, and the thread that synchronises the log.
final class LogDisk: LogFilePort {
    private let site: CellSite
    private let machine: Machine
    private let files: SimulatedLogFiles
    private let life: Int
    private var waiting: [(LogError?) -> Void] = []

    init(_ site: CellSite) {
        self.site = site
        machine = site.machine
        files = site.files
        life = machine.life
    }

    func synchronise(_ log: CellLog, _ completion: @escaping (LogError?) -> Void) {
        waiting.append(completion)
        if waiting.count == 1 { next(log) }
    }

    /// What is appended while the disk works may be on it afterwards, or not.
    private func next(_ log: CellLog) {
        let isEarly = machine.generator.chance(0.5)
        let early = isEarly ? attempt(log) : nil
        let hiccup = machine.generator.chance(0.002) ? machine.generator.below(1_500_000) : 0
        finish(after: 100 + machine.generator.below(site.diskTime) + hiccup) { [self] in
            isEarly ? early : attempt(log)
        } then: {
            [self] in
            if !waiting.isEmpty { next(log) }
        }
    }

    private func finish(after microseconds: Int, _ result: @escaping () -> LogError?, then: @escaping () -> Void) {
        machine.world.after(.microseconds(microseconds)) { [self] in
            guard machine.life == life else { return }
            if machine.store.faults.isStalled { return finish(after: 50_000, result, then: then) }
            let error = result()
            let completion = waiting.removeFirst()
            machine.later(1) { completion(error) }
            then()
        }
    }

    private func attempt(_ log: CellLog) -> LogError? {
        do throws(LogError) { try log.synchronise() } catch { return error }
        return nil
    }

    private func check(isWriting: Bool) throws(LogError) {
        if machine.store.faults.isFailing { throw LogError(.failed, "the disk fails") }
        if isWriting, machine.store.faults.isFull { throw LogError(.full, "the disk is full") }
    }

    func names() throws(LogError) -> [String] { try files.names() }

    func size(of name: String) throws(LogError) -> Int { try files.size(of: name) }

    func read(_ name: String, from offset: Int, count: Int) throws(LogError) -> [UInt8] {
        try check(isWriting: false)
        return try files.read(name, from: offset, count: count)
    }

    func write(_ name: String, _ bytes: [UInt8], at offset: Int) throws(LogError) {
        try check(isWriting: true)
        try files.write(name, bytes, at: offset)
    }

    func truncate(_ name: String, to size: Int) throws(LogError) {
        try check(isWriting: false)
        try files.truncate(name, to: size)
    }

    func synchronise(_ name: String) throws(LogError) {
        try check(isWriting: false)
        try files.synchronise(name)
    }

    func remove(_ name: String) throws(LogError) {
        try check(isWriting: false)
        try files.remove(name)
    }
}
