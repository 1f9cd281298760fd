import MemoryPorts
import SansIO
import Testing
import WorkerProtocol

@Suite final class MemberSelectorTests {
    private let shard = VirtualShard()
    /// How long each member takes to respond. The pings of the others time out.
    private var delays: [String: Duration] = ["a": .milliseconds(50), "b": .milliseconds(1)]
    private var (pings, recoveries) = (0, 0)

    private func makeSelector() -> MemberSelector<String> {
        let selector = MemberSelector("a", clock: shard) { [unowned self] member, completion in
            pings += 1
            let delay = delays[member]
            _ = shard.schedule(after: delay ?? .seconds(4), for: .node) { completion(delay != nil) }
        }
        selector.candidates = ["a", "b", "c"]
        selector.onRecovery = { [unowned self] in recoveries += 1 }
        return selector
    }

    @Test func aPartitionedMemberIsLeftWithoutAFailedRequest() {
        let selector = makeSelector()
        selector.isMonitoring = true
        shard.advance(by: .seconds(10))
        delays["a"] = nil
        shard.advance(by: .milliseconds(2_300))
        #expect(selector.current == "b" && recoveries == 1)
    }

    @Test func aMemberThatRespondsIsKept() {
        let selector = makeSelector()
        selector.search()
        shard.advance(by: .seconds(60))
        #expect(selector.current == "a" && recoveries == 0 && pings == 3)
    }

    @Test func theEndOfALongOutageIsReported() {
        let selector = makeSelector()
        delays = [:]
        selector.search()
        shard.advance(by: .seconds(600))
        delays["a"] = .milliseconds(1)
        shard.advance(by: .seconds(3))
        #expect(selector.current == "a" && recoveries == 1 && pings < 1_000)
    }

    @Test func hintsAreBoundedAndKeepTheScheme() throws {
        let urls = ["http://a:1", "https://[::1]:2", "nonsense"] + (1...99).map { "http://b:\($0)" }
        let hints = try #require(MemberHints([MemberHints(cell: "d/west", urls: urls).field]))
        #expect(hints.endpoints(for: .https) == [NodeEndpoint(host: "::1", port: 2)])
        #expect(hints.endpoints(for: .http).count == 30)
    }

    @Test func anyAcceptedHintsMakeAValidPing() {
        var generator = SeededGenerator(seed: 1)
        for _ in 0..<2_000 {
            let bytes = (0..<6).map { _ in UInt8.random(in: 0...140, using: &generator) }
            let field = HTTPField("busbar-members", String(decoding: bytes, as: UTF8.self))
            guard let hints = MemberHints([field]) else { continue }
            #expect(HTTPClientRequest(method: "GET", url: "http://a" + MemberHints.pingPath + hints.cell)?.host == "a")
        }
    }
}
