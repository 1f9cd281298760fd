import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import Testing

/// Brokers that close the connection for a message.
@Suite struct BrokerCloseTests {
    private func put(_ shops: [String], in scene: BrokerTargetScene) {
        let entries = shops.map { "{\(DenyScene.event),'Detail':\(PipeScene.quoted("{'shop':'\($0)'}"))}" }
        scene.base.root("events:PutEvents", "'Entries':[\(entries.joined(separator: ","))]")
        scene.base.api.shard.advance(by: .milliseconds(10))
    }

    /// The second rule shares the connection, and has no retries to lose.
    @Test(arguments: ["5", "3.1.1"]) func otherMessagesLoseNeitherTimeNorAttempts(version: String) {
        let scene = BrokerTargetScene("'Protocol':'\(version)'")
        let pattern = PipeScene.quoted("{'detail':{'shop':[{'prefix':'good'}]}}")
        scene.base.root("events:PutRule", "'Name':'other','EventPattern':\(pattern)")
        let target = "{'Id':'t',\(scene.targetFields),'RetryPolicy':{'MaximumRetryAttempts':0}}"
        scene.base.root("events:PutTargets", "'Rule':'other','Targets':[\(target)]")
        scene.broker.closesFor = { $0.topic.contains(" ") }
        var good = 0
        for call in 0..<40 {
            let shops = (0..<10).map { call % 10 == 0 && $0 == 5 ? "bad \(call)" : "good\(call)-\($0)" }
            good += shops.count { $0.hasPrefix("good") }
            put(shops, in: scene)
            #expect(scene.shown["Published"] == .integer(2 * good))
            scene.wait(5)
        }
        let letters = scene.letters
        #expect(letters.contains("closes the connection for this message") && !letters.contains("good"))
        #expect(letters.contains("not authorized") == (version == "5"))
        let connects = scene.broker.connects.count
        scene.wait(700)
        #expect(scene.broker.connects.count == connects && connects < 30 && scene.broker.violations.isEmpty)
    }

    @Test func aBrokerThatClosesForEveryMessageIsDown() {
        let scene = BrokerTargetScene()
        scene.broker.closesFor = { _ in true }
        for call in 0..<20 { put((0..<10).map { "\(call)-\($0)" }, in: scene) }
        scene.wait(600)
        #expect(scene.broker.connects.count < 400)
        scene.broker.closesFor = { _ in false }
        scene.wait(60)
        #expect(scene.published.count == 200 && scene.letters.isEmpty)
    }

    @Test func aConnectionThatBreaksCostsNoAttemptAndKeepsTheOrder() {
        let scene = BrokerTargetScene(target: "'RetryPolicy':{'MaximumRetryAttempts':0}")
        scene.broker.publishCode = { _ in nil }
        put(["1", "2", "3"], in: scene)
        scene.broker.publishCode = { _ in 0 }
        scene.broker.dropConnections()
        scene.wait()
        #expect(scene.broker.published.map(\.topic) == (1...3).map { "shop/\($0)/command" } && scene.letters.isEmpty)
    }
}
