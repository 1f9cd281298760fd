import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// Resident messages of subscribers, whose bodies are in the resident log instead of the journal.
@Suite("CarriedMessageTests")
struct CarriedMessageTests {
    private let test: StoreUnderTest
    private let body = noise(1, 3_000)

    init() throws { test = try StoreUnderTest { $0.residentMilliseconds = 3_600_000 } }

    @discardableResult
    private func carry(to queue: UInt64) throws -> QueueMessage {
        let send = QueueSend.carrying([body], to: queue, in: test)
        try test.send(send)
        return send.messages[0]
    }

    private func consume(_ queue: UInt64) throws {
        let keys = try test.receive(queue, now: 1, hiddenUntil: 9).messages.map(\.key)
        #expect(try test.delete(queue, keys) == [true])
    }

    private func awaitLog(_ isReached: (Int) -> Bool) throws {
        try test.waitUntil {
            try test.configure([ConfigurationChange(key: "probe", value: [1])])
            return isReached(try test.residentLogBytes())
        }
    }

    @Test func twentyQueuesShareOneBodyAndTheLogShrinks() throws {
        for queue: UInt64 in 1...20 { try carry(to: queue) }
        #expect((3_000..<4_500).contains(try test.residentLogBytes()))
        for queue: UInt64 in 1...20 { try consume(queue) }
        try awaitLog { $0 == 0 }
        #expect(try test.crash().messages(20).isEmpty)
    }

    @Test func aBodyOutlivesTheMessageThatHasBroughtIt() throws {
        try carry(to: 1)
        let second = try carry(to: 2)
        try consume(1)
        for _ in 0..<5 { try test.configure([ConfigurationChange(key: "probe", value: [1])]) }
        let crashed = try test.crash().crash()
        #expect(try crashed.residentCount(2) == 1)
        #expect(try crashed.messages(1).isEmpty)
        #expect(try crashed.messages(2).map(\.content) == [second.content])
    }

    @Test func aBodyThatHasLeftTheLogIsWrittenAgain() throws {
        try carry(to: 1)
        try consume(1)
        try awaitLog { $0 == 0 }
        let late = try carry(to: 2)
        #expect(try test.crash().messages(2).map(\.content) == [late.content])
    }

    @Test func thePositionIsAsDurableAsTheMessage() throws {
        try carry(to: 1)
        let crashed = try test.crash()
        #expect(try crashed.residentCount(1) == 1)
        let rows = try crashed.shard.wait { crashed.store.configuration(keys: ["position/1"], completion: $0) }
        #expect(rows.map { $0?.value } == [[1]])
    }

    @Test func aLostBodyIsReported() throws {
        try carry(to: 1)
        try carry(to: 2)
        try test.inspect { $0.residents.log.removeRows(before: 2, in: $0.batch) }
        let crashed = try test.crash()
        #expect(try crashed.messages(2).isEmpty)
        #expect(try crashed.inspect { $0.residents.discarded.map(\.queue) } == [2])
    }
}

extension QueueSend {
    /// What a subscriber writes: messages that end with these bodies, and its position.
    static func carrying(_ bodies: [[UInt8]], to queue: UInt64, in test: StoreUnderTest, at now: Int64 = 1) -> QueueSend
    {
        let messages = bodies.map { body in
            let key = MessageKey(major: test.store.nextSequence(), minor: queue)
            var message = QueueMessage(key: key, sentAt: .at(now), visibleAt: .at(now), content: [])
            let head = [1, UInt8(queue)]
            message.stored = .composite(head: head, event: body, plaintext: head + body)
            return message
        }
        var send = QueueSend(queue: queue, messages: messages, durable: false)
        send.isShortLived = true
        send.row = Row(key: "position/\(queue)", value: [1])
        return send
    }
}
