import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

@Suite("CompositeMessageTests")
struct CompositeMessageTests {
    private let test: StoreUnderTest
    private let event = noise(1, 3_000)
    private let plaintext = noise(2, 10_000)

    init() throws {
        test = try StoreUnderTest {
            $0.residentMilliseconds = 3_600_000
            $0.residentBytes = 100_000
        }
    }

    /// Appends the event, and delivers a message that claims to end with `tail`. Returns the bytes to be stored.
    @discardableResult
    private func deliver(tail: [UInt8]? = nil, to queues: [UInt64] = [1]) throws -> [UInt8] {
        let records = [IntakeRecord(acceptedAt: .at(1), event: event, targets: queues)]
        let sequences = try test.append(records)
        var head: [UInt8] = []
        head.appendInteger(StoredPayload.Marker.composite.rawValue)
        head.appendInteger(UInt32(plaintext.count))
        for queue in queues {
            var send = QueueSend.delivering(records, sequences, target: queue, to: queue)
            send.messages[0].stored = .composite(head: head, event: tail ?? event, plaintext: plaintext)
            try test.send(send)
        }
        return head + (tail ?? event)
    }

    private func receive(from store: StoreUnderTest, at now: Int64) throws -> ReceivedMessage {
        try #require(try store.receive(1, now: now, limit: 1, hiddenUntil: now + 10).messages.first)
    }

    @Test func onlyMemoryHasThePlaintext() throws {
        let stored = try deliver()
        #expect(try test.residentLogBytes() < 200)
        let crashed = try test.crash()
        #expect(try crashed.residentCount(1) == 1)
        let first = try receive(from: test, at: 1)
        #expect(first.isDecrypted && first.content == plaintext)
        for message in [try receive(from: crashed, at: 1), try receive(from: test, at: 20)] {
            #expect(!message.isDecrypted && message.content == stored)
        }
    }

    @Test func aSpillKeepsTheSizeOfTheQueue() throws {
        var sizes: Set<UInt64> = []
        test.store.onQueueSize = { sizes.insert($1.bytes) }
        let stored = try deliver()
        #expect(try test.messages(1).map(\.content) == [stored])
        #expect(try test.inspect { $0.queues[1].bytes } == 10_000)
        #expect(sizes.subtracting([0]) == [10_000])
    }

    @Test(arguments: [0, 3_000, 9_000])
    func aTailThatTheJournalLacksGoesToRows(count: Int) throws {
        let stored = try deliver(tail: noise(3, count + 64))
        #expect(try test.residentCount(1) == 0)
        #expect(try receive(from: test.crash(), at: 1).content == stored)
    }

    @Test func theCiphertextCountsOnceUntilItsLastMessageIsGone() throws {
        try deliver(to: [1, 2, 3])
        let own = UInt64(StoredPayload.prefixBytes + plaintext.count + ResidentMessages.overheadBytes)
        for queue: UInt64 in [3, 2, 1] {
            #expect(test.store.statistics.residentBytes == queue * own + 3_000)
            try test.purge(queue)
        }
        #expect(test.store.statistics.residentBytes == 0)
    }

    /// A compressed event is much smaller than its plaintext.
    @Test func thePlaintextCountsForTheMemoryLimit() throws {
        let queues: ClosedRange<UInt64> = 1...12
        for queue in queues { try deliver(to: [queue]) }
        #expect(try queues.map(test.residentCount).reduce(0, +) == 7)
        #expect((91_000...100_000).contains(test.store.statistics.residentBytes))
    }
}
