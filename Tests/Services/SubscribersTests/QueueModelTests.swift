import BusFeeds
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import Router
@testable import RouterTestSupport
@testable import Subscribers

/// Holds pull queues and queues with copies to the same ``QueueModel``.
struct QueueModelTests {
    private static var seeds: [UInt64] {
        let first = TestScale.variable("BUSBAR_QUEUE_SEED")
        let count = TestScale.count(first == nil ? 4 : 1, long: 2_000, variable: "BUSBAR_QUEUE_SEEDS")
        return (0..<count).map { UInt64($0 + (first ?? 0)) }
    }

    @Test(arguments: [true, false], seeds)
    func aQueueKeepsTheRulesOfSQS(isPull: Bool, seed: UInt64) throws {
        let run = try QueueModelRun(seed: seed, isPull: isPull)
        do {
            for _ in 0..<150 { try run.step() }
            try run.finish()
        } catch {
            Issue.record("seed \(seed), \(isPull ? "pull" : "copies"):\n\(run.trace.joined(separator: "\n"))")
        }
    }
}

/// Draws operations on a subscriber's queue. The three lowest bits of the seed choose FIFO, a dead-letter queue and a filter.
private final class QueueModelRun {
    private typealias Response = Result<[ReceivedQueueMessage], QueueFault>

    private static let groups = 5

    private(set) var trace: [String] = []
    private let scene: SubscriberScene
    private let isPull: Bool
    private let hasFilter: Bool
    private let queue: QueueKey
    private let letters: QueueKey
    private let arn: SubscriberARN
    private let start: Timestamp
    private var generator: SeededGenerator
    private var model: QueueModel
    private var receipts: [QueueModel.Receipt] = []
    private var isPaused = false
    /// The first event that has not entered the model, because the subscriber is paused.
    private var held = 1
    private var purgedAt = Timestamp.zero

    private var queues: QueueDriver { scene.node.router.queues }
    private var store: MemoryStore { scene.node.store }
    private var now: Timestamp { queues.now }

    init(seed: UInt64, isPull: Bool) throws {
        let scene = try SubscriberScene(retentionDays: 30)
        let (isOrdered, hasFilter) = (seed & 1 != 0, seed & 4 != 0)
        (self.scene, self.isPull, self.hasFilter) = (scene, isPull, hasFilter)
        generator = SeededGenerator(seed: seed)
        model = QueueModel(isOrdered: isOrdered, mostReceives: seed & 2 != 0 ? 1 + Int(seed >> 3) % 3 : nil)
        let queue = scene.node.queueKey(isOrdered ? "q.fifo" : "q", of: RouterScene.b)
        self.queue = queue
        letters = scene.node.queueKey(isOrdered ? "dead.fifo" : "dead", of: RouterScene.b)
        let target = scene.queue(letters.name)
        var attributes =
            (isPull ? [QueueAttribute.pull] : []) + (isOrdered ? [QueueAttribute("FifoQueue", "true")] : [])
        if let count = model.mostReceives {
            let policy = #"{"deadLetterTargetArn":"\#(target)","maxReceiveCount":\#(count)}"#
            attributes.append(QueueAttribute("RedrivePolicy", policy))
        }
        _ = try scene.result {
            scene.node.router.queues.create(queue, attributes: attributes, tags: [], completion: $0)
        }
        .get()
        arn = try scene.subscribe(to: queue.description) {
            $0.isOrdered = isOrdered
            if hasFilter { $0.filter = FeedFilter(metadata: #"{"parity":["even"]}"#) }
        }
        start = scene.node.router.queues.now
    }

    private func below(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &generator) }

    private func pick(_ values: Int...) -> Int { values[below(values.count)] }

    private func note(_ text: String) { trace.append("\((now - start).milliseconds) ms: \(text)") }

    func step() throws {
        switch below(100) {
        case 0..<15: try publish()
        case 15..<40: try receive(limit: pick(1, 2, 5, 10, 1_000), timeout: pick(0, 1, 5, 30, 30, 100))
        case 40..<55: try delete(someReceipts())
        case 55..<63: for receipt in someReceipts() { try hide(receipt) }
        case 63..<71: wait(pick(1, 1, 4, 30, 61, 130))
        case 71..<77: try poll()
        case 77..<82: try count()
        case 82..<85: restart()
        case 85..<89: try interrupt()
        case 89..<91: try breakDisk()
        case 91..<94: try moveLettersBack()
        case 94..<97: try rewind()
        case 97: try purge()
        default: if isPaused || below(2) == 0 { try setPaused(!isPaused) }
        }
    }

    /// Consumers get and delete all that is left.
    func finish() throws {
        try setPaused(false)
        for _ in 0..<2 {
            wait(101)
            while !model.messages.isEmpty { try delete(try receive(limit: 1_000, timeout: 30)) }
            try moveLettersBack()
        }
        try receive(limit: 10, timeout: 30)
        try count()
        wait(20)
        #expect(try scene.status(arn).lagEvents == 0)
    }

    private func wait(_ seconds: Int) {
        note("wait \(seconds) s")
        scene.wait(Double(seconds))
    }

    private func matches(_ number: Int) -> Bool { !hasFilter || number % 2 == 0 }

    /// Lets the subscriber take what is new in the log.
    private func flow() {
        guard !isPaused else { return }
        for number in held..<scene.published + 1 where matches(number) {
            model.send(number, group: number % Self.groups)
        }
        held = scene.published + 1
        if !isPull { scene.wait(0.05) }
    }

    private func publish() throws {
        let count = below(30) == 0 ? 200 : pick(1, 1, 2, 5, 12, 30)
        note("publish \(scene.published + 1)...\(scene.published + count)")
        try scene.publish(count, groups: Self.groups)
        flow()
    }

    /// Whether a message may be only in the log.
    private func isUnread(_ message: QueueModel.Message) -> Bool {
        isPull && message.id == nil && !message.isMoved
    }

    /// The messages that are a reason for a receive to return something.
    private func due(at time: Timestamp) -> [QueueModel.Message] {
        model.free(at: time).filter {
            !model.mayBeSpent($0) && !((isPaused || store.faults.isFull) && isUnread($0))
        }
    }

    @discardableResult private func receive(limit: Int, timeout: Int) throws -> [QueueModel.Receipt] {
        let request = QueueReceive(limit: limit, visibilityTimeout: .seconds(timeout), wait: .zero)
        let (asked, due) = (now, due(at: now))
        let messages = try scene.result { queues.receive(request, from: queue, completion: $0) }.get()
        let receipts = try check(messages, request, askedAt: asked)
        try #require(!messages.isEmpty || due.isEmpty, "the response is empty despite \(due)")
        return receipts
    }

    private func check(_ messages: [ReceivedQueueMessage], _ request: QueueReceive, askedAt asked: Timestamp) throws
        -> [QueueModel.Receipt]
    {
        let timeout = request.visibilityTimeout ?? .zero
        let numbers = messages.map { SubscriberScene.number(in: $0.content.body[...]) }
        note("receive \(request.limit) for \(timeout): \(zip(numbers, messages).map { "\($0)#\($1.receiveCount)" })")
        let time = messages.first?.receivedAt ?? now
        try #require(messages.count <= request.limit && asked <= time && time <= now)
        try seeLetters(at: time)
        var available = model.available(at: time)
        if isPaused, !model.isOrdered { available.removeAll { isUnread($0) && $0.receives == 0...0 } }
        let new = try zip(messages, numbers).map { message, number in
            if isPull { try #require(message.content.origin?.sequence == UInt64(number)) }
            return try model.take(message, number: number, from: &available, for: timeout)
        }
        receipts = (receipts + new).suffix(60)
        return new
    }

    private func seeLetters(at time: Timestamp) throws {
        guard model.mostReceives != nil else { return }
        let rows = try scene.result {
            queues.look(into: letters, after: nil, limit: 10_000, bytes: 1 << 22, completion: $0)
        }
        let found = try rows.get().compactMap(\.content).map { ($0.id, SubscriberScene.number(in: $0.body[...])) }
        try model.see(letters: found, at: time)
    }

    /// A long poll must return as soon as an operation or a timeout gives it a message.
    private func poll() throws {
        guard model.available(at: now).isEmpty, model.mostReceives == nil else {
            return try delete(try receive(limit: 1_000, timeout: 30))
        }
        let request = QueueReceive(limit: pick(1, 10), visibilityTimeout: .seconds(pick(5, 30)), wait: .seconds(20))
        let asked = now
        var response: Response?
        note("begin a long poll")
        queues.receive(request, from: queue) { response = $0 }
        scene.node.shard.run()
        switch below(5) {
        case 0, 1: try publish()
        case 2: try delete(someReceipts())
        case 3: for receipt in someReceipts().prefix(1) { try hide(receipt) }
        default: if isPaused { try setPaused(false) }
        }
        while response == nil {
            let due = due(at: now)
            scene.wait(0.25)
            try #require(response != nil || due.isEmpty, "a long poll waits despite \(due)")
        }
        _ = try check(try #require(response).get(), request, askedAt: asked)
    }

    /// The latest receipts, or any, also outdated ones.
    private func someReceipts() -> [QueueModel.Receipt] {
        let chosen = below(3) == 0 ? receipts.filter { _ in below(4) == 0 } : receipts.suffix(pick(1, 3, 10, 60))
        return chosen.filter(model.isCertain)
    }

    private func count(of receipt: QueueModel.Receipt) -> UInt32? {
        model.isOrdered ? receipt.message.receiveCount : nil
    }

    private func deletions(_ receipts: [QueueModel.Receipt]) -> [MessageDeletion] {
        receipts.map { MessageDeletion(key: $0.message.key, receipt: count(of: $0)) }
    }

    private func text(_ receipt: QueueModel.Receipt) -> String {
        "\(SubscriberScene.number(in: receipt.message.content.body[...]))#\(receipt.message.receiveCount)"
    }

    private func delete(_ receipts: [QueueModel.Receipt], isRepeated: Bool = false) throws {
        guard !receipts.isEmpty else { return }
        note("delete \(receipts.map(text))")
        let expected = receipts.map { model.delete($0, at: now) }
        let outcomes = try scene.result { queues.delete(deletions(receipts), from: queue, completion: $0) }.get()
        try #require(outcomes.count == receipts.count)
        for (place, outcome) in outcomes.enumerated() where !isRepeated || outcome != .missing {
            try #require(outcome == expected[place], "the deletion of \(text(receipts[place]))")
        }
    }

    private func hide(_ receipt: QueueModel.Receipt) throws {
        let timeout = Duration.seconds(pick(0, 0, 2, 20, 100))
        note("hide \(text(receipt)) for \(timeout)")
        let expected = model.hide(receipt, until: now + timeout)
        let isDone = try scene.result {
            queues.changeVisibility(
                of: receipt.message.key,
                receipt: count(of: receipt),
                in: queue,
                to: timeout,
                completion: $0
            )
        }
        try #require(try isDone.get() == expected)
    }

    private func count() throws {
        let time = now
        let counts = try scene.result { queues.counts(of: queue, completion: $0) }.get()
        note("\(counts)")
        let hidden = { time in UInt64(self.model.messages.count { $0.hiddenUntil > time }) }
        try #require((hidden(now)...hidden(time)).contains(counts.inFlight) && counts.delayed == 0)
        let total = model.messages.count + (isPull ? scene.published + 1 - held : 0)
        // With a filter, the lag is an estimate, which is 0 only at the end.
        guard isPull, hasFilter else { return try #require(counts.visible + counts.inFlight == UInt64(total)) }
        guard !isPaused else { return }
        // The owner tells of events that do not match only after some seconds.
        wait(20)
        let later = try scene.result { queues.counts(of: queue, completion: $0) }.get()
        try #require((later.visible + later.inFlight == 0) == (total == 0))
    }

    private func restart() {
        note("restart")
        store.synchronise()
        boot()
    }

    /// A new process draws other message IDs.
    private func boot() {
        scene.node.use { [seed = generator.next()] in
            $0 = MemoryEnvironment(clock: $0.clock, store: $0.store, seed: seed)
        }
        purgedAt = .zero
    }

    /// Crashes in the middle of an operation. What the store has taken by then may or may not be on disk.
    private func crash(during name: String, _ operation: () -> Void) {
        store.synchronise()
        let (steps, keepsWrites) = (below(pick(4, 12, 30)), below(2) == 0)
        note("crash after \(steps) steps of \(name), \(keepsWrites ? "with" : "without") the last writes")
        operation()
        for _ in 0..<steps { _ = scene.node.shard.step() }
        if keepsWrites { store.synchronise() }
        store.faults = MemoryStoreFaults()
        boot()
        if !isPull { scene.wait(0.05) }
    }

    private func interrupt() throws {
        switch below(5) {
        case 0:
            let request = QueueReceive(limit: pick(1, 10), visibilityTimeout: .seconds(2), wait: .zero)
            let (time, candidates) = (now, model.available(at: now))
            crash(during: "a receive") { queues.receive(request, from: queue) { _ in } }
            try seeLetters(at: time)
            model.doubt(candidates)
            wait(3)
        case 1:
            let chosen = someReceipts()
            crash(during: "a deletion") { queues.delete(deletions(chosen), from: queue) { _ in } }
            try delete(chosen, isRepeated: true)
        case 2:
            let (sequence, run) = (rewindPoint(), scene.subscribers.record(arn)?.run)
            crash(during: "a rewind to \(sequence)") {
                scene.subscribers.rewind(arn, toSequence: UInt64(sequence)) { _ in }
            }
            if scene.subscribers.record(arn)?.run != run { rewound(to: sequence) }
        case 3:
            crash(during: "a purge") { queues.purge(queue) { _ in } }
            try purge()
        default:
            crash(during: "a stall") {
                store.faults.isStalled = true
                wait(pick(2, 31, 70))
                store.faults = MemoryStoreFaults()
            }
        }
    }

    /// Consumers go on while the disk is full, and after it has failed.
    private func breakDisk() throws {
        let isFull = below(2) == 0
        note(isFull ? "fill the disk" : "let the disk fail")
        if isFull { store.faults.isFull = true } else { store.faults.isFailing = true }
        wait(pick(2, 31, 70))
        if isFull { try delete(try receive(limit: 10, timeout: 30)) }
        store.faults = MemoryStoreFaults()
        wait(10)
    }

    private func moveLettersBack() throws {
        guard !model.letters.isEmpty else { return }
        note("move \(model.letters.map(\.number)) back")
        let task = try queues.startMove(from: letters, to: nil, rate: nil).get()
        scene.node.shard.run()
        try #require(queues.move(id: task.id)?.status == .completed)
        let serials = Set(model.letters.map(\.serial))
        receipts.removeAll { serials.contains($0.serial) }
        model.moveLettersBack()
    }

    /// A sequence of the log. It skips only unread events that cannot be rows.
    private func rewindPoint() -> Int {
        let unread = model.messages.filter { isUnread($0) && (model.isOrdered || $0.receives != 0...0) }
        let last = min(unread.map(\.number).min() ?? .max, scene.published + 1)
        return max(1, last - below(pick(3, 20, 60)))
    }

    private func rewind() throws {
        let sequence = rewindPoint()
        note("rewind to \(sequence)")
        _ = try scene.result { scene.subscribers.rewind(arn, toSequence: UInt64(sequence), completion: $0) }.get()
        rewound(to: sequence)
    }

    /// A queue with copies gets the events once more. In a pull queue they replace their messages.
    private func rewound(to sequence: Int) {
        let gone = Set(model.messages.filter { isPull && $0.number >= sequence || isUnread($0) }.map(\.serial))
        model.remove { gone.contains($0.serial) }
        held = sequence
        flow()
    }

    private func purge() throws {
        guard now >= purgedAt + .seconds(61) else { return }
        note("purge")
        try scene.result { queues.purge(queue, completion: $0) }.get()
        purgedAt = now
        model.remove { _ in true }
        if isPull { held = scene.published + 1 }
    }

    private func setPaused(_ isPaused: Bool) throws {
        note(isPaused ? "pause" : "resume")
        try scene.update(arn) { $0.isRunning = !isPaused }
        self.isPaused = isPaused
        flow()
    }
}
