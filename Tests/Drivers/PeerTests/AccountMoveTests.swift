import AccountMigration
import Assembly
import Cluster
import EventModel
import Functions
import HTTPTargets
import MemoryNode
import MemoryPorts
import PeerProtocol
import Queues
import Router
import SansIO
import ServiceKit
import Simulation
import Testing

/// An account moves from one cell to another with everything that it has.
@Suite struct AccountMoveTests {
    @Test func anAccountMovesUnderLoadAndNothingIsLost() throws {
        let scene = AccountMoveScene()
        scene.send(40)
        scene.peers.run(.seconds(1))
        try scene.begin()
        scene.send(200)
        scene.peers.run(.seconds(400))
        let status = try #require(scene.status)
        #expect(status.isOver && status.isMoved, "\(status.text)")
        #expect(status.totals.rules == 1 && status.totals.queues == 1)
        #expect(status.totals.messages >= 40)
        #expect(scene.hosts == [1])
        #expect(scene.peers.cell(0).router.queues.count(of: scene.a) == 0)
        let found = scene.differences(on: 1)
        #expect(found.missing.isEmpty, "missing")
        #expect(found.repeated.isEmpty, "repeated")
        try scene.begin()
        #expect(scene.status == status, "the same request again shows the result")
    }

    /// Messages keep their state, and what waits for a target that is down goes over with its attempts.
    @Test func whatWaitsAndWhatWasReceivedGoesOver() throws {
        let scene = AccountMoveScene()
        let peers = scene.peers
        peers.crash(2)
        peers.forward(scene.a, on: 0, to: scene.c)
        peers.put("1", by: scene.a, on: 0)
        peers.run(.seconds(30))
        let key = QueueKey(region: "us-east-1", account: scene.a, name: "q")
        let hidden = QueueReceive(limit: 1, visibilityTimeout: .seconds(600), wait: .zero)
        var received: [ReceivedQueueMessage] = []
        _ = peers.cell(0).router.queues.receive(hidden, from: key) { received = (try? $0.get()) ?? [] }
        peers.run(.seconds(1))
        #expect(received.count == 1)
        try scene.begin()
        peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        #expect(scene.status?.totals.deliveries == 1, "the event for the cell that is down")
        #expect(peers.numbers(scene.a, on: 1).isEmpty, "the message is still hidden")
        peers.run(.seconds(600))
        let again = peers.drain(scene.a, on: 1)
        #expect(again.map(\.content.id) == received.map(\.content.id))
        #expect(again.map(\.receiveCount) == [2])
    }

    /// Seals with the name of its cell, and notes the secrets.
    private final class Sealer: SecretSealer {
        let cell: String
        var secrets: [String] = []

        init(_ cell: String) { self.cell = cell }

        func seal(_ secret: String, of owner: String) -> String? {
            secrets.append(secret)
            return "\(cell):" + Hexadecimal.text(secret.utf8)
        }

        func open(_ sealed: String, of owner: String) -> String? {
            guard sealed.hasPrefix("\(cell):") else { return nil }
            let bytes = Hexadecimal.bytes(String(sealed.dropFirst(cell.count + 1)))
            return bytes.map { String(decoding: $0, as: UTF8.self) }
        }
    }

    @Test func aConnectionGoesOverAndIsSealedAnew() throws {
        let scene = AccountMoveScene()
        let sealers = [Sealer("c0"), Sealer("c1")]
        for (index, sealer) in sealers.enumerated() { scene.peers.cell(index).router.sealer = sealer }
        let key = ResourceKey(.connection, region: "us-east-1", account: scene.a, name: "c")
        var change = Endpoints.ConnectionChange()
        change.authorization = .basic
        change.parameters = try JSONValue(parsing: #"{"BasicAuthParameters":{"Username":"u","Password":"p"}}"#).object
        scene.peers.cell(0).parts.outbound.endpoints.createConnection(key, change) { _ in }
        scene.peers.run(.seconds(1))
        let before = try #require(scene.peers.cell(0).parts.outbound.endpoints.connection(key))
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        let after = scene.peers.cell(1).parts.outbound.endpoints.connection(key)
        #expect(after?.uuid == before.uuid && after?.state == .authorized)
        #expect(sealers[0].secrets.count == 1 && sealers[0].secrets == sealers[1].secrets)
        #expect(scene.peers.cell(0).parts.outbound.endpoints.connection(key) == nil)
    }

    /// Nothing can be noted about a connection while its account moves.
    @Test func aConnectionThatWaitsForItsFirstTokenGetsItInTheNewCell() throws {
        let scene = AccountMoveScene()
        // Only the new cell reaches the authorization server.
        let client = ScriptedHTTPClient(clock: scene.peers.machines[1]) { _ in
            .response(HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8)))
        }
        scene.peers.use { if $0 == 1 { $1.clients = TargetClients(client) } }
        for index in 0..<2 { scene.peers.cell(index).router.sealer = Sealer("c\(index)") }
        let key = ResourceKey(.connection, region: "us-east-1", account: scene.a, name: "c")
        var change = Endpoints.ConnectionChange()
        change.authorization = .oauth
        let parameters = #"""
            {"OAuthParameters": {"ClientParameters": {"ClientID": "me", "ClientSecret": "s"}, "HttpMethod": "POST",
                "AuthorizationEndpoint": "https://auth.example.com/token"}}
            """#
        change.parameters = try JSONValue(parsing: parameters).object
        scene.peers.cell(0).parts.outbound.endpoints.createConnection(key, change) { _ in }
        scene.peers.run(.seconds(1))
        #expect(scene.peers.cell(0).parts.outbound.endpoints.connection(key)?.state == .authorizing)
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        #expect(scene.peers.cell(1).parts.outbound.endpoints.connection(key)?.state == .authorized)
    }

    /// Handlers tell by the id what they have done already.
    @Test func aFunctionSeesTheSameRequestInTheNewCell() throws {
        let scene = AccountMoveScene()
        let function = FunctionAddress(region: "us-east-1", account: scene.a, name: "f")
        var ids: [String] = []
        func next(on index: Int) {
            let request = WorkerRequest(function, worker: "w", timeout: .seconds(900), wait: .seconds(20))
            _ = scene.peers.cell(index).parts.functions.workers.next(request) { invocation in
                if let invocation { ids.append(invocation.requestID) }
            }
            scene.peers.run(.seconds(10))
        }
        scene.peers.putRule("f", on: scene.peers.bus(scene.a), of: 0, to: function.arn)
        scene.peers.put("1", by: scene.a, on: 0)
        next(on: 0)
        #expect(ids.count == 1)
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        for _ in 0..<10 where ids.count == 1 { next(on: 1) }
        #expect(ids.count == 2 && ids.first == ids.last, "\(ids)")
    }

    /// Such an invocation has no event ID, and the new cell renumbers it.
    @Test func anAsynchronousInvocationKeepsItsRequestID() throws {
        let scene = AccountMoveScene()
        let function = FunctionAddress(region: "us-east-1", account: scene.a, name: "f")
        func next(on index: Int, as worker: String) -> String? {
            var id: String?
            let request = WorkerRequest(function, worker: worker, timeout: .seconds(900), wait: .seconds(20))
            for _ in 0..<10 where id == nil {
                _ = scene.peers.cell(index).parts.functions.workers.next(request) { id = $0?.requestID }
                scene.peers.run(.seconds(21))
            }
            return id
        }
        let functions = scene.peers.cell(0).parts.functions
        var permission = FunctionPermission(sid: "s", action: "lambda:*", principal: "events.amazonaws.com")
        permission.sourceAccount = "\(scene.b)"
        functions.addPermission(permission, to: FunctionReference(function), revision: nil) { _ in }
        scene.peers.run(.seconds(1))
        for _ in 0..<2 { functions.accept(Array("{}".utf8), for: FunctionReference(function)) { _ in } }
        scene.peers.run(.seconds(1))
        let before = Set(["v", "w"].compactMap { next(on: 0, as: $0) })
        #expect(before.count == 2)
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        let after = ["v", "w"].compactMap { next(on: 1, as: $0) }
        #expect(Set(after) == before)
        // The ID also outlasts a failed attempt there.
        let id = try #require(after.first)
        let workers = scene.peers.cell(1).parts.functions.workers
        #expect(workers.report(.failed(Array("{}".utf8)), of: id, by: "v", function: function))
        #expect(next(on: 1, as: "v") == id)
    }

    @Test func aTargetThatHasArrivedShowsNoTroubleOfTheLink() throws {
        let scene = AccountMoveScene()
        let function = FunctionAddress(region: "us-east-1", account: scene.a, name: "f")
        var permission = FunctionPermission(sid: "s", action: "lambda:*", principal: "events.amazonaws.com")
        permission.sourceAccount = "\(scene.b)"
        let functions = scene.peers.cell(0).parts.functions
        functions.addPermission(permission, to: FunctionReference(function), revision: nil) { _ in }
        scene.peers.putRule("f", on: scene.peers.bus(scene.b), of: 1, to: function.arn)
        scene.peers.put("1", by: scene.b, on: 1)
        scene.peers.run(.seconds(60))
        let router = scene.peers.cell(1).router
        #expect(router.waitingTargets.map { $0.trouble != nil } == [true])
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.status?.isMoved == true, "\(scene.status?.text ?? "")")
        #expect(router.waitingTargets.map { $0.trouble != nil } == [false])
    }

    /// Whenever a node is killed, one cell serves the account afterwards, with everything.
    @Test(arguments: [0, 1])
    func aCrashAtAnyMomentLeavesOneCellWithEverything(killed: Int) throws {
        for round in 0..<24 {
            let scene = AccountMoveScene(seed: UInt64(round + 1))
            scene.send(20)
            try scene.begin()
            scene.peers.run(.milliseconds(20 + 60 * round))
            scene.peers.crash(killed)
            scene.peers.run(.seconds(3))
            scene.peers.restart(killed)
            scene.send(10)
            scene.peers.run(.seconds(400))
            #expect(scene.hosts.count == 1, "round \(round): \(scene.hosts)")
            guard let host = scene.hosts.first else { continue }
            #expect(scene.differences(on: host).missing.isEmpty, "round \(round)")
        }
    }

    @Test func anUndoneMoveGivesEverythingBack() throws {
        let scene = AccountMoveScene()
        scene.send(20)
        try scene.begin()
        scene.peers.run(.milliseconds(300))
        try scene.peers.cell(0).parts.moves.undo(scene.a)
        scene.send(20)
        scene.peers.run(.seconds(120))
        #expect(scene.status?.isOver == true && scene.status?.isMoved == false)
        #expect(scene.hosts == [0])
        #expect(scene.peers.cell(1).router.queues.count(of: scene.a) == 0)
        let found = scene.differences(on: 0)
        #expect(found.missing.isEmpty && found.repeated.isEmpty)
        #expect(throws: MoveFault.self) { try scene.peers.cell(0).parts.moves.undo(scene.a) }
    }

    /// Otherwise a key that is deactivated while messages are copied would be active again in the new cell.
    @Test func identitiesGoOverLast() throws {
        let scene = AccountMoveScene()
        scene.send(20)
        scene.peers.run(.seconds(1))
        try scene.begin()
        scene.peers.run(.seconds(60))
        let status = try #require(scene.status)
        #expect(status.isMoved && status.totals.messages == 20, "\(status)")
        #expect(scene.keepers[0].copiedBefore == status.totals && scene.keepers[1].withdrawn == nil)
    }

    @Test(arguments: [false, true], [false, true])
    func aKeyThatIsRevokedAfterTheCopyIsRevokedInTheNewCell(isCommitted: Bool, crashes: Bool) throws {
        let scene = AccountMoveScene()
        try scene.freeze()
        for _ in 0..<5_000 where isCommitted ? scene.status?.isMoved != true : scene.keepers[0].copiedBefore == nil {
            scene.peers.run(.milliseconds(1))
        }
        try #require(scene.keepers[0].copiedBefore != nil && scene.keepers[0].removals == 0)
        scene.keepers[0].identities = Array("revoked".utf8)
        if crashes {
            for _ in 0..<5_000 where scene.hosts != [1] { scene.peers.run(.milliseconds(1)) }
            scene.peers.crash(0)
            scene.peers.restart(0)
        }
        scene.peers.run(.seconds(90))
        #expect(scene.hosts == [1] && scene.status?.isOver == true)
        #expect(scene.keepers[1].withdrawn == Array("revoked".utf8))
    }

    /// The account must be frozen before it is copied, although its disk was full, and although the command came again.
    @Test func aRepeatedCommandDoesNotCopyAnAccountThatIsStillServed() throws {
        let scene = AccountMoveScene()
        scene.send(20)
        scene.peers.run(.seconds(1))
        scene.peers.machines[0].store.faults.isFull = true
        try scene.begin()
        scene.peers.run(.milliseconds(300))
        #expect(scene.hosts == [0], "the store cannot note the move")
        try scene.begin()
        scene.peers.run(.seconds(5))
        #expect(scene.hosts == [0])
        scene.peers.machines[0].store.faults.isFull = false
        scene.send(60)
        scene.peers.run(.seconds(400))
        #expect(scene.hosts == [1])
        let found = scene.differences(on: 1)
        #expect(found.missing.isEmpty && found.repeated.isEmpty, "\(found)")
    }

    /// A change that the cell accepted before may wait behind others until the account is frozen.
    @Test func theQueuesOfAFrozenAccountDoNotChange() throws {
        let scene = AccountMoveScene()
        try scene.freeze()
        #expect(scene.hosts == [], "the account is frozen")
        let queues = scene.peers.cell(0).router.queues
        var done: [Bool] = []
        func key(_ name: String) -> QueueKey { QueueKey(region: "us-east-1", account: scene.a, name: name) }
        queues.create(key("late"), attributes: [], tags: []) { done.append((try? $0.get()) != nil) }
        queues.tag(key("q"), [Tag(key: "k", value: "v")]) { done.append((try? $0.get()) != nil) }
        queues.remove(key("q")) { done.append((try? $0.get()) != nil) }
        scene.peers.run(.seconds(60))
        #expect(done == [false, false, false])
        #expect(scene.hosts == [1])
        #expect(scene.peers.cell(1).router.queues.count(of: scene.a) == 1)
    }

    /// The store may complete a change long after the account is frozen.
    @Test(arguments: ["rule/", "queue/"]) func aChangeThatIsUnderWayGoesOverHoweverLongItTakes(kind: String) throws {
        let scene = try changingScene(kind)
        scene.peers.run(.seconds(20))
        #expect(scene.hosts == [] && scene.status?.totals == MoveTotals(), "nothing is copied yet")
        scene.peers.machines[0].store.faults = MemoryStoreFaults()
        scene.peers.run(.seconds(60))
        let status = try #require(scene.status)
        #expect(status.isMoved, "\(status.text)")
        #expect((kind == "rule/" ? status.totals.rules : status.totals.queues) == 2)
        #expect(scene.hosts == [1])
    }

    @Test(arguments: ["rule/", "queue/"]) func anAccountThatDoesNotComeToRestStays(kind: String) throws {
        let scene = try changingScene(kind)
        scene.peers.run(.seconds(90))
        let status = try #require(scene.status)
        #expect(status.isOver && !status.isMoved)
        #expect(status.text.contains("has not completed earlier changes within 60 s"), "\(status.text)")
        #expect(scene.hosts == [0])
        scene.peers.machines[0].store.faults = MemoryStoreFaults()
        scene.peers.run(.seconds(1))
        try scene.begin()
        scene.peers.run(.seconds(60))
        #expect(scene.hosts == [1], "the next attempt succeeds")
    }

    /// The account is frozen while the store still writes a new rule or queue.
    private func changingScene(_ kind: String) throws -> AccountMoveScene {
        let scene = AccountMoveScene()
        scene.peers.machines[0].store.faults.stalledConfiguration = kind
        if kind == "rule/" {
            scene.peers.putRule("late", on: scene.peers.bus(scene.a), of: 0, to: "arn:aws:sqs:us-east-1:\(scene.a):q")
        } else {
            scene.peers.createQueue("late", of: scene.a, on: 0)
        }
        try scene.freeze()
        #expect(scene.hosts == [], "the account is frozen")
        return scene
    }

    /// The account is served again at once, although the other cell cannot remove its copy yet.
    @Test func anUndoDoesNotWaitForACellThatDrains() throws {
        let scene = AccountMoveScene()
        try scene.freeze()
        #expect(scene.hosts == [], "the account is frozen")
        scene.peers.cell(1).router.isDraining = true
        scene.peers.run(.seconds(10))
        #expect(scene.hosts == [])
        try scene.peers.cell(0).parts.moves.undo(scene.a)
        scene.peers.run(.seconds(10))
        #expect(scene.hosts == [0])
        #expect(scene.status?.isOver == true && scene.status?.isMoved == false)
    }

    @Test func aCellCannotMarkEventsForOtherAccountsAsRepeated() throws {
        let scene = AccountMoveScene()
        func answer(to request: MoveFrame.Request) throws -> MoveAnswer {
            let links = try #require(scene.peers.cell(2).router.forwarder?.links)
            let address = PeerAddress(endpoint: scene.peers.machines[1].endpoint, uri: PeerScene.uri(1))
            let body = MoveFrame(account: scene.c, copy: 1, request: request).encoded
            var reply: PeerReply?
            links.exchange(body, path: PeerPath.move, with: address, timeout: .seconds(10)) { reply = try? $0.get() }
            scene.peers.run(.seconds(2))
            return try MoveAnswer(decoding: try #require(reply).body)
        }
        func ids(on account: AccountID) -> MovePiece {
            var ids = WindowRecord()
            let sender = DuplicateWindow.Sender(cell: "example.com/c0", origin: 1)
            ids.add(DeliveryID(event: 1, target: 1), from: sender, on: scene.peers.bus(account).arn)
            return .window(ids.encoded)
        }
        let offer = try answer(to: .offer(MoveOffer(now: scene.peers.machines[2].now, origin: 1, bytes: 0)))
        #expect(offer.status == .done, "\(offer.text)")
        let own = try answer(to: .piece(1, ids(on: scene.c)))
        #expect(own.status == .done, "\(own.text)")
        let foreign = try answer(to: .piece(2, ids(on: scene.b)))
        #expect(foreign.status == .refused && foreign.text.contains("another account"), "\(foreign.text)")
    }

    @Test func theOldCellRemembersTheMoveWhileItsFilesNameTheAccount() throws {
        let scene = AccountMoveScene()
        scene.keepers[0].isStuck = true
        try scene.begin()
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
        #expect(scene.status?.isOver == false)
        scene.peers.crash(0)
        scene.peers.restart(0)
        #expect(scene.hosts == [1])
        scene.keepers[0].isStuck = false
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
        #expect(scene.status?.isOver == true && scene.status?.isMoved == true)
    }

    /// Each removal makes the node read its files again.
    @Test func theOldCellWaitsQuietlyWhileTheNewOneIsDown() throws {
        let scene = AccountMoveScene()
        scene.keepers[0].isStuck = true
        try scene.begin()
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
        scene.peers.crash(1)
        scene.keepers[0].isStuck = false
        let before = scene.keepers[0].removals
        scene.peers.run(.seconds(300))
        #expect(scene.keepers[0].removals - before <= 2)
        #expect(scene.status?.isOver == false)
        scene.peers.restart(1)
        scene.peers.run(.seconds(60))
        #expect(scene.hosts == [1])
        #expect(scene.status?.isOver == true && scene.status?.isMoved == true)
    }

    /// Moves the account and returns why it stays.
    private func refusal(_ prepare: (AccountMoveScene) -> Void) throws -> String {
        let scene = AccountMoveScene()
        prepare(scene)
        do { try scene.begin() } catch let fault as MoveFault { return fault.text }
        scene.peers.run(.seconds(150))
        #expect(scene.hosts.contains(0), "the account stays")
        #expect(scene.status?.isOver == true && scene.status?.isMoved == false)
        return scene.status?.text ?? ""
    }

    @Test func aRefusalTellsWhatIsWrong() throws {
        let uncovered = try refusal { $0.peers.renew(1, for: [$0.b]) }
        #expect(uncovered.contains("does not cover account"), "\(uncovered)")
        let hosted = try refusal { $0.peers.host([$0.a, $0.b], on: 1) }
        #expect(hosted.contains("names account"), "\(hosted)")
        let remains = try refusal { scene in
            scene.peers.host([scene.a, scene.b], on: 1)
            scene.peers.createQueue("old", of: scene.a, on: 1)
            scene.peers.host([scene.b], on: 1)
        }
        #expect(remains.contains("still has earlier data of account"), "\(remains)")
        let full = try refusal { $0.peers.machines[1].store.faults.isFull = true }
        #expect(full.contains("no space"), "\(full)")
        let file = try refusal { $0.keepers[1].refusal = "there is no identity file" }
        #expect(file.contains("there is no identity file"), "\(file)")
        let large = try refusal { $0.keepers[0].identities = [UInt8](repeating: 0, count: 8 << 20) }
        #expect(large.contains("8 MB of users"), "\(large)")
        let down = try refusal { $0.peers.crash(1) }
        #expect(down.contains("does not respond"), "\(down)")
    }
}
