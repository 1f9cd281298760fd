import AWSWire
import Assembly
import Authorization
import EventModel
import Functions
import HTTPTargets
import MQTT
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

/// Deliveries that wait in memory after their dispatch do not begin under a former state, and are not lost.
@Suite struct WaitingDeliveryTests {
    enum Change: CaseIterable {
        case deny, guardrail, suspension, pause, deletion, credentials

        var makesLetters: Bool { self == .deny || self == .guardrail || self == .deletion }
    }

    private final class Connections: PermittedClients {
        var withdrawn: [HTTPCaller] = []

        func client(under permit: NetworkPermit) -> any HTTPClientPort { preconditionFailure("no account has rules") }
        func closeConnections(of accounts: [AccountID]) {}
        func withdrawWaiting(of caller: HTTPCaller) { withdrawn.append(caller) }
    }

    private let connections = Connections()
    private let scene: DenyScene
    private let token = HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8))
    private var calls: [HTTPClientRequest] {
        scene.client.sent.map(\.request).filter { $0.host == "hooks.example.com" }
    }

    init() {
        scene = DenyScene { [connections] in $0.clients?.permitted = connections }
    }

    private func wait(_ seconds: Int) { scene.api.shard.advance(by: .seconds(seconds)) }

    private func put(_ count: Int) {
        let entries = Array(repeating: "{\(DenyScene.event)}", count: count).joined(separator: ",")
        scene.root("events:PutEvents", "'Entries':[\(entries)]")
    }

    /// Begins a change without running the shard, and calls `then` when it is acknowledged.
    private func make(_ change: Change, isBroker: Bool = false, then: @escaping () -> Void = {}) {
        let denied = "'Action':['events:InvokeApiDestination','lambda:InvokeFunction'],'Resource':'*'"
        func begin(_ operation: String, _ fields: String) {
            scene.begin(operation, fields, asRoot: true) { result in
                if case .failure(let error) = result { Issue.record("\(operation): \(error.message)") }
                then()
            }
        }
        switch change {
        case .deny:
            scene.deny(denied)
            then()
        case .guardrail:
            scene.guardrail(denied)
            then()
        case .suspension: scene.router.suspend(scene.api.accounts[0], reason: "unpaid") { _ in then() }
        case .pause where isBroker: begin("sources:PauseDestination", "'Name':'m'")
        case .pause: begin("sources:PauseApiDestination", "'Name':'d'")
        case .deletion: begin("events:DeleteApiDestination", "'Name':'d'")
        case .credentials:
            begin("events:UpdateConnection", "'Name':'c',\(DenyScene.apiKey.replacing("'v'", with: "'new'"))")
        }
    }

    /// Ends a change that holds events back, and returns the number of dead letters.
    private func finish(_ change: Change, isBroker: Bool = false) -> Int {
        if change == .suspension { scene.router.resume(scene.api.accounts[0]) { _ in } }
        if change == .pause, isBroker { scene.root("sources:ResumeDestination", "'Name':'m'") }
        if change == .pause, !isBroker { scene.root("sources:ResumeApiDestination", "'Name':'d'") }
        wait(60)
        return scene.receive("dead").split(separator: "\"ReceiptHandle\"", omittingEmptySubsequences: false).count - 1
    }

    /// Makes the change while four of five events wait, and checks what becomes of them.
    private func check(_ change: Change, sent: Int) {
        #expect(calls.count == sent)
        make(change)
        wait(30)
        let isNew = { (call: HTTPClientRequest) in call.headers.contains(HTTPField("k", "new")) }
        #expect(calls.count { !isNew($0) } == sent)
        #expect(finish(change) == (change.makesLetters ? 4 : 0))
        #expect(calls.count == sent + (change.makesLetters ? 0 : 4))
    }

    @Test(arguments: Change.allCases) func callsThatWaitForTheRate(change: Change) {
        scene.root("events:UpdateApiDestination", "'Name':'d','InvocationRateLimitPerSecond':5")
        scene.putTarget(scene.destination, role: scene.role)
        put(5)
        check(change, sent: 1)
    }

    /// The endpoint refuses the token of four calls. The change comes before that response, or before the next token.
    @Test(arguments: Change.allCases, [false, true]) func callsThatNeedANewToken(change: Change, isRefusalLate: Bool) {
        let client = "'ClientParameters':{'ClientID':'me','ClientSecret':'hush'},'HttpMethod':'POST'"
        let oauth = "{'OAuthParameters':{'AuthorizationEndpoint':'https://auth.example.com/token',\(client)}}"
        scene.root(
            "events:UpdateConnection",
            "'Name':'c','AuthorizationType':'OAUTH_CLIENT_CREDENTIALS','AuthParameters':\(oauth)"
        )
        scene.putTarget(scene.destination, role: scene.role)
        var statuses = [401, 401, 401, 401, 200]
        scene.client.script = { [token] request in
            guard request.host == "hooks.example.com" else { return .response(token, after: .seconds(1)) }
            return .response(
                HTTPResponse(status: statuses.popLast() ?? 200),
                after: isRefusalLate ? .seconds(1) : .zero
            )
        }
        put(5)
        check(change, sent: 5)
    }

    @Test(arguments: Change.allCases) func requestsThatWaitForAConnection(change: Change) throws {
        scene.putTarget(scene.destination, role: scene.role)
        scene.client.script = { _ in .silence }
        put(2)
        scene.deny("'Action':'sqs:PurgeQueue','Resource':'*'")
        scene.root("events:UpdateApiDestination", "'Name':'d','Description':'the same'")
        #expect(connections.withdrawn.isEmpty)
        make(change)
        scene.api.shard.advance(by: .milliseconds(20))
        let caller = try #require(calls.first?.caller)
        #expect(connections.withdrawn == [caller])
    }

    @Test(arguments: [Change.deny, .guardrail, .suspension, .pause])
    func messagesThatWaitForTheWindowOfABroker(change: Change) throws {
        scene.broker.limits[.receiveMaximum] = 1
        scene.createBrokerDestination()
        scene.putTarget(scene.brokerDestination, role: scene.role)
        var (arrived, atChange) = (0, Int?.none)
        scene.broker.publishCode = { _ in
            arrived += 1
            if arrived == 1 { make(change, isBroker: true) { atChange = arrived } }
            return 0
        }
        put(10)
        wait(30)
        let before = try #require(atChange)
        // One message may be on its way to the broker.
        #expect(arrived <= before + 1 && arrived < 10)
        let sent = arrived
        #expect(finish(change, isBroker: true) == (change.makesLetters ? 10 - sent : 0))
        #expect(change.makesLetters ? arrived == sent : arrived >= 10)
        scene.broker.publishCode = { _ in 0 }
    }

    @Test(arguments: [Change.deny, .guardrail, .suspension]) func invocationsThatWaitForAWorker(change: Change) {
        let function = FunctionAddress(region: scene.region, account: scene.api.accounts[0], name: "f")
        let workers = scene.parts.functions.workers
        var runs = 0
        func work() {
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(5), wait: .seconds(300))
            _ = workers.next(request) { invocation in
                guard let invocation else { return }
                runs += 1
                scene.api.shard.post {
                    _ = workers.report(.succeeded([]), of: invocation.requestID, by: "w", function: function)
                    work()
                }
            }
        }
        scene.putTarget(function.arn, role: scene.role)
        scene.root("lambda:ReceiveInvocation", DenyScene.worker)
        put(3)
        #expect(workers.summary(of: function).waiting == 3)
        make(change, then: work)
        wait(30)
        #expect(runs == 0)
        #expect(finish(change) == (change.makesLetters ? 3 : 0))
        #expect(runs == (change.makesLetters ? 0 : 3))
    }
}
