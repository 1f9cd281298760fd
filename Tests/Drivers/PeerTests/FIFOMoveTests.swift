import AccountMigration
import EventModel
import PeerProtocol
import Queues
import Router
import Simulation
import StorePorts
import Testing

/// An account moves to another cell with its FIFO queues.
@Suite struct FIFOMoveTests {
    /// Account a with a FIFO queue.
    private struct Scene {
        let moving: AccountMoveScene
        let key: QueueKey

        init(_ name: String = "q.fifo", of moving: AccountMoveScene = AccountMoveScene(), redrive: (Scene, Int)? = nil)
        {
            self.moving = moving
            key = QueueKey(region: "us-east-1", account: moving.a, name: name)
            var all = [QueueAttribute("FifoQueue", "true"), QueueAttribute("VisibilityTimeout", "100")]
            if let (queue, count) = redrive {
                let policy = "{\"deadLetterTargetArn\":\"\(queue.key)\",\"maxReceiveCount\":\(count)}"
                all.append(QueueAttribute("RedrivePolicy", policy))
            }
            moving.peers.cell(0).router.queues.create(key, attributes: all, tags: []) { _ in }
            moving.peers.run(.milliseconds(50))
        }

        /// Sends a message whose number is its deduplication id.
        func send(_ number: UInt64, group: String, to cell: Int = 0) throws -> SentMessage {
            var message = OutgoingMessage(body: Array("\(number)".utf8), groupID: group, sender: "s")
            message.deduplicationID = "\(number)"
            message.deduplication = WordPair(number, 0)
            var sent: [SentMessage] = []
            moving.peers.cell(cell).router.queues.send([message], to: key) { sent = (try? $0.get()) ?? [] }
            moving.peers.run(.milliseconds(50))
            return try #require(sent.first)
        }

        func receive(_ limit: Int = 10, from cell: Int) -> [ReceivedQueueMessage] {
            var received: [ReceivedQueueMessage] = []
            let request = QueueReceive(limit: limit, wait: .zero)
            _ = moving.peers.cell(cell).router.queues.receive(request, from: key) { received = (try? $0.get()) ?? [] }
            moving.peers.run(.milliseconds(50))
            return received
        }

        func delete(_ messages: [ReceivedQueueMessage], from cell: Int) {
            moving.peers.cell(cell).router.queues.delete(messages.map(\.key), from: key) { _ in }
            moving.peers.run(.milliseconds(50))
        }

        func move() throws {
            try moving.begin()
            moving.peers.run(.seconds(30))
            #expect(moving.status?.isMoved == true, "\(moving.status?.text ?? "")")
        }
    }

    private func bodies(_ messages: [ReceivedQueueMessage]) -> [String] {
        messages.map { String(decoding: $0.content.body, as: UTF8.self) }
    }

    @Test func groupsStayInOrderAndBlockedByWhatIsInFlight() throws {
        let scene = Scene()
        for number in 1...4 as ClosedRange<UInt64> { _ = try scene.send(number, group: "busy") }
        for number in 5...6 as ClosedRange<UInt64> { _ = try scene.send(number, group: "calm") }
        let first = scene.receive(2, from: 0)
        #expect(bodies(first) == ["1", "2"])
        scene.delete([first[0]], from: 0)
        try scene.move()
        let others = scene.receive(from: 1)
        #expect(bodies(others) == ["5", "6"], "message 2 blocks its group in the new cell, too")
        #expect(others.map(\.content.groupID) == ["calm", "calm"])
        #expect(others.map(\.content.deduplicationID) == ["5", "6"])
        scene.moving.peers.run(.seconds(100))
        let rest = scene.receive(from: 1).filter { $0.content.groupID == "busy" }
        #expect(bodies(rest) == ["2", "3", "4"])
        #expect(rest.map(\.receiveCount) == [2, 1, 1])
    }

    @Test func aRepetitionIsNotTakenAfterTheMove() throws {
        let scene = Scene()
        scene.moving.peers.machines[1].clockOffset = .seconds(30)
        let deleted = try scene.send(1, group: "g")
        scene.delete(scene.receive(from: 0), from: 0)
        let waiting = try scene.send(2, group: "g")
        try scene.move()
        #expect(try scene.send(1, group: "g", to: 1) == deleted)
        #expect(try scene.send(2, group: "g", to: 1) == waiting)
        #expect(bodies(scene.receive(from: 1)) == ["2"])
        scene.moving.peers.run(.seconds(280))
        #expect(try scene.send(1, group: "g", to: 1).id != deleted.id, "five minutes are over")
    }

    @Test func manyRepetitionsGoOverInPieces() throws {
        let scene = Scene()
        let queues = scene.moving.peers.cell(0).router.queues
        for start in stride(from: 0, to: 10_000, by: 1_000) {
            let messages = (start..<start + 1_000).map { number in
                var message = OutgoingMessage(body: [], groupID: "\(number % 10)", sender: "s")
                message.deduplicationID = "\(number)"
                message.deduplication = WordPair(UInt64(number), 0)
                return message
            }
            queues.send(messages, to: scene.key) { _ in }
        }
        scene.moving.peers.run(.seconds(1))
        try scene.move()
        #expect(scene.moving.status?.totals.messages == 10_000)
        let before = scene.moving.peers.cell(1).router.queues.statistics.sent
        for number in [0, 4_095, 4_096, 9_999] as [UInt64] { _ = try scene.send(number, group: "g", to: 1) }
        #expect(scene.moving.peers.cell(1).router.queues.statistics.sent == before)
    }

    /// The message was received in its first queue and in the middle one, which may hand it out once more.
    @Test func aDeadLetterQueueCountsItsOwnReceiptsAfterTheMove() throws {
        let last = Scene("last.fifo")
        let middle = Scene("middle.fifo", of: last.moving, redrive: (last, 2))
        let first = Scene("first.fifo", of: last.moving, redrive: (middle, 1))
        _ = try first.send(1, group: "g")
        #expect(first.receive(from: 0).map(\.receiveCount) == [1])
        last.moving.peers.run(.seconds(100))
        #expect(first.receive(from: 0).isEmpty)
        #expect(middle.receive(from: 0).map(\.receiveCount) == [2])
        try last.move()
        last.moving.peers.run(.seconds(100))
        #expect(middle.receive(from: 1).map(\.receiveCount) == [3])
        #expect(last.receive(from: 1).map(\.receiveCount) == [])
    }
}
