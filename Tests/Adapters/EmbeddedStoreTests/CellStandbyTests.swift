import Glibc
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// What a standby can lose, and how it comes back.
@Suite("CellStandbyTests")
struct CellStandbyTests {
    private let log = RecordedLog()

    private static func seed() -> UInt64 {
        let given = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) }
        let seed = given ?? UInt64.random(in: 0...UInt64.max)
        print("CellStandbyTests seed \(seed)")
        return seed
    }

    private static func tiny(_ configuration: inout EmbeddedStoreConfiguration) {
        configuration.journalSegmentBytes = 1 << 16
        configuration.journalLimitBytes = 6 << 16
    }

    private func run(_ count: Int, _ operations: inout RandomOperations, on test: StoreUnderTest) throws {
        for _ in 0..<count {
            let operation = operations.next()
            if operation != .reopen { operations.note(try operation.apply(to: test)) }
        }
    }

    /// Both lose what they did not put on disk, and repeat the log from there.
    @Test(arguments: 0..<3)
    func membersOutliveAPowerFailure(run: Int) throws {
        let seed = Self.seed()
        var generator = SeededGenerator(seed: seed)
        var operations = RandomOperations(seed: seed, eventBytes: 8_000)
        let disks = [VolatileDisk(), VolatileDisk()]
        let active = try StoreUnderTest(files: disks[0].files, changes: log.makeQueue(), change: Self.tiny)
        let directory = TestDirectory()
        var configuration = EmbeddedStoreConfiguration.small(directory.path)
        Self.tiny(&configuration)
        let standby = try StandbyStore(configuration, files: disks[1].files)
        var bases = [0, 0]
        var applied = 0
        for _ in 0..<Int.random(in: 1...4, using: &generator) {
            try self.run(Int.random(in: 1...80, using: &generator), &operations, on: active)
            if Bool.random(using: &generator) { bases[0] = Int(try active.persist()) }
            let entries = log.entries
            let end = Int.random(in: applied...entries.count, using: &generator)
            for entry in entries[applied..<end] { try standby.apply(entry) }
            applied = end
            if Bool.random(using: &generator) {
                try standby.persist()
                bases[1] = applied
            }
        }
        // A member that ends without its last notes may have removed their segments already, and then has less than the others.
        active.close()
        standby.close()
        var contents: [StoreContents] = []
        for (index, path) in [active.directory, directory].enumerated() {
            let left = try disks[index].losePower(path, &generator)
            let member = try StandbyUnderTest(log, from: bases[index], directory: left, change: Self.tiny)
            try member.follow()
            member.store.close()
            contents.append(try StoreContents(copying: left, Self.tiny))
        }
        #expect(contents[0] == contents[1], "seed \(seed), from \(bases)")
        #expect(contents[0].reports.isEmpty, "seed \(seed)")
    }

    /// A member begins with a copy that was made while the active one went on.
    @Test(arguments: 0..<2)
    func aCheckpointReplacesAStore(run: Int) throws {
        let seed = Self.seed()
        var operations = RandomOperations(seed: seed, eventBytes: 8_000)
        let active = try StoreUnderTest(changes: log.makeQueue(), change: Self.tiny)
        try self.run(80, &operations, on: active)
        let place = active.directory.path + "/cell"
        mkdir(place, 0o700)
        var index: UInt64?
        active.embedded?.checkpoint(to: place + "/checkpoint") { index = try? $0.get() }
        try self.run(80, &operations, on: active)
        active.shard.run { index != nil }
        // A second one takes the place of the first.
        let second = try active.shard.wait { active.embedded?.checkpoint(to: place + "/checkpoint", completion: $0) }
        #expect(second >= index ?? .max)
        try self.run(40, &operations, on: active)
        let checkpoint = try Backup(at: place + "/checkpoint")
        #expect(checkpoint.manifest.files.contains { $0.path == "rocksdb/CURRENT" })

        // The member had another store.
        let other = TestDirectory()
        let former = try StoreUnderTest(directory: other)
        _ = try former.append([.sample(1, targets: [1])])
        former.close()
        var configuration = EmbeddedStoreConfiguration.small(other.path)
        Self.tiny(&configuration)
        if run == 0 {
            try StandbyStore.install(checkpointAt: checkpoint.path, to: configuration)
            #expect(access(checkpoint.path, F_OK) != 0)
        } else {
            // The process ends after the files got ready.
            try CheckpointInstallation(of: other.path, files: .system).prepare(checkpoint)
        }
        let member = try StandbyUnderTest(log, from: Int(second), directory: other, change: Self.tiny)
        try member.follow()
        member.store.close()
        active.close()
        try member.restart(from: member.applied)
        try member.follow()
        member.store.close()
        let contents = try [active.directory, other].map { try StoreContents(copying: $0, Self.tiny) }
        #expect(contents[0] == contents[1], "seed \(seed)")
        #expect(!TestDirectory.entries(other.path).contains { $0.name.hasPrefix("checkpoint") })
    }

    /// The standby may have restarted, and then has more or, after a power failure, less than it has replayed.
    @Test(arguments: 0..<3, [false, true])
    func aCheckpointOfAStandbyReplacesAStore(run: Int, losesPower: Bool) throws {
        let seed = Self.seed()
        var generator = SeededGenerator(seed: seed)
        var operations = RandomOperations(seed: seed, eventBytes: 8_000)
        let active = try StoreUnderTest(changes: log.makeQueue(), change: Self.tiny)
        let disk = VolatileDisk()
        let directory = TestDirectory()
        var configuration = EmbeddedStoreConfiguration.small(directory.path)
        Self.tiny(&configuration)
        let first = try StandbyStore(configuration, files: disk.files)
        try self.run(run * 60, &operations, on: active)
        let persisted = log.entries
        for entry in persisted { try first.apply(entry) }
        try first.persist()
        try self.run(run * 30, &operations, on: active)
        for entry in log.entries.dropFirst(persisted.count) { try first.apply(entry) }
        first.close()
        let left = losesPower ? try disk.losePower(directory, &generator) : directory
        let giver = try StandbyUnderTest(log, from: persisted.count, directory: left, change: Self.tiny)
        try giver.follow(to: Int.random(in: persisted.count...log.entries.count, using: &generator))
        let end = giver.applied
        let place = TestDirectory()
        let checkpoint = try giver.store.beginCheckpoint(at: place.path + "/checkpoint")

        try self.run(80, &operations, on: active)
        active.close()
        try giver.follow()
        giver.store.close()
        try checkpoint.complete()
        let other = TestDirectory()
        configuration.directory = other.path
        try StandbyStore.install(checkpointAt: place.path + "/checkpoint", to: configuration)
        let receiver = try StandbyUnderTest(log, from: end, directory: other, change: Self.tiny)
        try receiver.follow()
        receiver.store.close()
        let contents = try [active.directory, left, other].map { try StoreContents(copying: $0, Self.tiny) }
        #expect(contents[0] == contents[1] && contents[0] == contents[2], "seed \(seed)")
        #expect(contents[2].reports.isEmpty, "seed \(seed)")
    }

    @Test(arguments: [true, false])
    func missingFramesAreCorruptionOnlyAfterTheReplay(isReplayed: Bool) throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        _ = try active.append([.sample(1, targets: [1])])
        let directory = TestDirectory()
        let integrity = StoreIntegrity(directory: directory.path)
        let standby = try StandbyStore(.small(directory.path), files: .system, integrity: integrity)
        defer { standby.close() }
        for entry in log.entries { try standby.apply(entry) }
        let segment = try #require(standby.journal.files.first)
        try TestFile.damage(segment.path, at: JournalFormat.pageBytes, count: 10)
        func scrub() throws -> StoreIntegrity.Status {
            let number = try #require(integrity.requestScrub())
            let deadline = hangDeadline()
            while integrity.status.lastScrub < number, monotonicNanoseconds() < deadline { sched_yield() }
            return integrity.status
        }
        integrity.isReplaying = true
        let early = try scrub()
        #expect(early.findings == [] && early.scrubError?.contains("replayed the log") == true)
        if isReplayed { for entry in log.entries { try standby.apply(entry) } }
        integrity.isReplaying = false
        let late = try scrub()
        #expect(late.scrubError == nil && late.findings.isEmpty == isReplayed)
    }

    @Test func aDamagedCheckpointReplacesNothing() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        _ = try active.append([.sample(1, targets: [1])])
        let place = TestDirectory()
        let path = place.path + "/checkpoint"
        let index = try active.shard.wait { active.embedded?.checkpoint(to: path, completion: $0) }
        #expect(index == UInt64(log.entries.count))
        let segment = try #require(try Backup(at: path).manifest.files.first { $0.path.hasPrefix("journal/") })
        try TestFile.damage("\(path)/\(segment.path)", at: 5000, count: 10)
        let other = TestDirectory()
        let former = try StoreUnderTest(directory: other)
        _ = try former.append([.sample(2, targets: [1]), .sample(3, targets: [1])])
        former.close()
        let configuration = EmbeddedStoreConfiguration.small(other.path)
        #expect(try errorCode { try StandbyStore.install(checkpointAt: path, to: configuration) } == .corrupt)
        #expect(try StoreContents(copying: other).records.count == 2)
        #expect(!TestDirectory.entries(other.path).contains { $0.name.hasPrefix("checkpoint") })
    }

    /// The operator may still want something of it. There is room for one.
    @Test func aDamagedStoreIsKeptBesideTheNextOne() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        _ = try active.append([.sample(1, targets: [1])])
        let place = TestDirectory()
        let other = TestDirectory()
        let configuration = EmbeddedStoreConfiguration.small(other.path)
        try StandbyStore.open(configuration: configuration).close()
        for round in 1...2 {
            unlink(other.path + "/rocksdb/CURRENT")
            try TestFile.write(other.path + "/rocksdb/round-\(round)", [1])
            #expect(try errorCode { _ = try StandbyStore.open(configuration: configuration) } == .corrupt)
            let path = place.path + "/checkpoint"
            _ = try active.shard.wait { active.embedded?.checkpoint(to: path, completion: $0) }
            try StandbyStore.install(checkpointAt: path, to: configuration, keepsFormer: true)
            let kept = TestDirectory.entries(other.path + "/store.damaged/rocksdb").map(\.name)
            #expect(kept.filter { $0.hasPrefix("round-") } == ["round-\(round)"])
            #expect(try StoreContents(copying: other).records.count == 1)
        }
    }

    /// The first is mended by a copy of another member's store, the second by an upgrade.
    @Test func damageIsToldFromAnEntryThatCannotBeRead() throws {
        let injector = FaultInjector()
        let directory = TestDirectory()
        let upgraded = try StandbyStore(.small(directory.path), files: injector.files)
        #expect(try errorCode { try upgraded.apply([1, 99, 0]) } == .corrupt)
        #expect(!upgraded.isDamaged)
        upgraded.close()
        let damaged = try StandbyStore(.small(directory.path), files: injector.files)
        injector.set { $0.engineError = StoreError(.full, "no space") }
        #expect(try errorCode { try damaged.persist() } == .full)
        #expect(!damaged.isDamaged)
        damaged.close()
        let again = try StandbyStore(.small(directory.path), files: injector.files)
        injector.set { $0.engineError = StoreError(.corrupt, "a block has another sum") }
        #expect(try errorCode { try again.persist() } == .corrupt)
        #expect(again.isDamaged)
    }

    @Test func aLoneStoreHasNoCheckpoint() throws {
        let test = try StoreUnderTest()
        #expect(try errorCode { _ = try test.persist() } == .failed)
        let path = test.directory.path + "/checkpoint"
        #expect(
            try errorCode { _ = try test.shard.wait { test.embedded?.checkpoint(to: path, completion: $0) } } == .failed
        )
        #expect(access(path, F_OK) != 0)
    }

    @Test func aChangeOfALaterVersionNamesTheRemedy() throws {
        let standby = try StandbyUnderTest(log)
        for change: [UInt8] in [[2, 1, 0], [1, 99, 0], [1, 4, 77, 0], []] {
            let error = #expect(throws: StoreError.self) { try standby.store.apply(change) }
            #expect(error?.code == .corrupt)
            #expect(error?.message.contains("upgrade this node") == true)
            #expect(throws: StoreError.self) { try standby.store.persist() }
            try standby.restart(from: 0)
        }
        // The numbers are in the logs of cells.
        let names = [
            "default", "due", "parked", "payload", "line", "visible", "age", "message", "content", "configuration",
            "archive",
        ]
        #expect(RowFamily.allCases.map(\.name) == names)
        #expect(RowFamily.allCases.map(\.rawValue) == Array(0..<names.count))
    }

    /// Nobody reads or writes on a standby, and yet deleted data leaves its disk.
    @Test func aPurgeGivesSpaceBackOnAStandby() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        let standby = try StandbyUnderTest(log) { $0.spaceDelayMilliseconds = 0 }
        for number in 0..<100 {
            let messages = (0..<10).map { index in
                let major = UInt64(number * 10 + index + 1)
                return QueueMessage(
                    key: MessageKey(major: major, minor: 0),
                    sentAt: .at(1),
                    visibleAt: .at(1),
                    content: noise(Int(major), 10_000)
                )
            }
            try active.send(QueueSend(queue: 1, messages: messages, durable: true))
        }
        try standby.follow()
        #expect(standby.directory.rocksBytes > 8 << 20)
        try active.purge(1)
        try standby.follow()
        let deadline = hangDeadline()
        while standby.directory.rocksBytes > 4 << 20, monotonicNanoseconds() < deadline { sched_yield() }
        #expect(standby.directory.rocksBytes <= 4 << 20)
    }
}
