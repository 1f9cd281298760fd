import EmbeddedStore
import Foundation
import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import CellMember
@testable import Replication

@Suite struct CheckpointTransferTests {
    private let bench: CheckpointBench

    init() throws { bench = try CheckpointBench() }

    @Test func aMemberGetsEveryFile() throws {
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
        try Backup(at: bench.folder.path + "/fetched").verify()
        #expect(bench.askedBytes() == 5_000_014, "no byte twice")
        #expect(bench.progress.first == CatchUpProgress(.copy, remainingBytes: 5_000_014))
        #expect(bench.progress.last == CatchUpProgress(.copy, doneBytes: 5_000_014))
        #expect(bench.kept == [400])
        #expect(bench.source.counters == CheckpointCounters(made: 1, failed: 0, sentBytes: 5_000_014))
    }

    @Test func aBrokenTransferGoesOnWhereItEnded() {
        bench.pass = { pieces, reply in pieces < 2 ? reply : nil }
        #expect(bench.fetch() == .failure(StoreError(.failed, "")))
        let asked = bench.pieces.count
        bench.pass = { $1 }
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
        let present = bench.pieces[0].count + bench.pieces[1].count
        #expect(bench.pieces[asked].offset == present, "two pieces were there")
        #expect(bench.askedBytes(from: asked) == 5_000_014 - present)
    }

    @Test func aShortInterruptionIsNoFailure() {
        var broken = 0
        bench.pass = { pieces, reply in
            guard pieces >= 1, broken < 5 else { return reply }
            broken += 1
            return nil
        }
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
    }

    @Test func aDamagedFileIsFetchedAgain() {
        func damaged(_ reply: PeerReply) -> PeerReply {
            var reply = reply
            if reply.body.count > 10_000 { reply.body[5_000] ^= 1 }
            return reply
        }
        bench.pass = { pieces, reply in pieces == 1 ? damaged(reply) : reply }
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
        #expect(bench.askedBytes() == 10_000_014, "the long file twice")
        bench.files["journal/1"]?.append(0)
        bench.restartSource()
        bench.pass = { damaged($1) }
        #expect(bench.fetch() == .failure(StoreError(.corrupt, "")))
    }

    /// What a crash has left of the last bytes may be anything.
    @Test func filesFromBeforeARestartAreChecked() throws {
        #expect(bench.fetch() == .success(400))
        try FilePart.write([9], to: bench.folder.path + "/fetched/sequence", at: 1)
        let asked = bench.pieces.count
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
        #expect(bench.pieces[asked...].map(\.file) == ["sequence"])
    }

    @Test func anotherCheckpointReplacesTheFormerOne() {
        bench.pass = { [bench] pieces, reply in
            if pieces == 1 {
                bench.files["rocksdb/CURRENT"] = Array("MANIFEST-2\n".utf8)
                bench.files["journal/2"] = nil
                bench.index = 500
                bench.restartSource()
            }
            return reply
        }
        #expect(bench.fetch() == .success(500))
        #expect(bench.fetched == bench.files)
    }

    @Test func aLaterCheckpointReusesTheFilesThatItShares() {
        #expect(bench.fetch() == .success(400))
        bench.files["sequence"] = [3, 2, 1]
        bench.files["rocksdb/CURRENT"] = nil
        bench.index = 500
        bench.restartSource()
        let asked = bench.pieces.count
        #expect(bench.fetch() == .success(500))
        #expect(bench.fetched == bench.files)
        #expect(bench.pieces[asked...].map(\.file) == ["sequence"])
    }

    @Test func aFullDiskEndsTheTransferUntilThereIsRoom() throws {
        #expect(bench.fetch(freeBytes: 5_000_000) == .failure(StoreError(.full, "")))
        #expect(bench.pieces.isEmpty)
        let file = URL(fileURLWithPath: bench.folder.path + "/fetched/journal/1")
        try FileManager.default.createDirectory(
            at: file.deletingLastPathComponent(),
            withIntermediateDirectories: true
        )
        try FileManager.default.createSymbolicLink(atPath: file.path, withDestinationPath: "/dev/full")
        #expect(bench.fetch() == .failure(StoreError(.full, "")))
        try FileManager.default.removeItem(at: file)
        #expect(bench.fetch() == .success(400))
        #expect(bench.fetched == bench.files)
    }

    @Test func aCheckpointGoesWhenNobodyAsksAnyMore() throws {
        let given = bench.folder.path + "/given"
        #expect(bench.fetch() == .success(400))
        bench.shard.advance(by: .seconds(50))
        #expect(try FileManager.default.contentsOfDirectory(atPath: given).count == 1)
        bench.shard.advance(by: .seconds(15))
        #expect(!FileManager.default.fileExists(atPath: given))
        #expect(bench.kept == [400, nil])
        bench.index = 600
        #expect(bench.fetch() == .success(600))
        bench.restartSource()
        bench.shard.run()
        #expect(!FileManager.default.fileExists(atPath: given), "a new process removes what the former one has left")
    }

    /// A large checkpoint takes long to install, and the member then needs the log that follows it.
    @Test func aCheckpointStaysWhileAMemberInstallsIt() {
        let result = bench.fetch(install: {
            bench.shard.advance(by: .seconds(3600))
            #expect(bench.kept == [400])
        })
        #expect(result == .success(400))
        bench.shard.advance(by: .seconds(65))
        #expect(bench.kept == [400, nil])
    }

    /// The log of a member whose store is damaged may begin after a checkpoint that others still fetch.
    @Test func aMemberWaitsForACheckpointThatItsLogFollows() {
        let result = bench.fetch(install: {
            bench.index = 500
            #expect(bench.fetch(notBefore: 450) == nil)
        })
        #expect(result == .success(400))
        let start = bench.shard.now
        #expect(bench.fetch(notBefore: 450) == .success(500))
        #expect(bench.shard.now - start < .seconds(15), "nobody uses the earlier one any more")
    }

    /// The log of the active member grows as long as it keeps a checkpoint.
    @Test func aCheckpointDoesNotStayForAMemberWithoutRoom() {
        for _ in 0..<15 {
            #expect(bench.fetch(freeBytes: 5_000_000) == .failure(StoreError(.full, "")))
            bench.shard.advance(by: .seconds(5))
        }
        #expect(bench.kept.contains(nil))
        var folder = CheckpointFolder(path: bench.folder.path + "/fetched")
        folder.freeBytes = { _ in 5_000_000 }
        #expect(folder.missingSpace == 5_000_017, "the checkpoint, and a copy of all but the tables")
        folder.freeBytes = { _ in 20_000_000 }
        #expect(folder.missingSpace == 0)
        folder.reserve = 20_000_000
        #expect(folder.missingSpace == 10_000_017)
    }

    @Test func theActiveMemberSaysWhyThereIsNoCheckpoint() {
        bench.failure = StoreError(.full, "no room")
        guard case .failure(let error)? = bench.fetch() else {
            Issue.record("there is no checkpoint")
            return
        }
        #expect(error.message == "the checkpoint cannot be made: full: no room")
        bench.failure = nil
        #expect(bench.fetch() == .success(400))
        #expect(bench.source.counters.failed == 1)
    }

    @Test(arguments: [
        ("sequence", 0, 3, 200), ("sequence", 1, 3, 400), ("sequence", 4, 1, 400), ("sequence", .max, 1, 400),
        ("sequence", 0, 5 << 20, 400), ("../member", 0, 1, 400), ("manifest.json", 0, 1, 400),
    ])
    func onlyPiecesOfTheCheckpointAreGiven(file: String, offset: Int, count: Int, status: Int) throws {
        #expect(bench.fetch() == .success(400))
        var piece = try #require(bench.pieces.first)
        (piece.file, piece.offset, piece.count) = (file, offset, count)
        func ask() -> Int? {
            let reply = KeptReply()
            var request = HTTPRequest.admin("POST", CheckpointPiece.path)
            request.body = piece.encoded
            bench.source.answer(request, reply)
            bench.shard.run()
            return reply.response?.status
        }
        #expect(ask() == status)
        piece.id ^= 1
        piece.count = 1
        #expect(ask() == 410)
    }
}
