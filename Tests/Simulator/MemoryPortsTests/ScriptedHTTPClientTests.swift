import MemoryPorts
import SansIO
import Testing

@Suite struct ScriptedHTTPClientTests {
    private let shard = VirtualShard()

    private func request(_ path: String) throws -> HTTPClientRequest {
        try #require(HTTPClientRequest(method: "POST", url: "https://example.com\(path)", body: [1]))
    }

    /// What an exchange has come to.
    private final class Outcome {
        var results: [Result<HTTPResponse, HTTPClientFailure>] = []
        var failure: HTTPClientFailure? {
            if case .failure(let failure)? = results.first { return failure }
            return nil
        }
    }

    private func send(
        _ client: ScriptedHTTPClient,
        _ path: String,
        timeout: Duration = .seconds(5)
    ) throws -> (outcome: Outcome, token: HTTPExchangeToken) {
        let outcome = Outcome()
        let token = client.send(try request(path), timeout: timeout, maximumResponseBytes: 10) {
            outcome.results.append($0)
        }
        #expect(outcome.results.isEmpty, "a completion runs on a later turn")
        return (outcome, token)
    }

    @Test func repliesComeWhenTheScriptSays() throws {
        let refusal = HTTPClientFailure(.refused, "connection refused")
        let client = ScriptedHTTPClient(clock: shard) { request in
            switch request.target {
            case "/now": .response(HTTPResponse(status: 204))
            case "/later": .response(HTTPResponse(status: 200, body: [7]), after: .seconds(2))
            default: .failure(refusal, after: .seconds(1))
            }
        }
        let start = shard.now
        let now = try send(client, "/now").outcome
        let later = try send(client, "/later").outcome
        let refused = try send(client, "/refused").outcome
        shard.run()
        #expect(now.results == [.success(HTTPResponse(status: 204))])
        #expect(later.results.isEmpty && refused.results.isEmpty && client.pendingExchanges == 2)
        shard.advance(by: .seconds(1))
        #expect(refused.results == [.failure(refusal)] && later.results.isEmpty)
        shard.advance(by: .seconds(1))
        #expect(later.results == [.success(HTTPResponse(status: 200, body: [7]))] && client.pendingExchanges == 0)
        #expect(client.sent.map(\.request.target) == ["/now", "/later", "/refused"])
        #expect(client.sent.allSatisfy { $0.time == start && $0.timeout == .seconds(5) && $0.request.body == [1] })
    }

    @Test func limitsApplyAsWithTheRealClient() throws {
        let client = ScriptedHTTPClient(clock: shard) { request in
            switch request.target {
            case "/large": .response(HTTPResponse(status: 200, body: [UInt8](repeating: 0, count: 11)))
            case "/slow": .response(HTTPResponse(status: 200), after: .seconds(5))
            case "/unreachable": .failure(HTTPClientFailure(.unreachable, "no route"), after: .seconds(60))
            default: .silence
            }
        }
        let large = try send(client, "/large").outcome
        shard.run()
        #expect(large.failure?.kind == .broken)
        let others = try ["/slow", "/silent", "/unreachable"].map { try send(client, $0).outcome }
        shard.advance(by: .milliseconds(4_999))
        #expect(others.allSatisfy { $0.results.isEmpty })
        shard.advance(by: .milliseconds(1))
        let failures = others.compactMap(\.failure)
        #expect(failures.count == 3 && failures.allSatisfy { $0.kind == .timedOut })
        #expect(failures.map(\.mayHaveArrived) == [true, true, false])
    }

    @Test func aCancelledExchangeDoesNotComplete() throws {
        let client = ScriptedHTTPClient(clock: shard) { _ in .response(HTTPResponse(status: 200), after: .seconds(1)) }
        let cancelled = try send(client, "/1")
        let kept = try send(client, "/2")
        client.cancel(cancelled.token)
        shard.advance(by: .seconds(10))
        #expect(cancelled.outcome.results.isEmpty && kept.outcome.results.count == 1)
        client.cancel(kept.token)
        #expect(client.pendingExchanges == 0 && client.sent.count == 2)
    }
}
