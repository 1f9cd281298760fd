import Consensus
import EmbeddedStore
import Foundation
import MemoryPorts
import NIOCore
import NIOPosix
import StorePorts
import TestSupport
import Testing

@testable import CellMember
@testable import Replication

/// What a standby hears of its store. If the store is damaged, the member replaces it; after other failures, it tries again.
@Suite struct StandbyThreadTests {
    /// What the first use of the store in a directory fails with.
    private func failure(in directory: String, applying change: [UInt8]? = nil) async throws -> StoreError.Code? {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let thread = StandbyThread(EmbeddedStoreConfiguration(directory: directory), eventLoop: loop)
        let promise = loop.makePromise(of: StoreError.Code?.self)
        loop.execute {
            let entries = change.map { [LogEntry(term: 1, kind: .change, data: $0)] } ?? []
            thread.perform(.apply(entries)) { error in
                thread.close { _ in promise.succeed(error?.code) }
            }
        }
        return try await promise.futureResult.get()
    }

    @Test func whatALaterVersionWroteIsNoDamage() async throws {
        let path = try TemporaryFolders.make("busbar-standby").path
        #expect(try await failure(in: path) == nil)
        #expect(try await failure(in: path, applying: [1, 99, 0]) == .failed)
        try FileManager.default.removeItem(atPath: path + "/rocksdb/CURRENT")
        #expect(try await failure(in: path) == .corrupt)
        let format = Array("busbar embedded store, format 99\n".utf8)
        try FilePart.write(format, to: path + "/format", at: 0)
        #expect(try await failure(in: path) == .failed)
    }

    /// Has a standby stop that knows how far the log is committed.
    private func save(
        _ bench: HistoryBench,
        committed: UInt64,
        after time: Duration = .zero
    ) async throws -> Result<UInt64, StoreError>? {
        let (path, configuration) = (bench.member + "/cell/log", EmbeddedStoreConfiguration(directory: bench.data))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let saved = loop.makePromise(of: Result<UInt64, StoreError>?.self)
        try await loop.submit {
            let clock = VirtualShard()
            let log = try CellLog(files: LogDirectory(path: path))
            let applier = CellApplier(log, on: StandbyThread(configuration, eventLoop: loop), clock: clock)
            applier.commit(upTo: committed)
            applier.save { result in withExtendedLifetime(applier) { saved.succeed(result) } }
            clock.advance(by: time)
        }.get()
        return try await saved.futureResult.get()
    }

    private func keys(_ bench: HistoryBench) throws -> [String] {
        let store = try StandbyStore.open(configuration: EmbeddedStoreConfiguration(directory: bench.data))
        defer { store.close() }
        return try store.configuration(prefix: "").map(\.key)
    }

    /// When the other members are lost, the store of this one is all that there is.
    @Test func aStandbyThatStopsHasWhatIsCommitted() async throws {
        let bench = try HistoryBench()
        #expect(try await save(bench, committed: 7)?.get() == 7)
        #expect(try keys(bench) == ["queue/a", "queue/b", "queue/c"])
    }

    /// The changes are more than the thread of the store takes at a time.
    @Test(arguments: [false, true])
    func aStandbyThatIsFarBehindCatchesUpOrSaysSo(isTimeUp: Bool) async throws {
        let bench = try HistoryBench()
        let last = try bench.addLargeChanges(count: 24, key: "d")
        let result = try await save(bench, committed: last, after: isTimeUp ? CellApplier.longestSaving : .zero)
        if isTimeUp {
            let error = #expect(throws: StoreError.self) { try result?.get() }
            #expect(error?.message.hasPrefix("the time was up") == true)
        } else {
            #expect(try result?.get() == last)
        }
        #expect(try keys(bench).contains("d23") == !isTimeUp)
    }

    @Test func aStandbyThatStopsTellsOfADamagedStore() async throws {
        let bench = try HistoryBench()
        #expect(try keys(bench).isEmpty)
        try FileManager.default.removeItem(atPath: bench.data + "/rocksdb/CURRENT")
        let result = try await save(bench, committed: 7)
        let error = #expect(throws: StoreError.self) { try result?.get() }
        #expect(error?.code == .corrupt)
    }

    /// Changes refer to earlier ones, back to the latest mark. In earlier formats they do not, so a member can begin behind any entry.
    @Test(arguments: [(1, 7), (StoreMark.formatWithReferences, 6)] as [(UInt8, UInt64)])
    func aMemberBeginsAnewAtAMark(format: UInt8, index: UInt64) async throws {
        let bench = try HistoryBench(format: format)
        let (path, configuration) = (bench.member + "/cell/log", EmbeddedStoreConfiguration(directory: bench.data))
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let persisted = loop.makePromise(of: UInt64.self)
        try await loop.submit {
            let clock = VirtualShard()
            let log = try CellLog(files: LogDirectory(path: path))
            let applier = CellApplier(log, on: StandbyThread(configuration, eventLoop: loop), clock: clock)
            applier.persistBytes = 1
            applier.onPersisted = { index in
                applier.onPersisted = nil
                applier.stop { persisted.succeed(index) }
            }
            applier.commit(upTo: 7)
            clock.advance(by: .milliseconds(20))
        }.get()
        #expect(try await persisted.futureResult.get() == index)
    }
}
