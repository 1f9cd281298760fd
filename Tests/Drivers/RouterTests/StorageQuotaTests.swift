import Accounting
import Delivery
import EventModel
import MemoryPorts
import Queues
import Router
import Scheduler
import Testing

@testable import Arrivals
@testable import RouterTestSupport
@testable import RuleCatalog

/// What an account stores, and what happens to events when that is too much.
@Suite struct StorageQuotaTests {
    private let all = #"{"source":["shop"]}"#
    private static let a = RouterScene.a
    private static let b = RouterScene.b
    private let full = "Account 111122223333 has reached its quota: storedMegabytes is 1."

    private func usage(_ scene: RouterScene, _ account: AccountID = a) -> AccountUsage { scene.router.ledger[account] }

    private func limit(_ scene: RouterScene, _ megabytes: Int?) {
        let quotas = megabytes.map { [Quota.storedMegabytes: $0] } ?? [:]
        scene.router.ledger.apply([Self.a: quotas])
    }

    /// An event of about 300 KB.
    private func putLarge(_ scene: RouterScene, by account: AccountID = a) -> PutEventsFailure? {
        let detail = #"{"x":"\#(String(repeating: "x", count: 300_000))"}"#
        if case .failure(let failure)? = scene.put("shop", detail: detail, by: account) { return failure }
        return nil
    }

    private func deleteAll(_ name: String, in scene: RouterScene) {
        let keys = scene.drain(name).map(\.key)
        scene.router.queues.delete(keys, from: scene.queueKey(name)) { _ in }
        scene.shard.run()
    }

    @Test func eventsAreRefusedUntilThereIsRoomAgain() throws {
        let scene = RouterScene()
        scene.putRule("r", pattern: all, on: scene.bus(), targets: [(scene.createQueue("q"), [:])])
        limit(scene, 1)
        for _ in 0..<3 { #expect(putLarge(scene) == nil) }
        #expect((900_000...1_000_000).contains(usage(scene).storedBytes))
        #expect(putLarge(scene)?.text == full)
        #expect(scene.notices.isEmpty)
        guard case .success? = scene.put("other") else { return #expect(Bool(false), "an event that nobody stores") }
        limit(scene, 2)
        #expect(putLarge(scene) == nil)
        limit(scene, 1)
        #expect(putLarge(scene) != nil)
        deleteAll("q", in: scene)
        #expect(usage(scene).storedBytes == 0 && usage(scene).unwrittenBytes == 0)
        #expect(putLarge(scene) == nil)
        scene.router.queues.remove(scene.queueKey("q")) { _ in }
        scene.shard.run()
        #expect(usage(scene).storedBytes == 0 && usage(scene).queues == 0)
    }

    /// An SDK repeats a call that fails as a whole.
    @Test func otherEntriesOfACallAreAccepted() throws {
        let scene = RouterScene()
        scene.putRule("r", pattern: all, on: scene.bus(), targets: [(scene.createQueue("q"), [:])])
        limit(scene, 1)
        usage(scene).store(1 << 20)
        let entries = ["shop", "other"].map { PutEventsEntry(source: $0, detailType: "T", detail: Array("{}".utf8)) }
        let arn = "arn:aws:iam::\(Self.a):root"
        let putter = EventPutter(account: Self.a, arn: arn, region: "us-east-1", now: scene.shard.now)
        var results: [PutEventsResult] = []
        scene.router.putEvents(entries, by: putter) { results = (try? $0.get()) ?? [] }
        scene.shard.run()
        #expect(results.first == .refused(code: "ThrottlingException", message: full))
        #expect(results.last?.isRefused == false)
    }

    @Test func schedulesCountAsLongAsTheyExist() {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        let input = JSONValue.string(String(repeating: "x", count: 600_000))
        scene.createSchedule("first", queue, ["Input": input])
        let stored = usage(scene).storedBytes
        #expect((600_000...601_000).contains(stored))
        limit(scene, 1)
        let target = JSONValue.object(RouterScene.target(queue, ["Input": input]))
        let second = Schedule(expression: RouterScene.atOne, created: scene.shard.now, members: ["Target": target])
        var fault: ScheduleFault?
        scene.router.schedules.create(second, at: scene.schedule("second"), token: nil) { result in
            if case .failure(let error) = result { fault = error }
        }
        scene.shard.run()
        #expect(fault == .limit(full))
        scene.restart()
        #expect(usage(scene).storedBytes == stored)
        scene.router.schedules.delete(scene.schedule("first"), token: nil) { _ in }
        scene.shard.run()
        #expect(usage(scene).storedBytes == 0)
    }

    @Test func whatIsStoredIsCountedAgainAfterARestart() throws {
        let scene = RouterScene()
        let queue = scene.createQueue("q")
        let missing = "arn:aws:sqs:us-east-1:\(Self.b):missing"
        scene.putRule("r", pattern: all, on: scene.bus(), targets: [(queue, [:])])
        for _ in 0..<3 { #expect(putLarge(scene) == nil) }
        scene.router.stop()
        scene.putRule("waits", pattern: all, on: scene.bus(), targets: [(missing, [:])])
        #expect(putLarge(scene) == nil)
        let before = usage(scene).storedBytes
        #expect(before > 1_500_000, "three messages, and an event for two targets")
        scene.store.synchronise()
        scene.restart()
        #expect(usage(scene).queues == 1)
        // The delivery to the missing queue is dropped; the other one of the same event is a message now.
        #expect((1_200_000...1_210_000).contains(usage(scene).storedBytes))
        limit(scene, 1)
        #expect(putLarge(scene)?.text == full)
    }

    /// The queue of another account is a target that has no room: the event waits, and has a reason when it is given up.
    @Test(arguments: [0, 185]) func anEventForAFullAccountWaitsOrBecomesADeadLetter(retries: Int) throws {
        let scene = RouterScene()
        let policy =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"#
            + #""Action":"sqs:SendMessage","Resource":"*","Condition":{"StringEquals":{"aws:SourceAccount":"\#(Self.b)"}}}}"#
        let queue = scene.createQueue("q", policy: policy)
        let letters = scene.createQueue("letters", of: Self.b)
        let definition: JSONObject = [
            "DeadLetterConfig": .object(["Arn": .string(letters)]),
            "RetryPolicy": .object(["MaximumRetryAttempts": .integer(retries)]),
        ]
        scene.putRule("r", pattern: all, on: scene.bus(of: Self.b), targets: [(queue, definition)])
        limit(scene, 1)
        usage(scene).store(1 << 20)
        #expect(putLarge(scene, by: Self.b) == nil)
        scene.shard.advance(by: .seconds(600))
        #expect(scene.drain("q").isEmpty)
        let letter = scene.drain("letters", of: Self.b).first
        guard retries > 0 else {
            #expect(letter?.attribute("ERROR_CODE") == "RESOURCE_LIMIT_EXCEEDED")
            return #expect(letter?.attribute("ERROR_MESSAGE") == full)
        }
        #expect(letter == nil && usage(scene, Self.b).storedBytes > 300_000)
        limit(scene, nil)
        scene.shard.advance(by: .seconds(61))
        #expect(scene.drain("q").count == 1 && usage(scene, Self.b).storedBytes == 0)
    }

    /// Otherwise the events of an account at its quota could never leave its retry queues.
    @Test func whatAnAccountStoresAlreadyMayMoveWithinIt() throws {
        let scene = RouterScene()
        let orders = scene.bus("orders")
        scene.createBus(orders)
        scene.putRule("in", pattern: all, on: orders, targets: [(scene.createQueue("q"), [:])])
        scene.putRule("out", pattern: all, on: scene.bus(), targets: [(orders.arn, [:])])
        limit(scene, 1)
        let arn = "arn:aws:iam::\(Self.a):root"
        let putter = EventPutter(account: Self.a, arn: arn, region: "us-east-1", now: scene.shard.now)
        let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8))
        scene.router.putEvents([entry], by: putter) { _ in }
        usage(scene).store(5 << 20)
        scene.shard.run()
        #expect(scene.drain("q").count == 1)
        #expect(putLarge(scene) != nil)
    }

    @Test func aForwardThatMultipliesEventsNeedsRoom() throws {
        let scene = RouterScene()
        let orders = scene.bus("orders")
        scene.createBus(orders)
        scene.putRule("one", pattern: all, on: orders, targets: [(scene.createQueue("q1"), [:])])
        scene.putRule("two", pattern: all, on: orders, targets: [(scene.createQueue("q2"), [:])])
        scene.putRule("out", pattern: all, on: scene.bus(), targets: [(orders.arn, [:])])
        limit(scene, 1)
        #expect(putLarge(scene) == nil)
        #expect(scene.drain("q1").count == 1 && scene.drain("q2").count == 1)
        #expect(putLarge(scene) == nil, "there is room for one copy")
        scene.shard.advance(by: .seconds(10))
        #expect(scene.drain("q1").isEmpty && scene.book(scene.bus()).waiting == 1)
        limit(scene, 2)
        scene.shard.advance(by: .seconds(61))
        #expect(scene.drain("q1").count == 1 && scene.drain("q2").count == 1)
    }
}

/// Quotas of queues.
@Suite struct QueueQuotaTests {
    private func send(_ bytes: Int, to scene: RouterScene) -> QueueFault? {
        var fault: QueueFault?
        let message = OutgoingMessage(body: [UInt8](repeating: 0x78, count: bytes), sender: "s")
        scene.router.queues.send([message], to: scene.queueKey("q")) { result in
            if case .failure(let failure) = result { fault = failure }
        }
        scene.shard.run()
        return fault
    }

    @Test func aMessageMustFitIntoTheQuota() throws {
        let scene = RouterScene()
        scene.createQueue("q")
        let usage = scene.router.ledger[RouterScene.a]
        scene.router.ledger.apply([RouterScene.a: [.storedMegabytes: 1]])
        #expect(send(1_000_000, to: scene) == nil)
        let overhead = usage.storedBytes - 1_000_000
        let room = (1 << 20) - usage.storedBytes - overhead
        let excess = QuotaExcess(account: RouterScene.a, quota: .storedMegabytes, limit: 1)
        #expect(send(room + 1, to: scene) == .overQuota(excess))
        #expect(send(room, to: scene) == nil, "the last byte")
        #expect(usage.storedBytes == 1 << 20 && usage.unwrittenBytes == 0)
        #expect(send(1, to: scene) == .overQuota(excess))
        scene.router.queues.purge(scene.queueKey("q")) { _ in }
        scene.shard.run()
        #expect(usage.storedBytes == 0 && send(1, to: scene) == nil)
    }

    /// Whoever may send to a queue of another account may also move messages there.
    @Test func aMoveTaskNeedsRoomInAnotherAccount() throws {
        let scene = RouterScene()
        let (a, b) = (RouterScene.a, RouterScene.b)
        let queues = scene.router.queues
        scene.createQueue("q")
        scene.createQueue("source", of: b)
        let policy = #"{"deadLetterTargetArn":"\#(scene.createQueue("letters", of: b))","maxReceiveCount":1}"#
        queues.update(scene.queueKey("source", of: b), attributes: [("RedrivePolicy", policy)]) { _ in }
        let letters = scene.queueKey("letters", of: b)
        let letter = OutgoingMessage(body: [UInt8](repeating: 0x78, count: 300_000), sender: "s")
        queues.send([letter], to: letters) { _ in }
        scene.shard.run()
        let move = { () throws -> QueueMoveTask in
            _ = queues.startMove(from: letters, to: scene.queueKey("q"), rate: nil)
            scene.shard.advance(by: .seconds(1))
            return try #require(queues.moves(from: letters, limit: 1).first)
        }
        scene.router.ledger.apply([a: [.storedMegabytes: 1]])
        scene.router.ledger[a].store(1 << 20)
        let refused = try move()
        #expect(refused.status == .failed)
        #expect(refused.failure == "Account 111122223333 has reached its quota: storedMegabytes is 1.")
        scene.router.ledger.apply([:])
        let moved = try move()
        #expect(moved.status == .completed && moved.moved == 1)
        #expect(scene.router.ledger[a].storedBytes > (1 << 20) + 300_000 && scene.router.ledger[b].storedBytes == 0)
    }

    @Test func anAccountHasNoMoreQueuesThanItMay() throws {
        let scene = RouterScene()
        scene.router.ledger.apply([RouterScene.a: [.queues: 2]])
        for name in ["q1", "q2", "q3"] { scene.createQueue(name) }
        #expect(scene.router.queues.queue(scene.queueKey("q2")) != nil)
        #expect(scene.router.queues.queue(scene.queueKey("q3")) == nil)
        scene.createQueue("q1", of: RouterScene.b)
        #expect(scene.router.queues.queue(scene.queueKey("q1", of: RouterScene.b)) != nil)
        scene.restart()
        scene.router.ledger.apply([RouterScene.a: [.queues: 3]])
        for name in ["q3", "q4"] { scene.createQueue(name) }
        #expect(scene.router.queues.queue(scene.queueKey("q3")) != nil)
        #expect(scene.router.queues.queue(scene.queueKey("q4")) == nil)
    }
}
