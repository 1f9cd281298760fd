import Cluster
import Delivery
import EventModel
import PeerProtocol
import Router
import SansIO
import TestSupport
import Testing

@testable import Simulation

/// A link that works carries every event once, however slow it is.
@Suite struct SlowLinkTests {
    private let centre = PeerScene.a
    private let edge = PeerScene.b
    private let scene = PeerScene()

    /// Connects an edge, and forwards its events to the centre, or those of the centre to it.
    @discardableResult
    private func connect(
        kilobits: Int,
        roundTrip: Duration = .milliseconds(100),
        toEdge: Bool = false,
        terms: UplinkTerms = UplinkTerms()
    ) -> SimulatedLine {
        scene.adjust = { $1.terms = terms }
        scene.addCell([centre])
        let shape = SimulatedLine.Shape(kilobitsPerSecond: kilobits, roundTrip: roundTrip)
        let line = scene.world.network.setLine(shape, of: scene.machines[0])
        scene.addCell([edge], uplinkTo: [0])
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        let accounts = [centre, edge]
        scene.forward(accounts[from], on: from, to: accounts[to])
        scene.allow(accounts[from], on: accounts[to], of: to)
        scene.collect(accounts[to], on: to)
        scene.run(.seconds(30))
        return line
    }

    private func put(_ name: String, bytes: Int = 0, source: String = "test", on index: Int = 1) {
        let account = [centre, edge][index]
        let detail = #"{"n":"\#(name)","text":"\#(String(repeating: "x", count: bytes))"}"#
        let entry = PutEventsEntry(source: source, detailType: "T", detail: Array(detail.utf8), bus: nil)
        let root = "arn:aws:iam::\(account):root"
        let putter = EventPutter(account: account, arn: root, region: "us-east-1", now: scene.machines[index].now)
        scene.cell(index).router.putEvents([entry], by: putter) { _ in }
    }

    private func arrived(at index: Int = 0) -> [String] { scene.numbers([centre, edge][index], on: index) }

    @Test(arguments: 1...UInt64(TestScale.count(3, long: 100))) func drawnLinksCarryEveryEventOnce(seed: UInt64) {
        let report = SlowLinkRun(seed: seed, isHardest: seed % 10 == 1).run()
        #expect(report.violations == [], "\(report)")
    }

    @Test(arguments: [false, true]) func aLargeEventIsSentOnceAndSmallOnesPassIt(toEdge: Bool) throws {
        let line = connect(kilobits: 32, toEdge: toEdge)
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        put("large", bytes: 250_000, on: from)
        scene.run(.seconds(20))
        put("small", on: from)
        scene.run(.seconds(6))
        #expect(arrived(at: to) == ["small"])
        let slowness = try #require(scene.cell(from).forwarder.cells.first?.slowness)
        #expect(slowness.contains("of 244 KB of a large event have arrived"), "\(slowness)")
        scene.run(.seconds(45))
        #expect(arrived(at: to) == ["large"])
        scene.run(.seconds(120))
        #expect(line.bytes < 270_000)
        #expect(scene.cell(from).forwarder.statistics.failures == [:])
        #expect(scene.cell(from).forwarder.cells.first?.slowness == nil)
    }

    @Test(arguments: [false, true]) func aBurstThatTakesMinutesIsNotRepeated(toEdge: Bool) {
        let line = connect(kilobits: 16, roundTrip: .seconds(4), toEdge: toEdge)
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        for number in 0..<40 { put("\(number)", bytes: 15_000, on: from) }
        scene.run(.seconds(400))
        #expect(arrived(at: to).count == 40)
        #expect(line.bytes < 660_000)
        #expect(scene.cell(from).forwarder.statistics.failures == [:])
    }

    @Test(arguments: [false, true]) func aTransferContinuesAfterAnOutageAndSmallEventsPassIt(toEdge: Bool) {
        let line = connect(kilobits: 32, toEdge: toEdge)
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        put("large", bytes: 1_000_000, on: from)
        scene.run(.seconds(60))
        scene.world.network.part([scene.machines[0]], [scene.machines[1]])
        scene.run(.seconds(90))
        #expect(scene.cell(from).forwarder.cells.first?.trouble != nil)
        scene.world.network.heal([scene.machines[0]], [scene.machines[1]])
        for _ in 0..<300 where scene.cell(from).forwarder.cells.first?.slowness == nil { scene.run(.seconds(1)) }
        put("small", on: from)
        scene.run(.seconds(15))
        #expect(arrived(at: to) == ["small"], "although the large event is the probe of the circuit breaker")
        scene.run(.seconds(300))
        #expect(arrived(at: to) == ["large"])
        #expect(line.bytes < 1_100_000)
    }

    @Test(arguments: [false, true]) func aPeerThatHangsIsNoticed(toEdge: Bool) {
        connect(kilobits: 32, toEdge: toEdge)
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        put("large", bytes: 250_000, on: from)
        scene.run(.seconds(20))
        scene.machines[to].isMute = true
        scene.run(.seconds(130))
        #expect(scene.cell(from).forwarder.statistics.failures.values.reduce(0, +) > 0)
    }

    @Test func aLargeCallOutlastsItsTimeout() {
        connect(kilobits: 16, roundTrip: .seconds(4))
        var failure: CallFailure?
        let frame = CallFrame(
            method: "unknown",
            account: centre,
            source: edge,
            body: [UInt8](repeating: 1, count: 100_000)
        )
        scene.cell(1).forwarder.call(frame, timeout: .seconds(5)) { if case .failure(let end) = $0 { failure = end } }
        scene.run(.seconds(70))
        #expect(failure?.code == .unsupported, "the other cell has read it")
    }

    /// The centre forwards orders to a cell that is absent, and has room for 50 of them. Alarms go to a queue.
    private func connectWithFullTarget() {
        scene.adjust = { index, plan in if index == 0 { plan.router.peers?.queues.maximumDeliveries = 50 } }
        scene.addCell([centre])
        scene.addCell([edge], uplinkTo: [0])
        scene.forward(edge, on: 1, to: centre)
        scene.allow(edge, on: centre, of: 0)
        let router = scene.cell(0).router
        let targets = ["order": scene.bus(PeerScene.c).arn, "alarm": scene.createQueue("q", of: centre, on: 0)]
        for (source, arn) in targets.sorted(by: <) {
            var rule = Rule(name: source, createdBy: centre)
            rule.pattern = #"{"source":["\#(source)"]}"#
            router.catalog.putRule(rule, on: scene.bus(centre)) { _ in }
            scene.run(.milliseconds(50))
            let definition: JSONObject = ["Id": "t", "Arn": .string(arn)]
            router.putTargets([(id: "t", arn: arn, definition: definition)], rule: source, on: scene.bus(centre)) { _ in
            }
            scene.run(.milliseconds(50))
        }
    }

    @Test func eventsForAFullTargetDoNotFillTheLink() {
        connectWithFullTarget()
        // A batch is accepted whole, so none may straddle the limit.
        for numbers in [0..<50, 50..<300] {
            for number in numbers { put("\(number)", bytes: 1_000, source: "order") }
            scene.run(.seconds(5))
        }
        let sent = { scene.cell(1).forwarder.statistics.bytes }
        let before = sent()
        scene.run(.seconds(600))
        #expect([scene.book(centre, on: 0).waiting, scene.book(edge, on: 1).waiting] == [50, 250])
        #expect(sent() - before < 160_000, "one more attempt of each would take 350 KB")
        scene.cell(0).router.removeTargets(["t"], rule: "order", on: scene.bus(centre)) { _ in }
        scene.run(.seconds(360))
        #expect(scene.book(edge, on: 1).waiting == 0)
    }

    @Test(arguments: [false, true]) func smallEventsPassALargeOneUnderTheLimitOfALink(toEdge: Bool) throws {
        connect(kilobits: 10_000, toEdge: toEdge, terms: UplinkTerms(bytesPerSecond: 2_000))
        let (from, to) = toEdge ? (0, 1) : (1, 0)
        put("large", bytes: 250_000, on: from)
        scene.run(.seconds(30))
        put("small", on: from)
        scene.run(.seconds(15))
        #expect(arrived(at: to) == ["small"])
        let slowness = try #require(scene.cell(from).forwarder.cells.first?.slowness)
        #expect(slowness.contains("limits it to 2000 bytes a second"), "\(slowness)")
        scene.run(.seconds(100))
        #expect(arrived(at: to) == ["large"])
    }

    @Test func aFullTargetBlocksNoOtherEventsToItsBus() {
        connectWithFullTarget()
        for number in 0..<300 {
            put("\(number)", source: "order")
            scene.run(.milliseconds(20))
        }
        for number in 0..<6 {
            scene.run(.seconds(10))
            put("\(number)", source: "alarm")
            scene.run(.seconds(1))
            #expect(arrived() == ["\(number)"])
        }
        #expect(scene.book(edge, on: 1).waiting == 250)
        let trouble = scene.cell(1).router.waitingTargets.first?.trouble
        #expect(trouble?.contains("A target of the receiving bus has a full backlog.") == true)
    }

    @Test func anEdgeKnowsWhyItsUplinkIsDown() {
        connect(kilobits: 1_000)
        #expect(scene.cell(1).keeper?.states.map(\.trouble) == [nil])
        scene.crash(0)
        scene.run(.seconds(30))
        #expect(scene.cell(1).keeper?.states.map(\.trouble) == ["unreachable: connection refused"])
    }
}
