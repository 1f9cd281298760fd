import Cluster
import EventModel
import Membership
import MemoryPorts
import PeerProtocol
import Router
import Simulation
import Testing

/// An edge that has fallen silent is noticed long before its uplink is given up.
@Suite struct SilentEdgeTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func openScene() -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b], uplinkTo: [0])
        scene.forward(a, on: 0, to: b)
        scene.allow(a, on: b, of: 1)
        scene.collect(b, on: 1)
        return scene
    }

    @Test func itsSilenceIsToldWithinSecondsWhileEventsWait() throws {
        let scene = openScene()
        scene.put("0", by: a, on: 0)
        scene.run(.seconds(20))
        #expect(scene.cell(0).registry.silences.isEmpty)
        scene.world.network.part([scene.machines[0]], [scene.machines[1]])
        for number in 1..<30 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(6))
        let silence = try #require(scene.cell(0).registry.silences.first)
        #expect(silence.node.cell == "c1" && silence.time >= .seconds(4))
        #expect(scene.cell(0).registry.nodes.count == 1, "its uplink is still there")
        #expect(scene.cell(0).router.eventsWaitingForOtherCells == [b: 29])
        scene.world.network.heal([scene.machines[0]], [scene.machines[1]])
        scene.run(.seconds(700))
        #expect(scene.cell(0).registry.silences.isEmpty)
        #expect(Set(scene.numbers(b, on: 1)).count == 30)
        #expect(scene.cell(0).router.eventsWaitingForOtherCells.isEmpty)
    }

    @Test func aSlowAnswerIsNoSilence() {
        let scene = openScene()
        // Its disk takes nothing, so it answers only pings.
        scene.machines[1].store.faults.isStalled = true
        for number in 0..<30 { scene.put("\(number)", by: a, on: 0) }
        for _ in 0..<20 {
            scene.run(.seconds(1))
            #expect(scene.cell(0).registry.silences.isEmpty)
        }
    }

    @Test func theClocksAtBothEndsAreCompared() throws {
        let scene = openScene()
        scene.machines[1].clockOffset = .seconds(15)
        scene.run(.seconds(120))
        let atHub = try #require(scene.cell(0).registry.clocks.first)
        #expect(atHub.value.lead > .seconds(14) && atHub.value.lead < .seconds(16))
        let atEdge = try #require(scene.cell(1).keeper?.clocks.first)
        #expect(atEdge.value.lead < .seconds(-14) && atEdge.value.lead > .seconds(-16))
    }
}
