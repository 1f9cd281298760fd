import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// A corrupt block fails the reads that need it, and nothing else.
@Suite("CorruptTableTests")
struct CorruptTableTests {
    private static let everything = SpacePlan.Part(
        family: .line,
        first: RowKey(0),
        last: RowKey(.max, .max, .max, .max)
    )

    private func open(_ directory: TestDirectory = TestDirectory()) throws -> StoreUnderTest {
        try StoreUnderTest(directory: directory) { $0.spaceDelayMilliseconds = 3_600_000 }
    }

    private func withRocks<Value: Sendable>(
        _ test: StoreUnderTest,
        _ body: @escaping @Sendable (RocksSpace) throws(StoreError) -> Value
    ) throws -> Value {
        let store = try #require(test.embedded)
        return try test.shard.wait {
            store.submit(.whenWritten, { engine throws(StoreError) in try body(engine.database.space) }, completion: $0)
        }
    }

    /// Queue 10 with the messages 1 to 60, each in its own block, in three tables of one level.
    private func filled() throws -> TestDirectory {
        let test = try open()
        for first: UInt64 in [1, 21, 41] {
            try test.send(CorruptibleStore.send(10, first..<first + 20, bytes: 20_000))
            try withRocks(test) { $0.compact(Self.everything) }
        }
        test.close()
        try #require(test.directory.tables(of: .line).count == 3)
        return test.directory
    }

    @Test(arguments: 0..<3)
    func aQueueWithACorruptBlockNeverLooksEmpty(table: Int) throws {
        let directory = try filled()
        let path = directory.tables(of: .line)[table]
        try TestFile.flip(path, at: 100)
        let test = try open(directory)
        var numbers: [UInt64] = []
        for _ in 0..<2 { #expect(try errorCode { try test.drain(10, into: &numbers) } == .corrupt) }
        #expect(numbers.count == table * 20)
        test.close()
        #expect(StoreIntegrity(directory: directory.path).status.findings.map { path.hasSuffix($0.file) } == [true])
        let before = TestDirectory.entries(directory.path + "/rocksdb").map(\.name)
        let forecast = try directory.prepareRepair().report
        #expect(TestDirectory.entries(directory.path + "/rocksdb").map(\.name) == before)
        #expect(try directory.repair() == forecast)
        #expect(forecast.losses.map(\.lost) == [1])
        try open(directory).drain(10, into: &numbers)
        #expect(numbers == (1...60).filter { $0 != table * 20 + 1 })
    }

    @Test func theRowsBetweenTwoCorruptBlocksAreKept() throws {
        let directory = try filled()
        for block in [3, 5, 6, 19] { try TestFile.flip(directory.tables(of: .line)[0], at: block * 20_000 + 10_000) }
        #expect(try directory.repair().losses.map(\.lost) == [4])
        #expect(try open(directory).consume(.queue(10)) == (1...60).filter { ![4, 6, 7, 20].contains($0) })
    }

    @Test func aTruncatedTableKeepsItsFirstBlocks() throws {
        let directory = try filled()
        let path = directory.tables(of: .line)[0]
        try TestFile.write(path, Array(try TestFile.read(path).prefix(150_000)))
        #expect(try directory.repair().losses.map(\.lost) == [13])
        #expect(try open(directory).consume(.queue(10)) == Array(1...7) + Array(21...60))
    }

    @Test func corruptFootersLoseNothing() throws {
        let store = try CorruptibleStore()
        let writer = try open(store.directory)
        let compressible = (1...30).map {
            QueueMessage(
                key: MessageKey(major: $0, minor: 0),
                sentAt: .at(1),
                visibleAt: .at(1),
                content: sampleBytes(Int($0), 5000)
            )
        }
        try writer.send(QueueSend(queue: 5, messages: compressible, durable: true))
        try writer.reopen()
        writer.close()
        for path in RowFamily.allCases.flatMap(store.directory.tables) {
            try TestFile.flip(path, at: TestFile.read(path).count - 1)
        }
        let report = try store.directory.repair()
        #expect(report.findings.count >= 22 && report.losses == [] && report.uncountedLosses == [])
        let test = try open(store.directory)
        #expect(try test.messages(5) == compressible)
        for (place, expected) in store.items { #expect(Set(try test.consume(place)) == expected) }
    }

    @Test func otherQueuesGoOnWhileCompactionsMeetTheBlock() throws {
        let directory = try filled()
        try TestFile.flip(directory.tables(of: .line)[0], at: 100)
        try TestFile.flip(directory.tables(of: .line)[2], at: 390_000)
        for start: UInt64 in [100, 200] {
            let test = try StoreUnderTest(directory: directory) {
                $0.spaceDelayMilliseconds = 3_600_000
                // One level holds everything, so the first compaction reads the corrupt tables.
                $0.rocksMemtableBytes = 64 << 20
            }
            // More tables than RocksDB allows before it stops all writes. Each overlaps the corrupt ones.
            for number in start..<start + 40 {
                for queue: UInt64 in [9, 10, 11] {
                    try test.send(CorruptibleStore.send(queue, [number], bytes: 20_000))
                }
                try withRocks(test) { rocks throws(StoreError) in try rocks.flush(isUrgent: true) }
            }
            try test.wait { test.embedded?.integrity.shared.withLock { $0.blockedFamilies } == [.line] }
            try test.wait { try withRocks(test) { $0.files().count { $0.family == .line && $0.level == 0 } } < 8 }
            for queue: UInt64 in [9, 11] { #expect(try test.consume(.queue(queue)) == Array(start..<start + 40)) }
            test.close()
        }
        #expect(try directory.repair().losses.map { [$0.lost, $0.kept] } == [[2, 138]])
    }

    @Test func aReceiveThatFailsHalfwayFailsNoOtherWrite() throws {
        let test = try open()
        let queue = CorruptibleStore.ordered
        try test.send(CorruptibleStore.send(queue, 1...9, bytes: 20_000))
        try test.reopen()
        try TestFile.flip(test.directory.tables(of: .content)[0], at: 70_000)
        for number: UInt64 in 1...3 {
            #expect(try errorCode { _ = try test.receive(queue, now: 100, hiddenUntil: 200) } == .corrupt)
            try test.send(CorruptibleStore.send(5, [number]))
        }
        #expect(try test.counts(queue, now: 100).visible == 9)
        #expect(try test.consume(.queue(5)) == [1, 2, 3])
    }

    @Test func aRollbackKeepsTheOtherOperationsOfTheBatch() throws {
        let test = try open()
        let store = try #require(test.embedded)
        var isSent = false
        store.send(CorruptibleStore.send(5, [1])) { isSent = (try? $0.get()) != nil }
        store.submit { engine throws(StoreError) in
            _ = try engine.send(CorruptibleStore.send(5, [2]))
            throw StoreError(.corrupt, "a row does not parse")
        }
        try test.send(CorruptibleStore.send(5, [3]))
        #expect(isSent)
        #expect(try test.counts(5, now: 100).visible == 2)
        #expect(try test.consume(.queue(5)) == [1, 3])
    }

    @Test(arguments: [".sst", ".log", "MANIFEST", ".segment"])
    func theScrubAndABackupFindWhatNobodyReads(kind: String) throws {
        let test = try open(try filled())
        _ = try test.append([.sample(1, targets: [1])])
        try test.send(CorruptibleStore.send(5, [1]))
        let intact = try test.scrub()
        #expect(intact.findings == [] && intact.completedScrubs > 0 && intact.scrubbedBytes > 1_200_000)
        let folder = test.directory.path + (kind == ".segment" ? "/journal" : "/rocksdb")
        let name = try #require(TestDirectory.entries(folder).map(\.name).last { $0.contains(kind) })
        let path = kind == ".sst" ? test.directory.tables(of: .line)[1] : "\(folder)/\(name)"
        try TestFile.flip(path, at: kind == ".segment" ? 4160 : 20)
        let (store, place) = (try #require(test.embedded), TestDirectory())
        let origin = BackupManifest.Origin(cell: "c", node: "n", version: "1")
        let code = try errorCode {
            _ = try test.shard.wait { store.backUp(to: place.path + "/b", as: origin, completion: $0) }
        }
        #expect(code == .corrupt && TestDirectory.entries(place.path).isEmpty)
        store.integrity.clear(Set(store.integrity.status.findings.map(\.file)))
        #expect(try test.scrub().findings.map { $0.detail.contains(path) } == [true])
        guard kind == ".log" else { return }
        // The scrub has flushed the rows of the corrupt log.
        try test.reopen()
        #expect(try test.scrub().findings == [])
        #expect(try test.consume(.queue(5)) == [1])
    }

    /// Earlier versions computed the sums of a backup from tables that were corrupt already.
    @Test func aBackupOfACorruptTableDoesNotVerify() throws {
        let directory = try filled()
        let path = directory.tables(of: .line)[0]
        try TestFile.flip(path, at: 100)
        let file = try FileCopier(files: .system).examine(
            String(path.dropFirst(directory.path.count + 1)),
            in: directory.path
        )
        let origin = BackupManifest.Origin(cell: "c", node: "n", version: "1")
        try BackupManifest(origin: origin, time: .at(1), files: [file]).write(to: directory.path, .system)
        #expect(try errorCode { try Backup(at: directory.path).verify() } == .corrupt)
    }

    @Test(arguments: [".sst", ".log", "sequence", "changes"])
    func theScrubFindsAFileThatWasRemovedMeanwhile(kind: String) throws {
        let test = try open(try filled())
        let folder = test.directory.path + (kind.hasPrefix(".") ? "/rocksdb" : "")
        let name = try #require(TestDirectory.entries(folder).map(\.name).last { $0.hasSuffix(kind) })
        unlink("\(folder)/\(name)")
        try test.send(CorruptibleStore.send(5, [1]))
        #expect(try test.scrub().findings.map { $0.file.hasSuffix(name) } == [true])
    }

    @Test func aLossWhoseCountsAreLostTooIsReported() throws {
        let directory = try filled()
        try open(directory).close()
        for path in directory.tables(of: .count) + directory.tables(of: .line) { unlink(path) }
        #expect(try directory.repair().uncountedLosses.count == 1)
    }

    @Test func theOtherDeliveriesOfARetryQueueGoOn() throws {
        let store = try CorruptibleStore()
        try TestFile.flip(store.directory.tables(of: .payload)[0], at: 100)
        let test = try open(store.directory)
        let readable = try test.due(CorruptibleStore.target, now: 100, limit: 1000)
        #expect((100..<120).contains(readable.count))
        test.store.finish(readable.map(\.pointer))
        #expect(try errorCode { _ = try test.due(CorruptibleStore.target, now: 100) } == .corrupt)
    }

    @Test func aMissingLogBeforeTheNewestIsAnError() throws {
        let test = try open()
        try test.configure([ConfigurationChange(key: "rule/1", value: [1])])
        for number: UInt64 in 1...2 {
            try withRocks(test) { $0.compact(Self.everything) }
            try test.send(CorruptibleStore.send(5, [number]))
        }
        test.close()
        let rocks = test.directory.path + "/rocksdb"
        try #require(RocksLog.all(in: rocks).count == 2)
        unlink(RocksLog.all(in: rocks)[0].path(in: rocks))
        #expect(try errorCode { _ = try open(test.directory) } == .corrupt)
        #expect(try test.directory.repair().uncountedLosses.count == 1)
        #expect(try open(test.directory).consume(.queue(5)) == [1, 2])
    }

    /// Bytes 4 and 5 are the length of the record.
    @Test(arguments: [(0, 1), (4, 0), (5, 0), (100, 1)])
    func aCorruptLogRecordCostsOnlyItsWrite(offset: Int, lost: UInt64) throws {
        let test = try open()
        for number: UInt64 in 1...40 { try test.send(CorruptibleStore.send(5, [number])) }
        test.close()
        let rocks = test.directory.path + "/rocksdb"
        try TestFile.flip(RocksLog.all(in: rocks)[0].path(in: rocks), at: offset)
        #expect(try test.directory.repair().losses.first?.lost ?? 0 == lost)
        #expect(try open(test.directory).consume(.queue(5)) == Array(1 + lost...40))
    }

    @Test(arguments: [RowFamily.payload, .parked, .due])
    func spilledEventsAreRecoveredOrCounted(family: RowFamily) throws {
        let test = try StoreUnderTest { $0.journalLimitBytes = 8 << 18 }
        var count = 0
        while test.embedded?.spilledCount == 0 {
            count += try test.append([
                IntakeRecord(acceptedAt: .at(1), event: CorruptibleStore.content(1, 20_000), targets: [1])
            ]).count
            _ = try test.backlogs()
        }
        try test.reopen()
        test.close()
        try TestFile.flip(test.directory.tables(of: family)[0], at: 20)
        let lost = try test.directory.repair().losses.first?.lost ?? 0
        #expect((lost == 0) == (family == .parked))
        #expect(try open(test.directory).recover().records.count == count - Int(lost))
    }
}
