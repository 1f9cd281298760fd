import Cluster
import EventModel
import Queues
import Router
import SansIO
import Simulation
import Testing

/// Account a means to send to b, but its target names c.
@Suite struct StrandedDeliveryTests {
    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c
    private var router: EventRouter { scene.cell(0).router }

    private func mistype(_ more: JSONObject = [:]) {
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.putRule("out", on: scene.bus(a), of: 0, to: scene.bus(c).arn, more)
        for number in 0..<50 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(120))
    }

    private func correct() { scene.putRule("out", on: scene.bus(a), of: 0, to: scene.bus(b).arn) }

    /// Returns how many events still wait.
    private func review() -> UInt64 {
        router.targets.strandDeliveries(to: [c])
        scene.run(.seconds(10))
        return router.eventsWaitingForOtherCells[c] ?? 0
    }

    @Test(arguments: [false, true]) func aRedriveReachesTheCorrectedTarget(hasMistypedLetterQueue: Bool) throws {
        let letters: JSONValue = .object(["Arn": .string("arn:aws:sqs:us-east-1:\(c):dead")])
        mistype(hasMistypedLetterQueue ? ["DeadLetterConfig": letters] : [:])
        #expect(review() == 50, "the account may still come")
        correct()
        #expect(review() == 0 && router.keptLetterTotal == 50)
        let queue = try #require(router.queues.keptQueues(of: a).first).key
        router.deadLetters.page(LetterRequest(.redrive, of: queue)) { _ in }
        scene.run(.seconds(10))
        #expect(Set(scene.numbers(b, on: 1)).count == 50 && router.keptLetterTotal == 0)
    }

    @Test(arguments: ["out", "other"]) func aPlanChecksOnlyTheTargetsOfChosenLetters(rule: String) throws {
        mistype()
        correct()
        #expect(review() == 0 && router.keptLetterTotal == 50)
        let queue = try #require(router.queues.keptQueues(of: a).first).key
        var request = LetterRequest(.plan, of: queue)
        request.choice.rules = [rule]
        var checks = 0
        let refusal: (LetterRoute) -> String? = { _ in
            checks += 1
            return nil
        }
        router.deadLetters.page(request, refusal: refusal, completion: { _ in })
        scene.run(.seconds(10))
        let isChecked: Bool = checks > 0
        #expect(isChecked == (rule == "out"))
    }

    @Test func eventsWaitUntilNoRuleSendsThereAnyMore() {
        mistype()
        scene.putRule("renamed", on: scene.bus(a), of: 0, to: scene.bus(c).arn)
        for (rule, waiting) in [("out", 50), ("renamed", 0)] {
            router.removeTargets(["t"], rule: rule, on: scene.bus(a)) { _ in }
            scene.run(.seconds(1))
            #expect(Int(review()) == waiting)
        }
        #expect(router.keptLetterTotal == 50)
    }

    @Test func anAccountThatWasEverKnownIsOnlyOffline() {
        mistype()
        router.context.knownAccounts.note([c])
        correct()
        #expect(review() == 50, "nothing ends before its next retry")
        scene.restartAll()
        #expect(router.context.knows(c))
        #expect(router.unknownAccounts(ofRevisions: router.catalog.retiredRevisions) == [])
        #expect(review() == 0 && router.keptLetterTotal == 50, "the retries of a replaced target become letters")
    }

    @Test func eventsThatWouldNotBeKeptGoOnWaiting() {
        scene.router.keptLetters.isEnabled = false
        mistype()
        correct()
        #expect(review() == 50)
    }
}
