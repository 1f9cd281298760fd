import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// Deleted data leaves the disk.
@Suite("SpaceTests")
struct SpaceTests {
    /// How data is deleted.
    enum Way: CaseIterable {
        case received, purged, expiredMessages, delivered, dropped, expired
    }

    private static let messageBytes = 10_000
    /// What may stay of ten megabytes: the log, and dead data that is not worth the work. Both depend on the size of the
    /// memory tables, which is one megabyte here.
    private static let smallBytes = 4 << 20

    private static func makeStore(
        _ directory: TestDirectory = TestDirectory(),
        files: FileOperations = .system,
        delay: UInt64 = 0,
        minimumFreeBytes: UInt64 = 0
    ) throws -> StoreUnderTest {
        try StoreUnderTest(directory: directory, files: files) { configuration in
            configuration.spaceDelayMilliseconds = delay
            configuration.minimumFreeBytes = minimumFreeBytes
        }
    }

    @Test(arguments: Way.allCases)
    func deletedDataLeavesTheDisk(way: Way) throws {
        let test = try Self.makeStore()
        try Self.fill(test, way, count: 1000)
        #expect(test.directory.rocksBytes > 8 << 20)
        try Self.delete(test, way)
        #expect(try test.shrinks(below: Self.smallBytes), "\(test.directory.rocksBytes) bytes are left")
        try Self.checkNeighbours(test)
        try test.reopen()
        try Self.checkNeighbours(test)
    }

    /// Everything fits into the memory tables, so only the log contains it, and nothing more is written.
    @Test func dataThatNeverReachedAFileLeavesTheLog() throws {
        let test = try StoreUnderTest { configuration in
            configuration.spaceDelayMilliseconds = 0
            configuration.rocksMemtableBytes = 32 << 20
        }
        try Self.fill(test, .received, count: 1000)
        #expect(test.directory.rocksBytes > 8 << 20)
        try Self.delete(test, .received)
        // RocksDB has no file to compact by itself, so the janitor gives everything back, and counts it.
        #expect(
            try test.shrinks(below: Self.smallBytes, counting: Self.smallBytes),
            "\(test.directory.rocksBytes) bytes are left"
        )
        try Self.checkNeighbours(test)
    }

    /// The janitor asks again with its next look. Failed questions that were repeated as well would become more and more while
    /// the disk stays full.
    @Test func aFailedQuestionIsAnsweredAtOnceAndNotRepeated() throws {
        let test = try Self.makeStore(delay: 3_600_000)
        let janitor = try #require(test.embedded?.janitor)
        let asked = Monitor(0)
        let answer = janitor.ask { (_: RocksEngine) throws(StoreError) -> Int in
            asked.withLock { $0 += 1 }
            throw StoreError(.failed, "the disk failed")
        }
        #expect(answer == nil)
        #expect(asked.withLock { $0 } == 1)
    }

    /// A FIFO queue remembers its messages for five minutes, though they are deleted.
    @Test func whatAQueueRemembersIsNotTakenForDeadData() throws {
        let test = try Self.makeStore(delay: 3_600_000)
        let messages = (1...500 as ClosedRange<UInt64>).map { number in
            var message = QueueMessage.sample(number, group: MessageGroup(number: 1, isOrdered: true))
            message.deduplication = Deduplication(digest: WordPair(number, 0), id: WordPair(number, 0))
            return message
        }
        try test.send(QueueSend(queue: 1, messages: messages, durable: true))
        #expect(try Self.consume(test, 1) == 500)
        let janitor = try #require(test.embedded?.janitor)
        let dead = Monitor<UInt64?>(nil)
        _ = janitor.ask { (engine: RocksEngine) throws(StoreError) -> Void in
            try engine.flush()
            let space = try engine.database.space
            try space.flush()
            let spans = RemovedRows(space.files(), try engine.existingRows).spans[.message] ?? []
            let rows = spans.reduce(0) { $0 + $1.rows }
            dead.withLock { $0 = rows }
        }
        // The janitor does not wait for long on a busy machine, but what is asked after it is answered after it.
        _ = try test.configuration("")
        #expect(dead.withLock { $0 } == 0)
    }

    /// A store that is opened again knows nothing of what was deleted before.
    @Test func aRestartFindsWhatWasDeletedBefore() throws {
        let patient = try Self.makeStore(delay: 3_600_000)
        // RocksDB's own compactions would remove a part of the rows.
        let rocks = try patient.rocks()
        try rocks.setCompaction(of: .line, isAutomatic: false)
        try Self.fill(patient, .received, count: 1000)
        try Self.delete(patient, .received)
        patient.close()
        #expect(patient.directory.rocksBytes > 8 << 20)
        let test = try Self.makeStore(patient.directory)
        #expect(try test.shrinks(below: Self.smallBytes), "\(test.directory.rocksBytes) bytes are left")
        try Self.checkNeighbours(test)
    }

    /// The disk has 24 MB, of which 8 MB must stay free, and only the store is on it.
    @Test(arguments: [false, true])
    func aFullStoreTakesDataAgainByItself(purges: Bool) throws {
        let directory = TestDirectory()
        let path = directory.path
        var files = FileOperations.system
        files.freeBytes = { _ in UInt64(max(0, 24 << 20 - TestDirectory.size(of: path))) }
        // Nothing but the full disk wakes the janitor early.
        let test = try Self.makeStore(directory, files: files, delay: 3_600_000, minimumFreeBytes: 8 << 20)
        try Self.addNeighbours(test)
        var sent = try Self.sendUntilFull(test, after: 500)
        #expect(sent > 500)
        if purges { try test.purge(1) } else { #expect(try Self.consume(test, 1) == sent) }
        // As much as before fits only if what was deleted has left the disk.
        let deadline = hangDeadline()
        let goal = sent + 500
        while sent < goal {
            if try errorCode({ try test.send(Self.batch(sent, count: 10)) }) == nil { sent += 10 }
            try #require(monotonicNanoseconds() < deadline, "\(goal - sent) messages still do not fit")
        }
        _ = try test.append([.sample(1, targets: [1])])
        try Self.checkNeighbours(test)
        #expect(try Self.consume(test, 1) == 500)
    }

    /// Sends until messages are refused for some time. Compactions need more room while they run, so refusals of the first
    /// `least` messages count only after the hang deadline.
    ///
    /// - Returns: the number of all messages that were sent.
    private static func sendUntilFull(_ test: StoreUnderTest, after least: Int) throws -> Int {
        let deadline = hangDeadline()
        var sent = 0
        var refusedSince: UInt64?
        while refusedSince.map({ monotonicNanoseconds() < $0 + 300_000_000 }) ?? true {
            if let code = try errorCode({ try test.send(batch(sent, count: 10)) }) {
                #expect(code == .full)
                if sent > least || monotonicNanoseconds() > deadline {
                    refusedSince = refusedSince ?? monotonicNanoseconds()
                }
            } else {
                sent += 10
                refusedSince = nil
            }
            try #require(sent < 10_000)
        }
        return sent
    }

    private static func fill(_ test: StoreUnderTest, _ way: Way, count: Int) throws {
        try addNeighbours(test)
        for first in stride(from: 0, to: count, by: 50) {
            switch way {
            case .received, .purged, .expiredMessages: try test.send(batch(first, count: 50))
            case .delivered, .dropped, .expired:
                try test.park((first..<first + 50).map { delivery(UInt64($0) + 1, target: 5) })
            }
        }
    }

    private static func delete(_ test: StoreUnderTest, _ way: Way) throws {
        switch way {
        case .received: #expect(try consume(test, 1) == 1000)
        case .purged: try test.purge(1)
        case .expiredMessages: #expect(try test.expireMessages(1, before: 10) == 1000)
        case .delivered:
            while case let due = try test.due(5, now: 10), !due.isEmpty { test.store.finish(due.map(\.pointer)) }
        case .dropped: #expect(try test.drop(5) == 1000)
        case .expired: #expect(try test.expire(5, before: 10).count == 1000)
        }
    }

    private static func batch(_ first: Int, count: Int) -> QueueSend {
        let messages = (first..<first + count).map { number in
            let key = MessageKey(major: UInt64(number) + 1, minor: 0)
            return QueueMessage(key: key, sentAt: .at(1), visibleAt: .at(1), content: noise(number, messageBytes))
        }
        return QueueSend(queue: 1, messages: messages, durable: true)
    }

    private static func delivery(_ event: UInt64, target: UInt64) -> ParkedDelivery {
        ParkedDelivery(
            ref: DeliveryRef(event: event, target: target),
            due: .at(1),
            attempts: 1,
            acceptedAt: .at(1),
            event: noise(Int(event), messageBytes),
            state: []
        )
    }

    /// Receives and deletes every message.
    private static func consume(_ test: StoreUnderTest, _ queue: UInt64) throws -> Int {
        var count = 0
        while case let found = try test.receive(queue, now: 5, hiddenUntil: 100).messages, !found.isEmpty {
            #expect(try test.delete(queue, found.map(\.key)).allSatisfy { $0 })
            count += found.count
        }
        return count
    }

    /// Data that stays, in the same families and on both sides of what is deleted.
    private static func addNeighbours(_ test: StoreUnderTest) throws {
        for owner: UInt64 in [0, 2] {
            let messages = (1...20).map { QueueMessage.sample($0) }
            try test.send(QueueSend(queue: owner, messages: messages, durable: true))
        }
        try test.park((1...20).flatMap { event in [4, 6].map { .sample(event, $0, due: 1) } })
    }

    private static func checkNeighbours(_ test: StoreUnderTest) throws {
        for owner: UInt64 in [0, 2] {
            let found = try test.receive(owner, now: 5, limit: 100, hiddenUntil: 5).messages
            #expect(found.map(\.content) == (1...20).map { QueueMessage.sample($0).content })
        }
        for target: UInt64 in [4, 6] {
            #expect(try test.due(target, now: 10) == (1...20).map { .sample($0, target, due: 1) })
        }
    }
}

extension StoreUnderTest {
    /// Whether the store gives space back until RocksDB's files are smaller than so many bytes, while
    /// nothing is written. The janitor itself must have given back at least `reclaimed` bytes.
    func shrinks(below byteCount: Int, counting reclaimed: Int = 0) throws -> Bool {
        let deadline = hangDeadline()
        while directory.rocksBytes >= byteCount || store.statistics.reclaimedBytes < reclaimed {
            guard monotonicNanoseconds() < deadline else { return false }
            _ = try nextDue(1)
        }
        return true
    }
}

extension TestDirectory {
    /// The size of RocksDB's files.
    var rocksBytes: Int { Self.size(of: path + "/rocksdb") }

    static func size(of path: String) -> Int {
        entries(path).reduce(0) { sum, entry in
            let file = "\(path)/\(entry.name)"
            guard !entry.isDirectory else { return sum + size(of: file) }
            var status = stat()
            return lstat(file, &status) == 0 ? sum + Int(status.st_size) : sum
        }
    }
}

/// Bytes that cannot be compressed, each number has its own.
func noise(_ number: Int, _ count: Int) -> [UInt8] {
    var state = UInt64(truncatingIfNeeded: number) &* 0x9E37_79B9_7F4A_7C15 | 1
    var bytes: [UInt8] = []
    bytes.reserveCapacity(count + 8)
    while bytes.count < count {
        state ^= state << 13
        state ^= state >> 7
        state ^= state << 17
        withUnsafeBytes(of: state) { bytes.append(contentsOf: $0) }
    }
    bytes.removeLast(bytes.count - count)
    return bytes
}
