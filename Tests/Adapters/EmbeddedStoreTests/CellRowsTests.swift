import Glibc
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// Members write no log of RocksDB, so their latest rows are only in memory, and in the log of the cell.
@Suite("CellRowsTests")
struct CellRowsTests {
    private let log = RecordedLog()

    private func send(_ number: UInt64, to test: StoreUnderTest) throws {
        try test.send(QueueSend(queue: 1, messages: [.sample(number)], durable: true))
    }

    private func messageCount(in directory: TestDirectory) throws -> Int {
        try StoreContents(copying: directory).messages[0].count
    }

    @Test func aFlushBehindAnAutomaticOneWaitsForItsOwnRows() throws {
        let directory = TestDirectory()
        let database = try RocksDatabase.open(
            path: directory.path + "/rocksdb",
            memtableBytes: 1 << 16,
            cacheBytes: 1 << 20,
            mayCreate: true,
            hasLog: false
        )
        defer { withExtendedLifetime((database, directory)) {} }
        let writer = RowWriter(database)
        for round: UInt64 in 1...8 {
            for family in RowFamily.allCases { writer.batch.put(family, RowKey(round, 1), [1]) }
            writer.batch.put(.count, RowKey(round, 2), noise(1, 20_000))
            try writer.write()
            // This write starts a flush of all families, so the next flush has only one.
            writer.batch.put(.due, RowKey(round, 3), [1])
            try writer.write()
            try database.completeFiles()
            #expect(database.space.files().filter { $0.family == .due }.map(\.last).max() == RowKey(round, 3))
        }
    }

    @Test func rowsReachTheFilesWhenAMemberPersistsOrCloses() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        let standby = try StandbyUnderTest(log)
        let directories = [active.directory, standby.directory]
        try send(1, to: active)
        try standby.follow()
        #expect(directories.allSatisfy { RocksLog.all(in: $0.path + "/rocksdb").map(\.byteCount) == [0] })
        #expect(try directories.map(messageCount) == [0, 0])
        try active.persist()
        try standby.store.persistRows()
        #expect(try directories.map(messageCount) == [1, 1])
        try send(2, to: active)
        try standby.follow()
        active.close()
        standby.store.close()
        #expect(try directories.map(messageCount) == [2, 2])
    }

    /// The copies lack the rows in memory.
    @Test(arguments: 0..<3)
    func aKilledMemberGetsItsRowsFromTheLog(run: Int) throws {
        let seed = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) } ?? .random(in: 0 ... .max)
        print("CellRowsTests seed \(seed)")
        var generator = SeededGenerator(seed: seed)
        var operations = RandomOperations(seed: seed, eventBytes: 8_000)
        let active = try StoreUnderTest(changes: log.makeQueue())
        let standby = try StandbyUnderTest(log)
        var bases = [0, 0]
        for _ in 0..<200 {
            let operation = operations.next()
            if operation != .reopen { operations.note(try operation.apply(to: active)) }
            try standby.follow()
            guard Int.random(in: 0..<80, using: &generator) == 0 else { continue }
            try standby.store.persist()
            bases = [Int(try active.persist()), standby.applied]
        }
        let copies = try [active.directory, standby.directory].map { try $0.copy() }
        active.close()
        try standby.follow()
        standby.store.close()
        let expected = try StoreContents(copying: standby.directory)
        for (copy, base) in zip(copies, bases) {
            let member = try StandbyUnderTest(log, from: base, directory: copy)
            try member.follow()
            member.store.close()
            #expect(try StoreContents(copying: copy) == expected, "seed \(seed), from \(base)")
        }
    }

    /// Has the log refuse a change, after which the store opens RocksDB again. Returns the first other outcome of the change.
    private func sendAfterRefusal(_ number: UInt64, to test: StoreUnderTest) throws -> StoreError.Code? {
        log.refuse(StoreError(.full, "the log is full"))
        #expect(try errorCode { try send(number, to: test) } == .full)
        let deadline = hangDeadline()
        while monotonicNanoseconds() < deadline {
            let code = try errorCode { try send(number, to: test) }
            if code != .full { return code }
            sched_yield()
        }
        return .full
    }

    @Test func rowsStayWhenRocksDBIsOpenedAgain() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        try send(1, to: active)
        var persisted: Result<UInt64, StoreError>?
        active.embedded?.persist { persisted = $0 }
        try send(2, to: active)
        #expect(try sendAfterRefusal(3, to: active) == nil)
        #expect(try active.messages(1).count == 3)
        active.shard.run { persisted != nil }
        #expect(try persisted?.get() != nil)
    }

    @Test(arguments: [false, true])
    func rowsThatCannotBeWrittenEndTheStore(byPersisting: Bool) throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        let heard = Monitor<[StoreError]>([])
        active.embedded?.onFailure = { error in heard.withLock { $0.append(error) } }
        try send(1, to: active)
        try #require(rename(active.directory.path + "/rocksdb", active.directory.path + "/moved") == 0)
        let code = byPersisting ? try errorCode { try active.persist() } : try sendAfterRefusal(2, to: active)
        #expect(code == .failed)
        #expect(try errorCode { _ = try active.append([.sample(1, targets: [1])]) } == .failed)
        #expect(heard.withLock { $0.first?.message.contains("cannot write rows to a file") } == true)
    }

    @Test func aStandbyTellsOfRowsThatCannotBeWritten() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        try send(1, to: active)
        let standby = try StandbyUnderTest(log)
        try standby.follow()
        try #require(rename(standby.directory.path + "/rocksdb", standby.directory.path + "/moved") == 0)
        #expect(try errorCode { try standby.store.persistRows() } == .failed)
    }
}
