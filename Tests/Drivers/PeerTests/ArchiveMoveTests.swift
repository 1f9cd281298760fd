import AccountMigration
import Archiving
import Assembly
import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import TestSupport
import Testing

/// An account moves to another cell with its archives and replays.
@Suite struct ArchiveMoveTests {
    private static let address = ArchiveAddress(region: "us-east-1", account: PeerScene.a, name: "all")

    /// Account a with an archive of all its events.
    private func openScene(seed: UInt64 = 1) -> AccountMoveScene {
        let scene = AccountMoveScene(seed: seed)
        var change = ArchiveChange()
        change.retentionDays = 5
        scene.peers.cell(0).parts.archives.createArchive(Self.address, of: scene.peers.bus(scene.a), change) { _ in }
        scene.peers.run(.milliseconds(50))
        return scene
    }

    private func archive(_ scene: AccountMoveScene, on index: Int) -> Archive? {
        scene.peers.cell(index).router.catalog.state.archive(Self.address)
    }

    /// Adds events of 12 KB, one for each second before now, as if they had come in some days ago.
    private func fill(_ scene: AccountMoveScene, _ numbers: Range<Int>, daysAgo: Int64 = 0) throws {
        let present = try #require(archive(scene, on: 0))
        let machine = scene.peers.machines[0]
        var events: [ArchivedEvent] = []
        for number in numbers {
            var generator = SeededGenerator(seed: UInt64(number))
            let time = machine.now + .seconds(-number)
            let envelope = EventEnvelope(
                id: EventID.make(using: &generator),
                detailType: "T",
                source: "test",
                account: scene.a,
                time: time,
                region: "us-east-1",
                resources: []
            )
            let detail = #"{"n":"\#(number)","padding":"\#(String(repeating: "x", count: 12_000))"}"#
            events.append(ArchivedEvent(time: time, envelope: try envelope.bytes(detail: Array(detail.utf8))))
        }
        let day = machine.now.day - daysAgo
        machine.store.archive(ArchiveWrite(archive: present.number, day: day, events: events, durable: true)) { _ in }
        scene.peers.run(.milliseconds(50))
    }

    private func days(of archive: UInt64, _ scene: AccountMoveScene, on index: Int) -> [ArchiveDay] {
        var days: [ArchiveDay] = []
        scene.peers.machines[index].store.archiveDays(archive) { days = (try? $0.get()) ?? [] }
        scene.peers.run(.milliseconds(50))
        return days
    }

    /// The members `n` of the events that the account's archive has.
    private func numbers(_ scene: AccountMoveScene, on index: Int) throws -> [String] {
        let present = try #require(archive(scene, on: index))
        var events: [ArchivedEvent] = []
        let reading = ArchiveReading(archive: present.number, from: .zero, before: .distantFuture, bytes: .max)
        scene.peers.machines[index].store.archived(reading, within: .nodeWithoutLimit) {
            events = (try? $0.get().events) ?? []
        }
        scene.peers.run(.milliseconds(50))
        return events.compactMap { event in
            (try? JSONValue(parsing: event.envelope))?.object?["detail"]?.object?["n"]?.string
        }
    }

    @Test func anArchiveKeepsItsDaysAndGoesOn() throws {
        let scene = openScene()
        try fill(scene, 0..<100, daysAgo: 3)
        try fill(scene, 100..<200, daysAgo: 1)
        scene.peers.put("live", by: scene.a, on: 0)
        scene.peers.run(.seconds(15))
        let former = try #require(archive(scene, on: 0))
        let before = days(of: former.number, scene, on: 0)
        #expect(before.map(\.size.events) == [100, 100, 1])
        scene.peers.put("gathered", by: scene.a, on: 0)
        scene.peers.run(.milliseconds(50))
        try scene.begin()
        scene.peers.run(.seconds(60))
        let status = try #require(scene.status)
        #expect(status.isMoved && status.isOver, "\(status.text)")
        #expect(status.totals.archives == 1 && status.totals.archivedEvents == 202)
        let own = try #require(archive(scene, on: 1))
        #expect(own.retentionDays == 5 && own.created == former.created)
        let after = days(of: own.number, scene, on: 1)
        #expect(after.map(\.day) == before.map(\.day) && after.prefix(2) == before.prefix(2))
        #expect(archive(scene, on: 0) == nil && days(of: former.number, scene, on: 0).isEmpty)
        scene.peers.put("new", by: scene.a, on: 1)
        scene.peers.run(.seconds(15))
        let router = scene.peers.cell(1).router
        #expect(scene.peers.cell(1).parts.archives.condition(of: own, at: Self.address).isEnabled)
        let found = try numbers(scene, on: 1)
        #expect(found.count == 203 && Set(found).isSuperset(of: (0..<200).map(String.init)))
        #expect(Set(found).isSuperset(of: ["live", "gathered", "new"]))
        #expect(router.catalog.state.ruleNames(on: scene.peers.bus(scene.a)).contains("Events-Archive-all"))
    }

    /// Whenever a node is killed, one cell has the archive afterwards, with each event once.
    @Test(arguments: [0, 1])
    func aCrashAtAnyMomentLosesAndRepeatsNoEvent(killed: Int) throws {
        let expected = (0..<110).map(String.init).sorted()
        for round in stride(from: 0, to: 16, by: TestScale.isLong ? 1 : 3) {
            let scene = openScene(seed: UInt64(round + 1))
            try fill(scene, 0..<100, daysAgo: 1)
            for number in 100..<110 { scene.peers.put("\(number)", by: scene.a, on: 0) }
            scene.peers.run(.milliseconds(100))
            try scene.begin()
            scene.peers.run(.milliseconds(20 + 120 * round))
            scene.peers.crash(killed)
            scene.peers.run(.seconds(3))
            scene.peers.restart(killed)
            scene.peers.run(.seconds(400))
            #expect(scene.hosts.count == 1, "round \(round): \(scene.hosts)")
            guard let host = scene.hosts.first else { continue }
            let found = try numbers(scene, on: host).sorted()
            #expect(found == expected, "round \(round)")
            #expect(archive(scene, on: 1 - host) == nil, "round \(round)")
        }
    }

    @Test func aReplayGoesOnInTheNewCell() throws {
        let scene = openScene()
        try fill(scene, 0..<150)
        var request = ReplayRequest(
            archive: Self.address,
            from: .zero,
            before: .distantFuture,
            bus: scene.peers.bus(scene.a)
        )
        request.rate = 10
        let replay = ReplayAddress(region: "us-east-1", account: scene.a, name: "again")
        scene.peers.cell(0).parts.replays.start(request, at: replay) { _ in }
        scene.peers.run(.seconds(8))
        try scene.begin()
        scene.peers.run(.seconds(120))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        #expect(scene.peers.cell(0).parts.replays[replay] == nil)
        #expect(scene.peers.cell(1).parts.replays[replay]?.state == .completed)
        var ids: [String: Set<String>] = [:]
        for message in scene.peers.drain(scene.a, on: 1) {
            let event = try #require(try JSONValue(parsing: message.content.body).object)
            #expect(event["replay-name"]?.string == "again")
            ids[event["detail"]?.object?["n"]?.string ?? "", default: []].insert(event["id"]?.string ?? "")
        }
        #expect(Set(ids.keys) == Set((0..<150).map(String.init)))
        #expect(ids.values.allSatisfy { $0.count == 1 }, "whoever gets an event twice can tell by its id")
    }

    /// The new cell may have the account's replays already, and would not know of this one.
    @Test func noReplayStartsWhileTheAccountMoves() throws {
        let scene = openScene()
        try scene.freeze()
        let bus = scene.peers.bus(scene.a)
        let request = ReplayRequest(archive: Self.address, from: .zero, before: .distantFuture, bus: bus)
        let replay = ReplayAddress(region: "us-east-1", account: scene.a, name: "late")
        var outcome: Result<Replay, CatalogError>?
        scene.peers.cell(0).parts.replays.start(request, at: replay) { outcome = $0 }
        #expect(outcome == .failure(.invalid("Account \(scene.a) is moving.")))
    }
}
