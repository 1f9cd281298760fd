import Foundation
import RootKeys
import SansIO
import Synchronization
import TLS
import TestSupport
import Testing

@testable import Backups
@testable import Offsite

@Suite struct UploaderTests {
    private func running(isInCell: Bool = false, _ change: (inout UploadPolicy) -> Void = { _ in }) throws
        -> UploadScene
    {
        let scene = try UploadScene(isInCell: isInCell, change)
        try scene.write()
        scene.settle()
        try scene.write()
        scene.settle()
        return scene
    }

    @Test(arguments: [false, true]) func thereIsNoRecoveryPointBeforeTheManifest(isInCell: Bool) throws {
        let scene = try UploadScene(isInCell: isInCell)
        try scene.write()
        #expect(scene.uploader.stepCheckpoints() < .seconds(1))
        scene.uploader.stepCheckpoints()
        #expect(scene.names(in: "checkpoints") == [], "the manifest waits for the changes")
        scene.uploader.stepChanges()
        #expect(scene.status.recoveryPoint == nil && scene.names(in: "changes").count == 1)
        scene.uploader.stepCheckpoints()
        try scene.expectCurrent()
        try scene.write()
        scene.uploader.stepChanges()
        #expect(scene.names(in: "changes").count == 1, "changes wait for the interval")
        try scene.expectHonest()
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.checkpoints == 1 && scene.status.gaps == 0)
    }

    @Test func aHurriedUploadSkipsOneInterval() throws {
        let scene = try running()
        for isHurried in [true, true, false] {
            try scene.write()
            let written = scene.now
            scene.pass(.milliseconds(1))
            if isHurried { scene.uploader.hurry() }
            scene.uploader.stepChanges()
            #expect((scene.status.currentAt > written) == isHurried)
        }
    }

    @Test(arguments: [false, true]) func changesFlowWhileAPeriodicCheckpointUploads(isInCell: Bool) throws {
        let scene = try running(isInCell: isInCell) { $0.checkpointFloorBytes = 0 }
        let size = try #require(try scene.repository.tail(of: .first)).checkpointBytes
        for _ in 0...size / 80_000 {
            try scene.write(bytes: 80_000)
            scene.settle()
        }
        #expect(scene.status.checkpoints == 1, "checkpoints have a pause between them")
        scene.pass(.seconds(300))
        let rounds = Mutex(0)
        scene.bucket.setFaults { [unowned scene] call in
            guard case .put(let name) = call, name.contains("/files/"), rounds.withLock({ $0 }) < 2 else { return nil }
            rounds.withLock { $0 += 1 }
            #expect(throws: Never.self) {
                try scene.write()
                scene.pass(.seconds(2))
                scene.uploader.stepChanges()
                try scene.expectCurrent()
            }
            return nil
        }
        scene.settle()
        #expect(rounds.withLock { $0 } == 2 && scene.status.checkpoints == 2 && scene.status.gaps == 0)
        try scene.expectCurrent()
    }

    @Test func aFullBatchDoesNotWaitAndClaimsOnlyItsMarks() throws {
        let scene = try running { $0.batchBytes = 15_000 }
        for _ in 0..<4 {
            try scene.write(bytes: 10_000)
            scene.pass(.seconds(1))
        }
        #expect(scene.uploader.stepChanges() == .zero)
        try scene.expectHonest()
        #expect(scene.uploader.stepChanges() == .zero)
        #expect(try scene.restore().count == scene.written.count - 2)
        for _ in 0..<2 { scene.settle() }
        try scene.expectCurrent()
    }

    @Test func aLeaderWithoutItsLeaseClaimsNoLaterTime() throws {
        let scene = try running(isInCell: true)
        let before = scene.status
        scene.shared.hasLease.withLock { $0 = false }
        scene.pass(.seconds(100))
        scene.settle()
        #expect(scene.status.recoveryPoint == before.recoveryPoint && scene.status.currentAt == before.currentAt)
    }

    @Test func anIdleHourCostsAHeartbeatAndTwoListingsAMinute() throws {
        let scene = try running()
        scene.pass(.seconds(60))
        scene.settle()
        let before = scene.status.requests
        for _ in 0..<1_800 { scene.settle() }
        let added = { (request: UploadStatus.Request) in (scene.status.requests[request] ?? 0) - (before[request] ?? 0)
        }
        #expect(added(.put) == 60 && (120...130).contains(added(.list)) && added(.get) == 2 && added(.delete) == 0)
        scene.pass(.seconds(2 * 86_400))
        scene.settle()
        scene.pass(.seconds(2 * 86_400))
        scene.settle()
        #expect(scene.status.checkpoints == 2, "only a day with changes ends with a checkpoint")
    }

    @Test(arguments: MemoryBucket.Fault.allCases) func aShortOutageLeavesNoGap(fault: MemoryBucket.Fault) throws {
        let scene = try running()
        let point = scene.status.recoveryPoint
        scene.fail(fault)
        for _ in 0..<3 {
            try scene.write()
            scene.settle()
        }
        #expect(scene.status.recoveryPoint == point && scene.status.lag(at: scene.now) >= .seconds(6))
        #expect(scene.status.failures[.changes] != nil)
        scene.fail(nil)
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.gaps == 0 && scene.status.checkpoints == 1)
    }

    @Test(arguments: [false, true]) func aLongOutageIsAGapThatACheckpointEnds(isInCell: Bool) throws {
        let scene = try running(isInCell: isInCell)
        let point = try #require(scene.status.recoveryPoint)
        scene.fail(.unavailable)
        try scene.overflow()
        scene.settle()
        #expect(scene.status.gaps == 1 && scene.status.lastGap == UploadStatus.Gap(from: point.time))
        // The new stream's changes arrive, and its checkpoint does not.
        scene.bucket.setFaults { if case .put(let name) = $0, name.contains("/checkpoints/") { .denied } else { nil } }
        scene.settle()
        #expect(scene.status.recoveryPoint == point && scene.status.failures[.checkpoint] != nil)
        try scene.expectHonest()
        scene.fail(nil)
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.gaps == 1 && scene.status.lastGap?.to == scene.status.checkpoint?.time)
    }

    @Test func theNextLeaderContinuesWithoutACheckpoint() throws {
        let scene = try running(isInCell: true)
        try scene.write()
        scene.fail(.lostResponse)
        scene.settle()
        try scene.write()
        scene.fail(nil)
        try scene.restart()
        scene.uploader.stepCheckpoints()
        #expect(scene.status.recoveryPoint != nil)
        try scene.expectHonest()
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.checkpoints == 0 && scene.status.gaps == 0 && scene.bucket.overwritten == [])
        try scene.overflow()
        try scene.restart()
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.checkpoints == 1 && scene.status.gaps == 1)
    }

    @Test func aRestartedNodeReportsTheFormerPointUntilItsCheckpoint() throws {
        let scene = try running()
        let point = try #require(scene.status.recoveryPoint)
        try scene.write()
        try scene.restart()
        scene.pass(.seconds(5))
        scene.uploader.stepCheckpoints()
        scene.uploader.stepChanges()
        #expect(scene.status.recoveryPoint == point)
        let restored = try scene.restore(until: point.time)
        #expect(restored.isWhole && restored.count == 2)
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.status.gaps == 0)
    }

    @Test(arguments: ["changes", "files", "checkpoints", "keys"], [false, true])
    func objectsThatSomethingElseDeletesAreReplaced(folder: String, isInCell: Bool) throws {
        let scene = try running(isInCell: isInCell)
        for name in scene.names(in: folder) { scene.bucket.objects[name] = nil }
        scene.pass(.seconds(3_600))
        scene.uploader.stepCheckpoints()
        #expect((scene.status.recoveryPoint == nil) == (folder != "keys"))
        scene.settle()
        try scene.expectCurrent()
        #expect(scene.names(in: "keys").count == 1)
    }

    @Test func oldCheckpointsAndKeysExpire() throws {
        let scene = try running()
        let first = scene.names(in: "checkpoints") + scene.names(in: "keys")
        scene.shared.key.withLock { $0 = UploadScene.wrapped(by: "second") }
        scene.pass(.seconds(1))
        scene.uploader.stepWatch()
        #expect(scene.names(in: "keys").count == 2, "a rotated key does not wait for a checkpoint")
        scene.bucket.setFaults { if case .delete = $0 { .denied } else { nil } }
        for _ in 0..<4 {
            try scene.write()
            scene.pass(.seconds(86_400))
            scene.settle()
        }
        #expect(Array(scene.status.failures.keys) == [.pruning] && scene.status.checkpoints == 5)
        scene.fail(nil)
        scene.pass(.seconds(600))
        scene.settle()
        #expect(first.allSatisfy { scene.bucket.objects[$0] == nil })
        try scene.expectCurrent()
        #expect(try scene.restore(until: scene.now + .seconds(-2 * 86_400)).count == 5)
    }

    @Test func aPromotionInTheBucketEndsTheUploads() throws {
        let scene = try running()
        let (successor, point) = (Incarnation(epoch: 1, id: 9), try #require(scene.status.recoveryPoint))
        try scene.repository.put(
            IncarnationRecord(incarnation: successor, branch: point, time: scene.now, succession: [])
        )
        try scene.write()
        scene.pass(.seconds(8))
        scene.settle()
        #expect(scene.shared.successors.withLock { $0 } == [successor] && scene.status.recoveryPoint == nil)
        let objects = scene.bucket.objects.count
        try scene.write()
        scene.pass(.seconds(2))
        scene.uploader.stepChanges()
        #expect(scene.bucket.objects.count == objects)
    }

    @Test func nothingIsWrittenWithoutAKeyOrOverAnotherStore() throws {
        let scene = try UploadScene()
        let key = try #require(scene.shared.key.withLock { $0.take() })
        scene.settle()
        #expect(scene.status.failures[.checkpoint]?.contains("encryption enable") == true && scene.bucket.calls == [])
        scene.shared.key.withLock { $0 = key }
        try Repository(bucket: scene.bucket, key: StoreKey(bytes: [UInt8](repeating: 8, count: 32))).put(
            key,
            of: .first,
            now: scene.now
        )
        scene.settle()
        #expect(
            scene.status.failures[.checkpoint]?.contains("another store") == true && scene.bucket.objects.count == 1
        )
    }

    @Test(arguments: [false, true]) func aRestoredStoreWritesNothingOverTheOriginal(isInCell: Bool) throws {
        let original = try running()
        let (copy, objects) = (try UploadScene(isInCell: isInCell, bucket: original.bucket), original.bucket.objects)
        copy.shared.isRestored.withLock { $0 = true }
        for fault in [MemoryBucket.Fault.unavailable, nil, nil] {
            try copy.restart()
            copy.fail(fault)
            copy.settle()
            copy.fail(nil)
            try copy.write()
            copy.pass(.seconds(7 * 86_400))
            copy.settle()
            #expect(Array(copy.status.failures.keys) == [.restored] && copy.status.recoveryPoint == nil)
        }
        #expect(copy.status.failures[.restored]?.contains("`busbar promote`") == true)
        #expect(original.bucket.objects == objects)
    }

    @Test func aRestoredStoreUsesAnEmptyPrefixAlsoAfterARestart() throws {
        let scene = try UploadScene()
        scene.shared.isRestored.withLock { $0 = true }
        for _ in 0..<2 {
            try scene.restart()
            try scene.write()
            scene.settle()
            try scene.expectCurrent()
        }
    }

    /// The first audit is due after a minute, and must find it too.
    @Test(arguments: [false, true], [false, true])
    func aSecondWriterIsReportedAndDisplacedWithinAMinute(isInCell: Bool, isAudited: Bool) throws {
        let scene = try running(isInCell: isInCell)
        if isAudited {
            scene.pass(.seconds(60))
            scene.settle()
        }
        let clone = try UploadScene(bucket: scene.bucket)
        clone.shared.time.withLock { $0 = scene.now }
        clone.settle()
        #expect(try scene.restore().count == 0)
        try scene.write()
        scene.pass(.seconds(60))
        _ = isAudited ? scene.uploader.stepWatch() : scene.uploader.stepCheckpoints()
        #expect(scene.status.recoveryPoint == nil && scene.status.failures[.rival]?.contains("another copy") == true)
        scene.settle()
        #expect(try scene.restore().count == 3 && scene.status.recoveryPoint != nil)
        #expect(scene.status.failures[.rival] != nil && scene.status.gaps == 1 && scene.status.lastGap?.to != nil)
        #expect(try scene.repository.verify().damage == [])
        scene.pass(.seconds(300))
        scene.settle()
        try scene.expectCurrent()
    }

    @Test func theStatusHasTheCallsInFlight() throws {
        let scene = try UploadScene()
        let seen = Mutex<[[Timestamp]]>([])
        scene.bucket.setFaults { [unowned scene] _ in
            seen.withLock { $0.append(scene.status.pendingCalls) }
            return .unavailable
        }
        scene.uploader.stepCheckpoints()
        #expect(seen.withLock { $0 } == [[scene.now]] && scene.status.pendingCalls == [])
    }

    @Test func aStopUploadsTheLastChanges() async throws {
        let scene = try running()
        let threads = UploadThreads(scene.uploader)
        threads.start()
        try scene.write()
        scene.close()
        await withCheckedContinuation { done in threads.stop(within: .seconds(300)) { done.resume() } }
        #expect(try scene.restore().count == scene.written.count)
    }

    @Test(arguments: 1...UInt64(TestScale.count(1, long: 12)), [false, true])
    func theRecoveryPointIsNeverLaterThanARestore(seed: UInt64, isInCell: Bool) throws {
        let scene = try UploadScene(isInCell: isInCell) {
            ($0.batchBytes, $0.checkpointFloorBytes, $0.checkpointPause) = (30_000, 0, .seconds(10))
        }
        let random = Mutex(SeededGenerator(seed: seed))
        let draw = { @Sendable (count: Int) in random.withLock { Int.random(in: 0..<count, using: &$0) } }
        scene.bucket.setFaults { _ in draw(25) == 0 ? MemoryBucket.Fault.allCases[draw(3)] : nil }
        for round in 1...200 {
            switch draw(50) {
            case 0: try scene.restart()
            case 1: try scene.overflow()
            case 2..<14: try scene.write(bytes: draw(20_000))
            case 14..<22: scene.pass(.milliseconds(draw(4_000)))
            case 22..<38: scene.uploader.stepChanges()
            default: scene.uploader.stepCheckpoints()
            }
            if round % 25 == 0 { try scene.expectHonest("seed \(seed), round \(round)") }
        }
        scene.fail(nil)
        // A failed pruning is repeated only after this time.
        scene.pass(.seconds(600))
        for _ in 0..<10 { scene.settle() }
        try scene.expectCurrent("seed \(seed)")
    }
}
