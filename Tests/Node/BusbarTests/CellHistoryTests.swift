import Foundation
import Glibc
import SansIO
import StorePorts
import Testing

@testable import CellMember
@testable import EmbeddedStore
@testable import busbar

/// `busbar restore --log --until`.
@Suite struct CellHistoryTests {
    private let bench: HistoryBench

    init() throws { bench = try HistoryBench() }

    /// What a restore fails with; nothing may be left of it.
    private func failure(until time: Timestamp? = nil, log: String? = nil) -> String {
        let error = #expect(throws: StoreError.self) { _ = try bench.restore(until: time, log: log) }
        let left = (try? FileManager.default.contentsOfDirectory(atPath: bench.data)) ?? []
        #expect(left.filter { $0 != "lock" }.isEmpty)
        return error?.message ?? ""
    }

    private func goAlone() throws -> [String] {
        try GoAloneCommand.leaveCell(EmbeddedStoreConfiguration(directory: bench.member)) { _ in [] }
    }

    @Test func aMemberDoesNotGoAloneIfItsLogDoesNotContinueItsStore() throws {
        func refusal() -> String { #expect(throws: BackupCommand.Failure.self) { try goAlone() }?.description ?? "" }
        try bench.shorten(to: 4)
        #expect(refusal().contains("has no store"))
        try FilePart.write(Array("10".utf8), to: bench.member + "/cell/checkpoint-index", at: 0)
        #expect(refusal().contains("may not continue its store"))
        #expect(CellDirectory.exists(in: bench.member))
    }

    /// The first attempt finds the store in use.
    @Test func aMemberGoesAloneWithItsWholeLog() throws {
        let configuration = EmbeddedStoreConfiguration(directory: bench.member)
        let used = try StandbyStore.open(configuration: configuration)
        #expect(throws: BackupCommand.Failure.self) { try goAlone() }
        #expect(CellDirectory.exists(in: bench.member))
        used.close()
        #expect(try goAlone().first == "The store has the changes up to entry 9.")
        #expect(!CellDirectory.exists(in: bench.member))
        #expect(FilePart.size(of: bench.member + "/cell.former/log/state") != nil)
        let store = try StandbyStore.open(configuration: configuration)
        defer { store.close() }
        #expect(try store.configuration(prefix: "").map(\.key) == ["queue/b", "queue/c"])
    }

    @Test func changesAreRepeatedUntilATime() throws {
        let before = bench.memberFiles
        let (lines, keys) = try bench.restore(until: HistoryBench.time(2) + .seconds(5))
        #expect(keys == ["a", "b", "c"])
        #expect(lines.last == "The last changes from the log are of 1970-01-01T00:17:00Z.")
        #expect(bench.memberFiles == before, "the log is only read")
    }

    @Test(arguments: ["", "/cell", "/cell/log"])
    func withoutATimeAllChangesAreRepeated(place: String) throws {
        let (lines, keys) = try bench.restore(log: bench.member + place)
        #expect(keys == ["b", "c"])
        #expect(lines.last?.hasSuffix("are of 1970-01-01T00:17:10Z. The log has no later ones.") == true)
    }

    @Test func laterRevocationsInTheLogStay() throws {
        let (old, new) = ("iam-key/global/111111111111/OLD", "iam-key/global/111111111111/NEW")
        try bench.add(at: 4, [old: 1, "edge-invitation/withdrawn": 1])
        try bench.add(at: 5, [old: nil, new: 1, "edge-invitation/withdrawn": nil, "queue/b": nil])
        let (lines, queues) = try bench.restore(until: HistoryBench.time(4))
        #expect(queues == ["b", "c"] && lines.contains("IAM access keys that stay deleted: 111111111111/OLD"))
        #expect(lines.contains { $0.hasSuffix("revocations are those of 1970-01-01T00:17:30Z.") })
        let store = try StandbyStore.open(configuration: EmbeddedStoreConfiguration(directory: bench.data))
        defer { store.close() }
        #expect(try store.configuration(prefix: "").map(\.key) == [new, "promoted/origins", "queue/b", "queue/c"])
        #expect(try store.skipSequences(0) >= 1 << 47)
    }

    @Test func aTimeBeforeTheBackupIsRefused() {
        #expect(failure(until: HistoryBench.time(0)).contains("is before the backup, which is of 1970-01-01T00:16:50Z"))
    }

    @Test func theBackupMustHaveAPlaceInTheLog() throws {
        try bench.write(place: nil)
        #expect(failure().contains("the backup was made of a single node"))
        try bench.write(place: .init(mark: PlacedMark(index: 4, time: HistoryBench.time(1)), end: 50))
        #expect(failure().contains("ends before the backup of 1970-01-01T00:16:50Z"))
        try bench.write(place: .init(mark: PlacedMark(index: 4, time: .zero), end: 5))
        #expect(failure().contains("belongs to another cell"))
    }

    @Test func aLogThatBeginsLaterTellsItsReach() throws {
        try bench.shorten(to: 6)
        let reason = "reaches back to 1970-01-01T00:17:00Z only, and the backup is of 1970-01-01T00:16:50Z"
        #expect(failure().contains(reason))
    }

    @Test func aDamagedLogIsRefused() throws {
        let path = bench.member + "/cell/log"
        let files = try FileManager.default.contentsOfDirectory(atPath: path).filter { $0.hasPrefix("log-") }.sorted()
        try FilePart.write([0xFF, 0xFF], to: "\(path)/\(files[2])", at: 100)
        #expect(failure().contains("cannot be read: "))
    }

    @Test func aNodeThatRunsKeepsItsLog() {
        let lock = open(bench.member + "/cell/lock", O_RDWR)
        defer { close(lock) }
        #expect(flock(lock, LOCK_EX | LOCK_NB) == 0)
        #expect(failure().contains("belongs to a node that runs"))
        #expect(failure(log: bench.folder.path).contains("has no log of a cell"))
    }
}
