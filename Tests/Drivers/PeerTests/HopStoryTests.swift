import Assembly
import Cluster
import EventModel
import MemoryNode
import MemoryPorts
import PeerProtocol
import Queues
import Router
import SansIO
import Simulation
import Testing

@testable import Explain

/// Stories of events that pass several cells.
@Suite struct HopStoryTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c
    private let scene = PeerScene()

    init() {
        scene.use { $1.history = MemoryHistory { HistoryKey.visit($0, $1) } }
    }

    private func cell(_ account: AccountID) -> Int { scene.hosted.firstIndex { $0.contains(account) } ?? 0 }

    private func policy(_ send: String, _ read: String, on arn: String, to readers: [AccountID]) -> String {
        let grants = [(send, #""*""#)] + readers.map { (read, #"{"AWS":"\#($0)"}"#) }
        let statements = grants.map { #"{"Effect":"Allow","Principal":\#($1),"Action":"\#($0)","Resource":"\#(arn)"}"# }
        return #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    private func link(_ from: BusAddress, _ to: BusAddress, readers: [AccountID]) {
        let router = scene.cell(cell(to.account)).router
        router.catalog.createBus(Bus(created: router.now), at: to) { _ in }
        scene.run(.milliseconds(50))
        router.putPolicy(policy("events:PutEvents", "events:DescribeRule", on: to.arn, to: readers), on: to) { _ in }
        scene.putRule("to-\(to.account)-\(to.name)", on: from, of: cell(from.account), to: to.arn)
    }

    /// From a over b to the queue `private` of c.
    private func chain(readers: [AccountID], regions: [String] = ["us-east-1", "us-east-1"]) {
        if scene.machines.isEmpty { for account in [a, b, c] { scene.addCell([account]) } }
        let (middle, last) = (scene.bus(b, region: regions[0]), scene.bus(c, region: regions[1]))
        link(scene.bus(a), middle, readers: [a])
        link(middle, last, readers: readers)
        scene.putRule("private", on: last, of: cell(c), to: scene.createQueue("private", of: c, on: cell(c)))
    }

    private func put() -> String {
        var id = ""
        scene.put("1", by: a, on: cell(a)) { if case .accepted(let made)? = try? $0.get().first { id = made } }
        scene.run(.seconds(2))
        return id
    }

    private func story(_ id: String, at account: AccountID = PeerScene.a) throws -> EventStory {
        var found: EventStory?
        scene.cell(cell(account)).parts.explainer.story(of: id) { found = $0 }
        scene.run(.seconds(10))
        return try #require(found)
    }

    @Test(arguments: ["us-east-1", "eu-west-1"]) func anEventIsFollowedFromEdgeToEdge(region: String) throws {
        scene.addCell([b])
        for account in [a, c] { scene.addCell([account], uplinkTo: [0]) }
        chain(readers: [a, b], regions: [region, "us-east-1"])
        let story = try story(put())
        #expect(story.hops.map(\.depth) == [1, 2] && story.hops.map(\.cause) == [.inQueue, .inQueue])
        #expect(story.cause.text.contains("of account \(c). Its cell says: The event is in queue private"))
    }

    @Test(arguments: [false, true]) func everyAskerNeedsPermission(sharesCell: Bool) throws {
        if sharesCell { for accounts: Set in [[a], [b, c]] { scene.addCell(accounts) } }
        chain(readers: [b])
        let id = put()
        let hidden = try story(id)
        #expect(hidden.hops.map(\.status) == [.explained, .hidden])
        #expect(!JSONValue.object(hidden.json).text.contains("private"))
        #expect(try story(id, at: b).cause.text.contains("private"))
        // The report would pass the cell of b.
        link(scene.bus(b), scene.bus(c), readers: [a])
        #expect(try story(id).cause.text.contains("private") == sharesCell)
    }

    @Test func theHopThatIsUnreachableIsNamed() throws {
        chain(readers: [a, b])
        let id = put()
        scene.world.network.part([scene.machines[1]], [scene.machines[2]])
        let away = try story(id)
        #expect(away.hops.map(\.status) == [.explained, .unreachable])
        #expect(away.cause.text.contains("of account \(c). That cell is unreachable"))
    }

    @Test func aDistantFailureComesBeforeALocalSuccess() throws {
        chain(readers: [a, b])
        scene.collect(a, on: 0)
        scene.putRule("broken", on: scene.bus(c), of: 2, to: "arn:aws:sqs:us-east-1:\(c):missing")
        #expect(try story(put()).cause.text.contains("queue missing does not exist"))
    }

    private func sharedQueue(readers: [AccountID]) -> String {
        let (key, arn) = (QueueKey(region: "us-east-1", account: c, name: "q"), "arn:aws:sqs:us-east-1:\(c):q")
        let text = policy("sqs:SendMessage", "sqs:GetQueueAttributes", on: arn, to: readers)
        scene.cell(cell(c)).router.queues.create(key, attributes: [QueueAttribute("Policy", text)], tags: []) { _ in }
        return arn
    }

    @Test(arguments: [false, true], [false, true])
    func aQueueOfAThirdAccountShowsItsConsumersByItsPolicy(sharesCell: Bool, isAllowed: Bool) throws {
        let cells: [Set<AccountID>] = sharesCell ? [[a], [b, c]] : [[a], [b], [c]]
        for accounts in cells { scene.addCell(accounts) }
        link(scene.bus(a), scene.bus(b), readers: [a])
        let queue = sharedQueue(readers: isAllowed ? [a, b] : [b])
        scene.putRule("out", on: scene.bus(b), of: 1, to: queue, ["InputPath": "$.detail"])
        let id = put()
        #expect(try story(id, at: b).cause.text.contains("is in queue q, and nobody"))
        #expect(scene.drain(c, on: cell(c)).count == 1)
        let story = try story(id)
        #expect(story.hops.last?.status == (isAllowed ? .explained : .hidden))
        #expect(story.lines.joined().contains("consumer received") == isAllowed)
    }

    @Test func aDeadLetterIsFollowedToAnotherCell() throws {
        for account in [a, c] { scene.addCell([account]) }
        let letters: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(sharedQueue(readers: [a]))])]
        scene.putRule("out", on: scene.bus(a), of: 0, to: "arn:aws:sqs:us-east-1:\(a):missing", letters)
        let id = put()
        #expect(try story(id).cause.text.hasSuffix("The event is in the dead-letter queue q."))
        #expect(try story(id).hops.map(\.cause) == [.inQueue])
        #expect(try story(id, at: c).cause.kind == .inQueue)
    }

    @Test func aFunctionOfAnotherCellIsExplainedByItsAttempts() throws {
        for account in [a, c] { scene.addCell([account]) }
        scene.putRule("out", on: scene.bus(a), of: 0, to: "arn:aws:lambda:us-east-1:\(c):function:f")
        scene.crash(1)
        let id = put()
        scene.run(.seconds(60))
        #expect(try story(id).cause.kind == .cellAway)
    }

    @Test func aFirstAttemptToASilentCellPointsToTheLink() throws {
        chain(readers: [a, b])
        _ = put()
        scene.machines[1].pause()
        let cause = try story(put()).cause
        #expect(cause.kind == .underWay && cause.advice.contains("busbar doctor"))
    }

    @Test func fanOutStaysWithinTheBudget() throws {
        for account in [a, b, c] { scene.addCell([account]) }
        for number in 0..<17 {
            link(scene.bus(a), scene.bus(b, "b\(number)"), readers: [a])
            for last in 0..<4 { link(scene.bus(b, "b\(number)"), scene.bus(c, "c\(last)"), readers: [a, b]) }
        }
        let hops = try story(put()).hops
        #expect(hops.count { $0.status == .explained } == HopBudget.whole.questions)
        #expect(hops.count { $0.status == .notFollowed } == 17)
    }

    @Test func aCellLearnsNothingOfEventsThatOthersHaveSent() throws {
        chain(readers: [a, b])
        let id = put()
        for (principal, source) in [(b, a), (b, b), (a, a)] {
            let sender = try #require(Asker(principal: "arn:aws:iam::\(principal):root"))
            let body = HopQuestion(id: id, place: scene.bus(c).arn, sender: sender).encoded
            var text: String?
            let frame = CallFrame(method: HopQuestion.method, account: c, source: source, body: body)
            scene.cell(0).router.forwarder?.call(frame, timeout: .seconds(1)) {
                text = String(decoding: (try? $0.get()) ?? [], as: UTF8.self)
            }
            scene.run(.seconds(2))
            #expect(text?.contains("private") == false)
        }
    }

    @Test func damagedMessagesAreRefusedOrRoundTrip() throws {
        var random = SeededGenerator(seed: 1)
        let asker = try #require(Asker(principal: "arn:aws:iam::\(a):root", rule: scene.bus(a).ruleARN("r")))
        var report = HopReport.gap(.hidden, "t\nu", advice: "a")
        report.hops = [.init(place: "p", status: .hidden, cause: .gone)]
        let samples = [HopQuestion(id: "i", place: "p", sender: asker, audience: [asker]).encoded, report.encoded]
        for var bytes in Array(repeating: samples, count: 1_000).joined() {
            bytes[.random(in: bytes.indices, using: &random)] = .random(in: 32...127, using: &random)
            if let question = HopQuestion(decoding: bytes) {
                #expect(HopQuestion(decoding: question.encoded) == question && question.budget.questions <= 64)
            }
            if let report = HopReport(decoding: bytes) { #expect(HopReport(decoding: report.encoded) == report) }
        }
    }

    @Test(arguments: [false, true]) func aCauseDoesNotCallADeliveryAnEvent(isMemberDown: Bool) {
        scene.addCell([a])
        var limits = StorySearch.Limits()
        if isMemberDown { limits.missing = ["n2"] }
        let cause = StoryCause(
            explainer: scene.cell(0).parts.explainer,
            arrivals: [],
            limits: limits,
            id: "d-1",
            isForPeer: true
        )
        #expect(!cause.find().cause.text.contains("d-1"))
    }
}
