import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import SansIO
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport

/// What a reboot adds to the age of the things that wait.
@Suite struct DowntimeTests {
    private static let day: Int64 = 86_400

    private func openScene(isEdge: Bool) -> RouterScene {
        var settings = RouterSettings()
        settings.peers = PeerSettings(trustDomain: "example.com")
        settings.peers?.isEdge = isEdge
        let scene = RouterScene(settings: settings)
        scene.createQueue("q")
        return scene
    }

    private func send(_ scene: RouterScene) {
        let message = OutgoingMessage(body: Array("m".utf8), delay: nil, sender: "me")
        scene.router.queues.send([message], to: scene.queueKey("q")) { _ in }
        scene.shard.run()
    }

    /// Returns by how much everything has aged.
    @discardableResult
    private func reboot(_ scene: RouterScene, clockForwardBy seconds: Int64) -> Duration {
        let before = scene.router.clock.now
        scene.shard.setClock(forwardBy: .seconds(seconds))
        scene.shard.boot += 1
        scene.restart()
        return scene.router.clock.now - before
    }

    @Test(arguments: [7_200, 5 * day, 20_000 * day, -5 * day]) func aRebootAgesAnEdgeByAMinute(step: Int64) {
        let scene = openScene(isEdge: true)
        send(scene)
        #expect(reboot(scene, clockForwardBy: step) == .seconds(60))
        #expect(reboot(scene, clockForwardBy: -step) == .seconds(60))
        #expect(scene.drain("q").count == 1)
    }

    @Test func aMessageStillExpiresByTheTimeThatAnEdgeRuns() {
        let scene = openScene(isEdge: true)
        scene.router.queues.create(
            scene.queueKey("short"),
            attributes: [QueueAttribute("MessageRetentionPeriod", "600")],
            tags: []
        ) { _ in }
        scene.shard.run()
        let message = OutgoingMessage(body: Array("m".utf8), delay: nil, sender: "me")
        scene.router.queues.send([message], to: scene.queueKey("short")) { _ in }
        scene.shard.run()
        reboot(scene, clockForwardBy: 5 * Self.day)
        scene.shard.advance(by: .seconds(500))
        #expect(scene.router.queues.statistics.expired == 0)
        scene.shard.advance(by: .seconds(200))
        #expect(scene.drain("short").isEmpty && scene.router.queues.statistics.expired == 1)
    }

    /// Otherwise the first message after a night would be dropped as a repeat of the last one before it.
    @Test func aLongDowntimeEndsTheDeduplicationOfFIFOQueues() {
        let scene = openScene(isEdge: true)
        scene.createQueue("q.fifo")
        #expect(reboot(scene, clockForwardBy: 5 * Self.day) == .seconds(60) + Deduplication.period)
        #expect(reboot(scene, clockForwardBy: 100) == .seconds(100))
    }

    @Test func aCoreNodeCountsAPlausibleDowntime() {
        let scene = openScene(isEdge: false)
        #expect(reboot(scene, clockForwardBy: 5 * Self.day) == .seconds(5 * Self.day))
        #expect(reboot(scene, clockForwardBy: 4_000 * Self.day) == .seconds(60))
    }

    @Test func aCoreNodeKnowsThatItsClockWasBehind() {
        let scene = openScene(isEdge: false)
        reboot(scene, clockForwardBy: -5 * Self.day)
        send(scene)
        #expect(reboot(scene, clockForwardBy: 5 * Self.day) == .seconds(60))
        #expect(scene.drain("q").count == 1)
    }

    @Test(arguments: [false, true]) func aCorrectionSurvivesAPowerFailure(isEdge: Bool) {
        let scene = openScene(isEdge: isEdge)
        send(scene)
        scene.shard.setClock(forwardBy: .seconds(5 * Self.day))
        // A node reads its clock every second.
        _ = scene.router.clock.now
        scene.shard.advance(by: .seconds(5))
        #expect(reboot(scene, clockForwardBy: 0) <= .seconds(60))
        #expect(scene.drain("q").count == 1)
    }

    @Test func theDuplicateWindowAgesAfterADowntimeThatDidNotCount() {
        let scene = openScene(isEdge: true)
        reboot(scene, clockForwardBy: 5 * Self.day)
        let (window, now) = (scene.router.context.duplicates.window, scene.router.clock.now)
        #expect(!window.needsRotation(now: now) && window.needsRotation(now: now + .seconds(600)))
    }
}
