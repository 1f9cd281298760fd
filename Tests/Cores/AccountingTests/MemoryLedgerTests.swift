import Accounting
import EventModel
import MemoryPorts
import Testing

/// A ledger with 1,000 bytes for rendered input, and three accounts.
private struct Scene {
    let shard = VirtualShard()
    let ledger: MemoryLedger
    let a: AccountMemory
    let b: AccountMemory
    let c: AccountMemory

    init() {
        ledger = MemoryLedger(clock: shard)
        ledger.limits[.rendered] = 1_000
        let all = ["111122223333", "444455556666", "777788889999"].compactMap { AccountID($0) }
        (a, b, c) = (ledger[all[0]], ledger[all[1]], ledger[all[2]])
    }
}

@Suite struct MemoryLedgerTests {
    @Test func aReservationEndsWithItsOwner() {
        let scene = Scene()
        var reservation = scene.a.reserve(100, for: .rendered)
        #expect(reservation?.grow(to: 300) == true)
        #expect([scene.a.bytes, scene.b.bytes, scene.ledger.bytes(for: .rendered)] == [300, 0, 300])
        reservation = nil
        #expect(scene.ledger.bytes == 0)
    }

    @Test func eachAccountLeavesRoomForTheNext() {
        let scene = Scene()
        var held: [MemoryReservation] = []
        for account in [scene.a, scene.b, scene.c] {
            while let reservation = account.reserve(10, for: .rendered) { held.append(reservation) }
        }
        #expect([scene.a.bytes, scene.b.bytes, scene.c.bytes] == [500, 250, 120])
        #expect(scene.a.reserve(10, for: .messages) != nil, "each use has its own limit")
        withExtendedLifetime(held) {}
    }

    @Test func anItemAboveTheLimitPassesAlone() {
        let scene = Scene()
        var first = scene.a.reserve(5_000, for: .rendered)
        #expect(first?.grow(to: 6_000) == true)
        #expect(scene.a.reserve(1, for: .rendered) == nil && scene.b.reserve(1, for: .rendered) == nil)
        first = nil
        #expect(scene.b.reserve(5_000, for: .rendered) != nil)
    }

    @Test func waitingAccountsTakeTurnsAndAreNotOvertaken() {
        let scene = Scene()
        var running = scene.c.reserve(2_000, for: .rendered)
        var order = ""
        for (name, account) in [("a", scene.a), ("a", scene.a), ("a", scene.a), ("b", scene.b)] {
            account.reserve(2_000, for: .rendered) { (running, order) = ($0, order + name) }
        }
        #expect(scene.ledger.waitingCount == 4)
        for _ in 0..<4 {
            running = nil
            #expect(scene.c.reserve(2_000, for: .rendered) == nil)
            scene.shard.run()
            #expect(running != nil && scene.ledger.bytes == 2_000)
        }
        #expect(order == "abaa" && scene.ledger.waitingCount == 0)
    }

    @Test func theNodeLimitsTheGrowthOfResourcesButNotWhatIsStored() {
        let scene = Scene()
        let (ledger, a, b) = (scene.ledger, scene.a.account, scene.b.account)
        ledger.limits[.resources] = 4 << 20
        ledger.set("stored", bytes: 5 << 20, of: a)
        #expect(ledger.refusal(of: [("new", 1 << 20)], for: b)?.contains("(memoryMegabytes)") == true)
        #expect(ledger.refusal(of: [("new", 2_000)], for: b) == nil, "every account can begin")
        #expect(ledger.refusal(of: [("stored", (5 << 20) - 1)], for: a) == nil)
        ledger.set("stored", bytes: 0, of: a)
        #expect(ledger.refusal(of: [("new", 1 << 20)], for: b) == nil && ledger.bytes == 0)
    }

    @Test(arguments: [256, 512, 1_024, 4_096, 65_536])
    func theLimitsLeaveAThirdOfTheNode(megabytes: Int) {
        let limits = MemoryPlan(totalBytes: megabytes << 20).limits(accountResources: nil)
        #expect(MemoryUse.allCases.reduce(0) { $0 + limits[$1] } < (megabytes << 20) / 3 * 2)
        #expect(limits.accountResources < limits[.resources])
    }
}

@Suite struct MemoryBrakeTests {
    private final class Gauge: MemoryGauge {
        let limitBytes = 1_000
        var live = 0
        var retained = 0

        func usedBytes() -> Int { live + retained }
        func releaseUnused() { retained = 0 }
    }

    @Test func itEngagesNearTheLimitAndReleasesJustBelow() {
        let (scene, gauge) = (Scene(), Gauge())
        var changes: [Bool] = []
        let brake = MemoryBrake(scene.ledger, gauge: gauge, clock: scene.shard) { changes.append($0.isEngaged) }
        (gauge.live, gauge.retained) = (500, 450)
        scene.shard.advance(by: .seconds(1))
        #expect(changes.isEmpty && brake.usedBytes == 500, "the allocator's free pages are no shortage")
        gauge.live = 850
        scene.shard.advance(by: .milliseconds(50))
        #expect(scene.ledger.isShort && scene.a.room(for: .rendered) == 125)
        #expect(scene.a.reserve(5_000, for: .rendered) != nil, "work goes on, one item at a time")
        gauge.live = 849
        scene.shard.advance(by: .milliseconds(900))
        #expect(changes == [true])
        scene.shard.advance(by: .milliseconds(200))
        #expect(changes == [true, false] && brake.engagements == 1)
    }
}
