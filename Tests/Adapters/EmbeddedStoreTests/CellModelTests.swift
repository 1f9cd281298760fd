import Glibc
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// A standby that repeats the changes of an active store has the same contents, and may take over at any time.
@Suite("CellModelTests")
struct CellModelTests {
    private static let runs = TestScale.count(1, long: 3, variable: "STORE_TEST_RUNS")

    private static func seed() -> UInt64 {
        let given = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) }
        let seed = given ?? UInt64.random(in: 0...UInt64.max)
        print("CellModelTests seed \(seed)")
        return seed
    }

    @Test(arguments: 0..<runs)
    func membersHaveTheSameContents(run: Int) throws {
        try alternate(seed: Self.seed())
    }

    /// What waits spills, and segments are released and used again.
    @Test(arguments: 0..<runs)
    func membersHaveTheSameContentsWhenTheJournalIsTiny(run: Int) throws {
        try alternate(seed: Self.seed(), eventBytes: 12_000) { configuration in
            configuration.journalSegmentBytes = 1 << 16
            configuration.journalLimitBytes = 6 << 16
        }
    }

    /// Two members are active in turn. Each one that was active repeats the changes from an earlier point.
    private func alternate(
        seed: UInt64,
        eventBytes: Int = 300,
        _ change: @escaping (inout EmbeddedStoreConfiguration) -> Void = { _ in }
    ) throws {
        var generator = SeededGenerator(seed: seed)
        var operations = RandomOperations(seed: seed, eventBytes: eventBytes)
        let log = RecordedLog()
        var directories = [TestDirectory(), TestDirectory()]
        /// Up to where each member's files are on disk.
        var bases = [0, 0]
        for round in 0..<5 {
            let queue = log.makeQueue()
            log.mark(at: .at(Int64(round)), format: StoreMark.newestFormat)
            let active = try StoreUnderTest(directory: directories[0], changes: queue, change: change)
            let standby = try StandbyUnderTest(log, from: bases[1], directory: directories[1], change: change)
            for _ in 0..<Int.random(in: 1...120, using: &generator) {
                let operation = operations.next()
                if operation == .reopen { continue }
                if Int.random(in: 0..<20, using: &generator) == 0 {
                    log.mark(at: .at(Int64(round)), format: StoreMark.newestFormat)
                }
                operations.note(try operation.apply(to: active))
                if Int.random(in: 0..<8, using: &generator) == 0 { try standby.follow() }
                if Int.random(in: 0..<60, using: &generator) == 0 {
                    let base = Int.random(in: bases[1]...standby.applied, using: &generator)
                    try standby.restart(from: log.restart(with: base))
                }
            }
            let isCrash = Bool.random(using: &generator)
            if isCrash { active.abandon() } else { active.close() }
            try standby.follow()
            standby.store.close()
            // The former active member may lack a change. After a crash, it may also have removed segments whose last notes were
            // never written, so it repeats everything.
            let base = isCrash ? 0 : bases[0]
            let former = try StandbyUnderTest(log, from: base, directory: directories[0], change: change)
            try former.follow()
            former.store.close()
            let contents = try directories.map { try StoreContents(copying: $0, change) }
            #expect(contents[0] == contents[1], "seed \(seed), round \(round)")
            #expect(contents[0].reports.isEmpty, "seed \(seed), round \(round)")
            if contents[0] != contents[1] { return }
            let later = Int.random(in: bases[0]...log.entries.count, using: &generator)
            bases = [log.entries.count, log.restart(with: later)]
            directories.swapAt(0, 1)
        }
    }
}
