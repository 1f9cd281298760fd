import AWSWire
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

/// Producers and consumers of the queue `q` of account a, each of which waits for its answer before it calls again. Durable writes
/// take 2 ms, so the store is what limits the node. Further queues can get the same events.
final class SaturatedScene {
    /// How producers reach the queue.
    enum Way: CaseIterable { case sendMessage, putEvents, putEventsOfAnotherAccount, putEventsThroughTwoBuses }

    /// What some producers have seen.
    final class Producers {
        var answers = 0
        /// The answers that came later than the end of their write.
        var held = 0
        /// In milliseconds.
        var longestCall: Int64 = 0
    }

    private final class Reply: HTTPReply {
        let handle: (HTTPResponse) -> Void
        var onCancel: (() -> Void)?

        init(_ handle: @escaping (HTTPResponse) -> Void) { self.handle = handle }

        func send(_ response: HTTPResponse) { handle(response) }
    }

    let scene = APIScene()
    private(set) var deleted = 0
    private(set) var writes = 0
    private var names = ["q"]
    private var freeAt: Int64 = 0
    private var isEndingWrite = false
    private var isOver = false
    private static let prefix = "us-east-1:111122223333:"

    /// Without a line, any number of writes run at once, as on a slow disk that has capacity to spare.
    init(backlog: Int, queues: Int = 1, writeMilliseconds: Int64 = 2, hasLine: Bool = true) throws {
        createQueue("q")
        let bus = "arn:aws:events:\(Self.prefix)event-bus/default"
        let busPolicy = Self.policy(["AWS": "444455556666"], "events:PutEvents", bus)
        #expect(scene.events("PutPermission", JSONValue.object(["Policy": .string(busPolicy)]).text).status == 200)
        #expect(scene.events("CreateEventBus", #"{"Name":"first"}"#).status == 200)
        for (name, target) in [("default", "arn:aws:sqs:\(Self.prefix)q"), ("first", bus)] {
            let pattern = #""EventPattern":"{\"source\":[\"s\"]}""#
            #expect(scene.events("PutRule", #"{"Name":"r","EventBusName":"\#(name)",\#(pattern)}"#).status == 200)
            let targets = #"{"Rule":"r","EventBusName":"\#(name)","Targets":[{"Id":"t","Arn":"\#(target)"}]}"#
            #expect(scene.events("PutTargets", targets).status == 200)
        }
        for number in 1..<queues {
            let name = "q\(number)"
            names.append(name)
            createQueue(name)
            let targets = #"{"Rule":"r","Targets":[{"Id":"\#(name)","Arn":"arn:aws:sqs:\#(Self.prefix)\#(name)"}]}"#
            #expect(scene.events("PutTargets", targets).status == 200)
        }
        scene.store.replicate = { [weak self, shard = scene.shard] _, completion in
            guard let self else { return }
            let now = shard.now.milliseconds
            freeAt = (hasLine ? max(freeAt, now) : now) + writeMilliseconds
            _ = shard.schedule(after: .milliseconds(freeAt - now), for: .node) { [weak self] in
                self?.writes += 1
                self?.isEndingWrite = true
                completion()
                self?.isEndingWrite = false
            }
        }
        // The node has been idle once, so it knows how long a delete takes.
        call(request(.sendMessage)) { [unowned self] _ in
            receive(from: "q") { [unowned self] in delete($0, from: "q") {} }
        }
        scene.shard.advance(by: .seconds(1))
        #expect(deleted == 1)
        for name in names { fill(name, backlog) }
        scene.shard.advance(by: .seconds(1))
        (deleted, writes) = (0, 0)
    }

    private static func policy(_ principal: JSONObject, _ action: String, _ resource: String) -> String {
        let statement: JSONObject = [
            "Sid": "s", "Effect": "Allow", "Principal": .object(principal), "Action": .string(action),
            "Resource": .string(resource),
        ]
        return JSONValue.object(["Version": "2012-10-17", "Statement": .array([.object(statement)])]).text
    }

    private func createQueue(_ name: String) {
        let policy = Self.policy(["Service": "events.amazonaws.com"], "sqs:SendMessage", "*")
        let queue: JSONObject = ["QueueName": .string(name), "Attributes": .object(["Policy": .string(policy)])]
        #expect(scene.queues("CreateQueue", JSONValue.object(queue).text).status == 200)
    }

    private func queueRequest(_ operation: String, _ members: String, on queue: String = "q") -> HTTPRequest {
        scene.request("AmazonSQS.\(operation)", #"{"QueueUrl":"/111122223333/\#(queue)",\#(members)}"#, service: "sqs")
    }

    private func request(_ way: Way) -> HTTPRequest {
        guard way != .sendMessage else { return queueRequest("SendMessage", #""MessageBody":"m""#) }
        let bus = "arn:aws:events:\(Self.prefix)event-bus/\(way == .putEventsThroughTwoBuses ? "first" : "default")"
        let body = #"{"Entries":[{"EventBusName":"\#(bus)","Source":"s","DetailType":"d","Detail":"{}"}]}"#
        let account: Character = way == .putEventsOfAnotherAccount ? "b" : "a"
        return scene.request("AWSEvents.PutEvents", body, service: "events", as: account)
    }

    private func call(_ request: HTTPRequest, then: @escaping (HTTPResponse) -> Void) {
        guard !isOver else { return }
        let reply = Reply { response in
            #expect(response.status == 200, "\(String(decoding: response.body, as: UTF8.self))")
            then(response)
        }
        scene.shard.post { [front = scene.front] in front.handle(request, reply) }
    }

    private func receive(from queue: String, then: @escaping (String) -> Void) {
        call(queueRequest("ReceiveMessage", #""WaitTimeSeconds":20"#, on: queue)) { response in
            let message = (try? JSONValue(parsing: response.body))?.object?["Messages"]?.array?.first
            if let handle = message?.object?["ReceiptHandle"]?.string { then(handle) }
        }
    }

    private func delete(_ handle: String, from queue: String, then: @escaping () -> Void) {
        call(queueRequest("DeleteMessage", #""ReceiptHandle":"\#(handle)""#, on: queue)) { [unowned self] _ in
            deleted += 1
            then()
        }
    }

    private func fill(_ queue: String, _ count: Int) {
        let messages = Array(repeating: OutgoingMessage(body: [0x6D], sender: "s"), count: count)
        let key = QueueKey(region: scene.region, account: scene.accounts[0], name: queue)
        scene.router.queues.send(messages, to: key) { _ in }
    }

    func addProducers(_ count: Int, _ way: Way) -> Producers {
        let producers = Producers()
        let request = request(way)
        for _ in 0..<count { produce(request, for: producers) }
        return producers
    }

    private func produce(_ request: HTTPRequest, for producers: Producers) {
        let start = scene.shard.now
        call(request) { [unowned self] _ in
            producers.answers += 1
            if !isEndingWrite { producers.held += 1 }
            producers.longestCall = max(producers.longestCall, (scene.shard.now - start).milliseconds)
            produce(request, for: producers)
        }
    }

    /// Adds so many to each queue. Each works on a message for some time, and then deletes it or asks for the next one.
    func addConsumers(_ count: Int, working time: Duration = .zero, deletes: Bool = true) {
        for queue in names {
            for _ in 0..<count { consume(queue, working: time, deletes: deletes) }
        }
    }

    private func consume(_ queue: String, working time: Duration, deletes: Bool) {
        receive(from: queue) { [unowned self] handle in
            _ = scene.shard.schedule(after: time, for: .node) { [unowned self] in
                let next = { [unowned self] in consume(queue, working: time, deletes: deletes) }
                if deletes { delete(handle, from: queue, then: next) } else { next() }
            }
        }
    }

    /// Lets the time pass. Afterwards, clients make no further calls.
    func run(milliseconds: Int64) {
        scene.shard.advance(by: .milliseconds(milliseconds))
        isOver = true
    }
}
