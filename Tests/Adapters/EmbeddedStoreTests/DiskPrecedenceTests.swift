import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// RocksDB leaves the disk alone while a write of a quiet account is under way.
@Suite struct DiskPrecedenceTests {
    private let precedence = DiskPrecedence()
    private static let start: UInt64 = 5_000_000_000

    /// The milliseconds for which some work waits. `step` runs after each of them.
    private func wait(before work: DiskPrecedence.Work, from start: UInt64 = start, step: (Int) -> Void = { _ in })
        -> Int
    {
        var waited = 0
        precedence.giveWay(
            before: work,
            now: { start + UInt64(waited) * 1_000_000 },
            pause: {
                waited += 1
                step(waited)
            }
        )
        return waited
    }

    /// The append may need the file that waits for it.
    @Test(arguments: [0, 3])
    func workThatBecomesUrgentWaitsNoLonger(after pauses: Int) {
        precedence.begin(.journal)
        var waited = 0
        let now = { Self.start + UInt64(waited) * 1_000_000 }
        precedence.giveWay(before: .tables, unless: { waited == pauses }, now: now, pause: { waited += 1 })
        #expect(waited == pauses)
    }

    @Test(arguments: [DiskPrecedence.Work.log, .tables])
    func workWaitsForTheAppendsThatBeganBeforeIt(work: DiskPrecedence.Work) {
        #expect(wait(before: work) == 0)
        for _ in 0..<2 { precedence.begin(.journal) }
        let waited = wait(before: work) { millisecond in
            if millisecond == 1 { precedence.begin(.journal) }
            if millisecond == 3 || millisecond == 5 { precedence.end(.journal) }
        }
        #expect(waited == 5)
        #expect(wait(before: work) == 25, "the third append does not end")
    }

    @Test func theLogDoesNotWaitWhileRowsNeedIt() {
        precedence.begin(.journal)
        #expect(wait(before: .log) { if $0 == 2 { precedence.begin(.rows) } } == 2)
        #expect(wait(before: .log) == 0)
    }

    @Test func tablesWaitForRowsOnlyWhileTheLogIsSynchronised() {
        precedence.begin(.rows)
        #expect(wait(before: .tables) == 0, "the rows may need room in memory")
        precedence.synchronising {
            #expect(wait(before: .log) == 0)
            #expect(wait(before: .tables) { if $0 == 4 { precedence.end(.rows) } } == 4)
        }
    }

    @Test(arguments: [1, 3])
    func waitsTakeAQuarterOfTheTimeAtMost(threads: Int) {
        precedence.begin(.journal)
        var (passed, waited) = (0, 0)
        while passed < 10_000 {
            let now = Self.start + UInt64(passed) * 1_000_000
            let longest = (0..<threads).map { _ in wait(before: .tables, from: now) }.max() ?? 0
            waited += longest
            passed += max(longest, 1)
        }
        #expect((2_400...2_600).contains(waited))
    }

    @Test func rocksDBAnnouncesItsWorkOnTheDisk() throws {
        let directory = TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        let heard = Monitor<[DiskPrecedence.Work]>([])
        let database = try RocksDatabase.open(
            path: directory.path + "/rocksdb",
            memtableBytes: 1 << 20,
            cacheBytes: 1 << 20,
            mayCreate: true,
            beforeDiskWork: { work in heard.withLock { $0.append(work) } }
        )
        let batch = database.makeBatch()
        func write(_ number: UInt64) throws {
            batch.put(.line, RowKey(1, number), [UInt8](repeating: 7, count: 10_000))
            try database.write(batch)
            batch.clear()
        }
        try write(0)
        heard.withLock { $0 = [] }
        try database.synchronise()
        #expect(heard.withLock { $0.contains(.log) })
        // RocksDB takes no more than three memory tables before it has written the first one.
        for number: UInt64 in 1...400 { try write(number) }
        #expect(heard.withLock { $0.contains(.tables) })
    }

    @Test(arguments: [true, false])
    func onlyWritesOfQuietAccountsInASharedStoreGoFirst(isShared: Bool) throws {
        let test = try StoreUnderTest()
        let store = try #require(test.embedded)
        store.isShared = isShared
        store.payer = { place in
            switch place {
            case .queue(let number), .target(let number), .archive(let number): number
            case .configuration: nil
            }
        }
        var done = 0
        store.append([.sample(1, targets: [1])], settling: []) { _ in done += 1 }
        // Account 1 is busy in a period that does not end, however slowly this test runs.
        _ = store.quiet.note(1, now: .max / 2)
        for _ in 1..<20 { store.append([.sample(1, targets: [1])], settling: []) { _ in done += 1 } }
        let flood = store.precedence.count
        #expect(flood == (isShared ? 1 : 0))
        store.append([.sample(1, targets: [2])], settling: []) { _ in done += 1 }
        let message = QueueMessage(key: MessageKey(major: 1, minor: 0), sentAt: .at(1), visibleAt: .at(1), content: [1])
        store.send(QueueSend(queue: 3, messages: [message], durable: true)) { _ in done += 1 }
        #expect(store.precedence.count == (isShared ? flood + 2 : 0))
        test.shard.run { done == 22 }
        #expect(store.precedence.count == 0)
    }

    @Test func theCopiesOfOneBusDoNotEachGoFirst() throws {
        let test = try StoreUnderTest()
        let store = try #require(test.embedded)
        let central = try test.append([.sample(1, targets: Array(101...110))])[0]
        store.isShared = true
        store.payer = { if case .target(let key) = $0 { key > 100 ? 1 : key } else { nil } }
        _ = store.quiet.note(nil, now: .max / 2)
        var done = 0
        for subscriber in 2...11 as ClosedRange<UInt64> {
            let delivery = DeliveryRef(event: central, target: 99 + subscriber)
            store.append([.sample(1, targets: [subscriber])], settling: [delivery]) { _ in done += 1 }
        }
        #expect(store.precedence.count == 1)
        test.shard.run { done == 10 }
    }

    /// The zeros of a new file keep the disk busy for a third of a second.
    @Test(arguments: [true, false])
    func theNextFileOfTheJournalGivesWay(toQuietAccount: Bool) throws {
        let seen = Monitor((allocatedAt: UInt64(0), wait: UInt64(0), sizes: [Int]()))
        var files = FileOperations.system
        files.allocate = { file, byteCount in
            defer { seen.withLock { $0 = (monotonicNanoseconds(), 0, []) } }
            return FileOperations.system.allocate(file, byteCount)
        }
        files.write = { file, bytes, offset in
            if TestFile.path(of: file).hasSuffix(".new") {
                seen.withLock { seen in
                    if offset == 0 { seen.wait = monotonicNanoseconds() - seen.allocatedAt }
                    seen.sizes.append(bytes.count)
                }
            }
            return FileOperations.system.write(file, bytes, offset)
        }
        let test = try StoreUnderTest(files: files) { $0.journalSegmentBytes = 1 << 20 }
        let store = try #require(test.embedded)
        _ = try test.append([.sample(1, targets: [1])])
        if toQuietAccount { store.precedence.begin(.journal) }
        seen.withLock { $0.sizes = [] }
        // The next file is made when the present one is half full.
        _ = try test.append((0..<6).map { .sample($0, targets: [1], byteCount: 100_000) })
        test.close()
        let found = seen.withLock { $0 }
        #expect(found.sizes == (toQuietAccount ? Array(repeating: 256 << 10, count: 4) : [1 << 20]))
        if toQuietAccount { #expect(found.wait >= DiskPrecedence.longestWait) }
    }

    @Test func aWriteThatFailsHoldsNothingUp() throws {
        let fails = Monitor(false)
        var files = FileOperations.system
        files.synchronise = { fails.withLock { $0 } ? EIO : FileOperations.system.synchronise($0) }
        let test = try StoreUnderTest(files: files)
        let store = try #require(test.embedded)
        store.isShared = true
        fails.withLock { $0 = true }
        #expect(throws: StoreError.self) { try test.append([.sample(1, targets: [1])]) }
        #expect(store.precedence.count == 0)
    }
}

extension DiskPrecedence {
    /// How many writes are under way.
    fileprivate var count: Int { Int(writes.appendsBegun - writes.appendsEnded) + writes.rows }
}
