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

        static let ofPermission: [Change] = [.deny, .guardrail, .suspension]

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
    private func make(
        _ change: Change,
        denying actions: String = "'events:InvokeApiDestination','lambda:InvokeFunction','sns:Publish'",
        isBroker: Bool = false,
        then: @escaping () -> Void = {}
    ) {
        let denied = "'Action':[\(actions)],'Resource':'*'"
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

    /// A worker that the node has heard of, and that takes nothing before ``work()``.
    private final class Worker {
        let function: FunctionAddress
        private(set) var runs = 0
        private let workers: FunctionWorkers
        private let shard: VirtualShard

        init(of name: String, in scene: DenyScene) {
            function = FunctionAddress(region: scene.region, account: scene.api.accounts[0], name: name)
            workers = scene.parts.functions.workers
            shard = scene.api.shard
            scene.root("lambda:ReceiveInvocation", "'FunctionName':'\(name)','Worker':'w','TimeoutSeconds':60")
        }

        var waiting: Int { workers.summary(of: function).waiting }

        func work() {
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(5), wait: .seconds(300))
            _ = workers.next(request) { [self] invocation in
                guard let invocation else { return shard.post { [self] in work() } }
                runs += 1
                shard.post { [self] in
                    _ = workers.report(.succeeded([]), of: invocation.requestID, by: "w", function: function)
                    work()
                }
            }
        }
    }

    @Test(arguments: Change.ofPermission) func invocationsThatWaitForAWorker(change: Change) {
        let worker = Worker(of: "f", in: scene)
        scene.putTarget(worker.function.arn, role: scene.role)
        put(3)
        #expect(worker.waiting == 3)
        make(change, then: worker.work)
        wait(30)
        #expect(worker.runs == 0)
        #expect(finish(change) == (change.makesLetters ? 3 : 0))
        #expect(worker.runs == (change.makesLetters ? 0 : 3))
    }

    /// The root is above the Deny in alice's policy, so its call runs behind her refused ones.
    @Test(arguments: Change.ofPermission) func callsThatWaitForAWorker(change: Change) {
        let worker = Worker(of: "f", in: scene)
        var results: [String] = []
        for asRoot in [false, false, true] {
            scene.begin("lambda:Invoke", "'FunctionName':'f'", asRoot: asRoot) { result in
                guard case .failure(let error) = result else { return results.append("ran") }
                results.append(error.kind.shape)
            }
        }
        #expect(worker.waiting == 3)
        make(change, then: worker.work)
        wait(5)
        let denied = "AccessDeniedException"
        #expect(results.sorted() == [denied, denied, change == .deny ? "ran" : denied])
        #expect(worker.runs == (change == .deny ? 1 : 0))
    }

    /// Makes the change while the only message of the queue waits, and checks that it runs only after the change is undone.
    private func checkMessage(_ change: Change, denying action: String, _ worker: Worker) {
        make(change, denying: action, then: worker.work)
        wait(25)
        #expect(worker.runs == 0 && worker.waiting == 0)
        scene.deny(nil)
        scene.guardrail(nil)
        #expect(finish(change) == 0)
        #expect(worker.runs == 1)
    }

    @Test(arguments: Change.ofPermission, [false, true]) func batchesThatWaitForAWorker(change: Change, isPipe: Bool) {
        let worker = Worker(of: "deployed", in: scene)
        let queue = scene.arn("sqs", "K")
        if isPipe {
            let route = "'Source':'\(queue)','Target':'\(worker.function.arn)'"
            scene.root("pipes:CreatePipe", "'Name':'x','RoleArn':'\(scene.role)',\(route)")
        } else {
            scene.root("lambda:CreateEventSourceMapping", "'FunctionName':'deployed','EventSourceArn':'\(queue)'")
        }
        scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'{}'")
        wait(2)
        #expect(worker.waiting == 1)
        checkMessage(change, denying: isPipe ? "'lambda:InvokeFunction'" : "'sqs:ReceiveMessage'", worker)
    }

    @Test(arguments: [Change.deny, .guardrail]) func messagesThatWaitForTheWindowOfAMapping(change: Change) {
        let worker = Worker(of: "deployed", in: scene)
        let fields = "'EventSourceArn':'\(scene.arn("sqs", "K"))','MaximumBatchingWindowInSeconds':10"
        scene.root("lambda:CreateEventSourceMapping", "'FunctionName':'deployed',\(fields)")
        scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'{}'")
        wait(2)
        #expect(scene.receive("K").isEmpty && worker.waiting == 0)
        checkMessage(change, denying: "'sqs:ReceiveMessage'", worker)
    }

    private var topic: String { scene.arn("sns", "n", of: DenyScene.external) }

    @Test(arguments: Change.ofPermission, [false, true])
    func requestsToServicesThatWaitForAConnection(change: Change, isUniversal: Bool) throws {
        scene.client.script = { _ in .silence }
        if isUniversal {
            let input = PipeScene.quoted("{'TopicArn':'\(topic)','Message':'m'}")
            let target = "'Arn':'arn:aws:scheduler:::aws-sdk:sns:publish','Input':\(input),'RoleArn':'\(scene.role)'"
            scene.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),'Target':{\(target)}")
            for _ in 0..<60 where scene.client.sent.isEmpty { wait(1) }
        } else {
            scene.putTarget(topic, role: scene.role)
            put(1)
            scene.deny("'Action':'sqs:PurgeQueue','Resource':'*'")
            wait(1)
        }
        #expect(connections.withdrawn.isEmpty)
        make(change)
        scene.api.shard.advance(by: .milliseconds(20))
        let caller = try #require(scene.client.sent.first?.request.caller)
        #expect(connections.withdrawn == [caller])
    }

    @Test(arguments: [Change.deny, .guardrail]) func theEntriesOfARefusedBatch(change: Change) throws {
        scene.putTarget(topic, role: scene.role)
        scene.client.script = { _ in .response(HTTPResponse(status: 403), after: .seconds(1)) }
        put(3)
        try #require(scene.client.sent.count == 1)
        make(change)
        #expect(finish(change) == 3)
        #expect(scene.client.sent.count == 1)
    }
}
