import SansIO
import StorePorts
import TestSupport
import Testing

@testable import EmbeddedStore

/// Operations on a queue that follow each other before their batch is written.
@Suite("SharedBatchTests")
struct SharedBatchTests {
    private enum Step {
        case send(ClosedRange<UInt64>, delay: Int64)
        case receive(Int, hidden: Int64)
        case delete([MessageKey])
        case release(MessageKey)

        func run(on engine: RocksEngine, now: Int64) throws -> QueueReceipt? {
            switch self {
            case .send(let keys, let delay): _ = try engine.send(sending(keys, at: now, delay: delay))
            case .receive(let limit, let hidden):
                return try engine.receive(
                    queue: 1,
                    now: .at(now),
                    limit: limit,
                    hiddenUntil: .at(now + hidden),
                    redrive: nil
                )
            case .delete(let keys):
                _ = try engine.delete(queue: 1, keys.map { MessageDeletion(key: $0) }, now: .at(now))
            case .release(let key):
                _ = try engine.changeVisibility(queue: 1, key: key, receipt: nil, now: .at(now), visibleAt: .at(now))
            }
            return nil
        }

        func run(on model: StoreUnderTest, now: Int64) throws -> QueueReceipt? {
            switch self {
            case .send(let keys, let delay): try model.send(sending(keys, at: now, delay: delay))
            case .receive(let limit, let hidden):
                return try model.receive(1, now: now, limit: limit, hiddenUntil: now + hidden)
            case .delete(let keys): _ = try model.delete(1, keys)
            case .release(let key): _ = try model.changeVisibility(1, key, now: now, visibleAt: now)
            }
            return nil
        }
    }

    private static func sending(_ keys: ClosedRange<UInt64>, at now: Int64, delay: Int64 = 0) -> QueueSend {
        let messages = keys.map {
            QueueMessage(
                key: MessageKey(major: $0, minor: 0),
                sentAt: .at(now),
                visibleAt: .at(now + delay),
                content: Array("\($0) \(now)".utf8)
            )
        }
        return QueueSend(queue: 1, messages: messages, durable: false)
    }

    private func run(_ steps: [Step], in test: StoreUnderTest, now: Int64) throws -> [QueueReceipt] {
        try test.inspect { engine in Result { try steps.compactMap { try $0.run(on: engine, now: now) } } }.get()
    }

    @Test func receivesOfABacklogShareOneCommit() throws {
        let log = RecordedLog()
        let test = try StoreUnderTest(changes: log.makeQueue())
        defer { withExtendedLifetime(log) { test.abandon() } }
        try test.send(Self.sending(1...100, at: 1))
        let before = log.submissions
        let receipts = try run(Array(repeating: .receive(10, hidden: 30), count: 8), in: test, now: 2)
        #expect(receipts.flatMap(\.messages).map(\.key.major) == Array(1...80))
        #expect(log.submissions == before + 1)
        let standby = try StandbyUnderTest(log)
        try standby.follow()
        standby.store.close()
        test.abandon()
        let successor = try StoreUnderTest(directory: standby.directory, changes: log.makeQueue())
        defer { successor.abandon() }
        #expect(try successor.counts(1, now: 3) == QueueCounts(visible: 20, inFlight: 80, delayed: 0))
    }

    @Test(arguments: 0..<UInt64(TestScale.count(3, long: 50)))
    func aReceiveSeesEveryEarlierStep(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        func pick(_ range: ClosedRange<UInt64>) -> UInt64 { .random(in: range, using: &generator) }
        let (test, model) = (try StoreUnderTest(), try StoreUnderTest(.memory))
        var (sent, received): (UInt64, UInt64) = (0, 0)
        for now: Int64 in 1...200 {
            let steps = (0..<8).map { _ -> Step in
                // Around the first message that was never received.
                let near = MessageKey(major: max(1, min(sent, max(5, received) - 5 + pick(0...12))), minor: 0)
                switch pick(0...39) {
                case 0..<12:
                    let keys = sent + 1...sent + pick(1...6)
                    sent = keys.upperBound
                    return .send(keys, delay: pick(0...19) == 0 ? 3 : 0)
                case 12..<30: return .receive(Int(pick(1...4)), hidden: pick(0...19) == 0 ? Int64(pick(0...3)) : 999)
                case 30..<38: return .delete([near])
                case 38: return .release(near)
                default: return .send(near.major...near.major, delay: 0)
                }
            }
            let expected = try steps.compactMap { try $0.run(on: model, now: now) }
            try #require(try run(steps, in: test, now: now) == expected, "at \(now): \(steps)")
            received = expected.flatMap(\.messages).map(\.key.major).reduce(received, max)
        }
        #expect(try test.crash().messages(1, limit: 10_000) == model.messages(1, limit: 10_000))
    }
}
