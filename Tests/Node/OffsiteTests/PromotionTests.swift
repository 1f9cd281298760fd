import EmbeddedStore
import Foundation
import NodeSettings
import NodeSupport
import RootKeys
import SansIO
import ServiceKit
import StorePorts
import TLS
import Testing

@testable import Backups
@testable import Offsite
@testable import Router

@Suite struct PromotionTests {
    /// A restored data directory.
    final class Copy {
        static let point = RecoveryPoint(incarnation: .first, stream: 7, index: 9, time: Timestamp(milliseconds: 5_000))

        let data = NSTemporaryDirectory() + "busbar-promotion-" + UUID().uuidString
        let repository: Repository
        var store: EmbeddedStoreConfiguration

        init(_ bucket: any Bucket) throws {
            repository = try Repository(bucket: bucket, key: StoreKey(bytes: [UInt8](repeating: 3, count: 32)))
            store = EmbeddedStoreConfiguration(directory: data)
            (store.minimumFreeBytes, store.journalSegmentBytes) = (0, 1 << 20)
            try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
            try Unpromoted(url: "s3://backups", newest: repository.highestIncarnation(), point: Self.point).write(
                in: data
            )
        }

        deinit { try? FileManager.default.removeItem(atPath: data) }

        var mayServe: Bool { (try? Unpromoted.requireAbsent(in: data)) != nil }

        @discardableResult
        func promote(id: UInt64, whileSigning: @escaping () throws -> Void = {}) throws -> Incarnation {
            let site = DirectorySite(store) {
                try whileSigning()
                return CellSuccession(cell: "hub", incarnation: $0, time: Timestamp(milliseconds: 9_000))
            }
            return try CellPromotion(site: site).run(in: repository, now: .zero, id: id).succession.incarnation
        }

        func read() throws -> (incarnation: Incarnation, origins: StoreOrigins, sequence: UInt64) {
            let turns = BlockingTurns()
            let opened = try EmbeddedStore.open(configuration: store, leavingOut: 0, executor: turns.add)
            defer { _ = try? turns.wait { done in opened.close { done(.success(())) } } }
            _ = try turns.wait { opened.recover(visit: { _ in }, completion: $0) }
            let rows = try turns.wait { opened.configuration(prefix: "", within: .nodeWithoutLimit, completion: $0) }
            let origins = StoreOrigins(rows.first { $0.key == StoreOrigins.key }?.value)
            return (try SuccessionRows(rows).incarnation, origins, opened.nextSequence())
        }
    }

    private let bucket = MemoryBucket(pageSize: 1)

    private func failure(_ body: () throws -> Void) -> String {
        do { try body() } catch { return "\(error)" }
        return "no failure"
    }

    @Test func aPromotionRenewsTheStoreAndTellsTheBucket() throws {
        let copy = try Copy(bucket)
        let before = try copy.read().sequence
        try Superseded(by: CellSuccession(cell: "hub", incarnation: .first, time: .zero)).write(in: copy.data)
        #expect(!copy.mayServe)
        #expect(try copy.promote(id: 5) == Incarnation(epoch: 1, id: 5))
        #expect(try copy.mayServe && Superseded(in: copy.data) == nil)
        let after = try copy.read()
        #expect(after.incarnation == Incarnation(epoch: 1, id: 5))
        #expect(after.origins.current == 5 && after.origins.former(of: before) == [0])
        #expect(after.sequence > before + StoreRenewal.sequenceGap && after.origins.former(of: after.sequence).isEmpty)
        let record = try #require(try copy.repository.incarnations(above: .first).first)
        #expect(
            record.branch == Copy.point && CellSuccession(bytes: record.succession)?.incarnation == after.incarnation
        )
        #expect(failure { try copy.promote(id: 6) }.contains("was not restored"))
        #expect(try Copy(bucket).promote(id: 1) == Incarnation(epoch: 2, id: 1), "a second restore")
    }

    @Test(arguments: MemoryBucket.Fault.allCases) func anInterruptedPromotionKeepsItsIncarnation(
        fault: MemoryBucket.Fault
    ) throws {
        let copy = try Copy(bucket)
        bucket.setFaults { if case .put = $0 { fault } else { nil } }
        #expect(throws: BucketFailure.self) { try copy.promote(id: 5) }
        #expect(!copy.mayServe)
        let first = try copy.read().origins
        bucket.setFaults { _ in nil }
        #expect(try copy.promote(id: 6) == Incarnation(epoch: 1, id: 5))
        #expect(try copy.mayServe && copy.read().origins == first)
        #expect(try copy.repository.incarnations(above: .first).count == 1)
        #expect(bucket.overwritten.isEmpty)
    }

    @Test(arguments: [4, 6] as [UInt64]) func ofTwoSimultaneousPromotionsTheHigherSurvives(id: UInt64) throws {
        let (slow, fast) = (try Copy(bucket), try Copy(bucket))
        let text = failure { try slow.promote(id: id) { try fast.promote(id: 5) } }
        #expect(slow.mayServe == (id > 5), "\(text)")
        let survivors = try [slow, fast].filter {
            try $0.mayServe && $0.repository.incarnations(above: $0.read().incarnation).isEmpty
        }
        #expect(try survivors.map { try $0.read().incarnation.id } == [max(id, 5)])
        guard id < 5 else { return }
        #expect(failure { try slow.promote(id: 9) }.contains("another copy was promoted"), "the loser stays the loser")
    }

    @Test(arguments: [false, true]) func anOlderRestoreDoesNotOvertakeAPromotedCopy(wasInterrupted: Bool) throws {
        let (late, early) = (try Copy(bucket), try Copy(bucket))
        if wasInterrupted {
            let other = try StandbyStore.open(configuration: late.store)
            #expect(failure { try late.promote(id: 9) }.contains("is in use"))
            other.close()
        }
        try early.promote(id: 5)
        #expect(failure { try late.promote(id: 9) }.contains("another copy was promoted"))
        #expect(try !late.mayServe && late.repository.highestIncarnation() == Incarnation(epoch: 1, id: 5))
    }

    @Test func aBackupFromADirectoryOvertakesOnlyPromotionsBeforeItsRestore() throws {
        try Copy(bucket).promote(id: 5)
        let copy = try Copy(bucket)
        let (taken, now) = (Timestamp(milliseconds: 1_000), Timestamp(milliseconds: 20_000))
        let early = RestoredBackup(of: taken, restoredAt: Timestamp(milliseconds: 8_000))
        #expect(
            failure { _ = try early.marker(url: "u", in: copy.repository, now: now, id: 3) }.contains("another copy")
        )
        let store = try StandbyStore.open(configuration: copy.store)
        try store.overwrite([RestoredBackup(of: taken, restoredAt: Timestamp(milliseconds: 10_000)).change])
        try store.persist()
        #expect(try PromotionLock.store(in: copy.data) == nil)
        store.close()
        try #require(RestoredBackup(in: copy.data)).marker(url: "u", in: copy.repository, now: now, id: 3).write(
            in: copy.data
        )
        let site = DirectorySite(copy.store) { CellSuccession(cell: "hub", incarnation: $0, time: now) }
        let outcome = try CellPromotion(site: site).run(in: copy.repository, now: .zero, id: 4)
        #expect(outcome.succession.incarnation == Incarnation(epoch: 2, id: 3) && outcome.time == taken)
        #expect(copy.mayServe && RestoredBackup(in: copy.data) == nil)
        let record = try copy.repository.record(of: outcome.succession.incarnation)
        #expect(record.branch.incarnation == Incarnation(epoch: 1, id: 5))
    }

    @Test func anIncompleteRestoreIsNotPromoted() throws {
        let copy = try Copy(bucket)
        try Unpromoted(url: "s3://backups", newest: .first).write(in: copy.data)
        #expect(failure { try copy.promote(id: 5) }.contains("is incomplete"))
        try DurableFile.write("{", to: "\(copy.data)/\(Unpromoted.name)")
        #expect(failure { try copy.promote(id: 5) }.contains("is corrupt"))
        #expect(!copy.mayServe && bucket.objects.isEmpty)
        try DurableFile.write("{", to: "\(copy.data)/\(Superseded.name)")
        #expect(failure { _ = try Superseded(in: copy.data) }.contains("is corrupt"))
    }

    @Test func aFollowerSeesARequestOnlyWhileThePromotionWaits() throws {
        let copy = try Copy(bucket)
        var (follower, request) = (try PromotionLock.work(in: copy.data), PromotionLock?.none)
        #expect(follower != nil && !PromotionLock.isRequested(in: copy.data))
        request = try PromotionLock.request(in: copy.data)
        #expect(try PromotionLock.isRequested(in: copy.data) && PromotionLock.work(in: copy.data) == nil)
        withExtendedLifetime((follower, request)) {}
        (follower, request) = (nil, nil)
        #expect(try !PromotionLock.isRequested(in: copy.data) && PromotionLock.work(in: copy.data) != nil)
    }
}
