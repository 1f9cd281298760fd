import Assembly
import EventModel
import EventPattern
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Explain
@testable import History
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// The names, commands and remedies that a cause has beside its text.
@Suite struct RemedyTests {
    private let scene = RouterScene()
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }
    private let shop = #"{"source":["shop"]}"#

    init() { scene.use { [memory] in $0.history = memory } }

    private func story(detail: String = "{}") throws -> EventStory {
        let results = try #require(try scene.put("shop", detail: detail, bus: nil)?.get())
        var story: EventStory?
        if case .accepted(let id) = results[0] { scene.parts.explainer.story(of: id) { story = $0 } }
        scene.shard.run()
        return try #require(story)
    }

    private func texts(_ kind: Prose.Kind, in prose: Prose) -> [String] {
        prose.parts.filter { $0.kind == kind }.map(\.text)
    }

    @Test func aMissingQueueCanBeCreatedAndItsLettersRedriven() throws {
        let (gone, dead) = ("arn:aws:sqs:us-east-1:\(RouterScene.a):gone", scene.createQueue("dead"))
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(dead)])]
        scene.putRule("broken", pattern: shop, on: scene.bus(), targets: [(gone, letters)])
        let (story, rule) = (try story(), scene.bus().ruleARN("broken"))
        #expect(
            story.cause.text
                == "Rule broken matched, but its target queue gone does not exist any more. The event is in the dead-letter queue dead."
        )
        #expect(texts(.name, in: story.cause.diagnosis) == ["broken", "gone", "dead"])
        #expect(story.cause.diagnosis.parts.compactMap(\.arn) == [rule, gone, dead])
        #expect(
            texts(.command, in: story.cause.guidance) == [
                "busbar dlq redrive \(dead) --rule broken --event \(story.id)"
            ]
        )
        #expect(
            story.cause.remedies == [
                Remedy(action: .createQueue, resource: gone), Remedy(action: .editTarget, resource: rule, target: "t0"),
                Remedy(action: .redrive, resource: dead, rule: rule, selection: .event(story.id)),
            ]
        )
        let json = try #require(story.json["cause"]?.object)
        for name in ["text", "advice"] {
            let parts = json[name + "Parts"]?.array?.compactMap { $0.object?["text"]?.string }
            #expect(parts?.joined() == json[name]?.string)
        }
        let selection = json["remedies"]?.array?.last?.object?["selection"]
        #expect(selection == .object(["eventIds": .array([.string(story.id)])]))
        #expect(json["remedies"]?.array?.first == .object(["action": "createQueue", "resource": .string(gone)]))
    }

    @Test func aLetterWithoutTheEventIsRedrivenByItsOwnID() {
        let letter = PlacedMessage(queue: "arn", letterID: "L")
        let cause = EventStory.Cause(kind: .targetRefused, text: "", advice: "fix it.")
            .offeringToRedrive(letter, of: nil, EventStory.Arrival(bus: "", sender: ""))
        #expect(cause.advice.hasSuffix("busbar dlq redrive arn --id L"))
        #expect(cause.remedies == [Remedy(action: .redrive, resource: "arn", selection: .letter("L"))])
    }

    @Test func aReferenceAloneSelectsNoLetter() {
        var arrival = EventStory.Arrival(bus: "", sender: "")
        arrival.id = "ref-9f3c01aa5be27d10"
        let cause = EventStory.Cause(kind: .targetRefused, text: "", advice: "fix it.")
            .offeringToRedrive(PlacedMessage(queue: "arn"), of: nil, arrival)
        #expect(cause.advice.hasSuffix("busbar dlq peek arn") && cause.remedies.isEmpty)
    }

    @Test func aBusWithoutARuleAndARuleWithoutATargetOfferToAddThem() throws {
        #expect(try story().cause.remedies == [Remedy(action: .createRule, resource: scene.bus().arn)])
        scene.putRule("r", pattern: shop, on: scene.bus(), targets: [])
        #expect(try story().cause.remedies == [Remedy(action: .addTarget, resource: scene.bus().ruleARN("r"))])
    }

    @Test(arguments: ["{}", #"{"n":3}"#, #"{"n":[3,4,5,6,7,8,9,10,11,12,13,14]}"#, #"{"n":{"x":1}}"#])
    func aMismatchReadsLikeTheReasonOfItsRule(detail: String) throws {
        scene.putRule("r", pattern: #"{"detail":{"n":[1,2]}}"#, on: scene.bus(), targets: [])
        let story = try story(detail: detail)
        let reason = try #require(story.arrivals.first?.rules.first?.reasons.first)
        #expect(story.cause.text == "The pattern of rule r does not match: \(reason).")
        #expect(texts(.code, in: story.cause.diagnosis).starts(with: ["detail.n", "1", "2"]))
        #expect(story.cause.remedies.map(\.action) == [.editPattern, .sendAgain])
    }

    @Test func aStatementIsOfferedOnlyForATargetWithoutARole() throws {
        let function = "arn:aws:lambda:us-east-1:\(RouterScene.b):function:f"
        let rule = scene.bus().ruleARN("r")
        scene.putRule("r", pattern: shop, on: scene.bus(), targets: [(function, [:])])
        #expect(try story().cause.remedies.first == Remedy(action: .allowRule, resource: function, rule: rule))
        let role: JSONObject = ["RoleArn": .string("arn:aws:iam::\(RouterScene.a):role/bus/forward")]
        scene.putRule("r", pattern: shop, on: scene.bus(), targets: [(scene.createQueue("q"), role)])
        scene.declare([Declared.role("forward", trust: Declared.trust(sourceARN: rule))])
        #expect(try story().cause.remedies.map(\.action) == [.editTarget, .redrive])
    }

    @Test func anotherCellMarksNamesButOffersNoLinksOrRemedies() throws {
        let cause = EventStory.Cause(kind: .noTargets, text: "Rule \(name: "r", of: "arn") is empty.")
        let finding = Finding(rank: 5, cause: cause.offering(.addTarget, "arn"))
        let bytes = HopReport(status: .explained, finding: finding, lines: []).encoded
        let told = try #require(HopReport(decoding: bytes)).finding.cause
        #expect(told.diagnosis == "Rule \(name: "r") is empty." && told.remedies.isEmpty)
        // An earlier release sends no parts, and parts cannot say more than the text.
        for parts in [nil, cause.diagnosis.json] { #expect(Prose("Other words.", parts: parts) == "Other words.") }
    }
}
