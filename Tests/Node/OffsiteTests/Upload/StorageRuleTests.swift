import Foundation
import SansIO
import TestSupport
import Testing

@testable import Backups
@testable import Offsite

/// Buckets that archive or lock objects, and the check of a member's access.
@Suite struct StorageRuleTests {
    private func running() throws -> UploadScene {
        let scene = try UploadScene()
        for _ in 0..<2 {
            try scene.write()
            scene.settle()
        }
        return scene
    }

    private func passDays(_ count: Int, in scene: UploadScene, then act: () -> Void = {}) throws {
        for _ in 0..<count {
            act()
            try scene.write()
            scene.pass(.seconds(86_400))
            for _ in 0..<2 { scene.settle() }
        }
    }

    @Test(arguments: ["changes", "files", "checkpoints", "keys"]) func archivedObjectsAreUploadedAgain(folder: String)
        throws
    {
        let scene = try running()
        scene.bucket.archived = Set(scene.names(in: folder))
        let restore = {
            let chain = try scene.open(rootKey: "first").repository.restore(until: nil, into: MemoryCheckpoint())
            while try chain.next() != nil {}
            try chain.confirmEnd()
        }
        #expect(#expect(throws: RepositoryDamage.self, performing: restore)?.fault == .archived)
        scene.pass(.seconds(3_600))
        scene.uploader.stepCheckpoints()
        #expect((scene.status.recoveryPoint == nil) == (folder != "keys") && scene.status.archivedSeenAt != nil)
        scene.settle()
        try restore()
        try scene.expectCurrent()
    }

    @Test func archivedObjectsExpire() throws {
        let scene = try running()
        let first = scene.names(in: "checkpoints") + scene.names(in: "files")
        try passDays(4, in: scene) { scene.bucket.archived = Set(scene.names(in: "files")) }
        #expect(first.allSatisfy { scene.bucket.objects[$0] == nil })
    }

    @Test func pruningWaitsForLocksWithoutFailing() throws {
        let scene = try running()
        let first = scene.bucket.objects.keys
        scene.bucket.locked = Set(scene.names(in: "checkpoints"))
        try passDays(3, in: scene)
        #expect(scene.status.isPruningLocked && first.allSatisfy { scene.bucket.objects[$0] != nil })
        try scene.expectCurrent()
        let locked = scene.bucket.locked
        scene.bucket.locked = []
        try passDays(1, in: scene)
        #expect(!scene.status.isPruningLocked && locked.allSatisfy { scene.bucket.objects[$0] == nil })
    }

    @Test func whatPrecedesALockedCheckpointExpires() throws {
        let scene = try running()
        let first = Set(scene.bucket.objects.keys.filter { !$0.hasPrefix("keys/") })
        try passDays(1, in: scene)
        let second = try #require(scene.status.checkpoint)
        let needed = Set(try scene.repository.manifest(second).pieces.map { $0.text(.first) })
        try passDays(4, in: scene) { scene.bucket.locked = Set(scene.bucket.objects.keys).subtracting(first) }
        #expect(scene.status.isPruningLocked && first.intersection(scene.bucket.objects.keys).isSubset(of: needed))
        #expect(try scene.repository.verify().damage == [])
    }

    @Test func theAnswersOfS3AreUnderstood() {
        #expect(S3Bucket.contentMD5([]) == "1B2M2Y8AsgTpgAmY7PhCfg==")
        let objects = ["STANDARD", "GLACIER_IR", "GLACIER", "DEEP_ARCHIVE"].map {
            "<Contents><Key>a</Key><Size>1</Size><StorageClass>\($0)</StorageClass></Contents>"
        }
        let text = "<ListBucketResult><IsTruncated>false</IsTruncated>\(objects.joined())</ListBucketResult>"
        #expect(S3Bucket.page(Array(text.utf8), below: "")?.entries.map(\.isArchived) == [false, false, true, true])
        #expect(S3Bucket.cause(code: "InvalidObjectState", message: "") == .archived)
        #expect(
            S3Bucket.cause(code: "AccessDenied", message: "Access Denied because object protected by object lock.")
                == .locked
        )
        #expect(S3Bucket.cause(code: "AccessDenied", message: "Access Denied") == nil)
    }

    @Test(arguments: 0..<4) func theCheckOfAccessNeedsEveryKindOfCall(denied: Int) throws {
        let bucket = MemoryBucket()
        try BucketAccess.check(bucket, probe: 1, now: .zero)
        #expect(bucket.objects.isEmpty && bucket.calls.count == 4)
        let call = bucket.calls[denied]
        bucket.setFaults { $0 == call ? .denied : nil }
        #expect(throws: BucketFailure.self) { try BucketAccess.check(bucket, probe: 1, now: .zero) }
    }

    @Test func aReadOnlyBucketPassesOnNoChange() {
        let bucket = MemoryBucket()
        #expect(throws: BucketFailure.self) { try ReadOnlyBucket(bucket).put("a", [1]) }
        #expect(throws: BucketFailure.self) { try ReadOnlyBucket(bucket).delete("a") }
        #expect(bucket.calls == [])
    }

    @Test(arguments: [false, true]) func anOutageOfTheBucketCausesNoHandOver(isTemporary: Bool) {
        var watch = AccessWatch()
        let time = { (seconds: Int) in Timestamp.zero + .seconds(seconds) }
        watch.note(nil, at: time(0))
        #expect(!watch.isDue(at: time(599)) && watch.isDue(at: time(600)))
        watch.note(BucketFailure("away", isTemporary: isTemporary), at: time(600))
        #expect(watch.isDue(at: time(610)) && watch.problem(isLeader: true, at: time(2_099)) == nil)
        #expect((watch.problem(isLeader: false, at: time(600)) == nil) == isTemporary)
        #expect(watch.problem(isLeader: true, at: time(2_100)) != nil)
        watch.note(nil, at: time(2_101))
        #expect(watch.problem(isLeader: false, at: time(9_000)) == nil)
    }

    @Test(arguments: [0o770, 0o700]) func filesGetThePermissionsOfTheirDirectory(mode: Int) throws {
        let path = try TemporaryFolders.make("busbar-shared").path
        try Data().write(to: URL(fileURLWithPath: "\(path)/\(DirectoryBucket.marker)"))
        try #require(chmod(path, mode_t(mode)) == 0)
        try DirectoryBucket(path: path).put("keys/a", [1])
        let modes = try [".uploads", "keys", "keys/a"].map {
            try FileManager.default.attributesOfItem(atPath: "\(path)/\($0)")[.posixPermissions] as? Int
        }
        #expect(modes == [mode, mode, mode & 0o666])
        try BucketAccess.check(DirectoryBucket(path: path), probe: 1, now: .zero)
    }
}
