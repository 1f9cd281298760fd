import EmbeddedStore
import EventModel
import Foundation
import SansIO
import StorePorts
import TLS
import Testing

@testable import Offsite

@Suite struct RestoreTests {
    let rig: RestoreRig

    init() throws { rig = try RestoreRig() }

    private var downloads: Int {
        rig.bucket.calls.count { if case .get(let name) = $0 { name.contains("/files/") } else { false } }
    }

    /// Follows, and runs one step in each pause. A promotion ends it after the last one.
    private func follow(_ steps: (() throws -> Void)...) throws {
        var (remaining, request) = (steps[...], PromotionLock?.none)
        try rig.restore().follow {
            do { try remaining.popFirst()?() } catch { Issue.record(error) }
            if remaining.isEmpty, request == nil { request = try? PromotionLock.request(in: rig.data) }
        } reached: { _ in
        }
        withExtendedLifetime(request) {}
    }

    @Test func theCopyHasEverythingAndWritesNothingToTheBucket() throws {
        try rig.write(["queue/a": "1", "queue/b": "2"], event: "one")
        try rig.write(["queue/a": nil], event: "two")
        let objects = rig.bucket.objects
        #expect(try rig.restore().restoreLatest().time == rig.now)
        #expect(try rig.contents() == (["one", "two"], ["queue/b": "2"]))
        #expect(try rig.published() == rig.now && rig.bucket.objects == objects)
        #expect(throws: PromotionFailure.self) { try Unpromoted.requireAbsent(in: rig.data) }
        #expect(try OffsiteRestore.rehearseStart(of: rig.configuration(rig.data), reader: rig.reader) == 1)
    }

    @Test func anInterruptedRestoreCannotBePromotedAndGoesOnWithoutItsCheckpoint() throws {
        let names = try (1...4).map { try rig.write(["row": "\($0)"], event: "\($0)") }
        var first: Int?
        for (name, interval) in [(names[1], Duration.zero), (names[3], .seconds(3_600))] {
            rig.bucket.setFaults { $0 == .get(name) ? .unavailable : nil }
            #expect(throws: BucketFailure.self) {
                let restore = try rig.restore()
                restore.reportInterval = interval
                _ = try restore.restoreLatest()
            }
            #expect(try rig.published() == nil)
            first = first ?? downloads
        }
        rig.bucket.setFaults { _ in nil }
        _ = try rig.restore().restoreLatest()
        #expect(try rig.contents() == (["1", "2", "3", "4"], ["row": "4"]))
        try rig.write(event: "5")
        _ = try rig.restore().restoreLatest()
        #expect(try rig.contents().events == ["1", "2", "3", "4", "5"] && downloads == first)
    }

    @Test func anOldCopyIsReplacedWhenItsStreamHasEnded() throws {
        try rig.write(event: "one")
        _ = try rig.restore().restoreLatest()
        try rig.restart()
        try rig.write(event: "two")
        #expect(try rig.restore().restoreLatest().time == rig.now)
        #expect(try rig.contents().events == ["one", "two"])
    }

    @Test(arguments: ["missing", "truncated", "altered"]) func damageIsNamedWithATimeThatWorks(fault: String) throws {
        try rig.write(event: "one")
        let (last, name) = (rig.now, try rig.write(event: "two"))
        try rig.write(event: "three")
        var object = try #require(rig.bucket.objects[name])
        if fault == "altered" { object[object.count - 1] ^= 1 } else { object.removeLast() }
        rig.bucket.objects[name] = fault == "missing" ? nil : object
        let damage = try #require(throws: RepositoryDamage.self) { try rig.restore().restoreLatest() }
        #expect(damage.lastRestorable == last && damage.description.contains(fault) && name.hasPrefix(damage.object))
        #expect(try rig.published() == nil)
        #expect(throws: RepositoryDamage.self) {
            try rig.restore().restore(until: rig.now)
        }
        let past = try rig.restore().restore(until: last)
        #expect(try past.accessTime == last && rig.published() == last && rig.contents().events == ["one"])
        #expect(rig.said.contains { $0.contains("later revocations may be unknown") })
    }

    @Test func aFollowerOutlastsAnOutageAndARestartAndPollsOnceMore() throws {
        try rig.write(event: "one")
        let first = rig.now
        try follow(
            { [rig] in
                try rig.write(event: "two")
                rig.bucket.setFaults { _ in .unavailable }
            },
            { [rig] () throws in
                #expect(try rig.published() == first && rig.said.contains("warning: the bucket is unavailable"))
                rig.bucket.setFaults { _ in nil }
            },
            { [rig] in
                #expect(try rig.published() == rig.now)
                #expect(rig.failure { try rig.restore() }.contains("another restore"))
                try rig.restart()
                try rig.write(event: "three")
            }
        )
        #expect(try rig.published() == rig.now && rig.contents().events == ["one", "two", "three"])
    }

    @Test func aFollowerStaysBeforeDamageUntilTheObjectIsBack() throws {
        try rig.write(event: "one")
        let (last, name) = (rig.now, try rig.write(event: "two"))
        try rig.write(event: "three")
        let object = rig.bucket.objects.removeValue(forKey: name)
        try follow({ [rig] () throws in
            #expect(try rig.published() == last)
            #expect(rig.said.contains { $0.contains("is missing") })
            rig.bucket.objects[name] = object
        })
        #expect(try rig.contents().events == ["one", "two", "three"])
    }

    @Test func otherDataIsNeverReplaced() throws {
        let original = rig.configuration(rig.folder + "/original")
        let refusal = rig.failure { try rig.restore(into: original.directory) }
        #expect(try refusal.contains("already has a store") && Unpromoted(in: original.directory) == nil)
        try rig.write(event: "one")
        _ = try rig.restore().restoreLatest()
        #expect(rig.failure { try rig.restore(url: "s3://backups/west") }.contains("has a restore of"))
        let early = rig.failure { try rig.restore().restore(until: .zero) }
        #expect(try early.contains("before the oldest checkpoint") && rig.published() == rig.now)
        var marker = try #require(try Unpromoted(in: rig.data))
        marker.promotingTo = Incarnation(epoch: 1, id: 1)
        try marker.write(in: rig.data)
        #expect(rig.failure { try rig.restore() }.contains("`busbar promote` again"))
        #expect(try rig.contents().events == ["one"])
    }
}
