import EventModel
import MemoryPorts
import Router
import SansIO
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport

/// A chunk that was read ahead is told from a fresh one by a block that the store has lost meanwhile.
@Suite struct PastReadsTests {
    private let scene: LogScene
    private let past: PastReads

    /// Each event fills a chunk.
    init() throws {
        scene = try LogScene()
        let data = Array("\"\(String(repeating: "x", count: PastReads.chunkBytes.upperBound))\"".utf8)
        for _ in 1...4 { try scene.publish([PublishedEntry(data: data[...], contentType: "application/json")]) }
        scene.restart()
        past = PastReads(scene.node.router.context.clock)
    }

    /// The sequences of a chunk.
    private func read(from sequence: UInt64, bytes: Int = PastReads.chunkBytes.upperBound) throws -> [UInt64] {
        let (log, account) = (try scene.log, RouterScene.b)
        var result: Result<LogPage, StoreError>?
        past.run(for: account) { [past] release in
            past.read(log, from: sequence, bytes: bytes, for: account) {
                result = $0
                release()
            }
        }
        scene.node.shard.run()
        return try #require(result).get().events.map { $0.sequence }
    }

    @Test func aFastReaderFindsItsNextChunksReadAlready() throws {
        #expect(try read(from: 1) == [1])
        for sequence: UInt64 in 2...4 {
            try scene.removeBlock(with: sequence)
            #expect(try read(from: sequence) == [sequence])
        }
    }

    @Test func aReaderOfSmallChunksCausesNoFurtherRead() throws {
        #expect(try read(from: 1, bytes: PastReads.chunkBytes.lowerBound) == [1])
        try scene.removeBlock(with: 2)
        #expect(try read(from: 2) == [3])
    }

    @Test func aChunkThatNobodyAsksForIsDropped() throws {
        #expect(try read(from: 1) == [1])
        try scene.removeBlock(with: 2)
        scene.advance(by: PastReads.patience * 2)
        #expect(try read(from: 2) == [3])
    }

    @Test func aReaderAtAnotherPositionGetsItsOwnEvents() throws {
        #expect(try read(from: 1) == [1])
        #expect(try read(from: 3) == [3])
        #expect(try read(from: 2) == [2])
    }

    @Test func aReaderWaitsForTheChunkThatIsUnderWay() throws {
        let (log, account) = (try scene.log, RouterScene.b)
        var sequences: [UInt64] = []
        func goOn(from sequence: UInt64) {
            past.run(for: account) { [past] release in
                past.read(log, from: sequence, bytes: PastReads.chunkBytes.upperBound, for: account) { result in
                    release()
                    guard case .success(let page) = result else { return }
                    sequences += page.events.map { $0.sequence }
                    if page.next < log.head.next { goOn(from: page.next) }
                }
            }
        }
        goOn(from: 1)
        scene.node.shard.run()
        #expect(sequences == [1, 2, 3, 4])
    }
}
