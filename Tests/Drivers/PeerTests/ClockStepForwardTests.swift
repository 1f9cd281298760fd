import EventModel
import Router
import Simulation
import Testing

/// Events that wait for another cell while the clock of their own cell is set.
@Suite struct ClockStepForwardTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    /// Events are kept for a day by default.
    @Test(arguments: [30, -30]) func whatWaitsNeitherExpiresNorStaysBehind(hours: Int64) {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.forward(a, on: 0, to: b)
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.crash(1)
        for number in 0..<20 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(60))
        scene.machines[0].clockOffset = .seconds(hours * 3_600)
        for number in 20..<40 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(600))
        scene.machines[0].clockOffset = .zero
        scene.run(.seconds(60))
        scene.restart(1)
        scene.run(.seconds(1_300))
        #expect(Set(scene.numbers(b, on: 1)).count == 40)
        #expect(scene.book(a, on: 0).waiting == 0)
    }
}
