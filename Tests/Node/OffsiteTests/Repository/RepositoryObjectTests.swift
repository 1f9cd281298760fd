import Foundation
import SansIO
import TLS
import Testing

@testable import Backups
@testable import Offsite
@testable import RootKeys

struct RepositoryObjectTests {
    let rig: RepositoryRig

    init() throws { rig = try RepositoryRig() }

    private func large(_ pieces: UInt8) -> [UInt8] {
        (1...pieces).reduce(into: []) { $0 += [UInt8](repeating: $1, count: CheckpointManifest.pieceBytes) }
    }

    @Test func aCheckpointTransfersOnlyNewPieces() throws {
        try rig.checkpoint(["rocksdb/a": large(2), "old": [1]])
        _ = try rig.restore()
        let before = Set(rig.names("/files/"))
        let files = ["rocksdb/a": large(2) + [5], "renamed": [1]]
        let uploaded = try rig.checkpoint(files)
        let added = rig.names("/files/").filter { !before.contains($0) }
        #expect(added.map { rig.bucket.objects[$0]?.count } == [uploaded.progress.transferredBytes])
        let calls = rig.bucket.calls.count
        let isEqual = try rig.restore().files == files
        #expect(isEqual)
        #expect(
            rig.bucket.calls[calls...].count { if case .get(let name) = $0 { name.contains("/files/") } else { false } }
                == 2
        )
    }

    @Test func anInterruptedUploadIsInvisibleAndResumed() throws {
        let contents = RepositoryRig.contents(["a": [1], "b": [2]])
        #expect(throws: CancellationError.self) {
            try rig.repository.upload(contents, at: rig.point, end: 0) { _ in throw CancellationError() }
        }
        #expect(throws: RepositoryFailure("the backup has no complete checkpoint yet")) { _ = try rig.restore() }
        #expect(try rig.repository.tail(of: .first) == nil)
        let second = try rig.checkpoint(["a": [1], "b": [2]])
        #expect(second.progress.transferredBytes == rig.repository.sealer.overheadBytes + 5)
    }

    @Test(arguments: [RepositoryDamage.Fault.missing, .truncated])
    func theNextCheckpointReplacesALostPiece(fault: RepositoryDamage.Fault) throws {
        try rig.checkpoint()
        for name in rig.names("/files/") { try rig.spoil(name, fault) }
        #expect(try rig.repository.tail(of: .first) == nil)
        try rig.checkpoint()
        #expect(try rig.reached() == rig.point)
    }

    @Test(arguments: [-13, -12, 500]) func aLargeChangeIsSplit(excess: Int) throws {
        try rig.checkpoint()
        let change = StoredChange(index: 3, bytes: [UInt8](repeating: 9, count: ObjectSealer.contentBytes + excess))
        try rig.upload(ChangeBatch(stream: 1, after: 0, last: 4, time: rig.time(1), changes: [change]))
        let isEqual = try rig.restore().changes == [change]
        #expect(isEqual)
        let parts = rig.names("/changes/")
        #expect(parts.count == (excess == -13 ? 1 : 2))
        guard parts.count == 2 else { return }
        try rig.spoil(parts[1], .missing)
        #expect(try rig.damage().object == parts[1])
    }

    @Test func objectsRevealNothingAndCannotBeSwapped() throws {
        try rig.checkpoint()
        let names = [try rig.run(1), try rig.run(1)]
        #expect(!rig.bucket.objects.values.contains { String(decoding: $0, as: UTF8.self).contains("secret") })
        rig.bucket.objects[names[1]] = rig.bucket.objects[names[0]]
        #expect(try rig.damage() == RepositoryDamage(names[1], .altered, lastRestorable: rig.time(1)))
    }

    @Test func aRepeatedUploadHasTheSameBytes() throws {
        let batch = rig.work(2)
        rig.bucket.setFaults { _ in .lostResponse }
        #expect(throws: BucketFailure.self) { try rig.upload(batch) }
        rig.bucket.setFaults { _ in nil }
        try rig.upload(batch)
        #expect(rig.bucket.overwritten.isEmpty && rig.names("/changes/").count == 1)
    }

    @Test func eitherRootKeyOpensTheBackupAfterARotation() throws {
        try rig.repository.put(RepositoryRig.wrapped(by: "second"), of: .first, now: rig.time(5))
        func key(with rootKey: String) throws -> StoreKey {
            try Repository.open(rig.bucket) { wrapped in
                guard wrapped.rootKey == rootKey else { throw RootKeyFailure("needs \(wrapped.rootKey)") }
                return RepositoryRig.key
            }.key
        }
        #expect(try key(with: "first") == RepositoryRig.key && key(with: "second") == RepositoryRig.key)
        #expect(throws: RootKeyFailure("needs second")) { try key(with: "third") }
        let first = rig.names("keys/")[0]
        try rig.spoil(first, .truncated)
        #expect(throws: RepositoryDamage(first, .truncated)) { try key(with: "first") }
        try rig.repository.put(rig.wrapped, of: .first, now: rig.time(9))
        #expect(try key(with: "first") == RepositoryRig.key)
        #expect(throws: RepositoryFailure.self) {
            try Repository.open(MemoryBucket()) { _ in RepositoryRig.key }
        }
    }

    @Test func anotherStoreIsRefused() throws {
        let other = try Repository(bucket: rig.bucket, key: StoreKey(bytes: Array(1...32)))
        let before = rig.bucket.objects
        #expect(throws: RepositoryFailure.self) { try other.put(rig.wrapped, of: .first, now: rig.time(1)) }
        #expect(rig.bucket.objects == before)
    }

    @Test(arguments: ["../a", "/a", "a//b", "a/./b", "", "a\0"]) func aPathCannotLeaveTheFolder(path: String) {
        #expect(throws: RepositoryFailure.self) { try rig.checkpoint([path: [1]]) }
        #expect(
            CheckpointManifest(CheckpointManifest(files: [.init(path: path, byteCount: 0, pieces: [])]).encoded) == nil
        )
    }
}
