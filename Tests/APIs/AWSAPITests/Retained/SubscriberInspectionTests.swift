import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import Testing

@testable import History

/// What the inspection API tells a tenant of its subscribers.
@Suite struct SubscriberInspectionTests {
    private let api = RetainedAPIScene(
        DenyScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
    )

    @Test func onlyWhoMayDescribeASubscriberSeesIt() throws {
        let transformer = "'Transformer':{'Type':'JSONATA','JsonataConfiguration':{'Expression':'{% $events.x %}'}}"
        #expect(api.subscribe("failing", transformer).error == "")
        let put = api.onBus("PutEvents", "'Entries':[{'Source':'s','DetailType':'t'}]")
        let id = try #require(put.column("Entries", "EventId").compactMap { $0 }.first)
        api.scene.api.shard.advance(by: .seconds(5))

        let calls = [
            ("ExplainEvent", "'id':'\(id)'"), ("ListTargetHealth", ""), ("GetMap", ""), ("ListEvents", ""),
            ("ListDeadLetterQueues", ""),
        ]
        func showing() throws -> Set<String> {
            var names: Set<String> = []
            for (name, fields) in calls {
                let output = try api.scene.call("inspect:\(name)", fields, asRoot: false).get()
                if JSONValue.object(output ?? [:]).text.contains("failing") { names.insert(name) }
            }
            return names
        }
        api.scene.deny(nil)
        #expect(try showing().isSuperset(of: ["ExplainEvent", "ListTargetHealth", "ListDeadLetterQueues"]))
        api.scene.deny("'Action':'events:DescribeSubscriber','Resource':'*'")
        #expect(try showing().isDisjoint(with: ["ExplainEvent", "ListTargetHealth", "ListEvents"]))
    }
}
