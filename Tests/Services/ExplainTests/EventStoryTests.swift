import Assembly
import Authorization
import EventModel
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

/// What `busbar explain` tells of an event. A script of the end-to-end tests has the most frequent causes.
@Suite struct EventStoryTests {
    private let scene = RouterScene()
    private let memory = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) }

    init() { scene.use { [memory] in $0.history = memory } }

    private func put(_ source: String, detail: String = "{}", bus: String? = nil) throws -> String {
        let results = try #require(try scene.put(source, detail: detail, bus: bus)?.get())
        guard case .accepted(let id) = results[0] else { throw Refused() }
        return id
    }

    private struct Refused: Error {}

    private func story(_ id: String) throws -> EventStory {
        var story: EventStory?
        scene.parts.explainer.story(of: id) { story = $0 }
        scene.shard.run()
        return try #require(story)
    }

    @Test func aStoryHasTheRulesAsTheyWereWithTheValuesThatTheySaw() throws {
        let queue = scene.createQueue("q")
        scene.putRule("match", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.putRule(
            "miss",
            pattern: #"{"detail":{"n":[{"numeric":[">",5]}]}}"#,
            on: scene.bus(),
            targets: [(queue, [:])]
        )
        let id = try put("shop", detail: #"{"n":3,"secret":"not read by any rule"}"#)
        scene.shard.advance(by: .seconds(5))
        // Later changes tell nothing of the event.
        scene.putRule("miss", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.putRule("new", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.router.removeTargets(["t0"], rule: "match", on: scene.bus()) { _ in }
        scene.shard.run()
        let story = try story(id)
        let arrival = try #require(story.arrivals.first)
        #expect(arrival.event == ["detail-type": "T", "source": "shop", "detail": .object(["n": 3])])
        #expect(arrival.rules.map(\.name) == ["match", "miss"])
        #expect(arrival.rules[0].targets.map(\.outcome) == [.delivered])
        #expect(arrival.rules[0].targets.map(\.arn) == [queue])
        #expect(arrival.rules[1].reasons == [#"detail.n must be {"numeric":[">",5]}, but is 3"#])
        #expect(story.cause.kind == .inQueue)
    }

    /// Each rule has 100 branches that all fail on a long list of values.
    @Test func largeRulesBoundTheWorkAndTheSizeOfAStory() throws {
        let values = (0..<200).map { #""value-\#($0)""# }.joined(separator: ",")
        let choices = (0..<10).map { #"{"x\#($0)":[1]}"# }.joined(separator: ",")
        let pattern = #"{"a":[\#(values)],"b":{"$or":[\#(choices)]},"c":{"$or":[\#(choices)]}}"#
        for number in 100..<180 { scene.putRule("r\(number)", pattern: pattern, on: scene.bus(), targets: []) }
        scene.putRule(
            "wanted",
            pattern: #"{"source":["shop"]}"#,
            on: scene.bus(),
            targets: [(scene.createQueue("q"), [:])]
        )
        let story = try story(try put("shop"))
        let rules = try #require(story.arrivals.first).rules
        #expect(rules.count == 81 && JSONValue.object(story.json).bytes.count < 3 << 20)
        #expect(
            rules[1].failures.count == 2
                && rules[1].reasons.last == "98 more branches of the pattern do not match either"
        )
        #expect(rules[80].reasons == [WorkBudget.excess("comparing the event with all rules")])
        #expect(rules[0].targets.map(\.outcome) == [.delivered])
    }

    @Test func aFieldBeyondTheExcerptIsNotCalledMissing() throws {
        let pattern = #"{"detail":{"long":[{"prefix":"x"}],"n":[5]}}"#
        scene.putRule("miss", pattern: pattern, on: scene.bus(), targets: [(scene.createQueue("q"), [:])])
        let id = try put("shop", detail: #"{"long":"\#(String(repeating: "x", count: 2_000))","n":3}"#)
        let reasons = try story(id).arrivals.first?.rules.first?.reasons
        #expect(reasons == ["the history has only the beginning of what the rules read of the event"])
    }

    /// Adjacent events with the same bus and rules are counted and noted together.
    @Test func eachEventOfACallHasItsOwnStoryAndCounts() throws {
        scene.createBus(scene.bus("other"))
        let queues = ["a", "b", "c"].map { scene.createQueue($0) }
        scene.putRule("a", pattern: #"{"source":["a"]}"#, on: scene.bus(), targets: [(queues[0], [:])])
        scene.putRule("b", pattern: #"{"source":["b"]}"#, on: scene.bus(), targets: [(queues[1], [:])])
        scene.putRule("c", pattern: #"{"source":["a"]}"#, on: scene.bus("other"), targets: [(queues[2], [:])])
        let events: [(source: String, bus: String?, queue: Int?)] = [
            ("a", nil, 0), ("a", nil, 0), ("x", nil, nil), ("x", nil, nil), ("b", nil, 1), ("a", nil, 0),
            ("a", "other", 2), ("a", "other", 2), ("b", "other", nil), ("b", nil, 1),
        ]
        let entries = events.map {
            PutEventsEntry(source: $0.source, detailType: "T", detail: Array("{}".utf8), bus: $0.bus)
        }
        let root = "arn:aws:iam::\(RouterScene.a):root"
        let putter = EventPutter(account: RouterScene.a, arn: root, region: "us-east-1", now: scene.shard.now)
        var results: [PutEventsResult] = []
        scene.router.putEvents(entries, by: putter) { results = (try? $0.get()) ?? [] }
        scene.shard.run()
        try #require(results.count == events.count)
        for (event, result) in zip(events, results) {
            guard case .accepted(let id) = result else { throw Refused() }
            let story = try story(id)
            #expect(story.arrivals.map(\.bus) == [scene.bus(event.bus ?? "default").arn])
            #expect(targets(story).map(\.arn) == (event.queue.map { [queues[$0]] } ?? []))
            #expect(targets(story).allSatisfy { $0.outcome == .delivered })
        }
        let (first, other) = (scene.book(scene.bus()), scene.book(scene.bus("other")))
        #expect([first.accepted, first.matched, first.unmatched, first.created] == [7, 5, 2, 5])
        #expect([other.accepted, other.matched, other.unmatched, other.created] == [3, 2, 1, 2])
    }

    @Test func anEventIsFollowedToTheNextBus() throws {
        scene.createBus(scene.bus("in", of: RouterScene.b))
        scene.allow("111122223333", on: scene.bus("in", of: RouterScene.b))
        let other = scene.bus("in", of: RouterScene.b)
        scene.putRule("on", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(other.arn, [:])])
        scene.putRule(
            "off",
            pattern: #"{"source":["ship"]}"#,
            on: other,
            targets: [(scene.createQueue("q", of: RouterScene.b), [:])]
        )
        let story = try story(put("shop"))
        #expect(story.arrivals.map(\.bus) == [scene.bus().arn, other.arn])
        #expect(story.cause.kind == .patternMismatch)
        #expect(story.cause.text.contains(#"source must be "ship", but is "shop""#))
    }

    @Test func anEventIsFollowedToAnotherRegionByTheIDThatItHasThere() throws {
        let west = scene.bus(region: "eu-west-1")
        scene.putRule("out", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(west.arn, [:])])
        // Without a match, the bus takes the event in another way.
        for pattern in [#"{"source":["ship"]}"#, #"{"source":["shop"]}"#] {
            scene.putRule("in", pattern: pattern, on: west, targets: [(scene.createQueue("q"), [:])])
            let first = try story(put("shop"))
            try #require(first.arrivals.map(\.bus) == [scene.bus().arn, west.arn, west.arn])
            let id = try #require(first.arrivals[1].newID)
            #expect(first.lines.contains("    in eu-west-1 it has the id \(id)"))
            let second = try story(id)
            #expect(first.cause == second.cause)
            #expect(second.arrivals.map(\.bus) == [west.arn])
            #expect(second.cause.kind == (pattern.contains("ship") ? .patternMismatch : .inQueue))
        }
    }

    /// A rule whose target is a queue, with the dead-letter queue `dead`.
    private func route(to queue: String, on bus: BusAddress? = nil) {
        scene.createQueue("dead")
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(arn("dead"))])]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: bus ?? scene.bus(), targets: [(arn(queue), letters)])
    }

    private func arn(_ queue: String) -> String { "arn:aws:sqs:us-east-1:\(RouterScene.a):\(queue)" }

    private func page(_ action: LetterRequest.Action, limit: Int = 100) {
        scene.router.deadLetters.page(LetterRequest(action, of: scene.queueKey("dead"), limit: limit)) { _ in }
        scene.shard.run()
    }

    private func targets(_ story: EventStory) -> [EventStory.TargetPart] {
        story.arrivals.flatMap { $0.rules.flatMap(\.targets) }
    }

    @Test func whatBecomesOfALetterIsNotTakenForTheTargetsMessage() throws {
        route(to: "late")
        var id = try put("shop")
        #expect(try story(id).cause.text.hasSuffix("The event is in the dead-letter queue dead."))
        #expect(try story(id).cause.advice.hasSuffix("busbar dlq redrive \(arn("dead")) --rule r --event \(id)"))
        let letter = try #require(scene.drain("dead").first)
        var told = try story(id)
        #expect(told.cause.kind == .targetMissing && targets(told).map(\.received) == [[]])
        scene.router.queues.delete([letter.key], from: scene.queueKey("dead")) { _ in }
        scene.shard.run()
        told = try story(id)
        #expect(told.cause.text.contains("was in the dead-letter queue dead, but a consumer deleted it there at"))
        #expect(targets(told).map(\.deleted) == [nil])
        id = try put("shop")
        page(.purge)
        #expect(try story(id).cause.text.contains("but busbar dlq purged it or sent it elsewhere at"))
        // PurgeQueue leaves no record of single messages.
        id = try put("shop")
        scene.router.queues.purge(scene.queueKey("dead")) { _ in }
        scene.shard.run()
        #expect(try story(id).cause.text.hasSuffix("was in the dead-letter queue dead, but it is not there any more."))
    }

    @Test func consumersThatReceiveAMessageTooOftenAreTheCause() throws {
        scene.createQueue("q")
        route(to: "q")
        let policy = #"{"deadLetterTargetArn":"\#(arn("dead"))","maxReceiveCount":1}"#
        scene.router.queues.update(scene.queueKey("q"), attributes: [("RedrivePolicy", policy)]) { _ in }
        let id = try put("shop")
        #expect(scene.drain("q").count == 1)
        scene.shard.advance(by: .seconds(43_001))
        #expect(scene.drain("q").isEmpty)
        let cause = try story(id).cause
        #expect(cause.kind == .receivedTooOften)
        #expect(cause.text.hasPrefix("Consumers received the event from queue q too often"))
        // Some versions of `aws` call AWS without the option.
        let command = #"aws --endpoint-url "$AWS_ENDPOINT_URL" sqs start-message-move-task --source-arn "# + arn("dead")
        #expect(cause.advice.hasSuffix(": " + command), "\(cause.advice)")
    }

    @Test func aFunctionThatTheRuleMayNotInvokeNeedsAPermission() throws {
        let function = "arn:aws:lambda:us-east-1:\(RouterScene.b):function:f"
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(function, [:])])
        let cause = try story(put("shop")).cause
        #expect(cause.kind == .permissionMissing)
        #expect(cause.text.hasPrefix("Rule r may not invoke function:f: "), "\(cause.text)")
        #expect(cause.advice.contains("lambda:InvokeFunction with add-permission"), "\(cause.advice)")
    }

    /// Another policy of the queue would not help.
    @Test func aRoleThatLacksAPermissionIsToldFromAQueueThatRefuses() throws {
        let role: JSONObject = ["RoleArn": .string("arn:aws:iam::\(RouterScene.a):role/bus/forward")]
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, role)])
        scene.declare([Declared.role("forward", trust: Declared.trust(sourceARN: scene.bus().ruleARN("r")))])
        let cause = try story(put("shop")).cause
        #expect(cause.kind == .permissionMissing)
        #expect(cause.text.hasPrefix("Rule r may not send to queue q: "), "\(cause.text)")
        #expect(cause.advice.hasPrefix("allow this action in a policy of the role"), "\(cause.advice)")
    }

    /// An Allow in the policy of the bus would not help.
    @Test(arguments: ["role", "boundary", "narrow boundary", "bus"])
    func theAdviceNamesThePolicyThatRefuses(refuser: String) throws {
        let deny = #"{"Version":"2012-10-17","Statement":{"Effect":"Deny","Action":"events:PutEvents","Resource":"*"}}"#
        let allow = Declared.allow("events:PutEvents")
        let bus = scene.bus("in")
        scene.createBus(bus)
        let target: JSONObject = ["RoleArn": .string("arn:aws:iam::\(RouterScene.a):role/bus/forward")]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(bus.arn, target)])
        var role = Declared.role("forward", trust: Declared.trust(sourceARN: scene.bus().ruleARN("r")), allow)
        var expected = "change the permissions boundary of the role"
        switch refuser {
        case "role":
            role.policies.append(deny)
            expected = "remove or narrow the Deny in the policies of the role"
        case "boundary": role.permissionsBoundary = deny
        case "narrow boundary": role.permissionsBoundary = Declared.allow("sqs:SendMessage")
        default:
            scene.putPolicy(
                deny.replacing(#""Resource":"*""#, with: #""Principal":"*","Resource":"\#(bus.arn)""#),
                on: bus
            )
            expected = "the owner of the target must remove or narrow the Deny"
        }
        scene.declare([role])
        let cause = try story(put("shop")).cause
        #expect(cause.kind == .permissionMissing)
        #expect(cause.advice.hasPrefix(expected), "\(cause.text) \(cause.advice)")
    }

    @Test func aRefusedDeletionIsNone() throws {
        let parameters: JSONObject = ["SqsParameters": .object(["MessageGroupId": .string("g")])]
        let queue = scene.createQueue("q.fifo")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, parameters)])
        let id = try put("shop")
        let message = try #require(scene.drain("q.fifo").first)
        scene.shard.advance(by: .seconds(43_001))
        let deletion = MessageDeletion(key: message.key, receipt: message.receiveCount)
        scene.router.queues.delete([deletion], from: scene.queueKey("q.fifo")) { _ in }
        scene.shard.run()
        #expect(try story(id).cause.kind == .received)
    }

    @Test func anEventForAMissingBusIsInTheDeadLetterQueueAsForeseen() throws {
        let config: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dlq"))])]
        let targets = [(scene.bus("gone").arn, config)]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: targets)
        let text = #"{"source":"shop","detail-type":"order","detail":{}}"#
        let event = try HypotheticalEvent(
            Array(text.utf8),
            from: RouterScene.a,
            region: "us-east-1",
            now: scene.shard.now
        )
        let walk = scene.parts.explainer.simulate(
            event,
            by: "arn:aws:iam::111122223333:root",
            of: RouterScene.a,
            to: scene.bus()
        )
        let step = try #require(walk.next.first?.next.first)
        #expect(step.outcome == .failed && step.next.map(\.outcome) == [.kept])
        let told = try story(try put("shop"))
        #expect(told.cause.kind == .targetMissing)
        #expect(told.cause.text.hasSuffix("The event is in the dead-letter queue dlq."))
        #expect(!told.arrivals.contains { $0.refusal.contains("discarded") })
    }

    @Test func manyChangesOfRulesHideNoFailure() throws {
        let missing = arn("none")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(missing, [:])])
        let id = try put("shop")
        for number in 0..<300 {
            scene.putRule("other", pattern: #"{"source":["\#(number)"]}"#, on: scene.bus(), targets: [])
            scene.router.history?.flush()
        }
        let told = try story(id)
        #expect(told.cause.kind == .targetMissing)
        #expect(told.notes.contains { $0.hasPrefix("The rules were changed too often since then") })
    }

    @Test func aMemberOfTheCellThatDoesNotAnswerIsNamed() throws {
        scene.createQueue("q")
        route(to: "q")
        let id = try put("shop")
        #expect(try story(id).cause.text == "The event is in queue q, and nobody has received it.")
        memory.missing = ["west-2"]
        #expect(try !story(id).cause.text.contains("nobody"), "that member may know of a consumer")
        #expect(try story(id).lines.last == "west-2 does not respond; its records are missing.")
        let unknown = try story("5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00")
        #expect(unknown.cause.text.hasSuffix("but the records of west-2 are missing."))
    }

    @Test func aDeadLetterIsFollowedToItsTarget() throws {
        let late = "arn:aws:sqs:us-east-1:\(RouterScene.a):late"
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dead"))])]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(late, letters)])
        let id = try put("shop")
        #expect(try story(id).cause.kind == .targetMissing)
        scene.createQueue("late")
        scene.router.deadLetters.page(LetterRequest(.redrive, of: scene.queueKey("dead"))) { _ in }
        scene.shard.run()
        let told = try story(id)
        #expect(told.cause.kind == .inQueue)
        let target = try #require(told.arrivals.first?.rules.first?.targets.first)
        #expect(target.attempts.map { $0.error == nil } == [false, true])
        #expect(target.notes.last?.hasSuffix("sent to the target again") == true)
    }

    /// Two rules forward the event to the same bus, so there are two letters of it.
    @Test func onlyTheLetterThatWasSentAgainHasAnotherOutcome() throws {
        let next = scene.bus("next")
        scene.createBus(next)
        for rule in ["one", "two"] {
            scene.putRule(rule, pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(next.arn, [:])])
        }
        route(to: "late", on: next)
        let id = try put("shop")
        scene.createQueue("late")
        page(.redrive, limit: 1)
        let outcomes = targets(try story(id)).filter { $0.arn == arn("late") }.map(\.outcome)
        #expect(outcomes.count == 2 && Set(outcomes) == [.delivered, .deadLettered])
    }

    @Test func aLetterThatWasSentAgainIsToldWithoutWhatWasBefore() throws {
        route(to: "late")
        let id = try put("shop")
        scene.router.history?.flush()
        for part in HistoryPart.allCases { memory.forget(part) }
        page(.redrive)
        let told = try story(id)
        #expect(told.cause.kind == .targetMissing)
        #expect(told.arrivals.map(\.bus) == [scene.bus().arn])
        #expect(targets(told).first?.notes.first?.hasSuffix("sent to the target again") == true)
    }

    /// Failures outlast what the history has of ordinary events.
    @Test func aFailureIsToldWithoutTheEvent() throws {
        scene.putRule(
            "r",
            pattern: #"{"source":["shop"]}"#,
            on: scene.bus(),
            targets: [("arn:aws:sqs:us-east-1:111122223333:none", [:])]
        )
        let id = try put("shop")
        scene.router.history?.flush()
        memory.forget(.events)
        let story = try story(id)
        #expect(story.cause.kind == .targetMissing)
        #expect(story.arrivals.first?.bus == scene.bus().arn)
        #expect(story.arrivals.first?.rules.first?.name == "r")
    }
}
