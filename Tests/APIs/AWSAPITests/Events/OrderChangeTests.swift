import MQTT
import MemoryNode
import Testing

/// An ordered rule keeps the order of each key when it is replaced.
@Suite struct OrderChangeTests {
    enum Change: CaseIterable { case target, recreation, deletionFirst, creationFirst, longOverlap }

    private let scene = BrokerTargetScene()

    private func create(_ rule: String, retries: Int = 100, numbers: String = "0,1,2") {
        let pattern = PipeScene.quoted("{'detail':{'n':[\(numbers)]}}")
        let tags = "'Tags':[{'Key':'busbar:order-by','Value':'detail.shop'}]"
        scene.base.root("events:PutRule", "'Name':'\(rule)','EventPattern':\(pattern),\(tags)")
        let fields = "'InputPath':'$.detail.n','RetryPolicy':{'MaximumRetryAttempts':\(retries)}"
        scene.base.root("events:PutTargets", "'Rule':'\(rule)','Targets':[{'Id':'t',\(scene.targetFields),\(fields)}]")
    }

    private func delete(_ rule: String) {
        scene.base.root("events:RemoveTargets", "'Rule':'\(rule)','Ids':['t']")
        scene.base.root("events:DeleteRule", "'Name':'\(rule)'")
    }

    private func numbers(of shop: String) -> [UInt8] {
        scene.broker.published.filter { $0.topic == "shop/\(shop)/command" }.map { $0.payload[0] - UInt8(ascii: "0") }
    }

    @Test(arguments: Change.allCases) func onlyKeysWithEarlierEventsWait(change: Change) {
        delete("r")
        create("old", numbers: "1")
        if change == .longOverlap {
            create("new", numbers: "0,2")
            scene.put("{'shop':'c','n':0}")
        }
        scene.broker.publishCode = { $0.topic == "shop/a/command" && $0.payload == Array("1".utf8) ? 0x97 : 0 }
        scene.put("{'shop':'a','n':1}", "{'shop':'b','n':1}")
        if [.recreation, .deletionFirst, .longOverlap].contains(change) { delete("old") }
        if change != .longOverlap { create([.target, .recreation].contains(change) ? "old" : "new", retries: 99) }
        scene.put("{'shop':'a','n':2}", "{'shop':'b','n':2}")
        if change == .creationFirst { delete("old") }
        scene.wait(5)
        #expect(numbers(of: "a").isEmpty && numbers(of: "b") == [1, 2])
        scene.broker.publishCode = { _ in 0 }
        scene.wait(120)
        #expect(numbers(of: "a") == [1, 2])
    }
}
