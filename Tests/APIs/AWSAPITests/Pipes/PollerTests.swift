import Accounting
import Delivery
import EventModel
import Queues
import Router
import SansIO
import Testing

@testable import Polling

@Suite struct PollerTests {
    /// Responds at once, and counts what the poller asks.
    private final class EmptySource: QueueSource {
        var isWatchable = true
        var uses = 0

        func call(_ operation: SourceOperation, _ input: JSONObject, completion: @escaping Completion) {
            completion(.success([:]))
        }
        func checkEmpty(completion: @escaping (Bool) -> Void) { completion(true) }
        func watch(_ watcher: any QueueWatcher) -> Bool {
            uses += 1
            return isWatchable
        }
    }

    @Test(arguments: [true, false]) func anIdlePollerDoesNothing(hasWorker: Bool) {
        let (scene, source) = (PollerScene(), EmptySource())
        if !hasWorker { scene.handler.capacity = .failure(PollerScene.failure) }
        scene.start(from: source)
        scene.wait(600)
        #expect(source.uses == 1 && scene.poller?.state == .idle)
    }

    @Test func aServerThatDoesNotWaitIsAskedOnceASecond() {
        let (scene, source) = (PollerScene(), EmptySource())
        source.isWatchable = false
        scene.start(from: source)
        scene.wait(9.5)
        #expect(source.uses == 10)
    }

    @Test func delayedAndFailedMessagesWakeThePoller() {
        let scene = PollerScene()
        scene.start()
        scene.send("a", fields: ",'DelaySeconds':5")
        scene.base.root("sqs:ReceiveMessage", "'QueueUrl':'q'")
        #expect(scene.running == [])
        scene.wait(5)
        scene.end(.failed(PollerScene.failure))
        scene.wait(29)
        #expect(scene.running == [] && scene.poller?.state == .failing)
        scene.wait(2)
        #expect(scene.running == [["a"]])
        scene.end()
        #expect(scene.stored == 0 && scene.poller?.state == .idle)
    }

    @Test func aBatchClosesAtItsSizeItsWindowOrAStop() {
        let scene = PollerScene()
        scene.start { ($0.batchSize, $0.window) = (3, .seconds(60)) }
        scene.send("a", "b", "c", "d")
        #expect(scene.running == [["a", "b", "c"]])
        scene.end()
        scene.wait(59)
        #expect(scene.running == [])
        scene.wait(2)
        scene.send("e")
        #expect(scene.running == [["d"]] && scene.poller?.counts.received == 5)
        scene.start { ($0.isEnabled, $0.window) = (false, .seconds(60)) }
        scene.send("f")
        #expect(scene.running == [["d"], ["e"]])
    }

    @Test func nothingIsReceivedBeyondTheCapacity() {
        let scene = PollerScene()
        scene.handler.capacity = .failure(PollerScene.failure)
        scene.start { ($0.batchSize, $0.maximumConcurrency) = (1, 12) }
        for number in 0..<20 { scene.send("\(number)") }
        scene.wait(100)
        #expect(scene.poller?.counts.received == 0 && scene.poller?.state == .blocked)
        for (capacity, expected) in [(2, 2), (100, 12)] {
            scene.handler.capacity = .success(capacity)
            scene.wait(5)
            #expect(scene.running.count == expected && scene.poller?.counts.received == expected)
        }
    }

    @Test func aFilterDeletesAndExplains() throws {
        let scene = PollerScene()
        let filter = try MessageFilter(patterns: [#"{"body":{"kind":["order"]}}"#, #"{"body":["ping"]}"#])
        scene.send(#" {"kind":"order"} "#, "ping", #"{"kind":"order"},"a":1"#)
        scene.start { $0.filter = filter }
        scene.send(#"{"kind":"secret"}"#)
        #expect(scene.running == [[#" {"kind":"order"} "#, "ping"]])
        #expect(scene.stored == 2 && scene.poller?.counts.filtered == 2)
        let reason = scene.poller?.health.lastFiltered?.reason
        #expect(reason == #"body.kind must be "order"; or body must be "ping", but is absent"#)
    }

    /// AWS drops it.
    @Test func aBodyThatIsNotJSONLacksEveryField() throws {
        let scene = PollerScene()
        let filter = try MessageFilter(patterns: [#"{"body":{"kind":[{"exists":false}]}}"#])
        scene.send("ping", #"{"kind":"order"}"#)
        scene.start { $0.filter = filter }
        #expect(scene.running == [["ping"]])
    }

    @Test(arguments: ["ReceiveMessage", "DeleteMessage"]) func aDenyHoldsUntilItIsRemoved(action: String) {
        let scene = PollerScene()
        scene.start()
        scene.base.deny("'Action':'sqs:\(action)','Resource':'*'")
        scene.send("a")
        scene.end()
        scene.wait(100)
        #expect(scene.running == [] && scene.poller?.state == .blocked)
        #expect(scene.stored == 1 && scene.poller?.problem?.code == "NO_PERMISSIONS")
        scene.base.deny(nil)
        scene.wait(31)
        scene.end()
        #expect(scene.stored == 0 && scene.poller?.problem == nil)
    }

    @Test func aDisabledKeyPauses() throws {
        let scene = PollerScene()
        scene.base.api.encrypt()
        let key = try #require(scene.base.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string)
        scene.base.root("sqs:SetQueueAttributes", "'QueueUrl':'q','Attributes':{'KmsMasterKeyId':'\(key)'}")
        scene.send("a")
        scene.base.root("kms:DisableKey", "'KeyId':'\(key)'")
        scene.start()
        scene.wait(100)
        #expect(scene.running == [] && scene.poller?.problem?.code == "KmsDisabled")
        scene.base.root("kms:EnableKey", "'KeyId':'\(key)'")
        scene.wait(11)
        #expect(scene.running == [["a"]])
    }

    @Test func aRecreatedQueueIsFound() {
        let scene = PollerScene()
        scene.start()
        scene.base.root("sqs:DeleteQueue", "'QueueUrl':'q'")
        #expect(scene.poller?.problem?.code == "NO_RESOURCE")
        scene.createQueue()
        scene.wait(11)
        scene.send("a")
        #expect(scene.running == [["a"]])
    }

    @Test func aPipePausesWhileTheNodeDrains() {
        let scene = PollerScene()
        scene.send("a")
        scene.base.router.isDraining = true
        scene.start()
        #expect(scene.running == [] && scene.poller?.state == .paused)
        scene.base.router.isDraining = false
        scene.wait(0.01)
        #expect(scene.running == [["a"]])
    }

    /// Batches fail wholly or in part, are split by size, and outlast the visibility timeout.
    @Test(arguments: 0..<UInt64(12)) func faultsLoseNothingAndKeepGroupsInOrder(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let scene = PollerScene(seed % 3 == 0 ? "q" : "q.fifo")
        scene.start {
            $0.batchSize = .random(in: 1...10, using: &random)
            $0.maximumBatchBytes = .random(in: 500...5_000, using: &random)
            $0.maximumConcurrency = 3
        }
        var (sent, done): ([String], [String]) = ([], [])
        for step in 0..<1_000 where step < 100 || scene.stored > 0 || !scene.running.isEmpty {
            let choice = step < 100 ? Int.random(in: 0..<10, using: &random) : 9
            if choice < 6 {
                sent.append("\(Int.random(in: 0..<4, using: &random))-\(step)")
                scene.send(sent[sent.count - 1])
            } else if choice > 6, let index = scene.running.indices.randomElement(using: &random) {
                let batch = scene.handler.running[index].batch
                let good = choice == 9 ? batch.count : Int.random(in: 0..<batch.count, using: &random)
                done += batch.prefix(good).map(\.body).filter { !done.contains($0) }
                let partial = BatchOutcome.partial(failed: Set(batch.dropFirst(good).map(\.id)), PollerScene.failure)
                scene.end(choice == 9 ? .succeeded : good == 0 ? .failed(PollerScene.failure) : partial, at: index)
            } else {
                scene.wait(.random(in: 1...25, using: &random))
            }
            let groups = scene.handler.running.flatMap { Set($0.batch.compactMap(\.groupID)) }
            #expect(scene.running.count <= 3 && Set(groups).count == groups.count)
        }
        #expect(
            done.sorted() == sent.sorted() && scene.stored == 0 && scene.poller?.share.memory.bytes(for: .messages) == 0
        )
        if scene.queue.isFIFO {
            #expect(Dictionary(grouping: done, by: \.first) == Dictionary(grouping: sent, by: \.first))
        }
    }

    @Test func aResponseThatIsNotUnderstoodFailsTheBatch() {
        func failed(_ text: String) -> Set<String> {
            switch BatchOutcome(response: Array(text.replacing("'", with: "\"").utf8), messageIDs: ["a", "b"]) {
            case .succeeded: []
            case .partial(let ids, _): ids
            case .failed: ["a", "b"]
            }
        }
        for text in ["", "null", "{}", "{'batchItemFailures':null}", "{'batchItemFailures':[]}"] {
            #expect(failed(text) == [])
        }
        #expect(failed("{'batchItemFailures':[{'itemIdentifier':'b'}]}") == ["b"])
        for list in ["[", "'a'", "['a']", "[{'id':'a'}]", "[{'itemIdentifier':null}]", "[{'itemIdentifier':'c'}]"] {
            #expect(failed("{'batchItemFailures':\(list)}") == ["a", "b"], "\(list)")
        }
    }

    @Test func filtersAndPathsAgreeOnDamagedBodies() throws {
        var random = SeededGenerator(seed: 1)
        let queue = PollerScene().queue
        let isText = try MessageFilter(patterns: [#"{"body":[{"prefix":""}]}"#])
        let symbols = Array(#"{}]",:\ 1e"#)
        for _ in 0..<1_000 {
            var body = Array(#"{"a":[1,{"b":"c"}],"d":null} "#)
            body[.random(in: body.indices, using: &random)] = symbols[.random(in: symbols.indices, using: &random)]
            let fields: JSONObject = ["MessageId": "m", "ReceiptHandle": "r", "Body": .string(String(body))]
            let message = try #require(PolledMessage(.object(fields), from: queue))
            let verdict = isText.verdict(on: message, work: WorkBudget())
            #expect(verdict != .undecided && (verdict == .passes) == (message.parsedRecord["body"]?.string != nil))
        }
    }
}
