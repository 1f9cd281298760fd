import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import Router
import Testing

@testable import Arrivals
@testable import RouterTestSupport

/// Every event that is accepted can be delivered, whatever the service adds to it.
@Suite struct EventSizeTests {
    /// The detail that makes an entry with the source `shop` and the detail type `T` as large as PutEvents allows.
    private static let largest: String = {
        let frame = #"{"x":""}"#
        let count = Quotas().putEventsBytes - "shopT".utf8.count - frame.utf8.count
        return #"{"x":""# + String(repeating: "a", count: count) + #""}"#
    }()

    private func put(_ scene: RouterScene, _ detail: String) -> PutEventsResult? {
        (try? scene.put("shop", detail: detail)?.get())?.first
    }

    @Test func theLargestEventReachesItsQueue() throws {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        #expect(put(scene, Self.largest)?.isRefused == false)
        let body = try #require(scene.drain("q").first?.content.body)
        #expect(body.count > Quotas().queueMessageBytes)
        #expect(scene.book(scene.bus()).dropped == 0)
    }

    @Test func theLargestEventReachesTheDeadLetterQueue() {
        let scene = RouterScene()
        let letters = scene.createQueue("letters")
        let definition: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(letters)])]
        let gone = "arn:aws:sqs:us-east-1:111122223333:gone"
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(gone, definition)])
        #expect(put(scene, Self.largest)?.isRefused == false)
        #expect(scene.drain("letters").count == 1)
        #expect(scene.book(scene.bus()).dropped == 0)
    }

    /// A template that wraps the whole event adds to it, too.
    @Test func theLargestEventFitsIntoATemplate() {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        let transformer: JSONObject = ["InputTemplate": .string(#"{"event":<aws.events.event.json>}"#)]
        let definition: JSONObject = ["InputTransformer": .object(transformer)]
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, definition)])
        #expect(put(scene, Self.largest)?.isRefused == false)
        #expect(scene.drain("q").count == 1)
    }

    @Test func anEventThatGrowsTooMuchIsRefused() {
        let scene = RouterScene()
        let resources = [String](repeating: String(repeating: "\u{1}", count: 2_000), count: 500)
        let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8), resources: resources)
        #expect(entry.size < Quotas().putEventsBytes)
        let putter = EventPutter(
            account: RouterScene.a,
            arn: "arn:aws:iam::111122223333:root",
            region: "us-east-1",
            now: scene.shard.now
        )
        var results: [PutEventsResult] = []
        scene.router.putEvents([entry], by: putter) { results = (try? $0.get()) ?? [] }
        scene.shard.run()
        let text = "The event is longer than 1114112 bytes as JSON text."
        #expect(results == [.refused(code: "InvalidArgument", message: text)])
    }

    @Test func otherCellsTakeWhatIsAcceptedHere() {
        #expect(FrameLimits().envelopeBytes >= Quotas.maximumEventBytes)
        #expect(FrameLimits().frameBytes > FrameLimits().envelopeBytes)
    }
}
