import AccountMigration
import Assembly
import Cluster
import EventModel
import Functions
import MemoryPorts
import PeerProtocol
import Queues
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import Deduplication
@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// Queues and functions of other cells under faults. `cross_account.py` has the outcomes that tenants see.
@Suite struct RemoteTargetTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func twoCells() -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        return scene
    }

    private func openQueue(_ name: String, of account: AccountID, on index: Int, in scene: PeerScene) -> String {
        let key = QueueKey(region: "us-east-1", account: account, name: name)
        var attributes: [QueueAttribute] = [QueueAttribute("Policy", DeliveryAuthorizer.openPolicy)]
        if name.hasSuffix(".fifo") { attributes.append(QueueAttribute("FifoQueue", "true")) }
        scene.cell(index).router.queues.create(key, attributes: attributes, tags: []) { _ in }
        scene.run(.milliseconds(50))
        return key.description
    }

    private func entry(_ message: TargetMessage, to arn: String, event: UInt64 = 7) -> ForwardEntry {
        let claims = ForwardEntry(
            id: DeliveryID(event: event, target: 3),
            sourceAccount: a,
            principal: "events.amazonaws.com",
            rule: "arn:aws:events:us-east-1:\(a):rule/out",
            bus: arn,
            envelope: []
        )
        return ForwardEntry(id: claims.id, like: claims, message: message)
    }

    private func verdict(on entry: ForwardEntry, in scene: PeerScene) -> String? {
        var verdict: PeerVerdict?
        scene.cell(0).forwarder.forward(entry, to: b) { verdict = try? $0.get() }
        scene.run(.seconds(1))
        return verdict?.kind
    }

    @Test(arguments: TestScale.seeds(2, long: 10)) func stormsAndALyingCellLoseAndForgeNothing(seed: UInt64) {
        var options = SimulationOptions(
            seed: seed,
            nodes: 4,
            duration: .seconds(900),
            faults: FaultKind.ofEveryWorkload
        )
        options.storm = .seconds(300)
        let report = SimulationRun(options) { Scenario.remoteTargets(in: $0, nodes: 4) }.run()
        #expect(report.violations.isEmpty, "seed \(seed): \(report.violations)")
        #expect(report.figures["arrived", default: 0] > 100 && report.figures["lies", default: 0] > 0)
        #expect(report.figures["redriven", default: 0] > 100)
    }

    @Test func messagesOfOtherCellsFollowTheRulesOfSendMessage() throws {
        let scene = twoCells()
        let arn = openQueue("q.fifo", of: b, on: 1, in: scene)
        let (queues, key) = (scene.cell(1).router.queues, QueueKey(region: "us-east-1", account: b, name: "q.fifo"))
        queues.update(key, attributes: [("ContentBasedDeduplication", "true")]) { _ in }
        scene.run(.milliseconds(50))
        let verdicts = ["\"\u{FFFF}\"", "\"\u{FFFF}\"", "\u{FFFF}"].enumerated().map { index, body in
            let message = TargetMessage(payload: ArraySlice(body.utf8), groupID: "g")
            return verdict(on: entry(message, to: arn, event: UInt64(index + 1)), in: scene)
        }
        #expect(verdicts == ["accepted", "accepted", "malformed"])
        var bodies: [[UInt8]]?
        queues.look(into: key, after: nil, limit: 9, bytes: 9_999) {
            bodies = try? $0.get().compactMap(\.content?.body)
        }
        scene.run(.milliseconds(50))
        #expect(bodies == [Array(#""\uffff""#.utf8)])
    }

    @Test func theCheckerFindsWhatIsNotKept() {
        let report = SimulationRun(SimulationOptions(seed: 1, nodes: 3, duration: .seconds(130), faults: [])) { world in
            let workload = RemoteTargetWorkload(world, cells: 2)
            workload.keepsLetters = false
            return Scenario(workload: workload, checkers: [workload.checker])
        }.run()
        #expect("\(report.violations)".contains("missing at mistyped"))
    }

    @Test func theCheckerFindsARemovedTarget() {
        let report = SimulationRun(SimulationOptions(seed: 1, nodes: 3, duration: .seconds(300), faults: [])) { world in
            let workload = RemoteTargetWorkload(world, cells: 2)
            world.after(.seconds(8)) {
                workload.router(0)?.removeTargets(["function"], rule: "out", on: CellPlan.bus(0)) { _ in }
            }
            return Scenario(workload: workload, checkers: [workload.checker])
        }.run()
        #expect("\(report.violations)".contains("missing at function"))
    }

    /// The long outage exceeds the five minutes for which the queue itself recognizes a repeat.
    @Test(arguments: [(0, 0), (1, 0), (1, 400)])
    func aCrashAtAnyMomentLeavesOneMessage(crashed: Int, outageSeconds: Int) {
        for step in 0..<30 {
            let scene = twoCells()
            let queue = openQueue("q", of: b, on: 1, in: scene)
            scene.putRule(
                "out",
                on: scene.bus(a),
                of: 0,
                to: queue,
                ["RetryPolicy": .object(["MaximumRetryAttempts": 0])]
            )
            var isAcknowledged = false
            scene.put("1", by: a, on: 0) { _ in isAcknowledged = true }
            while !isAcknowledged { scene.run(.microseconds(500)) }
            scene.run(.microseconds(500 * step))
            scene.crash(crashed)
            if outageSeconds > 0 { scene.run(.seconds(outageSeconds)) }
            scene.restart(crashed)
            for _ in 0..<20 where scene.book(a, on: 0).waiting > 0 { scene.run(.seconds(60)) }
            #expect(scene.book(a, on: 0).waiting == 0)
            #expect(scene.numbers(b, on: 1) == ["1"], "step \(step)")
        }
    }

    @Test func theWindowOutlastsARestartAndTheQueuesOwnDeduplication() {
        let scene = twoCells()
        let sent = entry(TargetMessage(payload: [49]), to: openQueue("q", of: b, on: 1, in: scene))
        #expect(verdict(on: sent, in: scene) == "accepted")
        scene.crash(1)
        scene.run(.seconds(3_600))
        scene.restart(1)
        #expect(verdict(on: sent, in: scene) == "duplicate")
    }

    @Test(arguments: ["q", "q.fifo"]) func anIDThatMissedTheWindowIsRecoveredFromItsQueue(name: String) {
        let scene = twoCells()
        let (queue, store) = (openQueue(name, of: b, on: 1, in: scene), scene.machines[1].store)
        let message = TargetMessage(payload: [49], groupID: "g", id: "00000000-0000-4000-8000-000000000001")
        store.faults.largestAppend = 0
        #expect(verdict(on: entry(message, to: queue), in: scene) == "accepted")
        scene.run(.seconds(10))
        // Between the crashes, the queue forgets the receipt.
        for _ in 0..<2 {
            scene.crash(1)
            store.faults = MemoryStoreFaults()
            scene.run(.seconds(3_600))
            scene.restart(1)
            scene.run(.seconds(70))
        }
        var markers: Int?
        store.configuration(prefix: "peer/inbox/", within: .nodeWithoutLimit) { markers = try? $0.get().count }
        #expect(scene.cell(1).router.context.duplicates.window.sources(of: "\(b)").map(\.cell) == ["#receipts"])
        #expect(verdict(on: entry(message, to: queue), in: scene) == "duplicate")
        #expect(verdict(on: entry(message, to: queue, event: 8), in: scene) == "accepted")
        #expect(scene.drain(b, on: 1, queue: name).count == 2 && markers == 0)
    }

    @Test func aMessageWaitsForItsPredecessor() {
        let scene = twoCells()
        let queue = openQueue("q.fifo", of: b, on: 1, in: scene)
        var second = TargetMessage(payload: [50], groupID: "g")
        second.predecessor = 7
        #expect(verdict(on: entry(second, to: queue, event: 8), in: scene) == "resend")
        #expect(verdict(on: entry(TargetMessage(payload: [49], groupID: "g"), to: queue), in: scene) == "accepted")
        #expect(verdict(on: entry(second, to: queue, event: 8), in: scene) == "accepted")
    }

    @Test func claimsBeyondTheSourceAccountAreRefused() {
        let scene = twoCells()
        let queue = openQueue("q", of: b, on: 1, in: scene)
        let lies: [(String, (inout ForwardEntry) -> Void)] = [
            ("notCovered", { $0.sourceAccount = b }),
            ("denied", { $0.principal = "arn:aws:iam::\(b):root" }),
            ("denied", { $0.principal = "scheduler.amazonaws.com" }),
            ("denied", { $0.rule = scene.bus(b).ruleARN("out") }),
            ("denied", { $0.rule += ":\(b):rule/out" }),
            ("denied", { $0.rule = "" }),
            ("malformed", { $0.bus = scene.bus(b).arn }),
        ]
        for (expected, change) in lies {
            var lie = entry(TargetMessage(payload: [49]), to: queue)
            change(&lie)
            #expect(verdict(on: lie, in: scene) == expected)
        }
        var letter = TargetMessage(payload: [49])
        letter.attributes = [.init(name: "RULE_ARN", value: scene.bus(b).ruleARN("out"))]
        for message in [letter, TargetMessage(payload: [0xFF]), TargetMessage(payload: [49], groupID: " ")] {
            #expect(verdict(on: entry(message, to: queue), in: scene) == "malformed")
        }
        #expect(scene.drain(b, on: 1).isEmpty)
    }

    @Test func aLongInvocationRunsOnceWhileItsSenderRestarts() throws {
        let scene = twoCells()
        let function = FunctionAddress(region: "us-east-1", account: b, name: "f")
        var permission = FunctionPermission(
            sid: "s",
            action: "lambda:InvokeFunction",
            principal: "events.amazonaws.com"
        )
        permission.sourceAccount = "\(a)"
        scene.cell(1).parts.functions.addPermission(permission, to: FunctionReference(function), revision: nil) { _ in }
        scene.putRule("out", on: scene.bus(a), of: 0, to: function.arn)
        var runs: [Invocation] = []
        for worker in ["1", "2"] {
            let request = WorkerRequest(function, worker: worker, timeout: .seconds(900), wait: .seconds(900))
            _ = scene.cell(1).parts.functions.workers.next(request) {
                if let invocation = $0 { runs.append(invocation) }
            }
        }
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(60))
        scene.crash(0)
        scene.restart(0)
        scene.run(.seconds(60))
        #expect(scene.book(a, on: 0).waiting == 1)
        let id = try #require(runs.first).requestID
        #expect(scene.cell(1).parts.functions.workers.report(.succeeded([]), of: id, by: "1", function: function))
        scene.run(.seconds(5))
        #expect(runs.count == 1 && scene.book(a, on: 0).delivered == 1)
    }

    @Test(arguments: [false, true]) func targetsWorkWhileAccountsMoveTogetherAndApart(senderMoves: Bool) throws {
        let scene = AccountMoveScene()
        let peers = scene.peers
        let (sender, owner, from, to) = senderMoves ? (a, b, 0, 1) : (b, a, 1, 0)
        peers.putRule("out", on: peers.bus(sender), of: from, to: openQueue("t", of: owner, on: to, in: peers))
        var sent: [String] = []
        func send(on cell: Int) {
            for _ in 0..<20 {
                sent.append("\(sent.count)")
                peers.put(sent[sent.count - 1], by: sender, on: cell)
            }
            peers.run(.seconds(1))
        }
        peers.directory.routes[owner] = nil
        send(on: from)
        #expect(peers.cell(from).router.eventsWaitingForOtherCells == [owner: 20])
        try scene.begin()
        peers.run(.seconds(60))
        #expect(scene.hosts == [1], "\(scene.status?.text ?? "")")
        send(on: 1)
        try peers.cell(1).parts.moves.move(a, to: "c0")
        if !senderMoves { for _ in 0..<3 { send(on: 1) } }
        peers.run(.seconds(60))
        #expect(scene.hosts == [0])
        send(on: from)
        peers.run(.seconds(30))
        #expect(peers.numbers(owner, on: to, queue: "t").sorted() == sent.sorted())
    }

    @Test func aDeadLetterWaitsForItsCell() {
        let scene = twoCells()
        let letters: JSONObject = ["Arn": .string(openQueue("dlq", of: b, on: 1, in: scene))]
        let missing = "arn:aws:sqs:us-east-1:\(a):missing"
        scene.putRule("out", on: scene.bus(a), of: 0, to: missing, ["DeadLetterConfig": .object(letters)])
        scene.crash(1)
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(600))
        scene.restart(1)
        scene.run(.seconds(90))
        let found = scene.drain(b, on: 1, queue: "dlq").map(\.content)
        #expect(found.map { [$0.text("ERROR_CODE"), $0.text("EXHAUSTED_RETRY_CONDITION")] } == [["NO_RESOURCE", nil]])
        #expect(scene.book(a, on: 0).failedAttempts == 1)
        #expect(scene.book(a, on: 0).deadLettered == 1 && scene.machines[0].store.statistics.parkedDeliveries == 0)
    }

    @Test(arguments: [false, true]) func aCallReachesItsHandlerWithTheProvenSource(isEdge: Bool) {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b], uplinkTo: isEdge ? [0] : [])
        var sources: [AccountID?] = []
        scene.cell(1).router.calls.register("echo") { call, respond in
            sources.append(call.source)
            respond(sources.count == 1 ? .unavailable("later") : .success(call.body))
        }
        scene.cell(1).router.calls.register("hang") { call, _ in sources.append(call.source) }
        func call(_ method: String, to account: AccountID, as source: AccountID) -> String {
            var outcome = ""
            let frame = CallFrame(method: method, account: account, source: source, body: [1])
            scene.cell(0).forwarder.call(frame, timeout: .seconds(2)) { result in
                switch result {
                case .success(let body): outcome = "\(body)"
                case .failure(let failure): outcome = "\(failure.code) \(failure.mayHaveArrived)"
                }
            }
            scene.run(.seconds(3))
            return outcome
        }
        #expect(call("echo", to: b, as: a) == "[1]")
        #expect(call("echo", to: b, as: b) == "rejected false")
        #expect(call("other", to: b, as: a) == "unsupported false")
        #expect(call("echo", to: PeerScene.c, as: a) == "noRoute false")
        #expect(call("hang", to: b, as: a) == "unavailable true")
        #expect(sources == [a, a, a])
    }

    @Test func damagedFramesAreRefusedOrReadConsistently() throws {
        var message = TargetMessage(payload: [1, 2], groupID: "g", id: "i")
        (message.predecessor, message.keptDelivery, message.attributes) = (5, [3], [.init(name: "n", value: "a=b")])
        var call = CallFrame(method: "m", account: a, source: b, body: [1])
        call.organization = OrganizationPlace(id: "o-1", paths: ["o-1/r-1/"])
        #expect(try TargetMessage(decoding: message.encoded) == message)
        #expect(try CallFrame(decoding: call.encoded) == call)
        let key = MessageKey(major: 1, minor: 0)
        let page = RemoteLetters.Page(
            messages: [.init(key: key, sentAt: .zero, isReceived: false, content: nil)],
            end: key
        )
        let samples = [message.encoded, call.encoded, CallResponse.rejected("r").encoded, page.encoded]
        var generator = SeededGenerator(seed: 1)
        for round in 0..<4_000 {
            var bytes = samples[round % samples.count]
            bytes[Int.random(in: bytes.indices, using: &generator)] = .random(in: 0...255, using: &generator)
            if round % 3 == 0 { bytes.removeLast(Int.random(in: bytes.indices, using: &generator)) }
            if let read = try? TargetMessage(decoding: bytes) {
                #expect(try TargetMessage(decoding: read.encoded) == read)
            }
            if let read = try? CallFrame(decoding: bytes) { #expect(try CallFrame(decoding: read.encoded) == read) }
            if let read = CallResponse(decoding: bytes) { #expect(CallResponse(decoding: read.encoded) == read) }
            if let read = RemoteLetters.Page(decoding: bytes) { #expect(read.messages.count <= 1) }
        }
    }
}
