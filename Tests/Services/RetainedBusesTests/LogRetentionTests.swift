import Accounting
import Assembly
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport

@Suite struct LogRetentionTests {
    /// Publishes ten events on each of three days, and goes on to the fourth.
    private func filled(retentionDays: Int? = nil, hold: @escaping (Bool) -> UInt64?) throws -> LogScene {
        let scene = try LogScene(retentionDays: retentionDays)
        scene.buses.hold = { hold($1) }
        for day in 0..<3 {
            try scene.publish(day * 10 + 1...day * 10 + 10)
            scene.advance(by: LogScene.day)
        }
        return scene
    }

    @Test func aRetentionThatWasSetIsObeyedAndLeavesAGap() throws {
        let scene = try filled(retentionDays: 2) { _ in 1 }
        let page = try scene.page(from: 4)
        #expect(page.lost == 4..<11 && page.events.count == 20 && scene.storedEvents == 20)
        #expect(try scene.log.windowStart <= page.events[0].time)
        let expiry = try scene.log.expiry(ofEventAt: page.events[0].time)
        scene.advance(by: expiry - scene.node.shard.now - .seconds(1))
        #expect(try scene.log.first == 11)
        scene.advance(by: .seconds(602))
        scene.restart()
        #expect(try scene.log.first == 21 && scene.numbers() == Array(21...30))
    }

    @Test func theDefaultKeepsWhatASubscriberNeeds() throws {
        var position: UInt64? = 10
        let scene = try filled { _ in position }
        #expect(try scene.numbers() == Array(1...30))
        position = 11
        scene.advance(by: .seconds(601))
        #expect(try scene.numbers() == Array(11...30))
        position = nil
        scene.buses.reviewRetention(of: scene.bus)
        scene.node.shard.run()
        #expect(try scene.numbers() == Array(21...30))
    }

    @Test func aRewindDuringAnExpiryHoldsTheLog() throws {
        var position: UInt64? = 1
        let scene = try filled { _ in position }
        position = nil
        scene.buses.reviewRetention(of: scene.bus)
        position = 5
        scene.node.shard.run()
        #expect(try scene.numbers() == Array(1...30))
    }

    @Test func theHeadOutlastsTheLastEventOnAFullDisk() throws {
        let scene = try filled { _ in nil }
        scene.store.faults.isFull = true
        scene.advance(by: LogScene.day)
        #expect(scene.storedEvents == 0 && scene.usage.archivedBytes == 0)
        scene.store.faults.isFull = false
        scene.restart()
        #expect(try scene.page(from: 1) == LogPage(events: [], next: 31, lost: 1..<31))
        #expect(try scene.publish(1...1) == [31])
    }

    @Test func aWeakHoldEndsBeforeTheOwnerIsRefused() throws {
        let scene = try LogScene()
        scene.buses.hold = { _, isShort in isShort ? nil : 1 }
        scene.node.router.ledger.apply([RouterScene.a: [.archivedMegabytes: 1]])
        let entry = PublishedEntry(data: [UInt8](repeating: 49, count: 200_000)[...], contentType: "application/json")
        for day in 1...12 {
            try scene.publish([entry])
            scene.advance(by: LogScene.day)
            if day == 3 { #expect(scene.storedEvents == 3) }
        }
        scene.buses.hold = { _, _ in 1 }
        for _ in 0..<6 { _ = try scene.refusal(of: [entry]) }
        #expect(try scene.refusal()?.contains("archivedMegabytes") == true)
    }

    @Test(arguments: [false, true])
    func aDeletedBusLeavesNothing(crashes: Bool) throws {
        let scene = try LogScene()
        try scene.publish(1...5)
        scene.buses.isInUse = { _ in true }
        #expect(throws: RetainedBusFault.self) {
            try scene.wait { scene.buses.delete(scene.bus, completion: $0) }.get()
        }
        scene.buses.isInUse = { _ in false }
        var isDeleted = false
        scene.buses.delete(scene.bus) { _ in isDeleted = true }
        while !isDeleted, scene.node.shard.step() {}
        if crashes { scene.restart() }
        scene.advance(by: .seconds(2))
        #expect(scene.storedEvents == 0 && scene.usage.archivedBytes == 0 && scene.buses.logs.keepers.isEmpty)
        let successor = scene.buses.newBus(named: scene.bus.name, of: scene.bus.account, region: scene.bus.region)
        _ = try scene.wait { scene.buses.create(successor, completion: $0) }.get()
        #expect(scene.buses.log(of: successor.arn)?.head.next == 1)
        if !crashes { #expect(try scene.refusal() == "Event bus \(scene.bus) does not exist.") }
    }

    @Test func aPolicyIsWrittenConditionally() throws {
        let scene = try LogScene()
        let set = { (text: String?, expected: RetainedBusCatalog.ExpectedPolicy) in
            try scene.wait { scene.buses.setPolicy(text, of: scene.bus, expecting: expected, completion: $0) }.get()
        }
        var changes: [String?] = []
        scene.buses.onChange = { [unowned scene] in changes.append(scene.buses.resource($0).policy) }
        let revision = try #require(try set("{}", .absent).policyRevision)
        #expect(throws: RetainedBusFault.self) { try set("{ }", .absent) }
        #expect(throws: RetainedBusFault.self) { try set(nil, .revision("other")) }
        #expect(try set(nil, .revision(revision)).policyRevision == nil)
        #expect(changes == ["{}", nil])
    }
}
