import Glibc
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// A closed store with acknowledged items of every kind in tables, in RocksDB's log and in the journal.
struct CorruptibleStore {
    typealias Items = [StorePlace: Set<UInt64>]

    let directory: TestDirectory
    private(set) var items: Items = [:]
    private(set) var events: Set<UInt64> = []

    static let (plain, ordered, purged): (UInt64, UInt64, UInt64) = (20, 21, 22)
    static let (target, archive): (UInt64, UInt64) = (30, 40)

    init() throws {
        let test = try StoreUnderTest { $0.spaceDelayMilliseconds = 3_600_000 }
        directory = test.directory
        for round: UInt64 in 0..<3 {
            // Opening moves the rows of the log to tables.
            if round > 0 { try test.reopen() }
            let numbers = Array(round * 40 + 1...round * 40 + 40)
            try fill(test, numbers)
            if round == 0 { try test.send(Self.send(Self.purged, numbers)) }
            if round == 1 { try test.purge(Self.purged) }
            for queue in [Self.plain, Self.ordered] {
                let received = try test.receive(queue, now: Int64(round) * 10 + 5, hiddenUntil: Int64(round) * 10 + 9)
                let deleted = received.messages.prefix(4).map(\.key)
                _ = try test.delete(queue, deleted)
                items[.queue(queue)]?.subtract(deleted.map(\.major))
            }
        }
        test.close()
    }

    private mutating func fill(_ test: StoreUnderTest, _ numbers: [UInt64]) throws {
        try test.configure(numbers.map { ConfigurationChange(key: "rule/\($0)", value: Self.content($0, 300)) })
        for queue in [Self.plain, Self.ordered] { try test.send(Self.send(queue, numbers)) }
        try test.park(
            numbers.map { number in
                var delivery = ParkedDelivery.sample(number, Self.target, due: 5)
                delivery.event = Self.content(number)
                return delivery
            }
        )
        let archived = numbers.map { ArchivedEvent(time: .at(Int64($0) * 60_000), envelope: Self.content($0, 500)) }
        try test.archive(ArchiveWrite(archive: Self.archive, day: 1, events: archived, durable: true))
        for number in 0..<3 { events.formUnion(try test.append([.sample(number, targets: [1], byteCount: 30_000)])) }
        for place in Self.places { items[place, default: []].formUnion(numbers) }
    }

    static let places: [StorePlace] = [
        .queue(plain), .queue(ordered), .target(target), .archive(archive), .configuration,
    ]

    /// Bytes that do not compress. The first one tells the group.
    static func content(_ number: UInt64, _ count: Int = 1200) -> [UInt8] {
        var generator = SeededGenerator(seed: number)
        return [UInt8(number % 3)] + (0..<count / 8).map { _ in generator.next() }.withUnsafeBytes { Array($0) }
    }

    static func send(_ queue: UInt64, _ numbers: some Sequence<UInt64>, bytes: Int = 1200) -> QueueSend {
        let messages = numbers.map { number in
            var message = QueueMessage.sample(number)
            message.content = content(number, bytes)
            message.group = Catalog().group(of: message.content, key: message.key, in: queue)
            return message
        }
        return QueueSend(queue: queue, messages: messages, durable: true)
    }

    struct Catalog: RepairCatalog {
        func prepare(reading read: (String) throws(StoreError) -> ConfigurationEntry?) -> [ConfigurationEntry] { [] }
        func add(_ entry: ConfigurationEntry) {}
        func name(of place: StorePlace) -> String? { "\(place)" }
        func group(of content: [UInt8], key: MessageKey, in queue: UInt64) -> MessageGroup? {
            queue == CorruptibleStore.ordered ? MessageGroup(number: UInt64(content[0]), isOrdered: true) : nil
        }
    }
}

extension TestDirectory {
    func prepareRepair() throws -> StoreRepair {
        try StoreRepair(of: path, catalog: CorruptibleStore.Catalog(), now: .at(50))
    }

    func repair() throws -> RepairReport {
        let repair = try prepareRepair()
        _ = try repair.install()
        return repair.report
    }

    /// The paths of a family's tables, the oldest first.
    func tables(of family: RowFamily) -> [String] {
        Self.entries(path + "/rocksdb").map { "\(path)/rocksdb/\($0.name)" }
            .filter { $0.hasSuffix(".sst") && TableSalvage($0)?.family == family }
    }
}

extension TestFile {
    static func flip(_ path: String, at offset: Int, bit: Int = 0) throws {
        var bytes = try read(path)
        bytes[offset] ^= 1 << bit
        try write(path, bytes)
    }
}

extension StoreUnderTest {
    /// Receives and deletes until the queue looks empty. `numbers` has what was received also if this throws.
    func drain(_ queue: UInt64, into numbers: inout [UInt64]) throws {
        while case let messages = try receive(queue, now: 100, limit: 50, hiddenUntil: 200).messages, !messages.isEmpty
        {
            #expect(messages.allSatisfy { $0.content.starts(with: CorruptibleStore.content($0.key.major, 16)) })
            numbers += messages.map(\.key.major)
            _ = try delete(queue, messages.map(\.key))
        }
    }

    /// Reads the items of a place as their consumer would.
    func consume(_ place: StorePlace) throws -> [UInt64] {
        switch place {
        case .queue(let queue):
            var numbers: [UInt64] = []
            try drain(queue, into: &numbers)
            return numbers
        case .target(let target):
            var numbers: [UInt64] = []
            while case let deliveries = try due(target, now: 100, limit: 1000), !deliveries.isEmpty {
                numbers += deliveries.map(\.ref.event)
                store.finish(deliveries.map(\.pointer))
            }
            return numbers
        case .archive(let archive):
            let page = try archived(.all(archive))
            if let damage = page.damage.first { throw StoreError(.corrupt, damage) }
            return page.events.map { UInt64($0.time.minute) }
        case .configuration: return try configuration("rule/").compactMap { UInt64($0.key.dropFirst(5)) }
        }
    }

    /// Runs a scrub to its end.
    func scrub() throws -> StoreIntegrity.Status {
        let integrity = try #require(embedded?.integrity)
        let number = try #require(integrity.requestScrub())
        try wait { integrity.status.lastScrub >= number }
        return integrity.status
    }

    func wait(until condition: () throws -> Bool) throws {
        let deadline = hangDeadline()
        while try !condition() {
            try #require(monotonicNanoseconds() < deadline)
            _ = try nextDue(1)
        }
    }
}
