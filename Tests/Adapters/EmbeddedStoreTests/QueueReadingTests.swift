import StorePorts
import Testing

@testable import EmbeddedStore

/// Reading messages with their state, and writing them elsewhere with it, on every store.
@Suite("QueueReadingTests")
struct QueueReadingTests {
    /// A queue with messages in order, delayed ones, received ones and deleted ones.
    private func mixedQueue(_ kind: StoreKind) throws -> StoreUnderTest {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: (1...6).map { .sample($0) }, durable: true))
        try test.send(QueueSend(queue: 4, messages: [.sample(7, visibleAt: 500), .sample(8)], durable: true))
        let received = try test.receive(4, now: 10, limit: 3, hiddenUntil: 90)
        #expect(received.messages.map(\.key.major) == [1, 2, 3])
        #expect(try test.delete(4, [MessageKey(major: 2, minor: 0), MessageKey(major: 5, minor: 0)]) == [true, true])
        try test.send(QueueSend(queue: 5, messages: [.sample(9)], durable: true))
        return test
    }

    @Test(arguments: StoreKind.allCases)
    func messagesAreReadInPiecesAndStayAsTheyAre(kind: StoreKind) throws {
        let test = try mixedQueue(kind)
        let all = try test.messages(4)
        #expect(all.map(\.key.major) == [1, 3, 4, 6, 7, 8])
        #expect(all.map(\.receiveCount) == [1, 1, 0, 0, 0, 0])
        #expect(all.map(\.firstReceivedAt) == [.at(10), .at(10), nil, nil, nil, nil])
        #expect(all.map(\.visibleAt) == [.at(90), .at(90), .at(1), .at(1), .at(500), .at(1)])
        #expect(all.map(\.content) == all.map { QueueMessage.sample($0.key.major).content })
        var pieces: [[QueueMessage]] = []
        while true {
            let piece = try test.messages(4, after: pieces.last?.last?.key, limit: 3, bytes: 60)
            guard !piece.isEmpty else { break }
            pieces.append(piece)
        }
        #expect(pieces.map(\.count) == [2, 2, 2])
        #expect(pieces.flatMap(\.self) == all)
        #expect(try test.messages(4, bytes: 1).count == 1, "a message is read however large it is")
        #expect(try test.messages(99).isEmpty)
        try test.reopen()
        #expect(try test.messages(4) == all)
        #expect(try test.counts(4, now: 10) == QueueCounts(visible: 3, inFlight: 2, delayed: 1))
    }

    @Test(arguments: StoreKind.allCases)
    func messagesKeepTheirStateInAnotherQueue(kind: StoreKind) throws {
        let test = try mixedQueue(kind)
        var moved = try test.messages(4)
        for index in moved.indices { moved[index].key.major += 100 }
        try test.send(QueueSend(queue: 6, messages: moved, durable: true))
        #expect(try test.messages(6) == moved)
        #expect(try test.counts(6, now: 10) == QueueCounts(visible: 3, inFlight: 2, delayed: 1))
        let again = try test.receive(6, now: 95, hiddenUntil: 200)
        #expect(Set(again.messages.map(\.key.major)) == [101, 103, 104, 106, 108])
        let first = again.messages.first { $0.key.major == 101 }
        #expect(first?.receiveCount == 2)
        #expect(first?.firstReceivedAt == .at(10))
    }
}
