import Assembly
import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import Functions
@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// The settings of a function for asynchronous invocations, across cells, crashes and moves.
@Suite struct FunctionDestinationTests {
    private let scene = AccountMoveScene()
    private var peers: PeerScene { scene.peers }
    private var function: FunctionAddress { FunctionAddress(region: "us-east-1", account: scene.a, name: "f") }

    /// Deploys a function of account a without retries, whose failures go to a queue of account c.
    private func deploy() {
        let queue = QueueKey(region: "us-east-1", account: scene.c, name: "failed")
        let policy = QueueAttribute("Policy", DeliveryAuthorizer.openPolicy)
        peers.cell(2).router.queues.create(queue, attributes: [policy], tags: []) { _ in }
        var config = InvokeConfig(modified: .zero)
        config.retries = 0
        config.onFailure = queue.description
        let functions = peers.cell(0).parts.functions
        functions.createFunction(
            function,
            settings: ["Role": .string("arn:aws:iam::\(scene.a):role/code")],
            code: FunctionCode(id: "c", sha256: "", size: 0),
            change: { [config] edit throws(DeploymentFault) in try edit.put(config, for: "$LATEST") },
            completion: { if case .failure(let fault) = $0 { Issue.record("\(fault)") } }
        )
        var permission = FunctionPermission(sid: "s", action: "lambda:*", principal: "events.amazonaws.com")
        permission.sourceAccount = "\(scene.c)"
        functions.addPermission(permission, to: FunctionReference(function), revision: nil) { _ in }
        peers.run(.seconds(1))
    }

    /// Fails the next invocation, and returns its request ID.
    private func fail(on cell: Int) -> String? {
        let workers = peers.cell(cell).parts.functions.workers
        var id: String?
        let request = WorkerRequest(function, worker: "w", timeout: .seconds(60), wait: .seconds(20))
        _ = workers.next(request) { id = $0?.requestID }
        peers.run(.seconds(21))
        if let id { #expect(workers.report(.failed(Array("{}".utf8)), of: id, by: "w", function: function)) }
        peers.run(.seconds(1))
        return id
    }

    private func records() -> [String] {
        peers.run(.seconds(900))
        return peers.drain(scene.c, on: 2, queue: "failed").map { String(decoding: $0.content.body, as: UTF8.self) }
    }

    @Test func aRecordWaitsThroughAnOutageACrashAndAMove() throws {
        deploy()
        peers.putRule("call", on: peers.bus(scene.c), of: 2, to: function.arn)
        peers.put("1", by: scene.c, on: 2)
        peers.run(.seconds(5))
        // The function's cell has taken the event over.
        #expect(peers.book(scene.c, on: 2).waiting == 0)
        peers.crash(2)
        let id = try #require(fail(on: 0))
        peers.crash(0)
        peers.restart(0)
        peers.run(.seconds(5))
        try scene.begin()
        peers.run(.seconds(120))
        #expect(peers.cell(1).parts.functions.function(function)?.targets.count == 2)
        peers.restart(2)
        #expect(records().map { $0.contains(id) && $0.contains("RetriesExhausted") } == [true])
        // The crashes may have lost the notes that the event is done, and a repetition then has the same ID.
        #expect([nil, id].contains(fail(on: 1)))
    }
}
