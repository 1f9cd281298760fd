import RootKeys
import SansIO
import StorePorts
import Synchronization
import TLS
import Testing

@testable import Backups
@testable import Offsite

@Suite struct PlannedSwitchTests {
    private static let next = Incarnation(epoch: 1, id: 7)

    private func asked(isInCell: Bool = false) throws -> (UploadScene, SwitchRequest) {
        let scene = try UploadScene(isInCell: isInCell)
        try scene.write()
        scene.settle()
        let request = SwitchRequest(scene.repository, id: Self.next.id, of: .first)
        #expect(try request.poll(now: scene.now) == .waiting)
        return (scene, request)
    }

    private func pause(_ scene: UploadScene) throws {
        scene.pass(.seconds(60))
        scene.uploader.stepChanges()
        try scene.write()
        scene.uploader.stepWatch()
    }

    private static func record(_ time: Timestamp) -> IncarnationRecord {
        let branch = RecoveryPoint(incarnation: .first, stream: 1, index: 1, time: time)
        return IncarnationRecord(incarnation: next, branch: branch, time: time, succession: [])
    }

    @Test(arguments: [false, true]) func theStandbyGetsAllThatWasAcknowledged(isInCell: Bool) throws {
        let (scene, request) = try asked(isInCell: isInCell)
        let earlier = try scene.restore().point
        try pause(scene)
        scene.uploader.stepWatch()
        #expect(try scene.status.isPausedForSwitch && request.poll(now: scene.now) == .waiting)
        scene.uploader.stepChanges()
        scene.uploader.stepWatch()
        let restored = try scene.restore()
        #expect(try request.poll(now: scene.now) == .ready(#require(scene.status.recoveryPoint)))
        #expect(try restored.count == 2 && request.isReached(by: restored.point) && !request.isReached(by: earlier))
        try scene.repository.put(Self.record(scene.now))
        try scene.repository.confirm(Self.next)
        scene.uploader.stepWatch()
        #expect(scene.shared.successors.withLock { $0 } == [Self.next] && scene.shared.restarts.withLock { $0 } == [])
    }

    @Test(arguments: [false, true]) func theOriginalResumesIfTheStandbyGoesAway(cancels: Bool) throws {
        let (scene, request) = try asked()
        try pause(scene)
        for _ in 0..<3 {
            scene.pass(.seconds(100))
            _ = try request.poll(now: scene.now)
            scene.settle()
        }
        #expect(scene.shared.restarts.withLock { $0 } == [])
        if cancels { try request.cancel(now: scene.now) } else { scene.pass(PlannedSwitch.patience) }
        for _ in 0..<2 { scene.settle() }
        #expect(scene.shared.restarts.withLock { $0.count } == 1)
        try scene.restart()
        #expect(try scene.withdrawSwitch() == nil && request.poll(now: scene.now) == .withdrawn)
        // A standby that wakes up now neither serves nor supersedes.
        try scene.repository.put(Self.record(scene.now))
        #expect(throws: SwitchFailure.withdrawn) { try scene.repository.confirm(Self.next) }
        try scene.write()
        scene.pass(.seconds(60))
        for _ in 0..<2 { scene.settle() }
        try scene.expectCurrent()
        #expect(try scene.repository.highestIncarnation() == .first && !scene.status.isPausedForSwitch)
    }

    /// The standby promotes before each call of the original in turn, and that call may lose its response.
    @Test(arguments: 0..<6, [false, true]) func exactlyOneServesInEveryRace(turn: Int, losesResponse: Bool) throws {
        let bucket = MemoryBucket()
        let repository = try Repository(bucket: bucket, key: UploadScene.key)
        let calls = Mutex(0)
        let hasServed = Mutex(false)
        let promote = { @Sendable in
            try repository.put(Self.record(.zero))
            let isConfirmed = (try? repository.confirm(Self.next)) != nil
            hasServed.withLock { $0 = $0 || isConfirmed }
        }
        bucket.setFaults { _ in
            let call = calls.withLock { count in
                count += 1
                return count - 1
            }
            guard call == turn else { return nil }
            #expect(throws: Never.self, performing: promote)
            return losesResponse ? .lostResponse : nil
        }
        let row = PlannedSwitch(incarnation: .first, id: Self.next.id)
        var outcome = Result { try row.withdraw(in: repository, now: .zero) }
        bucket.setFaults { _ in nil }
        if case .failure = outcome { outcome = Result { try row.withdraw(in: repository, now: .zero) } }
        try promote()
        let isSuperseded = try outcome.get() != nil
        #expect(isSuperseded == hasServed.withLock { $0 })
        #expect(try repository.highestIncarnation() == (isSuperseded ? Self.next : .first))
    }

    @Test(arguments: ["old", "altered", "replaced"]) func onlyAFreshAndAuthenticRequestStopsTheNode(fault: String)
        throws
    {
        let (scene, _) = try asked()
        let name = try #require(scene.names(in: "incarnations").first)
        switch fault {
        case "old": scene.pass(.seconds(600))
        case "altered": scene.bucket.objects[name]?[20] ^= 1
        default: try scene.edit { $0.replace(recipientsBy: Array(1...32), now: scene.now, completion: $1) }
        }
        try pause(scene)
        #expect(!scene.status.isPausedForSwitch && scene.status.failures == [:])
    }
}
