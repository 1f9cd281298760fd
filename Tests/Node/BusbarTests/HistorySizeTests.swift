import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// How long the history has every event at full load, as `docs/reference/explain.md` promises it.
@Suite struct HistorySizeTests {
    private static let eventsPerSecond = 65_000

    /// The seconds for which the default room suffices, with a rule that reads some members of the events.
    private func seconds(_ pattern: String, _ detail: (Int) -> String) throws -> Int {
        let shard = VirtualShard()
        let account = try #require(AccountID("111122223333"))
        var environment = MemoryEnvironment(clock: shard, store: MemoryStore { shard.post($0) }, seed: 1)
        let memory = MemoryHistory()
        environment.history = memory
        let parts = AssembledNode(hosting: [account], AssemblySettings(), in: environment)
        let router = parts.router
        parts.start { _ in }
        shard.run()
        let queue = QueueKey(region: "us-east-1", account: account, name: "orders")
        router.queues.create(queue, attributes: [], tags: []) { _ in }
        let bus = BusAddress(region: "us-east-1", account: account, name: "default")
        var rule = Rule(name: "orders", createdBy: account)
        rule.pattern = pattern
        router.catalog.putRule(rule, on: bus) { _ in }
        shard.run()
        let target: JSONObject = ["Id": "t", "Arn": .string(queue.description)]
        router.putTargets([(id: "t", arn: queue.description, definition: target)], rule: "orders", on: bus) { _ in }
        shard.run()
        let calls = 600
        for call in 0..<calls {
            let entries = (0..<10).map { number in
                let detail = Array(detail(10 * call + number).utf8)
                return PutEventsEntry(source: "shop", detailType: "order", detail: detail)
            }
            let arn = "arn:aws:iam::\(account):root"
            let putter = EventPutter(account: account, arn: arn, region: "us-east-1", now: shard.now)
            router.putEvents(entries, by: putter) { _ in }
            shard.run()
            consume(10, from: queue, router)
            shard.run()
            if call % 4 == 0 { shard.advance(by: .milliseconds(1)) }
        }
        router.history?.flush()
        let bytes = (memory.blocks[.events] ?? []).reduce(0) { $0 + Self.size(of: $1) }
        return EmbeddedStoreConfiguration(directory: "").historyBytes / 4 * 3 * 10 * calls / bytes
            / Self.eventsPerSecond
    }

    private func consume(_ count: Int, from queue: QueueKey, _ router: EventRouter) {
        router.queues.receive(QueueReceive(limit: count), from: queue) { result in
            let keys = (try? result.get())?.map(\.key) ?? []
            router.queues.delete(keys, from: queue) { _ in }
        }
    }

    /// What a block takes in a file, with its part of the index.
    private static func size(of block: [UInt8]) -> Int {
        var keys: Set<UInt32> = []
        block.withUnsafeBytes { bytes in HistoryKey.visit(bytes) { keys.insert($0) } }
        return (HistoryPacker().pack(block, time: 0)?.count ?? 0) + 4 * keys.count
    }

    @Test func theDefaultRoomHasEveryEventOfTwoHours() throws {
        let seconds = try seconds(#"{"source":["shop"],"detail":{"kind":["paid"]}}"#) { number in
            #"{"kind":"paid","number":\#(number),"note":"no rule reads this"}"#
        }
        #expect(seconds > 7_200)
    }

    /// An id in each event cannot be compressed.
    @Test func ifARuleReadsAnIDTheRoomHasEveryEventOfAnHour() throws {
        var generator = SeededGenerator(seed: 1)
        let pattern = #"{"source":["shop"],"detail":{"kind":["paid"],"order":[{"exists":true}]}}"#
        let seconds = try seconds(pattern) { _ in
            let id = MessageID(using: &generator)
            return #"{"kind":"paid","order":"\#(id)"}"#
        }
        #expect(seconds > 3_600)
    }
}
