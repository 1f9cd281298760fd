import Assembly
import EventModel
import Explain
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Simulation
import StorePorts
import Testing

/// What is told later of events that went to another cell.
@Suite struct CellStoryTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let memory = MemoryHistory { HistoryKey.visit($0, $1) }

    /// Two cells that write down what becomes of events. Account a may put events to the default bus of b, and know its rules.
    private func openScene() -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        let other = MemoryHistory { HistoryKey.visit($0, $1) }
        scene.use { [memory] in $1.history = [memory, other][$0] }
        let actions = #"["events:PutEvents","events:DescribeRule"]"#
        let statement =
            #"{"Effect":"Allow","Principal":{"AWS":"\#(a)"},"Action":\#(actions),"Resource":"\#(scene.bus(b).arn)"}"#
        scene.putPolicy(#"{"Version":"2012-10-17","Statement":[\#(statement)]}"#, on: b, of: 1)
        return scene
    }

    private func putRule(_ name: String, source: String, on bus: BusAddress, in scene: PeerScene) {
        var rule = Rule(name: name, createdBy: bus.account)
        rule.pattern = #"{"source":["\#(source)"]}"#
        scene.cell(1).router.catalog.putRule(rule, on: bus) { _ in }
        scene.run(.milliseconds(50))
    }

    /// Puts an event, and asks the first cell what became of it.
    private func story(_ scene: PeerScene, bus: String? = nil) throws -> EventStory {
        var id = ""
        scene.put("1", by: a, on: 0, bus: bus) { result in
            if case .success(let results) = result, case .accepted(let made) = results[0] { id = made }
        }
        scene.run(.seconds(2))
        var found: EventStory?
        scene.cell(0).parts.explainer.story(of: id) { found = $0 }
        scene.run(.seconds(4))
        return try #require(found)
    }

    @Test func anotherCellHearsOfAllRulesOfTheBusAndOfNoOtherBus() throws {
        let scene = openScene()
        scene.forward(a, on: 0, to: b)
        for number in 10..<50 { putRule("rule-\(number)", source: "source-\(number)", on: scene.bus(b), in: scene) }
        let other = scene.bus(b, "payroll")
        let router = scene.cell(1).router
        router.catalog.createBus(Bus(created: router.now), at: other) { _ in }
        scene.run(.milliseconds(50))
        putRule("salaries", source: "test", on: other, in: scene)
        let rules = try story(scene).arrivals.flatMap(\.rules)
        let told = rules.flatMap(\.targets).flatMap(\.toldElsewhere)
        #expect(told.first == "None of the 40 rules of bus default matches the event.")
        #expect(told.contains { $0.contains("rule rule-49: did not match") })
        #expect(!told.contains { $0.contains("payroll") || $0.contains("salaries") }, "\(told)")
    }

    @Test func aLineFeedInAPatternForgesNoLineAtAnotherCell() throws {
        let scene = openScene()
        scene.forward(a, on: 0, to: b)
        var rule = Rule(name: "r", createdBy: b)
        rule.pattern = #"{"detail":{"a\nforged":["x"]}}"#
        scene.cell(1).router.catalog.putRule(rule, on: scene.bus(b)) { _ in }
        scene.run(.milliseconds(50))
        let told = try story(scene).arrivals.flatMap(\.rules).flatMap(\.targets).flatMap(\.toldElsewhere)
        #expect(told.contains { $0.contains(#"a\nforged"#) } && !told.contains { $0.hasPrefix("forged") }, "\(told)")
    }

    @Test func aCellThatAnswersIsNotAway() throws {
        let scene = openScene()
        scene.forward(a, on: 0, to: b)
        scene.host([], on: 1)
        let refused = try story(scene).cause
        #expect(refused.kind == .targetFailing)
        #expect(refused.text.contains("The cell that was asked does not host the account"), "\(refused.text)")
        scene.crash(1)
        scene.run(.seconds(600))
        #expect(try story(scene).cause.text.hasPrefix("The cell of account \(b) cannot be reached"))
    }

    /// Failures are kept for longer, and must not make room for these events.
    @Test func anEventThatAnotherCellHasTakenIsNoFailure() throws {
        let scene = openScene()
        let story = try story(scene, bus: scene.bus(b).arn)
        #expect(story.cause.kind == .elsewhere)
        #expect(story.arrivals.map(\.event) == [["detail-type": "T", "source": "test"]])
        #expect(story.arrivals.first?.toldElsewhere.isEmpty == false)
        #expect(memory.blocks[.troubles] == nil)
    }

    private final class Spans {
        /// Those of each cell.
        var all: [[Span]] = [[], []]

        func first(_ name: String, of cell: Int) -> Span? { all[cell].first { $0.name == name } }
    }

    /// docs/operations/monitoring.md
    @Test func theSpansOfBothCellsAreOneTree() throws {
        let scene = openScene()
        scene.forward(a, on: 0, to: b)
        scene.collect(b, on: 1)
        let spans = Spans()
        scene.use { index, environment in
            let time = { [clock = environment.clock] in clock.now.milliseconds * 1_000_000 }
            environment.tracer = Tracer(seed: UInt64(index), time: time) { spans.all[index].append($0) }
        }
        let header = "Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1"
        let entry = PutEventsEntry(source: "test", detailType: "T", detail: Array("{}".utf8), traceHeader: header)
        let router = scene.cell(0).router
        let putter = EventPutter(account: a, arn: "arn:aws:iam::\(a):root", region: "us-east-1", now: router.now)
        router.putEvents([entry], by: putter) { _ in }
        scene.run(.seconds(2))
        #expect(spans.all.map(\.count) == [3, 3], "an intake, its match and an attempt in each cell")
        let put = try #require(spans.first("intake default", of: 0))
        let hop = try #require(spans.first("attempt event-bus", of: 0))
        let arrival = try #require(spans.first("intake default", of: 1))
        let last = try #require(spans.first("attempt sqs", of: 1))
        #expect(put.trace.parent == 0x5399_5C3F_42CD_8AD8)
        #expect(hop.trace.parent == put.id && arrival.trace.parent == hop.id && last.trace.parent == arrival.id)
        #expect(Set(spans.all.joined().map(\.trace.traceID)) == ["5759e988bd862e3fe1be46a994272793"])
    }
}
