import EventModel
import MemoryPorts
import Router
import SansIO
import StorePorts
import Testing

@testable import Queues
@testable import RouterTestSupport

/// Pages of a kept queue that has the letters of many subscribers.
@Suite struct MergedPageTests {
    private let scene = RouterScene()
    private var queue: QueueKey { scene.queueKey("kept:bus/default") }
    private var queues: QueueDriver { scene.router.queues }

    private func keep(event: UInt64, for subscriber: Int) throws -> MessageKey {
        let ref = DeliveryRef(event: event, target: UInt64(subscriber + 1))
        let letter = QueueDelivery(ref: ref, payload: [120], attributes: [], acceptedAt: scene.router.clock.now)
        let receiver = try #require(AccountID("\(200_000_000_000 + subscriber)"))
        scene.router.keptLetters.keep([letter], in: subscriber == 0 ? queue : queue.partition(for: receiver)) {
            #expect((try? $0.get()) != nil)
        }
        scene.shard.run()
        return MessageKey(ref)
    }

    private func page(after cursor: MessageKey?, limit: Int) throws -> (letters: [QueuedMessage], reads: Int) {
        var (result, reads) = (Result<[QueuedMessage], StoreError>?.none, 0)
        MergedPage(of: queues.partitions(of: queue), after: cursor, limit: limit, bytes: 1 << 20) {
            state,
            after,
            count,
            done in
            reads += 1
            queues.look(into: state.queue.key, after: after, limit: count, bytes: 1 << 20, for: RouterScene.b) {
                done($0.mapError { StoreError(.failed, "\($0)") })
            }
        }.fill { result = $0 }
        scene.shard.run()
        return (try #require(result).get(), reads)
    }

    @Test func aPageReadsOnlyTheSubscribersThatAreOnIt() throws {
        var keys: [MessageKey] = []
        for event in 1...3 as ClosedRange<UInt64> {
            for subscriber in 0..<200 { keys.append(try keep(event: event, for: subscriber)) }
        }
        #expect(try page(after: nil, limit: 10).reads <= 200 + 10)
        var found: [MessageKey] = []
        while case let (letters, reads) = try page(after: found.last, limit: 10), !letters.isEmpty {
            #expect(reads <= 2 * 10)
            found += letters.map(\.key)
        }
        #expect(found == keys)
    }

    @Test(arguments: 1...5 as ClosedRange<UInt64>) func walksMissNothingWhileLettersComeAndGo(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var stored: Set<MessageKey> = []
        var cursors = [MessageKey?](repeating: nil, count: 6)
        for _ in 0..<400 {
            let (event, subscriber) = (
                UInt64.random(in: 1...60, using: &generator), Int.random(in: 0..<6, using: &generator)
            )
            if !stored.contains(MessageKey(major: event, minor: UInt64(subscriber + 1))) {
                stored.insert(try keep(event: event, for: subscriber))
            }
            let (walk, limit) = (Int.random(in: 0..<6, using: &generator), Int.random(in: 1...9, using: &generator))
            let letters = try page(after: cursors[walk], limit: limit).letters
            let expected = stored.filter { key in cursors[walk].map { $0 < key } ?? true }.sorted().prefix(limit)
            try #require(letters.map(\.key) == Array(expected))
            cursors[walk] = letters.last?.key
            guard walk == 0, !letters.isEmpty else { continue }
            queues.remove(letters.map(\.key), from: queue, receivers: letters.receivers) {
                #expect((try? $0.get()) == letters.count)
            }
            scene.shard.run()
            stored.subtract(letters.map(\.key))
        }
    }
}
