import Backups
import MemoryNode
import MemoryPorts
import Offsite
import RootKeys
import SansIO
import ServiceKit
import StorePorts
import Testing

/// The decisions of a promotion, on a store in memory. `PromotionTests` has rivals and interruptions on a real one.
@Suite struct CellPromotionTests {
    final class Site: PromotionSite {
        let name = "the copy"
        let store = MemoryStore { $0() }
        var current: Unpromoted?
        var problems: [String] = []
        var signed = 0

        func marker() -> Unpromoted? { current }
        func setMarker(_ marker: Unpromoted?) { current = marker }
        func withStore<Value>(_ work: (any OfflineStore) throws -> Value) throws -> Value { try work(store) }
        func obstacles(with store: any OfflineStore) -> [String] { problems }
        func recoverStore() {}
        func rows(for store: any OfflineStore) -> [ConfigurationChange] { [] }

        func sign(_ incarnation: Incarnation) -> CellSuccession {
            signed += 1
            return CellSuccession(cell: "hub", incarnation: incarnation, time: Timestamp(milliseconds: 9_000))
        }

        var origin: UInt64 { get throws { StoreOrigins(try store.value(at: StoreOrigins.key)).current } }
    }

    private let site = Site()
    private let bucket = MemoryBucket(pageSize: 2)
    private let restored = Unpromoted(url: "s3://backups", newest: .first, point: PromotionTests.Copy.point)

    private func promote() throws -> Incarnation {
        let repository = try Repository(bucket: bucket, key: RestoreRig.key)
        return try CellPromotion(site: site).run(in: repository, now: .zero, id: 5).succession.incarnation
    }

    @Test func aNodeThatWouldNotServeSupersedesNothing() throws {
        (site.current, site.problems) = (restored, ["hub-1 is revoked"])
        let failure = #expect(throws: PromotionFailure.self) { try promote() }
        #expect(failure?.description.contains("hub-1 is revoked") == true)
        #expect(throws: PromotionFailure.self) { try CellPromotion(site: site).rehearse(id: 7) }
        #expect(try bucket.objects.isEmpty && site.current == restored && site.origin == 0)
        site.problems = []
        #expect(try promote() == Incarnation(epoch: 1, id: 5) && site.current == nil && site.origin == 5)
    }

    @Test func aPromotionThatTheBucketHasIsCompletedWhateverTheCheckSays() throws {
        site.current = restored
        let incarnation = try promote()
        (site.current, site.problems) = (restored, ["the address is gone"])
        site.current?.promotingTo = incarnation
        #expect(try promote() == incarnation && site.current == nil)
    }

    @Test func aRehearsalRenewsTheStoreAndSignsNothing() throws {
        site.current = restored
        try CellPromotion(site: site).rehearse(id: 7)
        #expect(try site.current == nil && site.origin == 7 && site.signed == 0)
        #expect(try site.store.value(at: SuccessionRows.ownKey) == nil)
    }

    @Test func withoutABucketTheLaterOfTwoCopiesWins() throws {
        func promote(_ site: Site, at time: Int64, random: UInt64, above: Incarnation = .first) throws -> Incarnation {
            let now = Timestamp(milliseconds: 1_800_000_000_000 + time)
            return try CellPromotion(site: site).runWithoutBucket(superseding: above, now: now, random: random)
                .succession.incarnation
        }
        let first = try promote(site, at: 0, random: .max)
        #expect(try site.origin == first.id && promote(Site(), at: 1, random: 0) > first)
        let second = try promote(site, at: 0, random: 0)
        #expect(second.epoch == first.epoch + 1)
        #expect(try promote(Site(), at: 5_000, random: 0) > second, "its backup knows neither promotion")
        let ahead = Incarnation(epoch: first.epoch + 9, id: 1)
        #expect(try promote(Site(), at: 0, random: 0, above: ahead).epoch == ahead.epoch + 1)
        site.current = restored
        #expect(throws: PromotionFailure.self) { try promote(site, at: 0, random: 0) }
    }
}
