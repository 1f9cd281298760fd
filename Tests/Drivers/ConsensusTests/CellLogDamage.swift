import Consensus
import SansIO
import Simulation

/// Damages a log in one way and opens it.
struct CellLogDamage {
    /// The kinds of damage.
    enum Kind: CaseIterable {
        case bit
        case cut
        case removedFile
        case removedEnd
        case noise
    }

    /// What became of the log.
    enum Outcome: Equatable {
        case unchanged
        case corrupt
        case wrong(String)
    }

    /// Makes a log of several files, all on disk, and damages it.
    static func run(_ kind: Kind, seed: UInt64) throws -> Outcome {
        var run = try CellLogRun(seed: seed)
        for _ in 0..<40 {
            if let wrong = try run.step() { return .wrong(wrong) }
        }
        try run.log.synchronise()
        run.model.synchronise()
        let names = try run.files.names().sorted()
        let name = names.randomElement(using: &run.random) ?? ""
        let size = try run.files.size(of: name)
        let offset = size > 0 ? Int.random(in: 0..<size, using: &run.random) : 0
        switch kind {
        case .bit: run.files.flipBit(in: name)
        case .cut: run.files.cut(name, to: offset)
        case .removedFile: try run.files.remove(name)
        case .removedEnd:
            guard let last = names.last(where: { $0.hasPrefix("log-") }) else { return .unchanged }
            try run.files.remove(last)
        case .noise:
            let count = Int.random(in: 1...max(1, size - offset), using: &run.random)
            let noise = (0..<count).map { _ in UInt8.random(in: 0...255, using: &run.random) }
            try run.files.write(name, noise, at: offset)
        }
        do throws(LogError) {
            let log = try CellLog(files: run.files, settings: run.settings)
            if let wrong = try run.model.difference(from: log) {
                return .wrong("\(kind) in \(name) at \(offset): \(wrong)")
            }
            return .unchanged
        } catch {
            return error.code == .corrupt ? .corrupt : .wrong("\(kind) in \(name) at \(offset): \(error)")
        }
    }

    /// Opens a directory with arbitrary bytes in the log's files. Returns what went wrong.
    static func openNoise(seed: UInt64) -> String? {
        var random = SeededGenerator(seed: seed)
        let files = SimulatedLogFiles(seed: seed)
        do throws(LogError) {
            if seed % 2 == 0 { _ = try CellLog(files: files) }
            for name in ["state", "synchronised", "log-0000000001", "log-0000000007"]
            where Bool.random(using: &random) {
                let count = Int.random(in: 0..<300, using: &random)
                // Small numbers are the more interesting ones: lengths that fit, empty pieces.
                let noise = (0..<count).map { _ in UInt8.random(in: 0...(seed % 3 == 0 ? 2 : 255), using: &random) }
                try files.write(name, noise, at: 0)
            }
            let log = try CellLog(files: files)
            return log.lastIndex == 0 && log.vote == (0, 0) ? nil : "it has entries up to \(log.lastIndex)"
        } catch {
            return error.code == .corrupt ? nil : "\(error)"
        }
    }

    /// Writes groups of 10,000 small entries, whose content and term are the number of the group, and opens the log anew.
    static func openLarge(groups: UInt8) throws(LogError) -> CellLog {
        let files = SimulatedLogFiles(seed: 1)
        let log = try CellLog(files: files)
        for group in 0..<groups {
            let entry = LogEntry(term: UInt64(group), kind: .change, data: [group, group])
            try log.append([LogEntry](repeating: entry, count: 10_000), at: log.lastIndex + 1)
            try log.synchronise()
        }
        return try CellLog(files: files)
    }
}
