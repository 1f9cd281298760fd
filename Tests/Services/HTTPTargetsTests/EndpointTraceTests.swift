import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// The spans of calls to API destinations.
@Suite struct EndpointTraceTests {
    @Test func eachAttemptHasASpan() throws {
        var answers = [HTTPResponse(status: 500), HTTPResponse(status: 200)]
        let bench = EndpointScene { _ in .response(answers.removeFirst()) }
        let spans = bench.scene.trace()
        bench.scene.router.sealer = EndpointScene.Sealer()
        bench.connect()
        bench.putRule()
        bench.scene.put(traceparent: RouterScene.traceparent)
        bench.scene.shard.advance(by: .seconds(600))
        let attempts = spans.named("attempt api-destination")
        let intake = try #require(spans.named("intake default").first)
        #expect(attempts.map(\.trace.parent) == [intake.id, intake.id])
        let numbers = attempts.map { $0.attributes.first { $0.name == "busbar.attempt" }?.value }
        #expect(numbers == [.number(1), .number(2)])
        #expect(attempts[0].failure != nil && attempts[1].failure == nil)
        let sent = bench.requests.map { request in request.headers.first { $0.name == "traceparent" }?.value }
        #expect(sent.map { $0.flatMap { TraceContext(traceparent: $0)?.parent } } == attempts.map(\.id))
    }
}
