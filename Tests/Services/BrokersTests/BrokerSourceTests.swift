import Accounting
import Assembly
import Cluster
import Delivery
import EventModel
import MQTT
import MemoryNode
import MemoryPorts
import PeerProtocol
import SansIO
import ServiceKit
import Testing

@testable import Brokers
@testable import Router
@testable import RouterTestSupport

private let versions = ["5", "3.1.1"]

private final class DeadLinks: PeerLinkPort {
    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {}

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {}
}

/// A source acknowledges only what is durable, and leaves everything else at the broker.
@Suite struct BrokerSourceTests {
    @Test(arguments: versions) func aMessageBecomesAnEvent(version: String) throws {
        let source = try BrokerSourceScene(version)
        #expect(source["State"] == #""subscribed""# && source["Problems"] == "[]")
        source.broker.publish("shop/17//\"é", #"{ "t": -18.50 }"#)
        source.wait()
        let event = try #require(source.scene.bodies("q").first).replacing("\"", with: "'")
        #expect(event.contains("'detail-type':'MQTT Message','source':'mqtt.s'"))
        let detail =
            #"{'topic':'shop/17//\'é','levels':{'1':'shop','2':'17','3':'','4':'\'é'},'retained':false,"#
            + "'format':'json','payload':{'t':-18.50}}"
        #expect(event.hasSuffix("'resources':['\(BrokerSourceScene.sourceARN)'],'detail':\(detail)}"), "\(event)")
        #expect(source.broker.backlog == 0 && source["Accepted"] == "1" && source.broker.violations == [])
        let way = source.scene.parts.brokerSources.outsideSources(of: RouterScene.a)
        #expect(way.map(\.arn) == [BrokerSourceScene.sourceARN] && way.allSatisfy(\.isOpen))
    }

    @Test func eachPayloadHasItsForm() throws {
        let deep = { (depth: Int) in String(repeating: "[", count: depth) + String(repeating: "]", count: depth) }
        let cases: [(payload: [UInt8], format: String, value: String)] =
            [
                (#"{"a":1e3}"#, "json", #"{"a":1e3}"#), ("[1, 2]\n", "json", "[1,2]"), ("true", "json", "true"),
                (#""on""#, "json", #""on""#), (" -18.50\r\n", "number", "-18.50"), ("007", "text", #""007""#),
                ("", "text", #""""#), ("on\t\"é\"", "text", #""on\t\"é\"""#), ("{", "text", #""{""#),
                (#"1,"topic":"x""#, "text", #""1,\"topic\":\"x\"""#), ("{}}", "text", #""{}}""#),
                ("a\0", "binary", #""YQA=""#), (deep(999), "json", deep(999)),
                (deep(1_000), "text", "\"\(deep(1_000))\""),
            ].map { (Array($0.0.utf8), $0.1, $0.2) } + [([0xFF, 0x20], "binary", #""/yA=""#)]
        let source = try BrokerSourceScene()
        for (payload, format, value) in cases {
            source.broker.publish(MQTTMessage(topic: "shop/1", payload: payload))
            source.wait(1)
            let event = source.scene.bodies("q").joined()
            #expect(event.hasSuffix(#""format":"\#(format)","payload":\#(value)}}"#), "\(event.suffix(200))")
        }
    }

    @Test func onlyTheFirstLevelsAreListed() throws {
        let source = try BrokerSourceScene()
        let topic = "shop" + String(repeating: "/", count: 60_000)
        source.broker.publish(topic, "1")
        let detail = try #require(source.details().first)
        #expect(detail["levels"]?.object?.members.map(\.key) == (1...64).map { "\($0)" })
        #expect(detail["topic"]?.string == topic)
    }

    @Test(arguments: versions) func manyMessagesShareAWrite(version: String) throws {
        let source = try BrokerSourceScene(version)
        var writes = 0
        source.scene.router.intake.onWrite = { writes += 1 }
        source.publish(0..<200)
        // No timer lies between arrival, write and acknowledgement.
        source.scene.shard.run()
        #expect(source.broker.backlog == 0)
        #expect(source.numbers() == Array(0..<200) && writes <= 25 && source.broker.violations == [])
    }

    @Test(arguments: versions) func nothingIsAcknowledgedBeforeTheFsync(version: String) throws {
        let source = try BrokerSourceScene(version)
        source.scene.store.faults.isStalled = true
        source.publish(0..<50)
        source.wait(100)
        #expect(source.broker.acknowledged.isEmpty && source.broker.connects.count == 1)
        source.scene.store.faults.isStalled = false
        #expect(source.numbers() == Array(0..<50) && source.broker.backlog == 0)
    }

    @Test(arguments: versions) func aCrashAtAnyStepLosesNothing(version: String) throws {
        let source = try BrokerSourceScene(version, payloadLimit: 10) { $0.maximumInFlight = 3 }
        for steps in 0..<25 {
            let numbers = steps * 10..<steps * 10 + 5
            source.broker.publish("shop/\(steps)/large", "more than ten bytes")
            source.publish(numbers)
            for _ in 0..<steps { _ = source.scene.shard.step() }
            source.crash()
            #expect(Set(source.numbers()).isSuperset(of: numbers) && source.broker.backlog == 0, "\(steps)")
            #expect(source.scene.bodies("dead").contains { $0.contains("shop/\(steps)/large") }, "\(steps)")
        }
        #expect(source["Problems"] == "[]" && source.broker.sessionIDs == ["c"])
    }

    @Test(arguments: versions, ["disk", "bus", "key", "quota"])
    func anObstacleLeavesTheMessagesAtTheBroker(version: String, obstacle: String) throws {
        let source = try BrokerSourceScene(version)
        let (remove, reason) = try block(source, by: obstacle)
        source.publish(0..<60)
        source.wait(100)
        #expect(source.broker.backlog == 60 && source.broker.connects.count == 1)
        #expect(source["State"] == #""holding""# && source["Problems"].contains(reason), "\(source["Problems"])")
        #expect(source.scene.parts.brokerSources.troubledSources(limit: 5).map(\.arn) == [BrokerSourceScene.sourceARN])
        try remove()
        #expect(source.numbers() == Array(0..<60) && source.broker.backlog == 0)
        #expect(source["Problems"] == "[]" && source["Accepted"] == "60" && source["Refused"] == "0")
    }

    private func block(_ source: BrokerSourceScene, by obstacle: String) throws -> (() throws -> Void, reason: String) {
        switch obstacle {
        case "disk":
            source.scene.store.faults.isFull = true
            return ({ source.scene.store.faults.isFull = false }, "cannot be stored")
        case "bus":
            try source.call("RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['t0']", service: "events")
            try source.call("DeleteRule", "'Name':'r','EventBusName':'b'", service: "events")
            try source.call("DeleteEventBus", "'Name':'b'", service: "events")
            return (source.createBus, "The bus b does not exist")
        case "key":
            let key = try source.createKey()
            try source.call("UpdateEventBus", "'Name':'b','KmsKeyIdentifier':'\(key)'", service: "events")
            try source.call("DisableKey", "'KeyId':'\(key)'", service: "kms")
            return ({ try source.call("EnableKey", "'KeyId':'\(key)'", service: "kms") }, "is disabled")
        default:
            let ledger = source.scene.router.ledger
            ledger.apply([RouterScene.a: [.storedMegabytes: 1]])
            ledger[RouterScene.a].store(1 << 20)
            return ({ ledger.apply([:]) }, "storedMegabytes")
        }
    }

    @Test func theRateOfTheAccountApplies() throws {
        let source = try BrokerSourceScene()
        source.scene.router.ledger.apply([RouterScene.a: [.kilobytesPerSecond: 10]])
        for _ in 0..<100 { source.broker.publish("shop/1", String(repeating: "x", count: 1_018)) }
        source.wait(3)
        #expect((20...60).contains(source.broker.acknowledged.count))
        source.wait(10)
        #expect(source.details().count == 100)
    }

    @Test(arguments: [(5, 200_000), (1_000, 1_000)]) func devicesLeaveRoomForTheCallsOfTheAccount(
        count: Int,
        bytes: Int
    ) throws {
        let source = try BrokerSourceScene()
        source.scene.router.ledger.apply([RouterScene.a: [.kilobytesPerSecond: 20]])
        let usage = source.scene.router.ledger[RouterScene.a]
        for _ in 0..<count { source.broker.publish("shop/1", String(repeating: "x", count: bytes)) }
        for second in 1...70 {
            source.wait(1)
            try #require(usage.beginCall(bytes: 4_000) == nil, "\(second)")
            usage.endCall()
            #expect(source.broker.acknowledged.count * bytes <= (second + 1) * 20_480)
        }
        #expect(source.broker.backlog == 0 && source.details().count == count)
    }

    @Test func aFullQueueOfATargetLeavesTheMessagesAtTheBroker() throws {
        let source = try BrokerSourceScene()
        var peers = PeerSettings(trustDomain: "example.com")
        peers.queues.maximumDeliveries = 5
        source.scene.settings.router.peers = peers
        source.scene.use { $0.network = MemoryNetwork(of: "spiffe://example.com/cell/c/node/n", links: DeadLinks()) }
        source.crash()
        let remote = "arn:aws:events:us-east-1:777788889999:event-bus/default"
        source.scene.putRule("far", pattern: #"{"version":["0"]}"#, on: source.scene.bus("b"), targets: [(remote, [:])])
        source.publish(0..<5)
        #expect(source.numbers() == Array(0..<5))
        source.publish(5..<10)
        #expect(source.numbers() == [] && source.broker.backlog == 5 && source["State"] == #""holding""#)
        #expect(source["Problems"].contains("The queue for \(remote) is full"))
        source.scene.router.context.backlogs?.limits.maximumDeliveries = nil
        #expect(source.numbers() == Array(5..<10) && source.broker.backlog == 0 && source["Refused"] == "0")
    }

    @Test func whatWaitsCountsInTheLedgerAndIsBounded() throws {
        let source = try BrokerSourceScene()
        let memory = source.scene.router.ledger.memory
        source.scene.store.faults.isStalled = true
        for _ in 0..<40 { source.broker.publish("shop/1", "\"\(String(repeating: "x", count: 200_000))\"") }
        source.wait()
        #expect((2 << 20...5 << 20).contains(memory.bytes(for: .messages)))
        source.scene.store.faults.isStalled = false
        source.wait()
        #expect(source["Accepted"] == "40")
        try source.call("DeleteSource", "'Name':'s'")
        #expect(memory.bytes(for: .messages) == 0)
    }

    @Test func waitingMessagesWithQoS0AreCountedWhenTheConnectionEnds() throws {
        let source = try BrokerSourceScene()
        source.scene.store.faults.isFull = true
        source.broker.publish("shop/1", "0", qos: 0)
        source.broker.publish("shop/1", "1")
        source.wait()
        source.broker.dropConnections()
        source.wait()
        source.scene.store.faults.isFull = false
        #expect(source.numbers() == [1] && source["Dropped"] == "1" && source["Refusals"].contains("CONNECTION_ENDED"))
    }

    @Test(arguments: versions, ["drain", "pause", "removal"])
    func onlyANodeThatServesTheAccountIsConnected(version: String, cause: String) throws {
        let source = try BrokerSourceScene(version)
        let router = source.scene.router
        let serve = { (serves: Bool) in
            switch cause {
            case "drain": router.isDraining = !serves
            case "pause": router.note(serves ? nil : .purge, of: RouterScene.a) { _ in }
            default: router.host(serves ? [RouterScene.a, RouterScene.b] : [RouterScene.b])
            }
        }
        source.scene.store.faults.isStalled = true
        source.publish(0..<5)
        source.wait()
        serve(false)
        #expect(source.scene.parts.brokerSources.quiesce(RouterScene.a)() == .writing)
        source.scene.store.faults.isStalled = false
        source.wait()
        source.publish(5..<10)
        source.wait()
        #expect(source.broker.clients == [] && source.broker.backlog >= 5)
        #expect(source.scene.parts.brokerSources.quiesce(RouterScene.a)() == .idle)
        serve(true)
        source.wait()
        // The write in flight was acknowledged, so nothing comes twice.
        #expect(source.numbers().sorted() == Array(0..<10))
    }

    @Test func removingTheRowsAfterAMoveLeavesTheSession() throws {
        let source = try BrokerSourceScene()
        source.scene.parts.brokerSources.table.remove(RouterScene.a) { _ in }
        source.wait()
        source.publish(0..<3)
        #expect(source.broker.clients == [] && source.broker.backlog == 3)
    }

    @Test(arguments: versions) func aRestartRepeatsNoRetainedMessage(version: String) throws {
        let source = try BrokerSourceScene(version) { $0.publish("shop/1", "7", retain: true) }
        #expect(source.details().map { $0["retained"] } == [true])
        source.scene.store.synchronise()
        source.crash()
        source.broker.dropConnections()
        source.wait(5)
        #expect(source.details() == [] && source.broker.backlog == 0 && source.broker.connects.count == 3)
    }

    @Test(arguments: versions) func theBrokersFaultsAreProblems(version: String) throws {
        let source = try BrokerSourceScene(version) { broker in
            broker.subscribeCode = { ["secret": 0x87, "lossy": 0][$0] ?? 1 }
        }
        try source.call("UpdateSource", "'Name':'s','Settings':{'Topics':['shop/#','secret','lossy']}")
        #expect(source["Problems"].contains("refused the subscription to secret") && source["State"] == #""connected""#)
        #expect(source["Problems"].contains("only QoS 0 for lossy"))
        source.scene.shard.crash()
        source.broker.loseSessions()
        source.crash()
        let sources = source.scene.parts.brokerSources
        #expect(source["Problems"].contains("lost the session"))
        #expect(sources.total.lostSessions == 1 && sources.counts.troubled == 1)
    }
}
