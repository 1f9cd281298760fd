import EventModel
import MemoryPorts
import Queues
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import RuleCatalog

/// The spans of an event's way (docs/operations/monitoring.md).
@Suite struct TraceTests {

    @Test func bothHeadersNameTheSameTrace() throws {
        let trace = try #require(TraceContext(traceparent: RouterScene.traceparent))
        let header = "Root=1-5759e988-bd862e3fe1be46a994272793;Parent=53995c3f42cd8ad8;Sampled=1"
        #expect(trace.header == header)
        #expect(TraceContext(header: header) == trace)
        #expect(trace.traceparent == RouterScene.traceparent)
        #expect(TraceContext(header: "Self=x; Root=1-5759e988-bd862e3fe1be46a994272793")?.traceparent == nil)
    }

    @Test(arguments: [
        "", "00", "00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8", "ff" + RouterScene.traceparent.dropFirst(2),
        RouterScene.traceparent + "-1",
        "00-00000000000000000000000000000000-53995c3f42cd8ad8-01",
        "00-5759e988bd862e3fe1be46a994272793-0000000000000000-01",
        "00-5759e988bd862e3fe1be46a99427279g-53995c3f42cd8ad8-01",
    ])
    func whatIsNoTraceIsIgnored(text: String) {
        #expect(TraceContext(traceparent: text) == nil)
        #expect(TraceContext(header: text) == nil)
    }

    @Test func theStepsAreATreeAcrossTwoBuses() throws {
        let scene = RouterScene()
        let spans = scene.trace()
        let orders = scene.bus("orders")
        scene.createBus(orders)
        let queue = scene.createQueue("q")
        scene.putRule("on", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(orders.arn, [:])])
        scene.putRule("in", pattern: #"{"source":["shop"]}"#, on: orders, targets: [(queue, [:])])
        scene.put(traceparent: RouterScene.traceparent)
        #expect(spans.all.count == 6)
        let first = try #require(spans.named("intake default").first)
        let hop = try #require(spans.named("attempt event-bus").first)
        let second = try #require(spans.named("intake orders").first)
        let last = try #require(spans.named("attempt sqs").first)
        #expect(first.trace.traceparent == RouterScene.traceparent && first.kind == .server)
        #expect(spans.named("match").map(\.trace.parent) == [first.id, second.id])
        #expect(hop.trace.parent == first.id)
        #expect(second.trace.parent == hop.id && second.kind == .consumer)
        #expect(last.trace.parent == second.id)
        #expect(spans.all.allSatisfy { $0.failure == nil && $0.trace.traceID == first.trace.traceID })
        let header = try #require(scene.drain("q").first?.content.traceHeader)
        #expect(TraceContext(header: header)?.parent == last.id, "the consumer of the message comes behind the attempt")
    }

    @Test(arguments: [nil, String(RouterScene.traceparent.dropLast()) + "0"])
    func aTraceThatNobodyRecordsHasNoSpans(traceparent: String?) {
        let scene = RouterScene()
        let spans = scene.trace()
        let queue = scene.createQueue("q")
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(queue, [:])])
        scene.put(traceparent: traceparent)
        #expect(spans.all.isEmpty)
        let header = traceparent.flatMap { TraceContext(traceparent: $0)?.header }
        #expect(scene.drain("q").first?.content.traceHeader == header)
    }

    @Test func aRefusedEventSaysWhy() {
        let scene = RouterScene()
        let spans = scene.trace()
        scene.putRule("r", pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(scene.bus("gone").arn, [:])])
        scene.put(traceparent: RouterScene.traceparent)
        #expect(spans.named("intake gone").map(\.failure) == ["the bus does not exist"])
    }
}
