import Cluster
import Delivery
import EventModel
import PeerProtocol
import Router
import RuleCatalog
import SansIO
import TestSupport
import Testing

@testable import Simulation

/// A backlog fills its link after an outage, and new events pass it.
@Suite struct FullLinkTests {
    enum Way { case fromEdge, toEdge, betweenCells }

    /// Two cells with a line between them. Of the events of the sender, the receiver matches those with the source `live`.
    private final class Pair {
        let scene = PeerScene()
        let line: SimulatedLine
        let from: Int
        let to: Int
        private let accounts = [PeerScene.a, PeerScene.b]
        private var count = 0

        init(_ way: Way, kilobits: Int, roundTrip: Int = 600, isMetered: Bool = false, isOrdered: Bool = false) {
            (from, to) = way == .toEdge ? (0, 1) : (1, 0)
            scene.adjust = { index, plan in
                plan.terms = UplinkTerms(isMetered: isMetered && index == 1)
                if index == 1, way == .fromEdge { plan.router.peers?.queues.drainRate = 1_000 }
            }
            scene.addCell([accounts[0]])
            let shape = SimulatedLine.Shape(kilobitsPerSecond: kilobits, roundTrip: .milliseconds(roundTrip))
            line = scene.world.network.setLine(shape, of: scene.machines[0])
            scene.addCell([accounts[1]], uplinkTo: way == .betweenCells ? [] : [0])
            scene.forward(accounts[from], on: from, to: accounts[to])
            scene.allow(accounts[from], on: accounts[to], of: to)
            scene.collect(accounts[to], on: to)
            if isOrdered {
                let tag = EventModel.Tag(key: Rule.orderTag, value: "source")
                let rule = scene.bus(accounts[from])
                scene.cell(from).router.changeTags(of: .rule("out", rule), set: [tag], remove: []) { _ in }
            } else {
                var rule = Rule(name: "collect", createdBy: accounts[to])
                rule.pattern = #"{"source":["live"]}"#
                scene.cell(to).router.catalog.putRule(rule, on: scene.bus(accounts[to])) { _ in }
            }
            scene.run(.seconds(30))
        }

        var arrived: Int { Int(scene.book(accounts[to], on: to).accepted) }
        var forwarder: PeerForwarder { scene.cell(from).forwarder }
        var unsent: Int { Int(forwarder.statistics.failures["overloaded"] ?? 0) }
        var failuresOfLink: [String: UInt64] { forwarder.statistics.failures.filter { $0.key != "overloaded" } }
        var numbers: [String] { scene.numbers(accounts[to], on: to) }

        private func put(_ events: Int, bytes: Int, source: String) {
            let entries = (count..<count + events).map { number in
                let detail = #"{"n":"\#(number)","text":"\#(String(repeating: "x", count: bytes))"}"#
                return PutEventsEntry(source: source, detailType: "T", detail: Array(detail.utf8), bus: nil)
            }
            count += events
            let root = "arn:aws:iam::\(accounts[from]):root"
            let now = scene.machines[from].now
            let putter = EventPutter(account: accounts[from], arn: root, region: "us-east-1", now: now)
            scene.cell(from).router.putEvents(entries, by: putter) { _ in }
        }

        func cut() { scene.world.network.part([scene.machines[0]], [scene.machines[1]]) }

        func mend() { scene.world.network.heal([scene.machines[0]], [scene.machines[1]]) }

        /// Puts events during an outage, and runs until the first of them has arrived.
        func makeBacklog(_ events: Int, bytes: Int) {
            cut()
            scene.run(.seconds(240))
            for _ in 0..<events / 10 {
                put(10, bytes: bytes, source: "reading")
                scene.run(.milliseconds(20))
            }
            scene.run(.seconds(120))
            mend()
            run { arrived > 0 }
        }

        /// Returns the milliseconds until a condition holds.
        @discardableResult func run(until isDone: () -> Bool) -> Int {
            var time = 0
            while !isDone(), time < 900_000 {
                scene.run(.milliseconds(50))
                time += 50
            }
            #expect(isDone())
            return time
        }

        /// The milliseconds that a new event takes to the other cell.
        func delayOfLiveEvent() -> Int {
            let before = scene.book(accounts[to], on: to).matched
            put(1, bytes: 100, source: "live")
            return run { scene.book(accounts[to], on: to).matched > before }
        }

        /// Drains the backlog, and returns the percentage of the line that carried events from now until nearly all had arrived.
        func shareOfLine() -> Int {
            let before = arrived
            let time = run { arrived >= count * 95 / 100 }
            let events = arrived - before
            finish()
            return events * (line.bytes / count) * 800 / (line.shape.kilobitsPerSecond * max(1, time))
        }

        func finish() {
            run { scene.book(accounts[from], on: from).waiting == 0 }
            #expect(arrived == count)
        }

        func expectNoRepeats() { #expect(forwarder.statistics.verdicts == ["accepted": UInt64(count)]) }
    }

    struct Drain: Sendable {
        var way: Way
        var kilobits: Int
        var roundTrip = 600
        var events: Int
        var bytes: Int
        /// The time in which the window finds the bandwidth.
        var startSeconds = 0
    }

    static let ways: [Way] = [.fromEdge, .betweenCells, .toEdge]
    static let drains: [Drain] = [
        Drain(way: .fromEdge, kilobits: 32, events: 300, bytes: 100),
        Drain(way: .fromEdge, kilobits: 256, events: 1_500, bytes: 100),
        Drain(way: .toEdge, kilobits: 2_000, events: 1_500, bytes: 1_000, startSeconds: 4),
        Drain(way: .toEdge, kilobits: 128, roundTrip: 4_000, events: 700, bytes: 1_000, startSeconds: 30),
        Drain(way: .betweenCells, kilobits: 20_000, events: 1_200, bytes: 12_000, startSeconds: 7),
        Drain(way: .fromEdge, kilobits: 128, roundTrip: 4_000, events: 700, bytes: 1_020, startSeconds: 30),
        Drain(way: .toEdge, kilobits: 512, roundTrip: 4_000, events: 2_500, bytes: 1_000, startSeconds: 40),
    ]

    @Test(arguments: drains.prefix(TestScale.count(2, long: 7))) func aBacklogFillsItsLink(drain: Drain) {
        let pair = Pair(drain.way, kilobits: drain.kilobits, roundTrip: drain.roundTrip)
        pair.makeBacklog(drain.events, bytes: drain.bytes)
        pair.scene.run(.seconds(drain.startSeconds))
        let share = pair.shareOfLine()
        #expect((85...110).contains(share), "\(share) %")
        #expect(pair.line.bytes < drain.events * (drain.bytes + 700))
        pair.expectNoRepeats()
    }

    @Test(arguments: ways.prefix(TestScale.count(1, long: 3))) func aNewEventPassesTheBacklog(way: Way) {
        let pair = Pair(way, kilobits: 256)
        pair.makeBacklog(600, bytes: 1_000)
        pair.scene.run(.seconds(4))
        let delays = (0..<8).map { _ in pair.delayOfLiveEvent() }
        // The window overshoots once, while it finds the bandwidth.
        #expect(delays[0] <= 2_100 && delays.dropFirst().allSatisfy { $0 <= 1_800 }, "\(delays)")
        #expect(pair.arrived < 600, "the backlog is still there")
    }

    @Test(arguments: ways.prefix(TestScale.count(1, long: 2))) func aLinkThatShrinksFailsAndRepeatsNothing(way: Way) {
        let pair = Pair(way, kilobits: 2_000)
        pair.makeBacklog(1_000, bytes: 1_000)
        pair.run { pair.arrived >= 400 }
        let failures = pair.failuresOfLink
        let unsent = pair.unsent
        pair.line.shape.kilobitsPerSecond = 32
        // What is in flight takes more than a minute now.
        pair.scene.run(.seconds(100))
        let delay = pair.delayOfLiveEvent()
        #expect(delay <= 7_000 && pair.arrived < 1_000, "\(delay) ms, \(pair.arrived) events")
        pair.finish()
        #expect(pair.failuresOfLink == failures)
        #expect(pair.unsent > unsent, "what had waited for long was authorized again")
        pair.expectNoRepeats()
    }

    @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long"))
    func aSecondOutageLosesNothingAndLeavesNothingInMemory() {
        let pair = Pair(.betweenCells, kilobits: 256)
        pair.makeBacklog(500, bytes: 1_000)
        pair.run { pair.arrived >= 150 }
        #expect(pair.forwarder.cells.map(\.waiting) != [0])
        pair.cut()
        let before = pair.unsent
        pair.run { pair.forwarder.cells.first?.trouble != nil }
        #expect(pair.unsent > before, "what waited has gone back unsent")
        pair.mend()
        pair.finish()
    }

    @Test func largeEventsDoNotWaitForATimeoutEach() {
        let pair = Pair(.betweenCells, kilobits: 2_000)
        pair.makeBacklog(200, bytes: 20_000)
        pair.run { pair.arrived >= 20 && pair.forwarder.cells.first?.waiting ?? 0 >= 40 }
        pair.cut()
        let (unsent, failures) = (pair.unsent, pair.failuresOfLink)
        pair.run { pair.failuresOfLink != failures }
        #expect(pair.unsent >= unsent + 40, "what waited has gone back unsent")
        pair.mend()
        pair.finish()
    }

    @Test func waitingEventsAreCheckedAgainWhenTheGuardrailsChange() {
        let pair = Pair(.fromEdge, kilobits: 256)
        pair.makeBacklog(300, bytes: 1_000)
        pair.run { pair.arrived >= 50 }
        let waiting = pair.forwarder.cells.first?.waiting ?? 0
        let (unsent, failures) = (pair.unsent, pair.failuresOfLink)
        pair.forwarder.gate.guardrailsChanged()
        pair.finish()
        #expect(waiting > 0 && pair.unsent == unsent + waiting && pair.failuresOfLink == failures)
        pair.expectNoRepeats()
    }

    @Test func waitingEventsDoNotPassAClosedGate() {
        let pair = Pair(.fromEdge, kilobits: 256)
        pair.makeBacklog(300, bytes: 1_000)
        pair.run { pair.arrived >= 50 }
        #expect(pair.forwarder.cells.map(\.waiting) != [0])
        let requests = pair.forwarder.statistics.requests
        pair.forwarder.gate.hold(true, for: .guardrails)
        pair.scene.run(.seconds(10))
        #expect(pair.forwarder.statistics.requests == requests)
        pair.forwarder.gate.hold(false, for: .guardrails)
        pair.finish()
        pair.expectNoRepeats()
    }

    @Test func aMeteredLinkGetsFullRequests() {
        let pair = Pair(.fromEdge, kilobits: 256, isMetered: true)
        pair.makeBacklog(640, bytes: 100)
        let before = pair.forwarder.statistics.requests
        pair.finish()
        #expect(pair.forwarder.statistics.requests - before <= 13)
    }

    @Test(.enabled(if: TestScale.isLong, "runs with deploy/test --long")) func oneOrderedKeyKeepsItsOrderInLongChains()
    {
        let pair = Pair(.toEdge, kilobits: 1_000, isOrdered: true)
        pair.makeBacklog(2_000, bytes: 100)
        let share = pair.shareOfLine()
        #expect(share >= 55, "\(share) %")
        #expect(pair.numbers == (0..<2_000).map(String.init))
        pair.expectNoRepeats()
    }
}
