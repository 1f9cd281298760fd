import AWSWire
import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import Subscribers
import Testing

@testable import History

/// Two accounts subscribe to one bus, and both keep a letter of the same event.
@Suite struct SubscriberIsolationTests {
    private let scene = DenyScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
    private var id = ""

    init() throws {
        let made = scene.root("eventbridgev2:CreateEventBus", "'Name':'log'")["EventBusArn"]?.string ?? ""
        let bus = try #require(RetainedBusARN(made))
        let grant = """
            {"Statement":{"Effect":"Allow","Principal":{"AWS":"\(scene.api.accounts[1])"},
            "Action":"events:CreateSubscriber","Resource":"*"}}
            """
        scene.parts.retainedBuses.setPolicy(grant, of: bus) { _ in }
        scene.api.shard.run()
        for (account, name) in zip(scene.api.accounts, ["first", "second"]) {
            let target = scene.arn("sqs", "queue-of-\(name)", of: "\(account)")
            let root = "arn:aws:iam::\(account):root"
            let record = SubscriberRecord(
                arn: SubscriberARN(region: bus.region, account: account, name: name, id: bus.id),
                bus: bus,
                author: Subscription(account: account, principal: root, session: "", organization: nil),
                configuration: DenyScene.object(
                    "'InvokeConfiguration':{'TargetArn':'\(target)'},'RetryPolicy':{'MaxRetryAttempts':0}"
                ),
                createdAt: scene.router.now
            )
            scene.parts.subscribers.create(record) { #expect((try? $0.get()) != nil) }
        }
        scene.api.shard.advance(by: .seconds(1))
        let entry = #"'Source':'s','DetailType':'t','Detail':'{\'card\':\'canary\'}'"#
        let put = scene.root("eventbridgev2:PutEvents", "'EventBusArn':'\(bus)','Entries':[{\(entry)}]")
        id = try #require(put["Entries"]?.array?.first?.object?["EventId"]?.string)
        scene.api.shard.advance(by: .seconds(120))
    }

    /// The response to the root of an account, or else to alice, or the error.
    private func answer(_ name: String, _ fields: String, to index: Int?) -> String {
        var text = "no response"
        let note: (APIResult) -> Void = { result in
            switch result {
            case .success(let output): text = JSONValue.object(output ?? [:]).text
            case .failure(let error): text = "refused: \(error.message)"
            }
        }
        if let index {
            let call = APICall(
                caller: Caller.root(of: scene.api.accounts[index]).named(in: scene.region),
                region: scene.region,
                requestID: "id",
                now: scene.api.shard.now,
                input: DenyScene.object(fields),
                endpoint: "",
                work: WorkBudget()
            )
            scene.operations["inspect:\(name)"]?.run(call, note)
        } else {
            scene.begin("inspect:\(name)", fields, asRoot: false, then: note)
        }
        scene.api.shard.advance(by: .seconds(5))
        return text
    }

    @Test(arguments: [0, 1]) func anAccountReachesOnlyItsOwnLetters(index: Int) {
        let (own, other) = index == 0 ? ("first", "second") : ("second", "first")
        let foreign = scene.arn("sqs", "kept:subscriber/\(other)", of: "\(scene.api.accounts[1 - index])")
        for name in LetterScene.operations {
            let to =
                name == "SendDeadLetters" ? ",'to':'\(scene.arn("sqs", "K", of: "\(scene.api.accounts[index])"))'" : ""
            let text = answer(name, "'queue':'\(foreign)'\(to)", to: index)
            #expect(text.hasPrefix("refused") && text.contains("your account"), "\(name): \(text)")
        }
        let listed = answer("ListDeadLetterQueues", "", to: index)
        #expect(listed.contains("subscriber/\(own)") && !listed.contains("subscriber/\(other)"), "\(listed)")
        #expect(answer("PeekDeadLetters", "'queue':'\(foreign)'", to: 1 - index).contains("canary"))
    }

    @Test(arguments: [0, 1]) func aStoryHasOnlyTheSubscribersOfItsReader(index: Int) {
        let (own, other) = index == 0 ? ("first", "second") : ("second", "first")
        let story = answer("ExplainEvent", "'id':'\(id)'", to: index)
        #expect(story.contains("queue-of-\(own)"), "\(story)")
        #expect(!story.contains("queue-of-\(other)") && !story.contains("subscriber/\(other)"), "\(story)")
    }

    @Test func aUserNeedsToDescribeTheSubscriber() {
        let letters = "'queue':'kept:subscriber/first'"
        #expect(answer("PeekDeadLetters", letters, to: nil).contains("canary"))
        #expect(answer("ExplainEvent", "'id':'\(id)'", to: nil).contains("queue-of-first"))
        scene.deny("'Action':'events:DescribeSubscriber','Resource':'*'")
        #expect(answer("PeekDeadLetters", letters, to: nil).contains("events:DescribeSubscriber"))
        let story = answer("ExplainEvent", "'id':'\(id)'", to: nil)
        #expect(!story.contains("queue-of-first") && !story.contains("canary"), "\(story)")
    }
}
