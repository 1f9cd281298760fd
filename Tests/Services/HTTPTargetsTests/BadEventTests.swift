import MemoryPorts
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// The failures that single events can cause at an endpoint.
@Suite struct BadEventTests {
    static let failures: [ScriptedHTTPClient.Reply] =
        [.silence, .failure(HTTPClientFailure(.reset, "reset", mayHaveArrived: true))]
        + [409, 429, 500, 502, 503, 504].map { .response(HTTPResponse(status: $0)) }

    @Test(arguments: failures) func goodEventsAreDeliveredAtOnce(failure: ScriptedHTTPClient.Reply) {
        let bench = EndpointScene { _ in failure }
        bench.connect()
        bench.putRule()
        for _ in 0..<8 { bench.scene.put("shop") }
        for round in 1...10 as ClosedRange<UInt64> {
            bench.scene.shard.advance(by: .seconds(13))
            let earlier = Set(bench.requests.map(\.body))
            bench.client.script = { earlier.contains($0.body) ? failure : .response(HTTPResponse(status: 200)) }
            bench.scene.put("shop")
            #expect(bench.scene.book(bench.scene.bus()).delivered == round)
        }
    }

    @Test(arguments: [500, 503]) func rareErrorsLeaveASlowEndpointItsConcurrency(status: Int) {
        let bench = EndpointScene { request in
            String(decoding: request.body, as: UTF8.self).contains("poison")
                ? .response(HTTPResponse(status: status)) : .response(HTTPResponse(status: 200), after: .seconds(1))
        }
        bench.connect()
        bench.putRule()
        for number in 0..<400 {
            bench.scene.put("shop", detail: number % 100 == 50 ? #"{"poison":1}"# : "{}")
            bench.scene.shard.advance(by: .milliseconds(100))
        }
        bench.scene.shard.advance(by: .seconds(1))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 396)
    }
}
