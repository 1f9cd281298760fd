import Accounting
import Assembly
import Delivery
import EventModel
import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import Archiving
@testable import Arrivals
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// What archives keep, and for how long (spec: patterns §7.2).
@Suite struct ArchiveTests {
    private let scene = RouterScene()

    @Test func whatMatchesIsKeptAsRulesSeeIt() throws {
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.createArchive(pattern: #"{"source":["shop"]}"#)
        scene.put("shop", detail: #"{"price":1}"#)
        scene.put("other")
        // Events wait for others, but nothing waits for them.
        #expect(scene.archived().isEmpty && scene.router.activeDeliveries == 0)
        scene.gather()
        let events = scene.archived()
        #expect(events.map { String(decoding: $0.envelope, as: UTF8.self) } == scene.bodies("q"))
        #expect(events.first?.time == Timestamp(milliseconds: scene.shard.now.seconds * 1_000 - 10_000))
        #expect(scene.store.statistics.unresolvedDeliveries == 0)
    }

    @Test func eachEventOfACallKeepsItsTextAndTime() {
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.createArchive()
        let now = scene.shard.now
        let entries = (0..<5).map { number in
            PutEventsEntry(
                source: "shop",
                detailType: "T",
                detail: Array(#"{"text":"\#(String(repeating: "x", count: 10 * number))"}"#.utf8),
                time: now + .seconds(40 * (number / 2)),
                traceHeader: number == 3 ? "Root=1-5759e988-bd862e3fe1be46a994272793" : nil
            )
        }
        let arn = "arn:aws:iam::\(RouterScene.a):root"
        scene.router.putEvents(
            entries,
            by: EventPutter(account: RouterScene.a, arn: arn, region: "us-east-1", now: now)
        ) { _ in }
        scene.shard.run()
        scene.gather()
        let events = scene.archived()
        #expect(events.map { String(decoding: $0.envelope, as: UTF8.self) } == scene.bodies("q"))
        #expect(events.map(\.time.seconds) == entries.compactMap { $0.time?.seconds })
    }

    @Test func aPatternMustLeaveRoomForTheFieldOfReplays() {
        let scene = RouterScene()
        let pattern = "{" + (0..<256).map { #""f\#($0)":[1]"# }.joined(separator: ",") + "}"
        let text =
            "With the field replay-name that an archive adds: Event pattern is not valid. Reason: "
            + "A branch of the pattern has more than 256 fields"
        #expect(scene.createArchive(pattern: pattern) == .failure(.invalid(text)))
        #expect(scene.parts.archives.archives.count == 0)
    }

    @Test func manyEventsAreWrittenSooner() {
        scene.settings.archives.gatheredEvents = 3
        scene.restart()
        scene.createArchive()
        for _ in 0..<4 { scene.put("shop") }
        #expect(scene.archived().count == 3)
        scene.gather()
        #expect(scene.archived().count == 4)
    }

    @Test func aCrashLosesAndRepeatsNothing() {
        scene.createArchive()
        for number in 0..<50 {
            scene.put("n\(number)")
            if number % 7 == 0 { scene.shard.advance(by: .seconds(number % 12)) }
            if number % 10 == 0 { scene.restart() }
        }
        scene.gather()
        #expect(scene.archived().sources.sorted() == (0..<50).map { "n\($0)" }.sorted())
    }

    @Test func aStopWritesWhatWaits() {
        scene.createArchive()
        scene.put("shop")
        scene.router.stop()
        scene.shard.run()
        #expect(scene.archived().count == 1)
    }

    @Test func eventsExpireDaysAfterTheyCame() {
        scene.createArchive(retentionDays: 2)
        scene.createArchive("ever")
        scene.put("old")
        scene.shard.advance(by: .seconds(2 * 86_400))
        scene.put("new")
        #expect(scene.archived().count == 1)
        scene.shard.advance(by: .seconds(86_400))
        #expect(scene.archived().sources == ["new"])
        #expect(scene.archived("ever").count == 2)
        var change = ArchiveChange()
        change.retentionDays = 1
        scene.parts.archives.updateArchive(scene.archive("ever"), change) { _ in }
        scene.shard.run()
        #expect(scene.archived("ever").sources == ["new"])
    }

    @Test func aDeletedArchiveIsGoneAndANewOneIsEmpty() throws {
        let former = try #require(try scene.createArchive()?.get())
        scene.put("written")
        scene.gather()
        scene.put("waiting")
        scene.deleteArchive()
        scene.createArchive()
        scene.gather()
        #expect(scene.archived().isEmpty && scene.archived(number: former.number).isEmpty)
        #expect(scene.store.statistics.unresolvedDeliveries == 0)
        #expect(scene.router.catalog.state.deletedArchives.isEmpty)
    }

    /// The process may end between the deletion and the removal of the events.
    @Test func theEventsOfADeletedArchiveGoAfterARestart() throws {
        let former = try #require(try scene.createArchive()?.get())
        scene.put("shop")
        scene.gather()
        scene.router.catalog.deleteArchive(scene.archive()) { _ in }
        scene.shard.run()
        #expect(scene.archived(number: former.number).count == 1)
        scene.restart()
        #expect(scene.archived(number: former.number).isEmpty)
        #expect(scene.router.catalog.state.deletedArchives.isEmpty)
    }

    @Test func aNearlyFullDiskArchivesWhatItsBusTakes() {
        scene.createArchive()
        scene.store.faults.freeBytes = 2 << 20
        scene.put("shop")
        scene.gather()
        scene.put("shop")
        scene.store.faults.freeBytes = 0
        scene.store.faults.isFull = true
        guard case .failure? = scene.put("shop") else { return #expect(Bool(false), "the disk is full") }
        scene.gather()
        #expect(scene.archived().count == 2)
    }

    @Test func aFullDiskTakesARetentionAndADeletion() {
        scene.createArchive()
        scene.store.faults.isFull = true
        var change = ArchiveChange()
        change.retentionDays = 1
        scene.parts.archives.updateArchive(scene.archive(), change) { _ in }
        scene.shard.run()
        #expect(scene.router.catalog.state.archive(scene.archive())?.retentionDays == 1)
        scene.deleteArchive()
        #expect(scene.router.catalog.state.archive(scene.archive()) == nil)
    }

    @Test func importsKeepToTheQuota() {
        scene.createArchive()
        let line =
            #"{"version":"0","id":"1","detail-type":"t","source":"s","account":"111122223333","#
            + #""time":"2026-01-01T00:00:00Z","region":"us-east-1","resources":[],"detail":{}}"#
        var counts: [Int?] = []
        for megabytes in [0, 1] {
            scene.router.ledger.apply([RouterScene.a: [.archivedMegabytes: megabytes]])
            scene.parts.archives.importEvents([Array(line.utf8)[...]], firstLine: 1, into: scene.archive()) { result in
                counts.append(try? result.get())
            }
            scene.shard.run()
        }
        #expect(counts == [nil, 1])
        // The sizes of archives are looked up once a minute.
        scene.shard.advance(by: .seconds(61))
        #expect(scene.parts.archives.archives.total.events == 1)
    }

    /// The store fails when the sizes of archives are looked up, and nothing new comes afterwards.
    @Test func theSizesAreLookedUpAgainAfterAFailure() {
        scene.createArchive()
        scene.put("shop")
        scene.gather()
        scene.store.faults.isFailing = true
        scene.shard.advance(by: .seconds(60))
        #expect(scene.parts.archives.archives.total == .zero)
        scene.store.faults.isFailing = false
        scene.shard.advance(by: .seconds(61))
        #expect(scene.parts.archives.archives.total.events == 1)
    }

    @Test func writtenEventsCountUntilTheyAreMeasured() {
        let usage = scene.router.ledger[RouterScene.a]
        let written = { scene.archived().reduce(0) { $0 + $1.envelope.count } }
        scene.createArchive()
        scene.put("shop")
        scene.gather()
        #expect(scene.parts.archives.archives.total == .zero)
        #expect(usage.archivedBytes > 0 && usage.archivedBytes == written())
        scene.shard.advance(by: .seconds(61))
        #expect(scene.parts.archives.archives.total.events == 1 && usage.archivedBytes == written())
        scene.put("shop")
        scene.gather()
        #expect(usage.archivedBytes == written())
        scene.deleteArchive()
        #expect(usage.archivedBytes == 0)
    }

    @Test func aFullArchiveRefusesEvents() {
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.createArchive()
        scene.router.ledger.apply([RouterScene.a: [.archivedMegabytes: 1]])
        let filling = #"{"x":"\#(String(repeating: "x", count: 600_000))"}"#
        for _ in 0..<2 { scene.put("shop", detail: filling) }
        // Long before the periodic look at the sizes.
        scene.gather()
        #expect(scene.parts.archives.archives.total.events == 2)
        guard case .failure(let failure)? = scene.put("shop") else { return #expect(Bool(false), "the quota is used") }
        #expect(failure.text.contains("archivedMegabytes is 1"))
        scene.gather()
        #expect(scene.archived().count == 2 && scene.bodies("q").count == 2)
        let condition = scene.router.catalog.state.archive(scene.archive()).map {
            scene.parts.archives.condition(of: $0, at: scene.archive())
        }
        #expect(condition?.reason?.contains("archivedMegabytes is 1") == true)
        scene.deleteArchive()
        scene.createArchive()
        scene.put("shop")
        scene.gather()
        #expect(scene.archived().count == 1)
    }

    /// A store that finds a damaged place refuses everything until its files are open again.
    @Test(arguments: [false, true]) func aFailingStoreDelaysEvents(isDamaged: Bool) {
        scene.createArchive()
        scene.put("shop")
        scene.store.faults.isFailing = true
        scene.store.faults.isDamaged = isDamaged
        scene.gather()
        scene.store.faults.isFailing = false
        scene.shard.advance(by: .seconds(2))
        #expect(scene.archived().count == 1)
    }

    /// The owner may have removed the archive's rule, and made another one of the same name.
    @Test func anUpdateReplacesNoRuleOfTheOwner() {
        scene.createArchive()
        let name = scene.archive().rule
        scene.router.removeTargets([name], rule: name, on: scene.bus(), isForced: true) { _ in }
        scene.shard.run()
        scene.router.catalog.deleteRule(name, on: scene.bus(), isForced: true) { _ in }
        scene.shard.run()
        let queue = scene.createQueue("q")
        scene.putRule(name, pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        var change = ArchiveChange()
        change.retentionDays = 1
        var isChanged = false
        scene.parts.archives.updateArchive(scene.archive(), change) { result in isChanged = (try? result.get()) != nil }
        scene.shard.run()
        scene.put("shop")
        #expect(!isChanged && scene.bodies("q").count == 1)
    }
}
