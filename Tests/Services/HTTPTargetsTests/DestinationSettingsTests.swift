import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

@Suite struct DestinationSettingsTests {
    private let bench = EndpointScene { _ in .response(HTTPResponse(status: 200), after: .seconds(1)) }
    private var delivered: Int { Int(bench.scene.book(bench.scene.bus()).delivered) }

    init() {
        bench.connect()
        bench.putRule()
    }

    private func set(_ change: @escaping (inout DestinationSettings) -> Void) {
        bench.endpoints.changeSettings(of: EndpointScene.destination, change) { _ in }
        wait(0)
    }

    private func wait(_ seconds: Int) { bench.scene.shard.advance(by: .seconds(seconds)) }

    private func addRule(_ name: String, source: String = "shop") {
        let arn = bench.endpoints.destination(EndpointScene.destination)?.arn(EndpointScene.destination) ?? ""
        let role: JSONObject = ["RoleArn": .string("arn:aws:iam::\(RouterScene.a):role/hooks")]
        bench.scene.putRule(name, pattern: #"{"source":["\#(source)"]}"#, on: bench.scene.bus(), targets: [(arn, role)])
    }

    /// One request is in flight, and two wait for its slot.
    private func fillSlots() {
        addRule("second")
        addRule("third")
        set { $0.concurrency = 1 }
        bench.scene.put("shop")
        #expect(bench.requests.count == 1)
    }

    @Test func aLongerTimeoutAppliesToWaitingEvents() {
        bench.endpoints.limits.maximumTimeoutSeconds = 100
        bench.client.script = { _ in .response(HTTPResponse(status: 200), after: .seconds(99)) }
        for _ in 0..<8 { bench.scene.put("shop") }
        wait(60)
        #expect(delivered == 0)
        set { $0.timeoutSeconds = 100 }
        bench.client.sent = []
        wait(1_500)
        #expect(delivered == 8 && bench.requests.count == 8)
    }

    @Test func aLoweredLimitCapsTheTimeout() {
        set { $0.timeoutSeconds = 30 }
        bench.endpoints.limits.maximumTimeoutSeconds = 10
        bench.scene.put("shop")
        #expect(bench.client.sent.map(\.timeout) == [.seconds(10)])
    }

    @Test(arguments: [302, 403, 404, 410]) func onlyChosenStatusesAreRetried(status: Int) {
        set { $0.retryStatuses = [302, 403, 404] }
        bench.client.script = { _ in .response(HTTPResponse(status: status, headers: [HTTPField("location", "/moved")]))
        }
        for _ in 0..<10 { bench.scene.put("shop") }
        wait(15)
        bench.client.script = { _ in .response(HTTPResponse(status: 200)) }
        wait(120)
        #expect(delivered == (status == 410 ? 0 : 10) && bench.deadLetters().count == 10 - delivered)
        #expect(bench.requests.allSatisfy { $0.target == "/in" })
    }

    @Test func aChosenStatusCanAskForAPause() {
        set { $0.retryStatuses = [403] }
        bench.client.script = { _ in .response(HTTPResponse(status: 403, headers: [HTTPField("retry-after", "30")])) }
        bench.scene.put("shop")
        wait(1)
        bench.scene.put("shop")
        wait(28)
        #expect(bench.requests.count == 1 && bench.deadLetters().isEmpty)
    }

    @Test(arguments: [(3, nil), (nil, 3), (9, 3)] as [(Int?, Int?)])
    func rulesShareTheConcurrency(chosen: Int?, limit: Int?) {
        for name in ["a", "b", "c"] { addRule(name) }
        set { $0.concurrency = chosen }
        bench.endpoints.limits.maximumConcurrency = limit
        var peak = 0
        bench.client.script = { [unowned client = bench.client] _ in
            peak = max(peak, client.pendingExchanges + 1)
            return .response(HTTPResponse(status: 200), after: .seconds(4))
        }
        for _ in 0..<15 { bench.scene.put("shop") }
        wait(81)
        #expect(peak == 3 && delivered == 60 && bench.requests.count == 60)
    }

    @Test func aQuietRuleDoesNotWaitForTheBacklogOfOthers() {
        for name in ["a", "b", "c"] { addRule(name) }
        addRule("quiet", source: "quiet")
        set { $0.concurrency = 5 }
        for _ in 0..<20 { bench.scene.put("shop") }
        bench.scene.put("quiet")
        wait(1)
        #expect(bench.requests.contains { String(decoding: $0.body, as: UTF8.self).contains("quiet") })
    }

    @Test func aResetStartsTheCallsThatWaitForASlot() {
        fillSlots()
        set { $0.concurrency = nil }
        wait(2)
        #expect(delivered == 3)
    }

    @Test func aPauseHoldsTheCallsThatWaitForASlot() {
        fillSlots()
        bench.endpoints.setPaused(true, EndpointScene.destination) { _ in }
        wait(60)
        #expect(bench.requests.count == 1)
        bench.endpoints.setPaused(false, EndpointScene.destination) { _ in }
        wait(10)
        #expect(delivered == 3)
    }

    @Test func aDeletionEndsTheSettingsAndTheCallsThatWaitForASlot() {
        fillSlots()
        bench.endpoints.deleteDestination(EndpointScene.destination) { _ in }
        bench.connect()
        wait(60)
        #expect(bench.requests.count == 1 && bench.scene.book(bench.scene.bus()).waiting == 0)
        #expect(bench.endpoints.destination(EndpointScene.destination)?.settings == DestinationSettings())
    }

    @Test(arguments: [
        ScriptedHTTPClient.Reply.failure(HTTPClientFailure(.nameNotFound, "no address")),
        .response(HTTPResponse(status: 408)),
    ])
    func eventsWaitForATokenEndpointThatIsDeployedAgain(reply: ScriptedHTTPClient.Reply) {
        let bench = EndpointScene { _ in reply }
        let parameters = #"""
            {"OAuthParameters": {"AuthorizationEndpoint": "https://auth.example.com/token", "HttpMethod": "POST",
             "ClientParameters": {"ClientID": "client", "ClientSecret": "secret"}}}
            """#
        bench.connect(parameters, .oauth)
        bench.putRule()
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(15))
        bench.client.script = { _ in .response(HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8))) }
        bench.scene.shard.advance(by: .seconds(120))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }
}
