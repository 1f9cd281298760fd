import EventModel
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Arrivals
@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// Letters that are selected by their IDs, by those of their events, and by period.
@Suite struct LetterSelectionTests {
    private let scene = RouterScene()
    private let sqs = "arn:aws:sqs:us-east-1:\(RouterScene.a)"

    /// Puts events whose target is missing, one a minute, and returns their IDs.
    private func fail(_ count: Int, into queue: String = "dead") throws -> [String] {
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dead"))])]
        let target = ("\(sqs):work", queue == "dead" ? letters : [:])
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [target])
        var ids: [String] = []
        for _ in 0..<count {
            let results = try #require(try scene.put("shop", detail: "{}", bus: nil)?.get())
            if case .accepted(let id) = results[0] { ids.append(id) }
            scene.shard.advance(by: .seconds(60))
        }
        return ids
    }

    private func page(
        _ action: LetterRequest.Action,
        of queue: String = "dead",
        ids: [String]? = nil,
        events: [String]? = nil,
        from: Timestamp? = nil,
        before: Timestamp? = nil,
        withholds: Bool = false
    ) throws -> LetterPage {
        var request = LetterRequest(action, of: scene.queueKey(queue))
        request.choice.before = before
        try request.choice.select(ids: ids, eventIDs: events, from: from)
        var result: Result<LetterPage, LetterFault>?
        scene.router.deadLetters.page(request, withholds: { _ in withholds }, completion: { result = $0 })
        scene.shard.run()
        return try #require(result).get()
    }

    @Test(arguments: ["dead", "kept:bus/default"]) func onlyTheNamedLettersLeave(queue: String) throws {
        let events = try fail(4, into: queue)
        scene.createQueue("work")
        let redriven = try page(.redrive, of: queue, events: [events[1].uppercased(), "unknown"])
        #expect(redriven.done == 1 && redriven.found == [events[1]])
        #expect(scene.bodies("work").map { $0.contains(events[1]) } == [true])
        let id = try #require(try page(.peek, of: queue, events: [events[3]]).letters.first).content.id.description
        #expect(try page(.purge, of: queue, ids: [id], events: [events[0]]).done == 0)
        #expect(try page(.purge, of: queue, ids: [id]).found == [id])
        #expect(try page(.purge, of: queue, ids: [id]).done == 0)
        #expect(try page(.peek, of: queue).letters.map { $0.heading?.id } == [events[0], events[2]])
    }

    @Test func aPeriodIncludesItsBeginningAndNotItsEnd() throws {
        let events = try fail(4)
        let times = try page(.peek).letters.map(\.sentAt)
        #expect(try page(.purge, from: times[1], before: times[3]).done == 2)
        #expect(try page(.peek).letters.map { $0.heading?.id } == [events[0], events[3]])
    }

    @Test func aBadSelectionIsRefused() {
        #expect(throws: LetterFault.self) { try page(.purge, ids: []) }
        #expect(throws: LetterFault.self) { try page(.purge, events: []) }
        #expect(throws: LetterFault.self) { try page(.purge, events: [""]) }
        #expect(throws: LetterFault.self) { try page(.purge, ids: ["17"]) }
        #expect(throws: LetterFault.self) { try page(.purge, events: (0...100).map(String.init)) }
        #expect(throws: LetterFault.self) { try page(.purge, from: scene.router.now, before: scene.router.now) }
    }

    @Test func aWithheldLetterDoesNotTellItsEvent() throws {
        let pages = try (fail(1) + ["unknown"]).map { try page(.count, events: [$0], withholds: true) }
        let texts = pages.map { $0.json(for: scene.router.operatorViewer) }
        #expect(texts[0] == texts[1] && pages[0].groups.isEmpty)
    }

    @Test func aShownLetterNamesItselfAndItsEvent() throws {
        let events = try fail(1)
        let peeked = try page(.peek)
        let row = try #require(peeked.json(for: scene.router.operatorViewer)["letters"]?.array?.first?.object)
        #expect(row["id"]?.string == peeked.letters[0].content.id.description)
        #expect(row["eventId"]?.string == events[0] && row["source"] == "shop" && row["detailType"] != nil)
    }

    @Test func aLetterOfARuleWithoutItsEventIsNotSentElsewhere() throws {
        _ = try fail(1)
        var letter = try #require(try page(.peek).letters.first)
        #expect(letter.truncation == nil)
        letter.event = nil
        #expect(letter.truncation?.contains("without its event") == true)
    }
}
