import EventModel
import Router
import Simulation
import Testing

/// A cell that drains beside another one.
@Suite struct DrainingCellTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func twoCells() -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.forward(a, on: 0, to: b)
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        return scene
    }

    @Test func otherCellsKeepTheirEventsAndReturnWithinSeconds() throws {
        let scene = twoCells()
        scene.cell(1).router.isDraining = true
        for number in 0..<20 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(1_800))
        #expect(scene.book(a, on: 0).waiting == 20)
        #expect(scene.book(b, on: 1).accepted == 0)
        // The doctor must not suspect the link.
        let waiting = try #require(scene.cell(0).router.waitingTargets.first)
        #expect(waiting.trouble != nil && !waiting.isUnreachable)
        // Nothing tells the other cell, which must ask often enough.
        scene.cell(1).router.isDraining = false
        scene.run(.seconds(20))
        #expect(Set(scene.numbers(b, on: 1)).count == 20)
        #expect(scene.book(a, on: 0).waiting == 0)
    }

    @Test func whatWaitsForAnotherCellIsShownAndAttemptedAtOnce() throws {
        let scene = twoCells()
        scene.crash(1)
        for number in 0..<20 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(600))
        let router = scene.cell(0).router
        router.isDraining = true
        let waiting = try #require(router.waitingTargets.first)
        #expect(router.waitingTargets.count == 1)
        #expect(waiting.target == scene.bus(b).arn)
        #expect(waiting.rule.hasSuffix("rule/out"))
        #expect(waiting.fresh + waiting.parked == 20)
        #expect(waiting.trouble?.contains("last trouble") == true && waiting.isUnreachable)
        scene.restart(1)
        router.retryEverything()
        scene.run(.seconds(5))
        #expect(router.waitingTargets == [])
        #expect(Set(scene.numbers(b, on: 1)).count == 20)
    }
}
