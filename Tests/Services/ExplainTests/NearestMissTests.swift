import Assembly
import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// The order of the rules in a story, and its brief form.
@Suite struct NearestMissTests {
    private let scene = RouterScene()
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }

    init() { scene.use { [memory] in $0.history = memory } }

    private func rule(_ name: String, _ pattern: String) {
        scene.putRule(name, pattern: pattern, on: scene.bus(), targets: [])
    }

    private func story(detail: String = "{}") throws -> EventStory {
        let results = try #require(try scene.put("shop", detail: detail, bus: nil)?.get())
        var story: EventStory?
        if case .accepted(let id) = results[0] { scene.parts.explainer.story(of: id) { story = $0 } }
        scene.shard.run()
        return try #require(story)
    }

    private func names(_ story: EventStory) -> [String] { story.arrivals.flatMap(\.rules).map(\.name) }

    @Test func theNearestOfTwoHundredRulesComesFirst() throws {
        for number in 100..<300 {
            rule(
                "r\(number)",
                #"{"source":["shop"],"detail":{"kind":["kind-\#(number)"],"total":[{"numeric":[">",5]}]}}"#
            )
        }
        let story = try story(detail: #"{"kind":"kind-277","total":9}"#)
        #expect(names(story).first == "r277" && names(story).count == 200)
        let brief = try #require(story.briefLines)
        #expect(brief.count { $0.hasSuffix("did not match") } == 3 && brief.count < 20 && story.lines.count > 400)
        #expect(brief.last == "    196 more rules did not match or were disabled; --all shows them")
        #expect(story.json["buses"]?.array?.first?.object?["rules"]?.array?.count == 200)
    }

    @Test func fieldsBehindTheFirstFailureCount() throws {
        rule("a-foreign", #"{"detail":{"n":[1]},"source":[{"prefix":"billing."}]}"#)
        rule("b-two", #"{"detail":{"n":[1],"o":[1]},"source":["shop"]}"#)
        rule("c-one", #"{"detail":{"n":[1]},"source":[{"prefix":"sh"}]}"#)
        let story = try story(detail: #"{"n":3}"#)
        #expect(names(story) == ["c-one", "b-two", "a-foreign"] && story.briefLines == nil)
        #expect(story.cause.text.hasSuffix("The nearest is rule c-one: detail.n must be 1, but is 3."))
    }

    @Test func aTypingMistakeIsNearerThanAnotherValue() throws {
        rule("a-other", #"{"source":["billing"]}"#)
        rule("b-typo", #"{"source":["shoq"]}"#)
        rule("c-case", #"{"source":["SHOP"]}"#)
        let story = try story()
        #expect(names(story) == ["c-case", "b-typo", "a-other"])
        #expect(story.cause.text.hasPrefix("The pattern of rule c-case does not match"))
    }

    @Test func anotherCellTellsItsBriefLinesToo() throws {
        var report = HopReport.gap(.explained, "all", advice: "")
        #expect(try #require(HopReport(decoding: report.encoded)).lines(under: "", isBrief: true) == ["", "    all"])
        report.briefLines = ["few"]
        let told = try #require(HopReport(decoding: report.encoded))
        #expect(told.lines(under: "", isBrief: true) == ["", "    few"] && told.lines == ["all"])
    }
}
