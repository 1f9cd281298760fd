import Accounting
import Assembly
import Backups
import EventModel
import MemoryNode
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import MemoryPorts
@testable import RetainedBuses
@testable import RouterTestSupport

/// A node in memory with one retained bus of account a. It begins on 2026-01-15 at 12:34:56.
final class LogScene {
    typealias Outcome = Result<[PublishReceipt], RetainedBusFault>
    static let day = Duration.seconds(86_400)

    let node = RouterScene()
    let bus: RetainedBusARN
    var store: MemoryStore { node.store }
    var buses: RetainedBusCatalog { node.parts.retainedBuses }
    var usage: AccountUsage { node.router.ledger[RouterScene.a] }
    var log: BusLog { get throws { try #require(buses.log(of: bus)) } }

    init(retentionDays: Int? = nil) throws {
        var record = node.parts.retainedBuses.newBus(named: "orders", of: RouterScene.a, region: "us-east-1")
        record.retentionDays = retentionDays
        bus = record.arn
        _ = try wait { buses.create(record, completion: $0) }.get()
    }

    func wait<Value>(_ operation: (@escaping (Value) -> Void) throws -> Void) throws -> Value {
        var result: Value?
        try operation { result = $0 }
        node.shard.run()
        return try #require(result)
    }

    func advance(by duration: Duration) { node.shard.advance(by: duration) }

    func restart() { node.restart() }

    func backUp() -> MemoryStore.Image {
        var image: MemoryStore.Image?
        store.replicate = { copy, completion in
            image = copy
            completion()
        }
        store.configure([]) { _ in }
        node.shard.run()
        store.replicate = nil
        guard let image else { preconditionFailure("a durable write is replicated") }
        return image
    }

    func restore(_ image: MemoryStore.Image, origin: UInt64, isFull: Bool = false) throws {
        store.state = image.state
        try StoreRenewal.renew(store, origin: origin)
        store.faults.isFull = isFull
        restart()
    }

    static func entry(_ number: Int, id: String? = nil, group: String? = nil) -> PublishedEntry {
        var entry = PublishedEntry(data: Array("\(number)".utf8)[...], contentType: "application/json")
        (entry.deduplicationID, entry.group) = (id, group)
        return entry
    }

    /// Begins a call, and returns where its outcome will be.
    @discardableResult
    func begin(_ entries: [PublishedEntry], by account: AccountID = RouterScene.a, contentBased: Bool = false)
        -> () -> Outcome?
    {
        var outcome: Outcome?
        buses.publish(entries, to: bus, by: account, contentBased: contentBased) { outcome = $0 }
        return { outcome }
    }

    @discardableResult
    func publish(_ entries: [PublishedEntry], by account: AccountID = RouterScene.a, contentBased: Bool = false) throws
        -> [PublishReceipt]
    {
        let outcome = begin(entries, by: account, contentBased: contentBased)
        node.shard.run()
        return try #require(outcome()).get()
    }

    /// Publishes numbers, and returns their sequences.
    @discardableResult
    func publish(_ numbers: ClosedRange<Int>) throws -> [UInt64] {
        try publish(numbers.map { Self.entry($0) }).map(\.sequence)
    }

    /// Why a call is refused; nil if it is not.
    func refusal(of entries: [PublishedEntry] = [LogScene.entry(0)]) throws -> String? {
        do { try publish(entries) } catch let fault as RetainedBusFault { return fault.text }
        return nil
    }

    func page(from sequence: UInt64, bytes: Int = 1 << 20) throws -> LogPage {
        try wait { try log.read(from: sequence, bytes: bytes, for: RouterScene.b, completion: $0) }.get()
    }

    func events(from sequence: UInt64 = 1, bytes: Int = 1 << 20) throws -> [RetainedEvent] {
        var (events, next): ([RetainedEvent], UInt64) = ([], sequence)
        while try next < log.head.next {
            let page = try page(from: next, bytes: bytes)
            try #require(page.next > next)
            (events, next) = (events + page.events, page.next)
        }
        return events
    }

    func numbers(from sequence: UInt64 = 1, bytes: Int = 1 << 20) throws -> [Int] {
        try events(from: sequence, bytes: bytes).compactMap {
            $0.document.flatMap { Int(String(decoding: $0.data, as: UTF8.self)) }
        }
    }

    /// The events of all archives of the store.
    var storedEvents: Int {
        store.state.archives.keys.flatMap(store.state.archiveDays).reduce(0) { $0 + Int($1.size.events) }
    }

    /// Takes the block with a sequence out of the store, and returns what puts it back.
    @discardableResult
    func removeBlock(with sequence: UInt64) throws -> () -> Void {
        let number = try log.archive.number
        var found: (place: ArchiveCursor, events: [ArchivedEvent])?
        store.state.archives[number]?.visit { place, events in
            if events.contains(where: { $0.time == LogRecord.place(of: sequence) }) { found = (place, events) }
        }
        let block = try #require(found)
        let change = { [store] (events: [ArchivedEvent]?) in
            store.state.change(events, at: block.place, in: number)
            store.synchronise()
        }
        change(nil)
        return { change(block.events) }
    }
}
