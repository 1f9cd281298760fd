import SansIO
import TLS
import Testing

@testable import Backups
@testable import Offsite

struct RecoveryChainTests {
    static let faults: [RepositoryDamage.Fault] = [.missing, .truncated, .altered]
    let rig: RepositoryRig

    init() throws {
        rig = try RepositoryRig()
        try rig.checkpoint()
    }

    @Test func everySecondCanBeRestored() throws {
        for round in 1...4 {
            try rig.run(3)
            if round == 2 { try rig.checkpoint() }
        }
        for second in 0...12 {
            let point = try rig.reached(until: rig.time(second))
            #expect(point.index == UInt64(2 * second) && point.time == rig.time(second))
        }
        #expect(try rig.reached() == rig.point)
        #expect(try rig.reached(until: rig.time(99)) == rig.point)
        let early = try #require(throws: RepositoryFailure.self) { _ = try rig.restore(until: rig.time(-1)) }
        #expect(early.description.hasSuffix("before the oldest checkpoint, which is of 2023-11-14T22:13:20Z"))
    }

    @Test func anIdleTimeCostsFewReads() throws {
        try rig.run(1)
        for _ in 1...30 { try rig.idle(60) }
        let before = rig.bucket.calls.count
        #expect(try rig.reached() == rig.point)
        #expect(rig.bucket.calls[before...].count { if case .get = $0 { true } else { false } } <= 6)
        #expect(try rig.reached(until: rig.time(100)).time == rig.time(100))
    }

    @Test func theObjectsOfTwoLeadersMayOverlap() throws {
        let all = rig.work(6)
        func part(_ after: UInt64, _ last: UInt64) -> ChangeBatch {
            let changes = all.changes.filter { $0.index > after && $0.index <= last }
            return ChangeBatch(stream: 1, after: after, last: last, time: rig.time(Int(last / 2)), changes: changes)
        }
        try rig.upload(part(0, 8), writer: 1)
        let follower = try rig.restore().chain
        let first = try rig.upload(part(0, 4), writer: 2)
        try rig.upload(part(4, 12), writer: 2)
        #expect(try follower.next()?.map(\.index) == [9, 10, 11, 12])
        #expect(try follower.next() == nil)
        #expect(try rig.reached() == rig.point)
        try rig.spoil(first, .altered)
        #expect(try rig.reached() == rig.point)
        #expect(try rig.restore().chain.bypassed.map(\.object) == [first])
        #expect(try rig.repository.tail(of: .first)?.point == rig.point)
    }

    @Test(arguments: faults) func damagedChangesAreNamedWithTheLastTime(fault: RepositoryDamage.Fault) throws {
        try rig.run(2)
        let name = try rig.run(2)
        try rig.idle(60)
        try rig.spoil(name, fault)
        let damage = try rig.damage()
        #expect(damage.fault == (fault == .missing ? .missingChanges(5...8) : fault))
        #expect(damage.description.hasPrefix(name.prefix(name.count - 4 * 17)))
        #expect(damage.description.hasSuffix("2023-11-14T22:13:22Z"))
        #expect(try rig.reached(until: damage.lastRestorable).index == 4)
        #expect(try rig.repository.verify().damage == [damage])
    }

    @Test func aLaterCheckpointProvesAMissingTail() throws {
        try rig.run(2)
        let name = try rig.run(2)
        try rig.checkpoint()
        try rig.spoil(name, .missing)
        #expect(try rig.reached() == rig.point)
        let damage = try rig.damage(until: rig.time(3))
        #expect(damage.fault == .missingChanges(5...8) && damage.lastRestorable == rig.time(2))
        #expect(try rig.repository.verify().damage == [damage])
    }

    @Test func anOutageIsAGapAndNoDamage() throws {
        try rig.run(2)
        let follower = try rig.restore().chain
        rig.work(5)
        try rig.checkpoint()
        try rig.run(1)
        let report = try rig.repository.verify()
        #expect(report.damage.isEmpty && report.gaps.map(\.fault) == [.missingChanges(5...14)])
        #expect(report.spans.map { [$0.first, $0.last.time] } == [[0, 2], [7, 8]].map { $0.map(rig.time) })
        #expect(throws: RepositoryDamage.self) { try follower.next() }
        #expect(try follower.isOvertaken())
        #expect(try !rig.restore().chain.isOvertaken())
    }

    @Test(arguments: faults, [false, true])
    func anEarlierCheckpointReplacesADamagedOne(fault: RepositoryDamage.Fault, restarts: Bool) throws {
        try rig.run(2)
        if restarts { rig.restart() }
        let known = Set(rig.names("/files/"))
        try rig.checkpoint()
        try rig.run(2)
        let piece = try #require(rig.names("/files/").first { !known.contains($0) })
        try rig.spoil(piece, fault)
        #expect(try rig.repository.verify().damage.map(\.object) == [piece])
        guard restarts else {
            #expect(try rig.reached() == rig.point)
            #expect(try rig.restore().chain.bypassed == [RepositoryDamage(piece, fault)])
            return
        }
        #expect(try rig.damage() == RepositoryDamage(piece, fault, lastRestorable: rig.time(2)))
        #expect(try rig.reached(until: rig.time(2)).index == 4)
    }

    @Test func changesProveAMissingManifest() throws {
        for _ in 1...5 { try rig.run(1) }
        rig.restart()
        let manifest = try rig.checkpoint().name.text
        let changes = try rig.run(1)
        try rig.spoil(manifest, .missing)
        let damage = RepositoryDamage(changes, .missingCheckpoint, lastRestorable: rig.time(5))
        #expect(try rig.damage() == damage)
        #expect(try rig.repository.verify().damage == [damage])
    }

    @Test func aCheckpointNeedsTheChangesThatItHasInPart() throws {
        try rig.run(1)
        rig.restart()
        try rig.checkpoint(ahead: 4)
        try rig.run(1)
        #expect(try rig.damage().lastRestorable == rig.time(1))
        try rig.run(2)
        #expect(try rig.reached(until: rig.time(2)).index == 4)
    }

    @Test func aClockThatWasSetBackHidesNoCheckpoint() throws {
        try rig.run(9)
        rig.restart()
        rig.point.time = rig.time(-50)
        try rig.checkpoint()
        try rig.run(1)
        #expect(try rig.reached() == rig.point)
    }

    @Test func aClockThatWasSetBackHidesNoDamage() throws {
        try rig.run(9)
        rig.restart()
        rig.point.time = rig.time(3)
        let manifest = try rig.checkpoint().name.text
        try rig.spoil(manifest, .altered)
        #expect(try rig.damage() == RepositoryDamage(manifest, .altered, lastRestorable: rig.time(9)))
        #expect(try rig.reached(until: rig.time(9)).index == 18)
    }

    @Test func aClockThatWasAheadDoesNotRaiseTheRecoveryPoint() throws {
        try rig.run(3)
        rig.point.time = rig.time(300)
        try rig.run(2)
        rig.point.time = rig.time(5)
        try rig.run(2)
        #expect(try rig.reached() == rig.point && rig.point.time == rig.time(7))
    }

    @Test func aSecondWriterIsReported() throws {
        try rig.run(2)
        let (original, first) = (rig.point, try #require(rig.names("/checkpoints/").first))
        rig.restart()
        let second = try rig.checkpoint().name.text
        try rig.run(1)
        #expect(try rig.restore().chain.bypassed.isEmpty)
        rig.point = original
        try rig.run(9)
        let warning = RepositoryDamage(first, .displaced(by: second, reaching: rig.time(11)))
        #expect(try rig.restore().chain.bypassed == [warning])
        #expect(try rig.restore(until: rig.time(4)).chain.bypassed.isEmpty)
        try rig.spoil(second, .missing)
        #expect(try rig.reached() == rig.point)
    }

    @Test func aTimeSelectsTheIncarnationThatServedThen() throws {
        try rig.run(6)
        let (branch, former) = (try rig.reached(until: rig.time(2)), rig.point)
        try rig.promote(Incarnation(epoch: 1, id: 9), from: branch)
        #expect(try rig.reached() == branch)
        try rig.checkpoint()
        try rig.run(3)
        let first = rig.point
        try rig.promote(Incarnation(epoch: 2, id: 1), from: first)
        try rig.checkpoint()
        try rig.run(1)
        #expect(try rig.reached() == rig.point)
        #expect(try rig.reached(until: first.time) == first)
        #expect(try rig.reached(until: former.time) == former)
        #expect(try rig.repository.incarnations(above: first.incarnation).map(\.branch) == [first])
    }

    @Test func ofTwoPromotionsTheHigherIsRestored() throws {
        try rig.run(1)
        let branch = rig.point
        var points: [RecoveryPoint] = []
        for id in [UInt64(8), 3] {
            try rig.promote(Incarnation(epoch: 1, id: id), from: branch)
            try rig.checkpoint()
            try rig.run(1)
            points.append(rig.point)
        }
        #expect(try rig.reached() == points[0])
    }

    @Test(arguments: faults) func aDamagedRecordHidesNoIncarnation(fault: RepositoryDamage.Fault) throws {
        try rig.promote(Incarnation(epoch: 1, id: 1), from: rig.point)
        let record = IncarnationRecord.name(rig.point.incarnation)
        try rig.spoil(record, fault)
        #expect(try rig.damage().object == record)
        try rig.checkpoint()
        #expect(try rig.reached() == rig.point)
        #expect(try rig.repository.highestIncarnation() == rig.point.incarnation)
        #expect(try rig.repository.incarnations(above: .first).isEmpty)
    }

    @Test func aFollowerResumesAndPollsWithOneListing() throws {
        try rig.run(2)
        let chain = rig.repository.chain(after: try #require(RecoveryPoint(text: try rig.reached().text)))
        let before = rig.bucket.calls.count
        #expect(try chain.next() == nil)
        #expect(rig.bucket.calls.count == before + 1)
        try rig.run(1)
        try rig.checkpoint()
        #expect(try chain.next()?.map(\.index) == [5, 6])
        #expect(try !chain.isOvertaken())
        rig.restart()
        try rig.checkpoint()
        #expect(try chain.isOvertaken())
    }
}
