import Checksums
import Simulation
import TestSupport
import Testing

@testable import Consensus

/// The log of a cell on a simulated disk.
@Suite("CellLogTests")
struct CellLogTests {
    @Test func agreesWithAModelThroughCrashesAndFullDisks() throws {
        for seed in 0..<UInt64(TestScale.count(30, long: 600)) {
            var run = try CellLogRun(seed: seed)
            for _ in 0..<40 {
                let wrong = try run.step()
                #expect(wrong == nil, "seed \(seed): \(run.steps)")
                if wrong != nil { return }
            }
        }
    }

    @Test(arguments: CellLogDamage.Kind.allCases)
    func damageIsFoundOrHarmless(_ kind: CellLogDamage.Kind) throws {
        var corrupt = 0
        let count = TestScale.count(20, long: 100)
        for seed in 0..<UInt64(count) {
            let outcome = try CellLogDamage.run(kind, seed: seed)
            if outcome == .corrupt { corrupt += 1 }
            #expect(outcome == .corrupt || outcome == .unchanged, "seed \(seed)")
        }
        #expect(corrupt > count / 10)
    }

    @Test func refusesArbitraryBytes() throws {
        for seed in 0..<UInt64(TestScale.count(50, long: 500)) {
            #expect(CellLogDamage.openNoise(seed: seed) == nil, "seed \(seed)")
        }
    }

    /// Only the checkers of simulated cells can find this.
    @Test func aLyingDiskGoesUnnoticed() throws {
        let files = SimulatedLogFiles(seed: 1)
        let log = try CellLog(files: files)
        try log.append([LogEntry(term: 1, kind: .change, data: [1])], at: 1)
        try log.synchronise()
        files.loseWrites()
        try log.append([LogEntry(term: 1, kind: .change, data: [2])], at: 2)
        try log.synchronise()
        files.crash()
        #expect(try CellLog(files: files).lastIndex == 1)
    }

    @Test func takesNothingAfterAFailedSynchronisation() throws {
        let files = SimulatedLogFiles(seed: 1)
        let log = try CellLog(files: files)
        let entry = LogEntry(term: 1, kind: .change, data: [1])
        try log.append([entry], at: 1)
        try log.synchronise()
        try log.append([entry], at: 2)
        files.isBroken = true
        #expect(throws: LogError.self) { try log.synchronise() }
        files.isBroken = false
        #expect(throws: LogError.self) { try log.append([entry], at: 3) }
        #expect(throws: LogError.self) { try log.synchronise() }
    }

    /// Zeros save time only where many groups replace them.
    @Test func largeGroupsAreWrittenOnce() throws {
        let files = SimulatedLogFiles(seed: 1)
        let log = try CellLog(files: files)
        let name = { try files.names().first { $0.hasPrefix("log-") } ?? "" }
        let large = LogEntry(term: 1, kind: .change, data: [UInt8](repeating: 1, count: 100_000))
        try log.append([large], at: 1)
        try log.append([large], at: 2)
        #expect(try files.size(of: name()) < 201_000)
        try log.append([LogEntry(term: 1, kind: .change, data: [1])], at: 3)
        #expect(try files.size(of: name()) > 1 << 20)
    }

    @Test func aSmallGroupAmongLargeOnesHasNoZerosBehindIt() throws {
        let files = SimulatedLogFiles(seed: 1)
        let log = try CellLog(files: files)
        let sizes = [Int](repeating: 200_000, count: 20) + [1]
        for (place, size) in sizes.enumerated() {
            let entry = LogEntry(term: 1, kind: .change, data: [UInt8](repeating: 1, count: size))
            try log.append([entry], at: UInt64(place + 1))
        }
        // Zeros would be another megabyte.
        #expect(files.usedBytes < 4_500_000)
    }

    /// Only the store was damaged. What the member has confirmed stays, and so does its vote.
    @Test func entriesAfterACheckpointStay() throws {
        let files = SimulatedLogFiles(seed: 1)
        var log = try CellLog(files: files)
        try log.append((1...10).map { LogEntry(term: 2, kind: .change, data: [$0]) }, at: 1)
        try log.save(term: 5, vote: 3)
        try log.save(LogBase(index: 8, term: 2), keepingFrom: 1)
        for index in [6, 9] as [UInt64] {
            try log.begin(after: LogBase(index: index, term: 2))
            log = try CellLog(files: files)
            #expect(log.base.index == index && log.lastIndex == 10)
            #expect(log.vote.term == 5 && log.vote.member == 3)
            #expect(try log.entries(from: 10, bytes: 1).map(\.data) == [[10]])
        }
        // Entries of another term were never committed.
        try log.begin(after: LogBase(index: 10, term: 4))
        #expect(log.firstIndex == 11 && log.lastIndex == 10)
        #expect(throws: LogError.self) { try log.begin(after: LogBase(index: 7, term: 2)) }
    }

    @Test func opensMillionsOfEntriesWithASmallIndex() throws {
        let log = try CellLogDamage.openLarge(groups: 200)
        #expect(log.lastIndex == 2_000_000)
        #expect(log.indexSize < 10_000)
        let boundary = try log.entries(from: 1_230_000, bytes: 8)
        #expect(boundary.map(\.data) == [[122, 122], [123, 123], [123, 123], [123, 123]])
        #expect(log.term(at: 1_230_000) == 122 && log.term(at: 1_230_001) == 123)
    }

    @Test func checksumIsCRC32C() {
        let digits = Array("123456789".utf8)
        #expect(digits.withUnsafeBytes { Checksum.crc32c($0) } == 0xE306_9283)
        for cut in 0...digits.count {
            let first = digits[..<cut].withUnsafeBytes { Checksum.crc32c($0) }
            #expect(digits[cut...].withUnsafeBytes { Checksum.crc32c($0, after: first) } == 0xE306_9283)
        }
    }
}
