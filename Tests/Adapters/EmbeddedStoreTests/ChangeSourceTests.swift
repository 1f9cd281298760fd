import Glibc
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// A checkpoint and the changes that follow it give the store.
@Suite("ChangeSourceTests")
struct ChangeSourceTests {
    private static let seeds: [UInt64] = {
        let first = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) } ?? 1
        return (0..<TestScale.count(1, long: 8, variable: "STORE_TEST_RUNS")).map { first &+ UInt64($0) }
    }()

    /// Deliveries spill, journal files are reused, and the janitor works all the time.
    private static func tiny(_ configuration: inout EmbeddedStoreConfiguration) {
        configuration.journalSegmentBytes = 1 << 16
        configuration.journalLimitBytes = 6 << 16
        configuration.spaceDelayMilliseconds = 0
        configuration.rocksMemtableBytes = 1 << 16
    }

    private func run(_ count: Int, _ operations: inout RandomOperations, on test: StoreUnderTest) throws {
        for _ in 0..<count {
            let operation = operations.next()
            if operation != .reopen { operations.note(try operation.apply(to: test)) }
        }
    }

    /// Leaves a row in every family, a resident message, and a reservation of sequences.
    private func writeEveryKind(to test: StoreUnderTest) throws {
        _ = test.embedded?.takeSequences(Int(Journal.sequenceBlock / 2) + 1)
        let records = [IntakeRecord(acceptedAt: .at(1), event: noise(1, 3_000), targets: [9])]
        var sequences: [UInt64]?
        // A tiny journal is full until deliveries have spilled.
        _ = eventually {
            sequences = try? test.append(records)
            return sequences != nil
        }
        try test.send(.delivering(records, try #require(sequences), target: 9, to: 9))
        try test.park([.sample(1 << 40, 8, due: 5)])
        try test.send(QueueSend(queue: 8, messages: (1...3).map { .sample($0) }, settling: [], durable: true))
        _ = try test.receive(8, now: 2, limit: 1, hiddenUntil: 9)
        let events = [ArchivedEvent.sample(1, minute: 1)]
        try test.archive(ArchiveWrite(archive: 8, day: 0, events: events, settling: [], finishing: [], durable: true))
        try test.configure([ConfigurationChange(key: "last", value: [1])])
    }

    @Test(arguments: seeds, [false, true])
    func checkpointAndChangesGiveTheStore(seed: UInt64, isInCell: Bool) throws {
        var operations = RandomOperations(seed: seed, eventBytes: 12_000, contentScale: 100)
        let log = RecordedLog()
        defer { withExtendedLifetime(log) {} }
        let test = try StoreUnderTest(changes: isInCell ? log.makeQueue() : nil, change: Self.tiny)
        log.mark(at: .at(1), format: StoreMark.newestFormat)
        try run(80, &operations, on: test)
        let reader = try SourceUnderTest(test)
        let first = try reader.checkpoint()
        // The journal moves on while the checkpoint has links to its files.
        try run(120, &operations, on: test)
        var copies = [try first.upload()]
        log.mark(at: .at(2), format: StoreMark.newestFormat)

        let made = Monitor<Result<SourceCheckpoint, any Error>?>(nil)
        let maker = try WorkerThread(name: "test") { [source = reader.source] in
            let result = Result { try source.checkpoint() }
            made.withLock { $0 = result }
        }
        for _ in 0..<30 {
            try run(5, &operations, on: test)
            #expect(try reader.follow())
        }
        maker.join()
        let second = try #require(made.withLock { $0 }).get()
        #expect(second.stream == first.stream && second.start > first.start)
        copies.append(try second.upload())
        try run(100, &operations, on: test)
        try writeEveryKind(to: test)
        try reader.expectEqual(copies, to: test, "seed \(seed)")
        #expect(Set(try test.directory.rows().keys) == Set(RowFamily.allCases))
        #expect(Set(reader.read.changes.compactMap(ChangeKind.init)) == Set(ChangeKind.allCases))

        // Any part of the stream gives what a crash could have left.
        var generator = SeededGenerator(seed: seed)
        let least = Int(first.files.place.end - first.start)
        let part = try reader.restore(
            copies[0],
            limit: .random(in: least...reader.read.changes.count, using: &generator)
        )
        #expect(try StoreContents(copying: part).reports == [], "seed \(seed)")
    }

    @Test func reusedJournalFilesLeaveNothingInTheStream() throws {
        let test = try StoreUnderTest()
        let reader = try SourceUnderTest(test)
        let journal = try #require(test.embedded?.journal)
        var copies = [try reader.checkpoint().upload()]
        var paths: [UInt64: String] = [:]
        for number in 0..<2_000 where paths.count < Set(paths.values).count + 3 {
            let sequences = try test.append([.sample(number, targets: [1], byteCount: 30_000 + number)])
            test.store.resolve(sequences.map { DeliveryRef(event: $0, target: 1) })
            try test.configure([ConfigurationChange(key: "round", value: sampleBytes(number, 2))])
            if let live = journal.shared.withLock({ $0.live.last }) { paths[live.number] = live.file.path }
            #expect(try reader.follow())
        }
        try #require(paths.count == Set(paths.values).count + 3)
        let waiting = try test.append([.sample(1, targets: [2])])
        copies.append(try reader.checkpoint().upload())
        let later = try test.append([.sample(2, targets: [2])])
        try reader.expectEqual(copies, to: test)
        #expect(try StoreContents(copying: try reader.restore(copies[1])).records.map(\.sequence) == waiting + later)
    }

    @Test func acknowledgedChangesAreInTheStreamAtOnce() throws {
        let test = try StoreUnderTest { $0.residentMilliseconds = 3_600_000 }
        let reader = try SourceUnderTest(test)
        let copy = try reader.checkpoint().upload()
        try writeEveryKind(to: test)
        let last = try test.append([.sample(1, targets: [1])])
        #expect(try reader.follow())
        let restored = try StoreUnderTest(directory: try reader.restore(copy))
        #expect(try restored.recover().records.map(\.sequence) == last)
        #expect(try restored.messages(9).map(\.content) == test.messages(9).map(\.content))
        #expect(try restored.messages(9).count == 1 && restored.configuration("").count == 1)
        #expect(restored.store.nextSequence() > test.store.nextSequence() + Journal.sequenceBlock / 2)
    }

    @Test func failedWritesAreNotInTheStream() throws {
        let disk = FaultInjector()
        let test = try StoreUnderTest(files: disk.files)
        let reader = try SourceUnderTest(test)
        let copy = try reader.checkpoint().upload()
        var kept = try test.append([.sample(1, targets: [1])])
        let faults: [(inout FaultInjector.Faults) -> Void] = [
            { ($0.writeError, $0.writePath, $0.tornBytes) = (EIO, ".segment", 60) },
            { $0.synchroniseError = EIO },
        ]
        for fault in faults {
            disk.set(fault)
            // The first fails in its frames, and the second in the start of a new segment.
            for _ in 0..<2 { #expect(try errorCode { _ = try test.append([.sample(2, targets: [1])]) } == .failed) }
            disk.set { $0 = FaultInjector.Faults() }
            kept += try test.append([.sample(3, targets: [1])])
        }
        disk.set { $0.engineError = StoreError(.failed, "injected") }
        #expect(try errorCode { try test.configure([ConfigurationChange(key: "lost", value: [1])]) } == .failed)
        disk.set { $0.engineError = nil }
        try #require(eventually { (try? test.configure([ConfigurationChange(key: "kept", value: [1])])) != nil })
        let halfway = { @Sendable (engine: RocksEngine) throws(StoreError) -> Void in
            engine.batch.put(.count, RowKey(99), [1])
            throw StoreError(.corrupt, "rolled back")
        }
        #expect(throws: StoreError.self) {
            try test.shard.wait { test.embedded?.submit(.whenWritten, halfway, completion: $0) }
        }
        try test.park([.sample(1 << 40, 1, due: 5)])
        try reader.expectEqual([copy], to: test)
        let contents = try StoreContents(copying: try reader.restore(copy))
        #expect(contents.records.map(\.sequence) == kept && contents.configuration.map(\.key) == ["kept"])
    }

    @Test func aFailedWriteThatTookEffectIsAGap() throws {
        let test = try StoreUnderTest()
        let reader = try SourceUnderTest(test)
        let first = try reader.checkpoint()
        _ = try test.append([.sample(1, targets: [1])])
        let work = { @Sendable (engine: RocksEngine) throws(StoreError) -> Void in
            engine.batch.put(.count, RowKey(99), [1])
            try engine.database.write(engine.batch)
            throw StoreError(.failed, "injected")
        }
        #expect(throws: StoreError.self) {
            try test.shard.wait { test.embedded?.submit(.whenWritten, work, completion: $0) }
        }
        try #require(eventually { (try? test.configuration("")) != nil })
        #expect(try !reader.follow())
        #expect(reader.read.changes.contains { ChangeKind(of: $0) == .frames }, "earlier changes can still be read")
        let second = try reader.checkpoint()
        #expect(second.stream != first.stream)
        try reader.expectEqual([try second.upload()], to: test)
    }

    @Test func aSlowReaderGetsAGapAndTheStoreGoesOn() throws {
        let test = try StoreUnderTest()
        let reader = try SourceUnderTest(test, bufferBytes: 100_000)
        #expect(test.embedded?.journal.tap.isRecording == false)
        let first = try reader.checkpoint()
        for number in 0..<8 {
            _ = try test.append([.sample(number, targets: [1], byteCount: 20_000)])
            #expect(try reader.follow())
        }
        for number in 0..<8 { _ = try test.append([.sample(number, targets: [1], byteCount: 20_000)]) }
        #expect(test.embedded?.journal.tap.isRecording == false)
        try test.configure([ConfigurationChange(key: "unseen", value: [1])])
        // The reader has not noticed the gap.
        let second = try reader.checkpoint()
        #expect(second.stream != first.stream)
        #expect(try reader.source.changes(of: first.stream, after: second.start, bytes: 1) == nil)
        try test.configure([ConfigurationChange(key: "seen", value: [1])])
        try reader.expectEqual([try second.upload()], to: test)
    }

    @Test func theRecordingEndsWithItsReaderAndBeginsWithTheNextCheckpoint() throws {
        let test = try StoreUnderTest()
        let reader = try SourceUnderTest(test)
        let first = try reader.checkpoint()
        StoreFeed(of: try #require(test.embedded)).stopRecording()
        try test.configure([ConfigurationChange(key: "unseen", value: [1])])
        #expect(test.embedded?.journal.tap.isRecording == false)
        let second = try reader.checkpoint()
        #expect(second.stream != first.stream)
        try test.configure([ConfigurationChange(key: "seen", value: [1])])
        try reader.expectEqual([try second.upload()], to: test)
    }

    @Test func marksComeOnceASecondAndOnlyWithChanges() throws {
        let test = try StoreUnderTest()
        let reader = try SourceUnderTest(test, step: 400)
        _ = try reader.checkpoint()
        for number in 0..<7 { try test.configure([ConfigurationChange(key: "\(number)", value: [1])]) }
        #expect(try reader.follow() && reader.follow())
        #expect(
            reader.read.changes.map { StoreMark($0)?.time.milliseconds ?? 0 } == [400, 0, 0, 1600, 0, 0, 0, 2800, 0, 0]
        )
        #expect(try !reader.source.resume(1, after: reader.read), "a single node continues no stream")
    }

    @Test func changesCanBeReadWhileTheCheckpointIsVerified() throws {
        let test = try StoreUnderTest()
        let source = try SourceUnderTest(test).source
        var run: ChangeRun?
        let checkpoint = try source.checkpoint { stream, start in
            _ = try? test.append([.sample(1, targets: [1])])
            run = try? source.changes(of: stream, after: start, bytes: .max)
        }
        #expect(run?.first == checkpoint.start + 1)
        #expect(run?.changes.map(ChangeKind.init) == [.mark, .segment, .frames])
    }

    @Test func theNextLeaderContinuesOnlyTheSameLog() throws {
        let (log, other) = (RecordedLog(), RecordedLog())
        defer { withExtendedLifetime((log, other)) {} }
        var readers: [SourceUnderTest] = []
        var stores: [StoreUnderTest] = []
        for (log, time) in [(log, 1_000), (other, 1_001)] as [(RecordedLog, Int64)] {
            let test = try StoreUnderTest(changes: log.makeQueue())
            log.mark(at: .at(time))
            let reader = try SourceUnderTest(test)
            _ = try reader.checkpoint()
            for number in 0..<10 { try test.configure([ConfigurationChange(key: "\(number)", value: [1])]) }
            #expect(try reader.follow())
            readers.append(reader)
            stores.append(test)
        }
        let (stream, tail) = (readers[0].stream, readers[0].read)
        try #require(readers[1].read.last == tail.last)
        #expect(try !SourceUnderTest(stores[1]).source.resume(stream, after: tail))

        stores[0].close()
        let next = try StoreUnderTest(directory: stores[0].directory, changes: log.makeQueue())
        log.mark(at: .at(2_000))
        let source = try SourceUnderTest(next).source
        #expect(try source.changes(of: stream, after: tail.last, bytes: 1) == nil)
        var longer = tail
        longer.changes += Array(repeating: [1, 4, 9], count: 20)
        #expect(try !source.resume(stream, after: longer))
        #expect(try source.resume(stream, after: tail))
        let run = try source.changes(of: stream, after: tail.last, bytes: .max)
        #expect(run?.changes == Array(log.entries.dropFirst(Int(tail.last))))
        #expect(try source.checkpoint().stream == stream)
    }
}

/// Whether a condition comes to hold before the hang deadline.
func eventually(_ condition: () throws -> Bool) rethrows -> Bool {
    let deadline = hangDeadline()
    while monotonicNanoseconds() < deadline {
        if try condition() { return true }
        sched_yield()
    }
    return false
}
