import Archiving
import Assembly
import Delivery
import EventModel
import Queues
import Router
import SansIO
import Simulation
import Testing

/// Replays to a bus of a remote cell.
@Suite struct RemoteReplayTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let replay = ReplayAddress(region: "us-east-1", account: PeerScene.a, name: "again")

    /// Two cells. Account a has an archive with the events 1 to 20, and account b collects everything.
    private func openScene(queueing maximum: UInt64? = nil) -> PeerScene {
        let scene = PeerScene()
        scene.peers.queues.maximumDeliveries = maximum
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        let archive = ArchiveAddress(region: "us-east-1", account: a, name: "all")
        scene.cell(0).parts.archives.createArchive(archive, of: scene.bus(a), ArchiveChange()) { _ in }
        scene.run(.milliseconds(50))
        for number in 1...20 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(1))
        return scene
    }

    private func start(_ scene: PeerScene, to bus: BusAddress? = nil, rate: Int? = nil) {
        let archive = ArchiveAddress(region: "us-east-1", account: a, name: "all")
        let bus = bus ?? scene.bus(b)
        var request = ReplayRequest(archive: archive, from: .zero, before: .distantFuture, bus: bus)
        request.rate = rate
        scene.cell(0).parts.replays.start(request, at: replay) { _ in }
    }

    private func received(_ scene: PeerScene) -> Set<String> {
        let events = scene.drain(b, on: 1).compactMap { (try? JSONValue(parsing: $0.content.body))?.object }
        #expect(events.allSatisfy { $0["replay-name"]?.string == "again" })
        return Set(events.compactMap { $0["detail"]?.object?["n"]?.string })
    }

    @Test func itsPolicyDecides() {
        let scene = openScene()
        start(scene)
        scene.run(.seconds(10))
        let refused = scene.cell(0).parts.replays[replay]
        #expect(refused?.state == .failed && refused?.counts.refused == 20)
        #expect(received(scene).isEmpty)
    }

    /// The account of the bus leaves the archive's cell while the replay waits.
    @Test func itFollowsABusThatMoves() {
        let scene = openScene()
        scene.allow(a, on: b, of: 1)
        let router = scene.cell(0).router
        router.host([a, b])
        router.isDraining = true
        start(scene)
        scene.run(.seconds(1))
        router.host([a])
        router.isDraining = false
        scene.run(.seconds(60))
        #expect(scene.cell(0).parts.replays[replay]?.state == .completed)
        #expect(received(scene) == Set((1...20).map(String.init)))
    }

    /// A rule of the archive's bus sends the events on to a cell that is away.
    @Test func liveEventsHaveHalfOfAQueue() {
        let scene = openScene(queueing: 16)
        scene.allow(a, on: b, of: 1)
        scene.crash(1)
        scene.forward(a, on: 0, to: b)
        start(scene, to: scene.bus(a), rate: 10)
        scene.run(.seconds(30))
        #expect(scene.cell(0).parts.replays[replay]?.reason?.hasSuffix("is half full.") == true)
        #expect((8..<16).contains(scene.book(a, on: 0).waiting))
        scene.restart(1)
        scene.run(.seconds(600))
        #expect(scene.cell(0).parts.replays[replay]?.state == .completed)
        #expect(received(scene) == Set((1...20).map(String.init)))
    }

    @Test func everyEventComesAlsoAfterACrashOfTheReceiver() {
        let scene = openScene()
        scene.allow(a, on: b, of: 1)
        start(scene)
        scene.crash(1)
        scene.run(.seconds(5))
        scene.restart(1)
        scene.run(.seconds(60))
        #expect(scene.cell(0).parts.replays[replay]?.state == .completed)
        #expect(received(scene) == Set((1...20).map(String.init)))
    }
}
