import StorePorts
import Testing

@testable import EmbeddedStore

/// The bytes of queues are counted with the messages that they count, so they are right after any end.
@Suite("QueueSizeTests")
struct QueueSizeTests {
    /// What a store has told of its queues.
    private final class Sizes {
        private(set) var told: [UInt64: QueueSize] = [:]

        init(_ test: StoreUnderTest) {
            test.store.onQueueSize = { [unowned self] queue, size in told[queue] = size }
        }

        subscript(queue: UInt64) -> [UInt64] {
            let size = told[queue] ?? .zero
            return [size.count, size.bytes]
        }
    }

    private func message(_ major: UInt64, bytes: Int, sentAt: Int64 = 1, visibleAt: Int64? = nil) -> QueueMessage {
        var message = QueueMessage.sample(major, sentAt: sentAt, visibleAt: visibleAt ?? sentAt)
        message.content = sampleBytes(Int(major), bytes)
        return message
    }

    private func send(_ messages: [QueueMessage], to test: StoreUnderTest, isDurable: Bool = true) throws {
        try test.send(QueueSend(queue: 4, messages: messages, durable: isDurable))
    }

    private func key(_ major: UInt64) -> MessageKey { MessageKey(major: major, minor: 0) }

    @Test(arguments: StoreKind.allCases) func sizesFollowEveryChange(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let sizes = Sizes(test)
        try send([message(5, bytes: 100), message(6, bytes: 20), message(7, bytes: 3)], to: test)
        #expect(sizes[4] == [3, 123])
        // Delayed, in the place of another one, and below the others.
        try send([message(8, bytes: 1_000, visibleAt: 50)], to: test)
        try send([message(6, bytes: 40)], to: test)
        try send([message(2, bytes: 7)], to: test, isDurable: false)
        #expect(sizes[4] == [5, 1_150])
        #expect(try test.delete(4, [6, 9].map(key)) == [true, false])
        #expect(sizes[4] == [4, 1_110])
        let redrive = QueueRedrive(maxReceiveCount: 1, deadLetterQueue: 9)
        #expect(try test.receive(4, now: 2, hiddenUntil: 3, redrive: redrive).messages.count == 3)
        #expect(sizes[4] == [4, 1_110])
        #expect(try test.receive(4, now: 4, limit: 1, hiddenUntil: 90, redrive: redrive).redriven.count == 3)
        #expect(sizes[4] == [1, 1_000] && sizes[9] == [3, 110])
        try test.purge(9)
        #expect(sizes[9] == [0, 0])
        #expect(try test.expireMessages(4, before: 2) == 1)
        #expect(sizes[4] == [0, 0])
    }

    @Test(arguments: StoreKind.allCases) func sizesAreToldAgainAfterAStart(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try send([message(5, bytes: 100), message(6, bytes: 20), message(7, bytes: 3, visibleAt: 9)], to: test)
        #expect(try test.receive(4, now: 2, limit: 1, hiddenUntil: 90).messages.count == 1)
        try test.reopen()
        let sizes = Sizes(test)
        #expect(try test.configuration("").isEmpty)
        #expect(sizes[4] == [3, 123])
        #expect(try test.delete(4, [5, 6, 7].map(key)) == [true, true, true])
        #expect(sizes[4] == [0, 0])
    }

    @Test func theOldestMessageIsKnownAfterEachSweep() throws {
        let test = try StoreUnderTest()
        let sizes = Sizes(test)
        try send([message(5, bytes: 1, sentAt: 10), message(6, bytes: 1, sentAt: 20)], to: test)
        #expect(sizes.told[4]?.oldest == .at(10))
        try send([message(7, bytes: 1, sentAt: 30, visibleAt: 99)], to: test)
        #expect(try test.delete(4, [key(5)]) == [true])
        #expect(try test.expireMessages(4, before: 1) == 0)
        #expect(sizes.told[4]?.oldest == .at(20))
        #expect(try test.delete(4, [key(6)]) == [true])
        #expect(try test.expireMessages(4, before: 1) == 0)
        #expect(sizes.told[4]?.oldest == .at(30))
        try test.reopen()
        let again = Sizes(test)
        #expect(try test.counts(4, now: 40).delayed == 1)
        #expect(again.told[4]?.oldest == nil)
        #expect(try test.expireMessages(4, before: 1) == 0)
        #expect(again.told[4]?.oldest == .at(30))
    }

    /// Earlier releases counted messages only, and no row told the size of a content.
    @Test func aDirectoryOfAnEarlierReleaseIsCountedAtItsStart() throws {
        let test = try StoreUnderTest()
        try send([message(5, bytes: 100), message(6, bytes: 20), message(7, bytes: 3, visibleAt: 9)], to: test)
        #expect(try test.receive(4, now: 2, limit: 1, hiddenUntil: 90).messages.count == 1)
        test.close()
        do {
            let directory = try DataDirectory(test.directory.path, files: .system)
            let floor = try RocksFloor(path: directory.floor, files: .system, isExpected: true)
            let database = try floor.open(directory.rocks, EmbeddedStoreConfiguration(directory: directory.path))
            let batch = database.makeBatch()
            batch.remove(.count, RowKey(QueueStates.bytesKind, 4))
            for major in [5, 7] as [UInt64] {
                let row = try #require(try database.read(.message, RowKey(4, major, 0)) { MessageRow($0) } ?? nil)
                var earlier = row
                earlier.contentBytes = nil
                batch.put(.message, RowKey(4, major, 0), earlier.encoded)
            }
            try database.write(batch)
            try database.synchronise()
        }
        let again = try StoreUnderTest(directory: test.directory)
        let sizes = Sizes(again)
        #expect(try again.configuration("").isEmpty)
        #expect(sizes[4] == [3, 123])
        #expect(try again.delete(4, [key(5), key(7)]) == [true, true])
        #expect(sizes[4] == [1, 20])
    }
}
