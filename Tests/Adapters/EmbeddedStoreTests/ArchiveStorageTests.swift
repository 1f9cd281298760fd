import EventModel
import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// How archives are on disk: small, without what expired, and readable beside damaged places.
@Suite("ArchiveStorageTests")
struct ArchiveStorageTests {
    private let injector = FaultInjector()

    private static func write(_ day: Int64, _ events: [ArchivedEvent], archive: UInt64 = 7) -> ArchiveWrite {
        ArchiveWrite(archive: archive, day: day, events: events, durable: true)
    }

    /// Events that cannot be compressed, of which each has a minute of its own.
    private static func fill(_ test: StoreUnderTest, archive: UInt64 = 7, day: Int64 = 1, count: Int) throws {
        let events = (0..<count).map { number in
            ArchivedEvent(time: .at(Int64(number) * 60_000), envelope: noise(number, 10_000))
        }
        for first in stride(from: 0, to: count, by: 20) {
            try test.archive(write(day, Array(events[first..<min(first + 20, count)]), archive: archive))
        }
    }

    /// Damages the largest of RocksDB's files.
    private static func damage(_ test: StoreUnderTest, count: Int) throws {
        let rocks = test.directory.path + "/rocksdb"
        let tables = TestDirectory.entries(rocks).map(\.name).filter { $0.hasSuffix(".sst") }.map { "\(rocks)/\($0)" }
        let sizes = try tables.map { try TestFile.read($0).count }
        let largest = try #require(zip(tables, sizes).max { $0.1 < $1.1 })
        try TestFile.damage(largest.0, at: largest.1 / 3, count: count)
    }

    @Test func eventsTakeLittleSpace() throws {
        let test = try StoreUnderTest()
        let events = (0..<1000).map { number in
            let text =
                "{\"detail-type\":\"Order Placed\",\"source\":\"shop.orders\",\"detail\":{\"order\":\(number * 7919)}}"
            return ArchivedEvent(time: .at(Int64(number)), envelope: Array(text.utf8))
        }
        try test.archive(Self.write(1, events))
        let plain = events.reduce(0) { $0 + $1.envelope.count }
        let size = try #require(try test.archiveDays(7).first?.size)
        #expect(size.events == 1000)
        #expect(size.bytes < plain / 3)
        #expect(try test.archived(.all(7)).events == events)
    }

    /// The events are archived once and for all, although the journal has no note of their deliveries yet.
    @Test func aCrashBringsNoArchivedEventBack() throws {
        var test = try StoreUnderTest { $0.lazySynchronisationMilliseconds = 3_600_000 }
        let sequences = try test.append((0..<30).map { .sample($0, targets: [1, 2]) })
        let refs = sequences.prefix(20).map { DeliveryRef(event: $0, target: 1) }
        let events = (0..<20).map { ArchivedEvent.sample($0, minute: 1) }
        try test.archive(ArchiveWrite(archive: 7, day: 1, events: events, settling: refs, durable: false))
        for _ in 0..<2 {
            test = try test.crash()
            let targets = try test.recover().records.map(\.targets)
            #expect(targets == (0..<30).map { $0 < 20 ? [2] : [1, 2] })
            #expect(try test.archived(.all(7)).events == events)
        }
    }

    @Test(arguments: [8, 2_000, 60_000])
    func aDamagedPlaceCostsOnlyItsEvents(damagedBytes: Int) throws {
        let test = try StoreUnderTest()
        try Self.fill(test, count: 60)
        // Reading RocksDB's log again moves the rows to tables.
        try test.reopen()
        try Self.damage(test, count: damagedBytes)
        let whole = try test.archived(.all(7))
        let found = Set(whole.events.map(\.time.minute))
        let lost = Set(0..<60).subtracting(found)
        // Each event has a block, and damage at its edge costs two.
        #expect((1...damagedBytes / 10_000 + 2).contains(lost.count))
        #expect(whole.damage.count == 1)
        // The last event before the damage was found, but others of its minute may be lost.
        let minutes = try [#require(lost.min()) - 1, #require(lost.max())].map { CivilTime(.at($0 * 60_000)).iso8601 }
        #expect(whole.damage.first?.contains("lost events of the minutes \(minutes[0]) to \(minutes[1])") == true)
        #expect(whole.events.allSatisfy { $0.envelope == noise(Int($0.time.minute), 10_000) })
        var reading = ArchiveReading.all(7, bytes: 25_000)
        var events: [ArchivedEvent] = []
        repeat {
            let page = try test.archived(reading)
            events += page.events
            reading.after = page.cursor
        } while reading.after != nil
        #expect(events == whole.events)
        // Everything else goes on.
        try test.archive(Self.write(2, [.sample(1, minute: 100)]))
        #expect(try test.expireArchive(7, before: 2).events == 60)
        #expect(try test.archived(.all(7)) == ArchivePage(events: [.sample(1, minute: 100)]))
    }

    @Test func aCompactionOfADamagedPlaceFailsNoWrite() throws {
        let test = try StoreUnderTest { $0.spaceDelayMilliseconds = 3_600_000 }
        for _ in 0..<2 {
            try Self.fill(test, count: 60)
            try test.reopen()
        }
        try Self.damage(test, count: 8)
        let everything = SpacePlan.Part(family: .archive, first: RowKey(0), last: RowKey(.max, .max, .max, .max))
        func compact() throws {
            let work = { @Sendable (engine: RocksEngine) throws(StoreError) in
                try engine.database.space.compact(everything)
            }
            try test.shard.wait { test.embedded?.submit(.whenWritten, work, completion: $0) }
        }
        try compact()
        let change = [ConfigurationChange(key: "k", value: [1])]
        try test.configure(change)
        #expect(test.embedded?.integrity.isCorrupt == true)
        try compact()
        for _ in 0..<10 { try test.configure(change) }
        let page = try test.archived(.all(7))
        #expect((100..<120).contains(page.events.count) && !page.damage.isEmpty)
    }

    @Test func aFullDiskTakesNoEventsAndExpiresThem() throws {
        let test = try StoreUnderTest(files: injector.files) { $0.minimumFreeBytes = 1 << 20 }
        try test.archive(Self.write(1, [.sample(1, minute: 1)]))
        let sequence = try test.append([.sample(1, targets: [4])])[0]
        injector.set { $0.freeBytes = 1000 }
        let deadline = hangDeadline()
        while !test.store.statistics.isFull { try #require(monotonicNanoseconds() < deadline) }
        var write = Self.write(2, [.sample(2, minute: 2)])
        write.settling = [DeliveryRef(event: sequence, target: 4)]
        #expect(try errorCode { try test.archive(write) } == .full)
        #expect(try test.archived(.all(7)).events.count == 1)
        #expect(try test.expireArchive(7, before: 2).events == 1)
        injector.set { $0.freeBytes = 1 << 40 }
        #expect(test.becomesRoomy())
        #expect(test.store.statistics.unresolvedDeliveries == 1)
        try test.archive(write)
        #expect(try test.archived(.all(7)).events == write.events)
    }

    @Test(arguments: [false, true])
    func expiredDaysLeaveTheDisk(reopens: Bool) throws {
        let directory = TestDirectory()
        let patient = try StoreUnderTest(directory: directory) { $0.spaceDelayMilliseconds = reopens ? 3_600_000 : 0 }
        for archive: UInt64 in 6...8 {
            for day: Int64 in 1...3 {
                try Self.fill(patient, archive: archive, day: day, count: archive == 7 ? 300 : 3)
            }
        }
        #expect(directory.rocksBytes > 8 << 20)
        #expect(try patient.expireArchive(7, before: 3).events == 600)
        var test = patient
        if reopens {
            patient.close()
            test = try StoreUnderTest(directory: directory) { $0.spaceDelayMilliseconds = 0 }
        }
        #expect(try test.shrinks(below: 7 << 20), "\(directory.rocksBytes) bytes are left")
        #expect(try test.archived(.all(7)).events.count == 300)
        for archive: UInt64 in [6, 8] { #expect(try test.archived(.all(archive)).events.count == 9) }
        #expect(try test.expireArchive(7, before: nil).events == 300)
        #expect(try test.shrinks(below: 4 << 20), "\(directory.rocksBytes) bytes are left")
        for archive: UInt64 in [6, 8] { #expect(try test.archived(.all(archive)).events.count == 9) }
    }

    /// The RocksDB thread compresses small writes itself, and another thread the large ones.
    @Test func smallAndLargeWritesKeepTheirOrder() throws {
        let test = try StoreUnderTest()
        let sizes = [100, EmbeddedStore.directArchiveBytes + 1, 100, EmbeddedStore.directArchiveBytes, 100]
        let events = sizes.enumerated().map { ArchivedEvent(time: .at(Int64($0)), envelope: noise($0, $1)) }
        var completed: [Int] = []
        for (number, event) in events.enumerated() {
            test.store.archive(Self.write(1, [event])) { if case .success = $0 { completed.append(number) } }
        }
        #expect(try test.archived(.all(7)).events == events)
        try test.reopen()
        #expect(completed == Array(events.indices))
    }

    /// What was requested before the store closes is written.
    @Test func closingWritesWhatIsBeingCompressed() throws {
        let test = try StoreUnderTest()
        var outcomes: [Bool] = []
        for minute in 0..<20 {
            let events = (0..<100).map { ArchivedEvent.sample($0, minute: Int64(minute), byteCount: 6000) }
            test.store.archive(Self.write(1, events)) { outcomes.append((try? $0.get()) != nil) }
        }
        try test.reopen()
        #expect(outcomes == Array(repeating: true, count: 20))
        #expect(try test.archived(.all(7)).events.count == 2000)
    }

    @Test func aBackupHasTheArchives() throws {
        let test = try StoreUnderTest()
        try Self.fill(test, count: 30)
        let place = TestDirectory()
        _ = try test.shard.wait { test.embedded?.backUp(to: place.path + "/b", as: .sample, completion: $0) }
        let restored = TestDirectory()
        try Backup(at: place.path + "/b").restore(to: restored.path)
        let other = try StoreUnderTest(directory: restored)
        #expect(try other.archived(.all(7)) == test.archived(.all(7)))
        #expect(try other.archiveDays(7) == test.archiveDays(7))
    }

    @Test func aStandbyFollowsTheExpiryOfAnArchive() throws {
        let log = RecordedLog()
        let test = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1), format: StoreMark.oldestMemberFormat)
        try test.archive(Self.write(1, [.sample(1, minute: 1)]))
        #expect(try test.expireArchive(7, before: nil).events == 1)
        let standby = try StandbyUnderTest(log)
        try standby.follow()
        standby.store.close()
        #expect(try StoreUnderTest(directory: standby.directory).archiveDays(7).isEmpty)
    }

    @Test func aRowThatWasChangedIsNotTakenForEvents() throws {
        let events = (0..<50).map { ArchivedEvent.sample($0, minute: 1) }
        let row = try PackedBlock(ArchiveBlock(minute: 1, sequence: 1, events: events)).row
        #expect(PackedBlock.events(of: row) == events)
        for count in [0, 1, 12, 13, 20, row.count - 1] {
            #expect(PackedBlock.events(of: Array(row.prefix(count))) == nil)
        }
        for place in row.indices {
            var changed = row
            changed[place] ^= 0x55
            // The row has no sum of its own, because RocksDB's blocks have one. What is found must only be whole.
            if let found = PackedBlock.events(of: changed) { #expect(found.count <= events.count, "byte \(place)") }
        }
    }
}
