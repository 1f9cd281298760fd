import AccountMigration
import Assembly
import EventModel
import PeerProtocol
import Queues
import Router
import SansIO
import Scheduler
import Simulation
import Testing

/// An account moves to another cell with its schedules.
@Suite struct ScheduleMoveTests {
    private static let one = Timestamp(milliseconds: 1_768_482_000_000)  // 13:00 on the day of the scene

    /// What is in a queue of the account, as text.
    private func texts(_ scene: AccountMoveScene, on index: Int, queue: String = "q") -> [String] {
        scene.peers.drain(scene.a, on: index, queue: queue).map { String(decoding: $0.content.body, as: UTF8.self) }
    }

    /// Creates schedules that send their name and their time to the queue `q`.
    private func create(
        _ names: [String],
        _ expression: String,
        in scene: AccountMoveScene,
        group: String = "default"
    ) {
        let schedules = scene.peers.cell(0).router.schedules
        for name in names {
            let target: JSONObject = [
                "Arn": .string("arn:aws:sqs:us-east-1:\(scene.a):q"),
                "Input": .string("\(name) <aws.scheduler.scheduled-time>"),
            ]
            let schedule = Schedule(
                expression: expression,
                created: scene.peers.machines[0].now,
                members: ["Target": .object(target)]
            )
            let address = ScheduleAddress(region: "us-east-1", account: scene.a, group: group, name: name)
            schedules.create(schedule, at: address, token: nil) { result in
                if case .failure(let fault) = result { Issue.record("\(name): \(fault)") }
            }
        }
        scene.peers.run(.milliseconds(200))
    }

    private func count(_ scene: AccountMoveScene) -> [Int] {
        (0..<2).map { scene.peers.cell($0).router.schedules.count(of: scene.a) }
    }

    @Test func schedulesGoOverAndNoTimeHappensTwice() throws {
        let scene = AccountMoveScene()
        let schedules = scene.peers.cell(0).router.schedules
        schedules.createGroup("reports", region: "us-east-1", account: scene.a, tags: [], token: nil) { _ in }
        scene.peers.run(.milliseconds(50))
        let names = (0..<300).map { "once\($0)" }
        create(names, "at(2026-01-15T13:30:00)", in: scene)
        create(["tick"], "rate(1 minute)", in: scene, group: "reports")
        scene.peers.run(.seconds(150))
        try scene.begin()
        scene.peers.run(.seconds(60))
        let status = try #require(scene.status)
        #expect(status.isMoved && status.isOver, "\(status.text)")
        #expect(status.totals.schedules == 301)
        #expect(count(scene) == [0, 301])
        let groups = (0..<2).map {
            scene.peers.cell($0).router.schedules.groupNames(region: "us-east-1", account: scene.a)
        }
        #expect(groups == [["default"], ["default", "reports"]])
        scene.peers.run(.seconds(3_600))
        let found = texts(scene, on: 1)
        #expect(Set(found).count == found.count, "a time has happened twice")
        #expect(found.count { $0.hasPrefix("once") } == 300)
        // The account stands still for a few seconds, so no minute is left out.
        let ticks = found.filter { $0.hasPrefix("tick") }
        #expect((63...65).contains(ticks.count), "\(ticks.count)")
        #expect(Set(ticks.map { $0.suffix(4) }).count == 1, "the intervals go on as before")
    }

    @Test func theScheduleOfARuleGoesOnAsBefore() throws {
        let scene = AccountMoveScene()
        let queue = scene.peers.createQueue("r", of: scene.a, on: 0)
        var rule = Rule(name: "every", createdBy: scene.a)
        rule.schedule = "rate(1 minute)"
        let router = scene.peers.cell(0).router
        router.catalog.putRule(rule, on: scene.peers.bus(scene.a)) { _ in }
        scene.peers.run(.milliseconds(50))
        let definition: JSONObject = ["Id": "t", "Arn": .string(queue)]
        let target = (id: "t", arn: queue, definition: definition)
        router.putTargets([target], rule: "every", on: scene.peers.bus(scene.a)) { _ in }
        scene.peers.run(.seconds(150))
        try scene.begin()
        scene.peers.run(.seconds(600))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        #expect(scene.status?.totals.schedules == 0, "it counts as a rule")
        let times = try texts(scene, on: 1, queue: "r").map { text in
            let event = try JSONValue(parsing: Array(text.utf8))
            return event.object?["time"]?.string ?? ""
        }
        #expect(times.count == 12, "\(times)")
        #expect(Set(times).count == times.count)
        #expect(Set(times.map { $0.suffix(4) }).count == 1, "the intervals go on as before")
    }

    /// Schedules come due while the account is being frozen, and a node is killed.
    @Test(arguments: [0, 1])
    func aCrashRepeatsNoTimeAndLosesNone(killed: Int) throws {
        for round in 0..<16 {
            let scene = AccountMoveScene(seed: UInt64(round + 1))
            let names = (0..<10).map { "s\($0)" }
            create(names, "at(2026-01-15T13:00:00)", in: scene)
            scene.peers.run(Self.one - scene.peers.machines[0].now - .milliseconds(20))
            try scene.begin()
            scene.peers.run(.milliseconds(1 + 6 * round))
            scene.peers.crash(killed)
            scene.peers.run(.seconds(3))
            scene.peers.restart(killed)
            scene.peers.run(.seconds(400))
            #expect(scene.hosts.count == 1, "round \(round): \(scene.hosts)")
            guard let host = scene.hosts.first else { continue }
            let found = texts(scene, on: host).sorted()
            #expect(found == names.map { "\($0) 2026-01-15T13:00:00Z" }, "round \(round)")
        }
    }

    @Test func theSchedulesOfARemovedAccountStandStillUntilItIsBack() {
        let scene = AccountMoveScene()
        create(["s"], "at(2026-01-15T13:00:00)", in: scene)
        scene.peers.host([], on: 0)
        scene.peers.run(.seconds(3_600))
        #expect(scene.peers.cell(0).router.schedules.statistics.taken == 0)
        scene.peers.host([scene.a], on: 0)
        scene.peers.run(.seconds(5))
        #expect(texts(scene, on: 0) == ["s 2026-01-15T13:00:00Z"])
    }

    @Test func anUndoneMoveLeavesTheSchedulesWhereTheyWere() throws {
        let scene = AccountMoveScene()
        create(["s"], "at(2026-01-15T13:00:00)", in: scene)
        scene.peers.run(Self.one - scene.peers.machines[0].now - .seconds(5))
        try scene.freeze()
        scene.peers.cell(1).router.isDraining = true
        scene.peers.run(.seconds(120))
        #expect(scene.hosts == [])
        try scene.peers.cell(0).parts.moves.undo(scene.a)
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [0])
        #expect(texts(scene, on: 0) == ["s 2026-01-15T13:00:00Z"])
    }

    @Test func theOtherCellRemovesTheSchedulesOfAnUndoneMove() throws {
        let scene = AccountMoveScene()
        create((0..<1_000).map { "s\($0)" }, "at(2026-01-15T13:00:00)", in: scene)
        scene.peers.run(.seconds(10))
        try scene.begin()
        for _ in 0..<5_000 where scene.status?.totals.schedules == 0 { scene.peers.run(.milliseconds(1)) }
        let copied = scene.status?.totals.schedules ?? 0
        #expect((1..<1_000).contains(copied), "the first pieces are on their way")
        try scene.peers.cell(0).parts.moves.undo(scene.a)
        scene.peers.run(.seconds(60))
        #expect(scene.hosts == [0])
        #expect(count(scene) == [1_000, 0])
    }

    @Test func aScheduleForAQueueOfAnotherAccountMoves() throws {
        let scene = AccountMoveScene()
        let target: JSONObject = ["Arn": .string("arn:aws:sqs:us-east-1:\(scene.b):other")]
        let schedule = Schedule(
            expression: "rate(1 hour)",
            created: scene.peers.machines[0].now,
            members: ["Target": .object(target)]
        )
        let address = ScheduleAddress(region: "us-east-1", account: scene.a, name: "s")
        scene.peers.cell(0).router.schedules.create(schedule, at: address, token: nil) { _ in }
        scene.peers.run(.seconds(1))
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.hosts == [1], "\(scene.status?.text ?? "")")
    }
}
