import Consensus
import SansIO
import Simulation

/// A log and a simple model of it, with random operations and crashes.
struct CellLogRun {
    var random: SeededGenerator
    let files: SimulatedLogFiles
    var settings = CellLog.Settings()
    var log: CellLog
    var model = LogModel()
    var steps: [String] = []

    init(seed: UInt64) throws {
        random = SeededGenerator(seed: seed)
        files = SimulatedLogFiles(seed: seed &+ 1)
        (settings.fileBytes, settings.cacheBytes, settings.aheadBytes) = (2000, 1000, seed % 3 == 0 ? 0 : 600)
        log = try CellLog(files: files, settings: settings)
    }

    mutating func entry(term: UInt64) -> LogEntry {
        let count = Int.random(in: 0..<9, using: &random) == 0 ? 3000 : Int.random(in: 0..<60, using: &random)
        let byte = UInt8.random(in: 0...255, using: &random)
        let kind: LogEntry.Kind = byte % 3 == 0 ? .change : byte % 3 == 1 ? .barrier : .members
        return LogEntry(term: term, kind: kind, data: [UInt8](repeating: byte, count: count))
    }

    /// One random operation. Returns what went wrong.
    mutating func step() throws -> String? {
        switch Int.random(in: 0..<20, using: &random) {
        case 0..<9: try append()
        case 9..<13:
            steps.append("synchronise")
            try log.synchronise()
            model.synchronise()
        case 13:
            let (term, member) = (model.vote.term + 1, UInt64.random(in: 0..<4, using: &random))
            steps.append("vote \(term) \(member)")
            try log.save(term: term, vote: member)
            model.vote = (term, member)
        case 14:
            if let wrong = try moveBase() { return wrong }
        case 15:
            steps.append("end the process")
            log = try CellLog(files: files, settings: settings)
            model.synchronise()
        case 16, 17:
            steps.append("crash")
            files.crash()
            log = try CellLog(files: files, settings: settings)
            if let wrong = try model.adopt(log) { return wrong }
        case 18:
            guard Int.random(in: 0..<4, using: &random) == 0 else { break }
            let base = LogBase(index: model.last + UInt64.random(in: 0..<5, using: &random), term: model.vote.term + 1)
            steps.append("reset \(base.index)")
            try log.reset(to: base)
            model.reset(to: base)
        default: return try readSome()
        }
        // Each entry is compared now and then: this takes the most time.
        return try model.difference(from: log, isWhole: Int.random(in: 0..<8, using: &random) == 0)
    }

    private mutating func append() throws {
        let isReplacing = Int.random(in: 0..<5, using: &random) == 0
        let lowest = max(model.base.index + 1, model.last > 6 ? model.last - 6 : 1)
        let index =
            isReplacing && lowest <= model.last
            ? UInt64.random(in: lowest...model.last, using: &random) : model.last + 1
        if isReplacing { model.term += 1 }
        let entries = (0..<Int.random(in: isReplacing ? 0...3 : 1...5, using: &random)).map { _ in
            entry(term: model.term)
        }
        steps.append("append \(entries.count) at \(index)")
        let isFull = Int.random(in: 0..<12, using: &random) == 0
        if isFull { files.capacity = files.usedBytes + Int.random(in: 0..<40, using: &random) }
        defer { files.capacity = .max }
        do throws(LogError) {
            try log.append(entries, at: index)
        } catch {
            guard isFull, error.code == .full else { throw error }
            steps.append("full")
            return
        }
        model.append(entries, at: index)
    }

    private mutating func moveBase() throws -> String? {
        guard model.last > model.base.index else { return nil }
        let former = log.firstIndex
        let index = UInt64.random(in: model.base.index...model.last, using: &random)
        let first = UInt64.random(in: 0...index + 3, using: &random)
        let member = CellMember(
            id: index + 1,
            name: "west-\(index)",
            endpoint: NodeEndpoint(host: "10.0.0.1", port: 7401)
        )
        let base = LogBase(
            index: index,
            term: log.term(at: index) ?? 0,
            members: [member],
            membersIndex: index / 2,
            format: UInt8(index % 3)
        )
        steps.append("base \(index) keeping \(first)")
        try log.save(base, keepingFrom: first)
        model.base = base
        model.synchronise()
        return log.firstIndex > max(former, min(first, index + 1)) ? "the base removed entries from \(former) on" : nil
    }

    private mutating func readSome() throws -> String? {
        guard log.firstIndex <= log.lastIndex else { return nil }
        let index = UInt64.random(in: log.firstIndex...log.lastIndex, using: &random)
        let bytes = Int.random(in: 0..<5000, using: &random)
        let entries = try log.entries(from: index, bytes: bytes)
        guard !entries.isEmpty, entries == model.entries(from: index, count: entries.count) else {
            return "wrong entries at \(index)"
        }
        let size = entries.reduce(0) { $0 + $1.data.count }
        return entries.count > 1 && size > bytes ? "too many entries at \(index)" : nil
    }
}

/// What a log should contain.
struct LogModel {
    var base = LogBase()
    var vote: (term: UInt64, member: UInt64) = (0, 0)
    var term: UInt64 = 1
    /// All entries since the last reset, the first with the index `start`.
    var entries: [LogEntry] = []
    var start: UInt64 = 1
    /// What was on disk after the last synchronisation, and the changes since.
    var synchronised: [LogEntry] = []
    var changes: [(index: UInt64, entries: [LogEntry])] = []
    var last: UInt64 { start + UInt64(entries.count) - 1 }

    mutating func append(_ new: [LogEntry], at index: UInt64) {
        entries.removeSubrange(Int(index - start)...)
        entries += new
        changes.append((index, new))
    }

    mutating func synchronise() { (synchronised, changes) = (entries, []) }

    mutating func reset(to base: LogBase) {
        (self.base, entries, start) = (base, [], base.index + 1)
        synchronise()
    }

    func entries(from index: UInt64, count: Int) -> [LogEntry] {
        let first = Int(index - start)
        return Array(entries[first..<min(first + count, entries.count)])
    }

    /// Takes what a crash has left: all that was synchronised, and the changes since up to any entry.
    mutating func adopt(_ log: CellLog) throws -> String? {
        let found = try log.entries(from: log.firstIndex, bytes: .max)
        var state = synchronised
        if take(state, found, log) { return nil }
        for (index, new) in changes {
            state.removeSubrange(Int(index - start)...)
            if new.isEmpty, take(state, found, log) { return nil }
            for entry in new {
                state.append(entry)
                if take(state, found, log) { return nil }
            }
        }
        return "after a crash, the log has \(log.firstIndex) to \(log.lastIndex), which it never had"
    }

    private mutating func take(_ state: [LogEntry], _ found: [LogEntry], _ log: CellLog) -> Bool {
        let last = start + UInt64(state.count) - 1
        guard last == log.lastIndex, Array(state[Int(log.firstIndex - start)...]) == found else { return false }
        entries = state
        synchronise()
        return true
    }

    func difference(from log: CellLog, isWhole: Bool = true) throws(LogError) -> String? {
        guard log.base == base else { return "base \(log.base), expected \(base)" }
        guard log.vote == vote else { return "vote \(log.vote), expected \(vote)" }
        guard log.lastIndex == last else { return "last \(log.lastIndex), expected \(last)" }
        guard log.firstIndex <= base.index + 1 else { return "first \(log.firstIndex) after base \(base.index)" }
        guard log.term(at: base.index) == base.term, log.term(at: last + 1) == nil else {
            return "wrong terms at the ends"
        }
        guard isWhole, log.firstIndex <= log.lastIndex else { return nil }
        let expected = entries(from: log.firstIndex, count: entries.count)
        guard try log.entries(from: log.firstIndex, bytes: .max) == expected else { return "wrong entries" }
        for (place, entry) in expected.enumerated() where log.term(at: log.firstIndex + UInt64(place)) != entry.term {
            return "wrong term at \(log.firstIndex + UInt64(place))"
        }
        return nil
    }
}
