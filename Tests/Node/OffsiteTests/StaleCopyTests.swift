import EventModel
import Foundation
import NodeSettings
import SansIO
import TLS
import Testing

@testable import Offsite
@testable import RootKeys

/// A copy that ends before the bucket does revives no key, and loses no event unawares.
@Suite struct StaleCopyTests {
    let rig: RestoreRig
    let key = "iam-key/global/111111111111/K"
    let start: Timestamp

    init() throws {
        rig = try RestoreRig()
        try rig.write([key: "{}"], event: "one")
        start = rig.now
    }

    /// Goes back to the start on another machine, and promotes that copy, which never uploads a checkpoint.
    private func promoteElsewhere(at time: Timestamp? = nil) throws {
        let other = rig.folder + "/other"
        _ = try rig.restore(into: other).restore(until: time ?? start)
        let site = DirectorySite(rig.configuration(other)) { [rig] in
            CellSuccession(cell: "hub", incarnation: $0, time: rig.now)
        }
        _ = try CellPromotion(site: site).run(in: rig.repository, now: .zero, id: 5)
    }

    private func lags() throws -> Bool { try #require(try Unpromoted(in: rig.data)).lags(behind: rig.repository) }

    @Test(arguments: ["plain", "until", "follow"], [false, true])
    func anIncarnationWithoutACheckpointKeepsLaterAccess(form: String, restarts: Bool) throws {
        if restarts { try rig.restart() }
        try rig.write([key: nil], event: "two")
        try promoteElsewhere()
        switch form {
        case "plain": _ = try rig.restore().restoreLatest()
        case "until": _ = try rig.restore().restore(until: rig.now + .seconds(5))
        default:
            var (pauses, request) = (0, PromotionLock?.none)
            try rig.restore().follow {
                pauses += 1
                if pauses == 1 { rig.bucket.setFaults { if case .get = $0 { .unavailable } else { nil } } }
                if pauses == 6 { request = try? PromotionLock.request(in: rig.data) }
            } reached: { _ in
            }
            withExtendedLifetime(request) {}
            #expect(!rig.said.contains { $0.contains("warning") }, "it downloads nothing again")
            rig.bucket.setFaults { _ in nil }
        }
        #expect(try rig.contents() == (["one"], [:]) && rig.published() == start && !lags())
    }

    @Test func aFollowerKeepsItsGainsForThePromotion() throws {
        let tagged = "queue/us-east-1/111111111111/q"
        let policy =
            #"{"Statement":{"Effect":"Allow","Principal":"*","Action":"sqs:*","Resource":"*","#
            + #""Condition":{"StringEquals":{"aws:ResourceTag/team":"a","aws:PrincipalAccount":"111111111111"}}}}"#
        try rig.write([tagged: #"{"tags":{"team":"a"},"attributes":{"Policy":\#(JSONValue.string(policy).text)}}"#])
        let earlier = rig.now
        try rig.write([tagged: nil])
        try promoteElsewhere(at: earlier)
        var request: PromotionLock?
        try rig.restore().follow {
            request = try? PromotionLock.request(in: rig.data)
        } reached: { _ in
        }
        #expect(request != nil)
        request = nil
        try rig.restore().catchUpForPromotion()
        #expect(try FollowerGains(in: rig.data).all().map { $0.contains("by the tag team=a") } == [true])
        _ = try rig.restore().restore(until: start)
        #expect(try FollowerGains(in: rig.data).all() == [])
    }

    @Test func aRevocationAfterTheBranchReachesAPromotion() throws {
        try promoteElsewhere()
        _ = try rig.restore().restoreLatest()
        try rig.write([key: nil], event: "two")
        try rig.restore().catchUpForPromotion()
        #expect(try rig.contents() == (["one"], [:]))
    }

    @Test(arguments: ["stale", "restarted", "killed"]) func aPromotionCatchesUp(state: String) throws {
        _ = try rig.restore().restoreLatest()
        if state == "restarted" { try rig.restart() }
        if state == "killed" { try rig.restore().directory.publish(nil) }
        try rig.write([key: nil], event: "two")
        #expect(try lags())
        try rig.restore().catchUpForPromotion()
        #expect(try rig.contents() == (["one", "two"], [:]) && rig.published() == rig.now && !lags())
    }

    @Test(arguments: [false, true]) func aCopyOfAnEarlierTimeTakesOnlyAccess(wasInterrupted: Bool) throws {
        try rig.write(event: "two")
        _ = try rig.restore().restore(until: start)
        try rig.restore().catchUpForPromotion()
        #expect(!rig.said.contains { $0.contains("again") })
        if wasInterrupted { try rig.restore().directory.publish(nil) }
        try rig.write([key: nil], event: "three")
        try rig.restore().catchUpForPromotion()
        #expect(try rig.contents() == (["one"], [:]) && rig.published() == start)
    }

    @Test(arguments: [0, 1, 2]) func damageStopsTheCatchUpAndLeavesACopyToPromote(position: Int) throws {
        var names = [try rig.write(event: "two")]
        _ = try rig.restore().restoreLatest()
        names += try ["three", "four", "five"].map { try rig.write(event: $0) }
        rig.bucket.objects[names[position]] = nil
        #expect(throws: RepositoryDamage.self) { try rig.restore().catchUpForPromotion() }
        #expect(try rig.contents().events == ["one", "two"] + (position == 2 ? ["three"] : []))
        #expect(try rig.published() != nil && lags())
    }

    @Test func aCatchUpDoesNotAdoptARivalsPromotion() throws {
        _ = try rig.restore().restoreLatest()
        let marker = try Unpromoted(in: rig.data)
        try rig.restart()
        try promoteElsewhere()
        try rig.restore().catchUpForPromotion()
        #expect(try Unpromoted(in: rig.data) == marker)
    }

    @Test func theLatestRotationOutlastsAPromotionWithTheRetiredKey() throws {
        let rotated = WrappedStoreKey(keyID: "id", holder: "file", rootKey: "second", ciphertext: "d", time: "u")
        try rig.repository.put(rotated, of: .first, now: start)
        try rig.repository.put(rig.wrapped, of: Incarnation(epoch: 1, id: 5), now: start + .seconds(5))
        #expect(try rig.repository.latestKey() == rotated)
    }
}
