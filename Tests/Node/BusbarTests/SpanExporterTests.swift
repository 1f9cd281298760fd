import EventModel
import Logging
import MemoryPorts
import SansIO
import Testing

@testable import NodeSupport
@testable import Router

@Suite struct SpanExporterTests {
    private let shard = VirtualShard()

    private func exporter(_ script: @escaping (HTTPClientRequest) -> ScriptedHTTPClient.Reply) throws
        -> (SpanExporter, ScriptedHTTPClient)
    {
        let client = ScriptedHTTPClient(clock: shard, script: script)
        let request = try #require(HTTPClientRequest(method: "POST", url: "http://127.0.0.1:4318/v1/traces"))
        let exporter = SpanExporter(
            request,
            SpanResource(service: "router", cell: "main", node: "node-1"),
            client: client,
            clock: shard,
            side: VirtualSide(shard: shard),
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        )
        return (exporter, client)
    }

    private func span() throws -> Span {
        let trace = try #require(
            TraceContext(traceparent: "00-5759e988bd862e3fe1be46a994272793-53995c3f42cd8ad8-01")
        )
        return Span(trace: trace, id: 7, name: "match", kind: .inside, start: 5)
    }

    @Test func spansAreSentTogetherAsOTLP() throws {
        let (exporter, client) = try exporter { _ in .response(HTTPResponse(status: 200)) }
        for _ in 0..<3 { exporter.take(try span()) }
        shard.advance(by: .seconds(2))
        #expect(client.sent.count == 1)
        #expect(exporter.counters.sent == 3 && exporter.counters.lost == 0)
        let body = try JSONValue(parsing: client.sent[0].request.body).object
        let resource = body?["resourceSpans"]?.array?.first?.object
        let spans = resource?["scopeSpans"]?.array?.first?.object?["spans"]?.array
        #expect(spans?.count == 3)
        #expect(spans?.first?.object?["traceId"] == "5759e988bd862e3fe1be46a994272793")
        #expect(spans?.first?.object?["parentSpanId"] == "53995c3f42cd8ad8")
        #expect(spans?.first?.object?["spanId"] == "0000000000000007")
    }

    @Test func aCollectorThatIsAwayCostsOnlySpans() throws {
        var isAway = true
        let (exporter, client) = try exporter { _ in
            isAway ? .failure(HTTPClientFailure(.refused, "nobody")) : .response(HTTPResponse(status: 200))
        }
        for _ in 0..<(SpanExporter.maximumWaiting + 100) { exporter.take(try span()) }
        shard.advance(by: .seconds(3_600))
        #expect(client.sent.count < 100, "the node does not try all the time")
        isAway = false
        shard.advance(by: .seconds(120))
        #expect(exporter.counters.sent == UInt64(SpanExporter.maximumWaiting) && exporter.counters.lost == 100)
    }

    @Test func whatACollectorRejectsIsLost() throws {
        var answers = [
            HTTPResponse(status: 400),
            HTTPResponse(status: 200, body: Array(#"{"partialSuccess":{"rejectedSpans":"1"}}"#.utf8)),
        ]
        let (exporter, _) = try exporter { _ in .response(answers.removeFirst()) }
        exporter.take(try span())
        shard.advance(by: .seconds(2))
        for _ in 0..<2 { exporter.take(try span()) }
        shard.advance(by: .seconds(2))
        #expect(exporter.counters.sent == 1 && exporter.counters.lost == 2)
    }

    @Test(arguments: [(429, "120", 120), (503, "120", 120), (503, "86400", 600), (429, "-1", 1), (429, "soon", 1)])
    func retryAfterDelaysTheNextRequest(status: Int, value: String, seconds: Int) throws {
        var responses = [HTTPResponse(status: status, headers: [HTTPField("retry-after", value)])]
        let (exporter, client) = try exporter { _ in .response(responses.popLast() ?? HTTPResponse(status: 200)) }
        exporter.take(try span())
        shard.advance(by: .seconds(seconds) + .milliseconds(500))
        #expect(client.sent.count == 1)
        shard.advance(by: .seconds(1))
        #expect(exporter.counters.sent == 1 && exporter.counters.lost == 0)
    }
}
