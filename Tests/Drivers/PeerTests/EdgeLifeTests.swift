import EventModel
import PeerProtocol
import SansIO
import Simulation
import TestSupport
import Testing

@testable import Router

/// Edges with wrong clocks, new machines and long absences.
@Suite struct EdgeLifeTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c

    @Test(arguments: TestScale.seeds(4, long: 100)) func everythingArrives(seed: UInt64) {
        let life = EdgeLife(seed: seed)
        #expect(life.run() == [])
        #expect(life.arrived == 150)
    }

    @Test(arguments: [EdgeLife.Episode.bootsAhead, .replaced, .away])
    func theSimulationFindsLosses(episode: EdgeLife.Episode) {
        let seed = (UInt64(1)...8).first { !EdgeLife(seed: $0, isProtected: false).run([episode]).isEmpty }
        #expect(seed != nil)
    }

    /// Cell 0 hosts a, and has an event for `target` that waits. Cell 1 is a new edge that hosts b.
    private func replacedEdge(target: String? = nil, _ more: JSONObject = [:], isEnrolled: Bool = false) -> PeerScene {
        let scene = PeerScene()
        scene.adjust = { index, plan in
            plan.router.peers?.isEdge = index == 1
            plan.router.peers?.isEnrolled = index == 1 && isEnrolled
        }
        scene.addCell([a])
        var definition: JSONObject = [
            "DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dlq", of: a, on: 0))])
        ]
        definition.members += more.members
        scene.putRule("out", on: scene.bus(a), of: 0, to: target ?? scene.bus(b).arn, definition)
        scene.put("waited", by: a, on: 0)
        scene.run(.seconds(5))
        scene.addCell([b], uplinkTo: [0])
        scene.run(.seconds(15))
        return scene
    }

    @Test func theBacklogWaitsForItsOwnStatementButNewEventsDoNot() {
        let scene = replacedEdge()
        scene.collect(b, on: 1)
        scene.allow(c, on: b, of: 1)
        scene.put("new", by: a, on: 0)
        scene.run(.seconds(200))
        #expect(scene.numbers(a, on: 0, queue: "dlq") == ["new"])
        scene.allow(a, on: b, of: 1)
        scene.run(.seconds(120))
        #expect(scene.numbers(b, on: 1) == ["waited"])
    }

    @Test func theBacklogReachesARuleThatFollowsTheFirst() {
        let scene = replacedEdge()
        scene.allow(a, on: b, of: 1)
        scene.collect(b, on: 1)
        scene.cell(0).router.retryForwards(to: [b])
        scene.run(.seconds(5))
        scene.putRule("second", on: scene.bus(b), of: 1, to: scene.createQueue("second", of: b, on: 1))
        scene.run(.seconds(120))
        #expect(scene.numbers(b, on: 1) == ["waited"] && scene.numbers(b, on: 1, queue: "second") == ["waited"])
    }

    @Test(arguments: [false, true]) func refusalsAreFinalOnceTheAccountIsNoLongerNew(isQueue: Bool) {
        let scene = replacedEdge(target: isQueue ? "arn:aws:sqs:us-east-1:\(b):q" : nil)
        scene.run(.seconds(500))
        #expect(scene.drain(a, on: 0, queue: "dlq").isEmpty)
        scene.run(.seconds(300))
        #expect(scene.numbers(a, on: 0, queue: "dlq") == ["waited"])
    }

    @Test func aTransformedMessageWaitsForTheQueueOfAnEnrolledEdge() {
        let scene = replacedEdge(target: "arn:aws:sqs:us-east-1:\(b):q", ["InputPath": "$.detail"], isEnrolled: true)
        scene.createQueue("q", of: b, on: 1)
        scene.run(.seconds(200))
        #expect(scene.book(a, on: 0).waiting == 1)
    }

    /// The centre's own retention is a day.
    @Test(arguments: [(Int?.some(336), 335, 1), (336, 337, 0), (nil, 25, 0), (1, 23, 1)] as [(Int?, Int, UInt64)])
    func theCentreRemembersTheRetentionOfAnEdge(stated: Int?, awayHours: Int, waiting: UInt64) {
        let scene = PeerScene()
        scene.addCell([a])
        scene.forward(a, on: 0, to: b)
        for hours in [100, stated] {
            scene.cell(0).router.context.edgeRetentions.note(hours: hours, of: [b])
            scene.run(.seconds(1))
        }
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(60))
        scene.crash(0)
        scene.run(.seconds(awayHours * 3_600))
        scene.restart(0)
        scene.run(.seconds(300))
        #expect(scene.book(a, on: 0).waiting == waiting)
    }
}
