import EventModel
import Glibc
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// The marks in the log of a cell, and backups that the log continues.
@Suite("CellBackupTests")
struct CellBackupTests {
    private let log = RecordedLog()
    private let place = TestDirectory()
    private var backup: String { place.path + "/b" }

    private func run(_ count: Int, _ operations: inout RandomOperations, on test: StoreUnderTest) throws {
        for _ in 0..<count {
            let operation = operations.next()
            if operation != .reopen { operations.note(try operation.apply(to: test)) }
        }
    }

    /// A backup that is made while the store works, and the changes that follow it, give any later moment.
    @Test(arguments: 0..<TestScale.count(1, long: 3))
    func theLogContinuesABackup(run: Int) throws {
        let seed = getenv("STORE_TEST_SEED").flatMap { UInt64(String(cString: $0)) } ?? .random(in: 0 ... .max)
        print("CellBackupTests seed \(seed)")
        var operations = RandomOperations(seed: seed, eventBytes: 3_000)
        let active = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1000))
        try self.run(60, &operations, on: active)
        log.mark(at: .at(2000))
        var manifest: BackupManifest?
        active.embedded?.backUp(to: backup, as: .sample) { manifest = try? $0.get() }
        try self.run(60, &operations, on: active)
        active.shard.run { manifest != nil }
        let found = try Backup(at: backup)
        #expect(found.manifest == manifest)
        let start = try #require(found.manifest.log)
        let end = log.entries.count
        #expect(start.end <= UInt64(end))
        try self.run(40, &operations, on: active)
        let changes = log.entries[Int(start.mark.index) - 1..<end]
        #expect(changes.first.flatMap { StoreMark($0) } == StoreMark(time: start.mark.time, format: 1))

        let restored = TestDirectory()
        try found.restore(to: restored.path) { store throws(StoreError) in
            for change in changes { try store.apply(change) }
        }
        let standby = try StandbyUnderTest(log)
        try standby.follow(to: end)
        standby.store.close()
        let contents = try [restored, standby.directory].map { try StoreContents(copying: $0) }
        #expect(contents[0] == contents[1], "seed \(seed)")
    }

    @Test func aFailureLeavesNothingOfABackup() throws {
        let active = try StoreUnderTest(changes: log.makeQueue())
        log.mark(at: .at(1000))
        _ = try active.append([.sample(1, targets: [1])])
        _ = try active.shard.wait { active.embedded?.backUp(to: backup, as: .sample, completion: $0) }
        let restored = TestDirectory()
        let code = try errorCode {
            try Backup(at: backup).restore(to: restored.path) { store throws(StoreError) in
                try store.apply([1, 99])
            }
        }
        #expect(code == .corrupt)
        #expect(TestDirectory.entries(restored.path).map(\.name).filter { $0 != "lock" }.isEmpty)
    }

    @Test func aLoneStoreHasNoPlaceInALog() throws {
        let test = try StoreUnderTest()
        let manifest = try test.shard.wait { test.embedded?.backUp(to: backup, as: .sample, completion: $0) }
        #expect(manifest.log == nil && manifest.json.object?["log"] == nil)
    }

    @Test func theQueueKnowsWhichMarksTheFilesHavePassed() throws {
        let queue = log.makeQueue()
        #expect(queue.latestMark == nil && queue.format == 1)
        log.mark(at: .at(1))
        #expect(queue.latestMark == PlacedMark(index: 1, time: .at(1)))
        log.hold()
        let store = try WorkerThread(name: "test") {
            if let index = try? queue.commit([[1]]) { queue.wrote(upTo: index) }
        }
        log.wait(submissions: 1)
        log.mark(at: .at(2), format: 2)
        #expect(queue.latestMark == PlacedMark(index: 1, time: .at(1)), "the change before the mark is not written")
        #expect(queue.latestIndex == 3 && queue.format == 2)
        log.release()
        store.join()
        #expect(queue.latestMark == PlacedMark(index: 3, time: .at(2)))
    }

    @Test func aStandbySaysWhenItNeedsALaterVersion() throws {
        let directory = TestDirectory()
        let configuration = EmbeddedStoreConfiguration.small(directory.path)
        let marks = (1...2).map { StoreMark(time: .at(5), format: UInt8($0)) }
        #expect(marks.map { StoreMark($0.entry) } == marks)
        #expect(StoreMark([1, 4, 7]) == nil && StoreMark([]) == nil)
        let earlier = try StandbyStore(configuration, files: .system, newestFormat: 1)
        try earlier.apply(marks[0].entry)
        let error = #expect(throws: StoreError.self) { try earlier.apply(marks[1].entry) }
        #expect(error?.message.contains("upgrade this node to the version of the others") == true)
        earlier.close()
        let later = try StandbyStore(configuration, files: .system, newestFormat: 2)
        for mark in marks { try later.apply(mark.entry) }
        later.close()
    }
}
