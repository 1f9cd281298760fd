import Assembly
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts
import Testing

@testable import RouterTestSupport
@testable import Subscribers

/// A subscriber of account b with a pull queue, and what its consumers do.
struct PullScene {
    let scene: SubscriberScene
    let key: QueueKey
    let subscriber: SubscriberARN
    var queues: QueueDriver { scene.node.router.queues }

    init(
        fifo: Bool = false,
        retentionDays: Int? = nil,
        attributes: [QueueAttribute] = [],
        _ change: (inout SubscriberRecord) -> Void = { _ in }
    ) throws {
        scene = try SubscriberScene(retentionDays: retentionDays)
        key = scene.node.queueKey(fifo ? "p.fifo" : "p", of: RouterScene.b)
        try Self.createQueue(key, attributes: attributes, in: scene)
        subscriber = try scene.subscribe(to: key.description) {
            $0.isOrdered = fifo
            change(&$0)
        }
    }

    static func createQueue(_ key: QueueKey, attributes: [QueueAttribute] = [], in scene: SubscriberScene) throws {
        let all = attributes + [.pull] + (key.name.hasSuffix(".fifo") ? [QueueAttribute("FifoQueue", "true")] : [])
        _ = try scene.result { scene.node.router.queues.create(key, attributes: all, tags: [], completion: $0) }.get()
    }

    func receive(_ limit: Int = 10, hiding seconds: Int = 30, wait: Int = 0, attempt: String? = nil) throws
        -> [ReceivedQueueMessage]
    {
        let request =
            QueueReceive(limit: limit, visibilityTimeout: .seconds(seconds), wait: .seconds(wait), attempt: attempt)
        return try scene.result { _ = queues.receive(request, from: key, completion: $0) }.get()
    }

    @discardableResult
    func delete(_ messages: some Sequence<ReceivedQueueMessage>) throws -> [MessageDeletion.Outcome] {
        let isFIFO = key.name.hasSuffix(".fifo")
        let deletions = messages.map { MessageDeletion(key: $0.key, receipt: isFIFO ? $0.receiveCount : nil) }
        return try scene.result { queues.delete(deletions, from: key, completion: $0) }.get()
    }

    @discardableResult
    func hide(_ message: ReceivedQueueMessage, for seconds: Int) throws -> Bool {
        try scene.result {
            queues.changeVisibility(of: message.key, receipt: nil, in: key, to: .seconds(seconds), completion: $0)
        }.get()
    }

    /// Receives and deletes until nothing comes, except the messages that are `kept`.
    func drain(_ limit: Int = 100, keeping isKept: (Int) -> Bool = { _ in false }) throws -> [Int] {
        var numbers: [Int] = []
        while case let messages = try receive(limit, hiding: 3_600), !messages.isEmpty {
            try delete(messages.filter { !isKept($0.number) })
            numbers += messages.numbers
        }
        return numbers
    }

    /// The visible messages, and those in flight.
    func counts() throws -> [UInt64] {
        let counts = try scene.result { queues.counts(of: key, completion: $0) }.get()
        return [counts.visible, counts.inFlight]
    }

    func rows() throws -> Int {
        try scene.result { queues.look(into: key, after: nil, limit: 1_000_000, bytes: 1 << 26, completion: $0) }.get()
            .count
    }

    func rewind(to sequence: UInt64) throws {
        _ = try scene.result { scene.subscribers.rewind(subscriber, toSequence: sequence, completion: $0) }.get()
    }
}

extension ReceivedQueueMessage {
    var number: Int { SubscriberScene.number(in: content.body.prefix(16)) }
}

extension [ReceivedQueueMessage] {
    var numbers: [Int] { map(\.number) }
}
