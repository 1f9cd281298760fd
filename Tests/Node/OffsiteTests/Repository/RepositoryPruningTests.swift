import RootKeys
import SansIO
import TLS
import TestSupport
import Testing

@testable import Backups
@testable import Offsite

struct RepositoryPruningTests {
    let rig: RepositoryRig

    /// Checkpoints at 0, 4 and 8 s, and changes up to 12 s.
    init() throws {
        rig = try RepositoryRig()
        for _ in 1...3 {
            try rig.checkpoint()
            try rig.run(2)
            try rig.run(2)
        }
    }

    @Test func keepsWhatTheRetentionNeeds() throws {
        #expect(try rig.prune(before: 3) == 0)
        #expect(try rig.prune(before: 5) == 4)
        #expect(try rig.reached(until: rig.time(5)).index == 10)
        #expect(throws: RepositoryFailure.self) { _ = try rig.restore(until: rig.time(3)) }
        #expect(try rig.repository.verify().damage.isEmpty)
    }

    @Test func aResumedSwitchStaysWithdrawn() throws {
        let pending = PlannedSwitch(incarnation: .first, id: 7)
        #expect(try pending.withdraw(in: rig.repository, now: rig.time(1)) == nil)
        for name in try rig.repository.expiredSwitches(before: rig.time(1_000_000)) { rig.bucket.objects[name] = nil }
        #expect(try PromotionListing(rig.repository.bucket).messages.map(\.step) == [.resumed])
        #expect(throws: SwitchFailure.withdrawn) { try rig.repository.confirm(Incarnation(epoch: 1, id: 7)) }
    }

    @Test func theLastChainOutlastsAnyRetention() throws {
        for _ in 1...5 { try rig.idle(60) }
        let stranger = ChangesName.folder(.first) + "notes.txt"
        rig.bucket.objects[stranger] = [1]
        try rig.prune(before: 1_000_000)
        #expect(["/checkpoints/", "/files/", "/changes/0"].map { rig.names($0).count } == [1, 2, 3])
        #expect(try rig.reached() == rig.point)
        #expect(rig.bucket.objects[stranger] == [1])
    }

    @Test(arguments: 0..<3) func aBrokenCheckpointReplacesNoOther(kind: Int) throws {
        let known = Set(rig.names("/files/"))
        let manifest = try rig.checkpoint(ahead: kind == 0 ? 2 : 0).name.text
        if kind == 1 { try rig.spoil(manifest, .altered) }
        if kind == 2 { try rig.spoil(try #require(rig.names("/files/").first { !known.contains($0) }), .truncated) }
        try rig.prune(before: 100)
        #expect(try rig.reached(until: rig.time(12)) == rig.point)
    }

    @Test func anUnfinishedCheckpointKeepsItsPiecesAndChanges() throws {
        rig.restart()
        let uploaded = try rig.repository.upload(
            RepositoryRig.contents(rig.files(at: rig.point)),
            at: rig.point,
            end: 2
        )
        try rig.run(1)
        try rig.prune(before: 100)
        try rig.repository.commit(uploaded)
        #expect(try rig.reached() == rig.point)
    }

    @Test func aSupersededCellDeletesNothing() throws {
        try rig.promote(Incarnation(epoch: 1, id: 1), from: rig.point)
        #expect(try rig.repository.prune(.first, before: rig.time(100), key: rig.wrapped.encoded) == 0)
    }

    @Test func anAncestorGoesOnlyWhenItIsReplaced() throws {
        let branch = try rig.reached(until: rig.time(6))
        try rig.promote(Incarnation(epoch: 1, id: 1), from: branch)
        try rig.checkpoint()
        let sibling = rig.names("0000000000000001-0000000000000001")
        try rig.promote(Incarnation(epoch: 1, id: 2), from: branch)
        try rig.prune(before: 100)
        #expect(try rig.reached() == branch)
        try rig.run(1)
        try rig.checkpoint()
        try rig.prune(before: 100)
        let first = ObjectName.text([0, 0])
        #expect(rig.names(first + "/").isEmpty && rig.names("keys/" + first).isEmpty)
        #expect(rig.names("0000000000000001-0000000000000001") == sibling)
        #expect(try rig.reached() == rig.point)
    }

    @Test func aCheckpointThatEndsAfterTheBranchReplacesNoOther() throws {
        let branch = rig.point
        try rig.checkpoint(ahead: 2)
        try rig.run(1)
        try rig.promote(Incarnation(epoch: 1, id: 1), from: branch)
        try rig.prune(before: 100)
        #expect(try rig.reached() == branch)
    }

    @Test func aFormerRootKeyGoesWithItsLastCheckpoint() throws {
        rig.wrapped = RepositoryRig.wrapped(by: "second")
        try rig.repository.put(rig.wrapped, of: .first, now: rig.time(6))
        let both = rig.names("keys/")
        try rig.prune(before: 7)
        #expect(rig.names("keys/") == both)
        try rig.prune(before: 9)
        #expect(rig.names("keys/") == [both[1]])
    }

    /// Any step may fail half done, and is then repeated. Each time within the retention must stay restorable throughout.
    @Test(arguments: TestScale.seeds(6, long: 200)) func randomHistoriesStayRestorable(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var points = [rig.point]
        for _ in 1...25 {
            let choice = Int.random(in: 0..<10, using: &random)
            if choice == 0 { rig.restart() }
            if choice == 1 {
                try rig.promote(Incarnation(epoch: rig.point.incarnation.epoch + 1, id: 1), from: rig.point)
            }
            let batch = rig.work(choice < 2 ? 0 : choice % 3)
            let cutoff = rig.point.time + .seconds(-6)
            let step = {
                if choice < 4 { try rig.checkpoint() }
                try rig.repository.prune(rig.point.incarnation, before: cutoff, key: rig.wrapped.encoded)
            }
            try rig.upload(batch)
            let failing = rig.bucket.calls.count + Int.random(in: 1..<50, using: &random)
            let fault: MemoryBucket.Fault = Bool.random(using: &random) ? .lostResponse : .unavailable
            rig.bucket.setFaults { [unowned bucket = rig.bucket] _ in bucket.calls.count == failing ? fault : nil }
            let isDone = (try? step()) != nil
            rig.bucket.setFaults { _ in nil }
            if !isDone, choice >= 2 { #expect(try rig.reached() == rig.point) }
            if !isDone { try step() }
            points = points.filter { $0.time >= cutoff } + [rig.point]
            let earlier = try #require(points.randomElement(using: &random))
            #expect(try rig.reached() == rig.point)
            #expect(try rig.reached(until: earlier.time) == earlier)
        }
        #expect(try rig.repository.verify().damage.isEmpty && rig.bucket.overwritten.isEmpty)
    }
}
