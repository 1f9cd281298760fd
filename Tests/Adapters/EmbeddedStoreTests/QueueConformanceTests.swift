import MemoryPorts
import StorePorts
import Testing

@testable import EmbeddedStore

/// What ``StorePort`` promises of queues, on every store.
@Suite("QueueConformanceTests")
struct QueueConformanceTests {
    private func key(_ major: UInt64) -> MessageKey { MessageKey(major: major, minor: 0) }

    @Test(arguments: StoreKind.allCases)
    func receivedMessagesAreHiddenUntilTheirTime(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let messages = [QueueMessage.sample(2, visibleAt: 5), .sample(1, visibleAt: 5), .sample(3, visibleAt: 50)]
        try test.send(QueueSend(queue: 4, messages: messages, durable: true))
        let first = try test.receive(4, now: 10, hiddenUntil: 40)
        #expect(first.messages.map(\.key.major) == [1, 2])
        #expect(first.messages.map(\.receiveCount) == [1, 1])
        #expect(first.messages.map(\.content) == [messages[1].content, messages[0].content])
        #expect(first.nextVisibleAt == .at(40))
        let none = try test.receive(4, now: 20, hiddenUntil: 60)
        #expect(none.messages.isEmpty)
        #expect(none.nextVisibleAt == .at(40))
        #expect(try test.counts(4, now: 20) == QueueCounts(visible: 0, inFlight: 2, delayed: 1))
        #expect(try test.counts(4, now: 40) == QueueCounts(visible: 2, inFlight: 0, delayed: 1))
        let again = try test.receive(4, now: 45, limit: 1, hiddenUntil: 100)
        #expect(again.messages.map(\.key.major) == [1])
        #expect(again.messages.map(\.receiveCount) == [2])
        #expect(again.messages.map(\.firstReceivedAt) == [.at(10)])
        #expect(again.nextVisibleAt == nil)
        try test.reopen()
        #expect(try test.counts(4, now: 50) == QueueCounts(visible: 2, inFlight: 1, delayed: 0))
        #expect(try test.receive(4, now: 50, hiddenUntil: 200).messages.map(\.key.major) == [2, 3])
        #expect(try test.receive(99, now: 50, hiddenUntil: 200) == QueueReceipt(messages: []))
    }

    @Test(arguments: StoreKind.allCases)
    func receivesThatHideNothingSeeAllMessages(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: (1...3).map { .sample($0) }, durable: true))
        let peek = { (limit: Int) in
            try test.receive(4, now: 10, limit: limit, hiddenUntil: 10).messages.map(\.key.major)
        }
        #expect(try (0..<4).flatMap { _ in try peek(1) } == [1, 2, 3, 1])
        try test.reopen()
        #expect(try peek(1) == [2])
        #expect(try peek(2) == [1, 3])
        try test.send(QueueSend(queue: 4, messages: [.sample(4)], durable: true))
        #expect(try peek(10) == [1, 2, 3, 4])
        #expect(try test.receive(4, now: 10, hiddenUntil: 20).messages.map(\.key.major) == [1, 2, 3, 4])
        #expect(try peek(10) == [])
    }

    @Test(arguments: StoreKind.allCases)
    func deletedMessagesAreGoneForGood(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: [.sample(1), .sample(2)], durable: true))
        #expect(try test.delete(4, [key(1), key(7), key(1)]) == [true, false, false])
        try test.reopen()
        #expect(try test.receive(4, now: 10, hiddenUntil: 20).messages.map(\.key.major) == [2])
        #expect(try test.delete(4, [key(2)]) == [true])
        #expect(try test.counts(4, now: 10) == QueueCounts(visible: 0, inFlight: 0, delayed: 0))
    }

    @Test(arguments: StoreKind.allCases)
    func repeatedMessagesAreLeftAlone(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: [.sample(1)], durable: true))
        _ = try test.receive(4, now: 10, hiddenUntil: 100)
        var repeated = QueueMessage.sample(1, visibleAt: 3)
        repeated.content = [9]
        try test.send(QueueSend(queue: 4, messages: [repeated], mayRepeat: true, durable: false))
        #expect(try test.counts(4, now: 10) == QueueCounts(visible: 0, inFlight: 1, delayed: 0))
        let later = try test.receive(4, now: 100, hiddenUntil: 200)
        #expect(later.messages.map(\.content) == [QueueMessage.sample(1).content])
        #expect(later.messages.map(\.receiveCount) == [2])
        try test.send(QueueSend(queue: 4, messages: [repeated], durable: false))
        let overwritten = try test.receive(4, now: 100, hiddenUntil: 300)
        #expect(overwritten.messages.map(\.content) == [[9]])
        #expect(overwritten.messages.map(\.receiveCount) == [1])
        #expect(try test.counts(4, now: 100) == QueueCounts(visible: 0, inFlight: 1, delayed: 0))
    }

    /// Deliveries can reach a queue in another order than their events. After a reopening, some may come a second time.
    @Test(arguments: StoreKind.allCases)
    func repeatedDeliveriesAddNothingAfterAReopening(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let events = try test.append((1...4).map { .sample($0, targets: [7]) })
        let deliver = { (sequences: [UInt64]) in
            _ = try test.send(
                QueueSend(
                    queue: 4,
                    messages: sequences.map { .sample($0) },
                    settling: sequences.map { DeliveryRef(event: $0, target: 7) },
                    mayRepeat: true,
                    durable: false
                )
            )
        }
        try deliver([events[2]])
        try deliver([events[0], events[3]])
        #expect(try test.counts(4, now: 5) == QueueCounts(visible: 3, inFlight: 0, delayed: 0))
        try test.reopen()
        try deliver(events.reversed())
        #expect(try test.counts(4, now: 5) == QueueCounts(visible: 4, inFlight: 0, delayed: 0))
        #expect(try test.receive(4, now: 5, hiddenUntil: 9).messages.count == 4)
    }

    @Test(arguments: StoreKind.allCases)
    func aKeyBelowTheHighestIsKnownAgainAfterAReopening(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: [.sample(9), .sample(3)], durable: true))
        try test.send(QueueSend(queue: 5, messages: [.sample(70)], durable: true))
        try test.reopen()
        var changed = [QueueMessage.sample(3), .sample(9), .sample(5), .sample(12), .sample(11)]
        for index in changed.indices { changed[index].content = [UInt8(index)] }
        try test.send(QueueSend(queue: 4, messages: changed, durable: true))
        #expect(try test.counts(4, now: 10).visible == 5)
        let received = try test.receive(4, now: 10, hiddenUntil: 20)
        #expect(received.messages.map(\.key.major) == [3, 5, 9, 11, 12])
        #expect(received.messages.map(\.content) == [[0], [2], [1], [4], [3]])
        #expect(try test.delete(4, received.messages.map(\.key)) == [true, true, true, true, true])
        try test.send(QueueSend(queue: 4, messages: [.sample(12)], durable: true))
        #expect(try test.counts(4, now: 10) == QueueCounts(visible: 1, inFlight: 0, delayed: 0))
    }

    /// The store passes removed rows in large steps, and must stop at each one that is left.
    @Test(arguments: StoreKind.allCases)
    func messagesBetweenThousandsOfDeletedOnesAreFound(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let group = MessageGroup(number: 7, isOrdered: false)
        let all = 1...6_000 as ClosedRange<UInt64>
        let messages = all.map { QueueMessage.sample($0, group: $0 % 2 == 0 ? group : nil) }
        try test.send(QueueSend(queue: 4, messages: messages, durable: true))
        #expect(try test.receive(4, now: 5, limit: 9_999, hiddenUntil: 50).messages.count == 6_000)
        let left = [3, 4, 5_999, 6_000] as Set<UInt64>
        let deleted = all.filter { !left.contains($0) }.map { MessageKey(major: $0, minor: 0) }
        #expect(try test.delete(4, deleted).allSatisfy { $0 })
        let none = try test.receive(4, now: 10, hiddenUntil: 60)
        #expect(none.messages.isEmpty && none.nextVisibleAt == .at(50))
        #expect(try test.changeVisibility(4, MessageKey(major: 3, minor: 0), now: 10, visibleAt: 20))
        for time in [20, 30] as [Int64] {
            let third = try test.receive(4, now: time, hiddenUntil: time + 10)
            #expect(third.messages.map(\.key.major) == [3] && third.nextVisibleAt == .at(time + 10))
        }
        #expect(try Set(test.receive(4, now: 50, hiddenUntil: 60).messages.map(\.key.major)) == left)
        #expect(try test.expireMessages(4, before: 2) == 4)
    }

    /// The receipts in other queues do not count for the redrive, also when another store takes the message over.
    @Test(arguments: StoreKind.allCases)
    func aCopiedMessageKeepsItsReceipts(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let (once, twice) = (
            QueueRedrive(maxReceiveCount: 1, deadLetterQueue: 5), QueueRedrive(maxReceiveCount: 2, deadLetterQueue: 9)
        )
        try test.send(QueueSend(queue: 4, messages: [.sample(1)], durable: true))
        #expect(try test.receive(4, now: 5, hiddenUntil: 10, redrive: once).messages.count == 1)
        #expect(try test.receive(4, now: 10, hiddenUntil: 20, redrive: once).redriven.count == 1)
        #expect(try test.receive(5, now: 10, hiddenUntil: 20, redrive: twice).messages.map(\.receiveCount) == [2])
        let copies = try test.messages(5)
        #expect(copies.map(\.earlierReceipts) == [1])
        try test.send(QueueSend(queue: 6, messages: copies, durable: true))
        for queue in [5, 6] as [UInt64] {
            let received = try test.receive(queue, now: 20, hiddenUntil: 30, redrive: twice)
            #expect(received.messages.map(\.receiveCount) == [3] && received.redriven.isEmpty)
            #expect(try test.receive(queue, now: 30, hiddenUntil: 40, redrive: twice).redriven.count == 1)
        }
    }

    @Test(arguments: StoreKind.allCases)
    func parkingWritesItsRow(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        var parked = ParkedDelivery.sample(1, 8, due: 10)
        parked.row = QueueSend.Row(key: "position/a", value: [7])
        try test.park([parked])
        #expect(try test.configuration("position/").map(\.value) == [[7]])
    }

    @Test(arguments: StoreKind.allCases)
    func sendingSettlesAndFinishes(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let event = try test.append([.sample(1, targets: [7, 8])])[0]
        let parked = ParkedDelivery.sample(event, 8, due: 10)
        try test.park([parked])
        let ref = DeliveryRef(event: event, target: 7)
        let message = QueueMessage(key: MessageKey(ref), sentAt: .at(1), visibleAt: .at(1), content: [1])
        try test.send(
            QueueSend(queue: 4, messages: [message], settling: [ref], finishing: [parked.pointer], durable: false)
        )
        #expect(test.store.statistics.unresolvedDeliveries == 0)
        #expect(try test.backlogs().isEmpty)
        try test.reopen()
        #expect(try test.recover().records.isEmpty)
        #expect(try test.backlogs().isEmpty)
        #expect(try test.receive(4, now: 1, hiddenUntil: 2).messages.map(\.key) == [MessageKey(ref)])
    }

    @Test(arguments: StoreKind.allCases)
    func messagesReceivedTooOftenMove(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: [.sample(1), .sample(2, visibleAt: 2)], durable: true))
        let rule = QueueRedrive(maxReceiveCount: 2, deadLetterQueue: 5)
        _ = try test.receive(4, now: 1, hiddenUntil: 2, redrive: rule)
        _ = try test.receive(4, now: 2, limit: 1, hiddenUntil: 3, redrive: rule)
        let last = try test.receive(4, now: 3, hiddenUntil: 9, redrive: rule)
        #expect(last.redriven.count == 1)
        #expect(last.messages.map(\.key.major) == [2])
        let moved = try test.receive(5, now: 3, hiddenUntil: 9)
        #expect(moved.messages.map(\.key.major) == [1])
        #expect(moved.messages.map(\.receiveCount) == [3])
        #expect(moved.messages.map(\.firstReceivedAt) == [.at(3)])
        #expect(moved.messages.map(\.sentAt) == [.at(1)])
        let same = QueueRedrive(maxReceiveCount: 1, deadLetterQueue: 5)
        #expect(try test.receive(5, now: 9, hiddenUntil: 20, redrive: same).messages.count == 1)
    }

    /// Moving many large messages at once would delay every other operation.
    @Test(arguments: StoreKind.allCases)
    func aReceiveMovesSoManyBytes(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let messages = (1...5).map { number in
            var message = QueueMessage.sample(UInt64(number))
            if number < 5 { message.content = [UInt8](repeating: 1, count: 900_000) }
            return message
        }
        for message in messages { try test.send(QueueSend(queue: 4, messages: [message], durable: true)) }
        #expect(try test.receive(4, now: 1, limit: 4, hiddenUntil: 2).messages.count == 4)
        let rule = QueueRedrive(maxReceiveCount: 1, deadLetterQueue: 5)
        let first = try test.receive(4, now: 2, hiddenUntil: 9, redrive: rule)
        let second = try test.receive(4, now: 2, hiddenUntil: 9, redrive: rule)
        #expect(first.redriven.count == 3 && second.redriven.count == 1)
        #expect((first.messages + second.messages).map(\.key.major) == [5])
    }

    @Test(arguments: StoreKind.allCases)
    func visibilityChangesOnceReceived(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: [.sample(1), .sample(2, visibleAt: 90)], durable: true))
        #expect(try test.changeVisibility(4, key(1), now: 5, visibleAt: 50) == false)
        #expect(try test.changeVisibility(4, key(2), now: 5, visibleAt: 50) == false)
        #expect(try test.changeVisibility(4, key(3), now: 5, visibleAt: 50) == false)
        _ = try test.receive(4, now: 5, hiddenUntil: 20)
        #expect(try test.changeVisibility(4, key(1), now: 6, visibleAt: 6) == true)
        #expect(try test.receive(4, now: 6, hiddenUntil: 30).messages.map(\.key.major) == [1])
        #expect(try test.changeVisibility(4, key(1), now: 29, visibleAt: 60) == true)
        #expect(try test.receive(4, now: 59, hiddenUntil: 70).messages.isEmpty)
        #expect(try test.changeVisibility(4, key(1), now: 60, visibleAt: 80) == true)
        #expect(try test.receive(4, now: 79, hiddenUntil: 85).messages.isEmpty)
        #expect(try test.delete(4, [key(1)]) == [true])
        #expect(try test.changeVisibility(4, key(1), now: 79, visibleAt: 90) == false)
    }

    /// Many messages time out at once when a consumer ends. They come before newer ones, although they return in pieces.
    @Test(arguments: StoreKind.allCases)
    func messagesReturnToTheirPlaces(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        try test.send(QueueSend(queue: 4, messages: (1...600).map { .sample($0) }, durable: true))
        #expect(try test.receive(4, now: 5, limit: 600, hiddenUntil: 20).messages.count == 600)
        try test.send(QueueSend(queue: 4, messages: (601...620).map { .sample($0) }, durable: true))
        #expect(try test.receive(4, now: 6, limit: 10, hiddenUntil: 40).messages.map(\.key.major) == Array(601...610))
        try test.reopen()
        var keys: [UInt64] = []
        for _ in 0..<61 { keys += try test.receive(4, now: 20, limit: 10, hiddenUntil: 60).messages.map(\.key.major) }
        #expect(keys == Array(1...600) + Array(611...620))
        #expect(try test.counts(4, now: 40) == QueueCounts(visible: 10, inFlight: 610, delayed: 0))
    }

    @Test(arguments: StoreKind.allCases)
    func purgedQueuesAreEmptyAndOthersStay(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        for queue: UInt64 in 3...5 {
            try test.send(QueueSend(queue: queue, messages: (1...5).map { .sample($0) }, durable: true))
        }
        try test.purge(4)
        try test.send(QueueSend(queue: 4, messages: [.sample(3)], mayRepeat: true, durable: true))
        try test.reopen()
        #expect(try test.receive(4, now: 9, hiddenUntil: 10).messages.map(\.key.major) == [3])
        #expect(try test.counts(3, now: 9).visible == 5)
        #expect(try test.counts(5, now: 9).visible == 5)
    }

    @Test(arguments: StoreKind.allCases)
    func oldMessagesExpire(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let messages = (1...30).map { QueueMessage.sample($0, sentAt: Int64(31 - $0)) }
        try test.send(QueueSend(queue: 4, messages: messages, durable: true))
        #expect(try test.expireMessages(4, before: 1) == 0)
        #expect(try test.expireMessages(4, before: 11) == 10)
        #expect(try test.expireMessages(4, before: 11) == 0)
        #expect(try test.counts(4, now: 9).visible == 20)
        try test.send(QueueSend(queue: 4, messages: [.sample(40, sentAt: 2)], durable: true))
        #expect(try test.expireMessages(4, before: 12) == 2)
        #expect(try test.receive(4, now: 9, limit: 1, hiddenUntil: 10).messages.map(\.key.major) == [1])
    }

    @Test(arguments: StoreKind.allCases)
    func oldMessagesMoveInPieces(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        let group = MessageGroup(number: 7, isOrdered: true)
        let old = (1...400).map { QueueMessage.sample($0, group: $0 > 200 ? group : nil) }
        let young = QueueMessage.sample(401, sentAt: 5, visibleAt: 5, group: group)
        try test.send(QueueSend(queue: 4, messages: old + [young], durable: true))
        #expect(try test.receive(4, now: 6, hiddenUntil: 900).messages.count == 10)
        #expect(try test.moveMessages(4, before: 5, to: 9, now: 50) == MovedMessages(count: 250, bytes: 0))
        try test.reopen()
        #expect(try (test.messages(4, limit: 999) + test.messages(9, limit: 999)).count == 401)
        #expect(try test.moveMessages(4, before: 5, to: 9, now: 50) == MovedMessages(count: 150, bytes: 0))
        #expect(try test.messages(9, limit: 999) == (1...400).map { .sample($0, sentAt: 50, visibleAt: 50) })
        #expect(try test.receive(4, now: 60, hiddenUntil: 70).messages.map(\.key.major) == [401])
        #expect(try test.expireMessages(9, before: 50) == 0 && test.expireMessages(9, before: 51) == 400)
    }

    @Test(arguments: StoreKind.allCases)
    func aMoveEndsAtItsBytes(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        var messages = (1...3).map { QueueMessage.sample($0) }
        for index in messages.indices { messages[index].content = sampleBytes(index, 1 << 20) }
        try test.send(QueueSend(queue: 4, messages: messages, durable: true))
        #expect(try test.moveMessages(4, before: 5, to: 9, now: 50) == MovedMessages(count: 2, bytes: 2 << 20))
        #expect(try test.moveMessages(4, before: 5, to: 9, now: 50) == MovedMessages(count: 1, bytes: 0))
    }

    @Test(arguments: StoreKind.allCases)
    func messagesThatComeInOrderAndOthersAreOneQueue(kind: StoreKind) throws {
        let test = try StoreUnderTest(kind)
        func send(_ messages: [QueueMessage], mayRepeat: Bool = false) throws {
            try test.send(QueueSend(queue: 4, messages: messages, mayRepeat: mayRepeat, durable: false))
        }
        try send([.sample(5, sentAt: 5, visibleAt: 5), .sample(7, sentAt: 6, visibleAt: 6)])
        // Behind its turn, delayed, and sent before the last.
        try send([
            .sample(6, sentAt: 7, visibleAt: 7), .sample(8, sentAt: 7, visibleAt: 9),
            .sample(9, sentAt: 4, visibleAt: 4),
        ])
        try send([.sample(12, sentAt: 8, visibleAt: 8), .sample(12, sentAt: 9, visibleAt: 9)], mayRepeat: true)
        // A message without a delay is visible at once, also if the clock was set back since.
        #expect(try test.counts(4, now: 7) == QueueCounts(visible: 5, inFlight: 0, delayed: 1))
        #expect(try test.receive(4, now: 8, limit: 3, hiddenUntil: 20).messages.map(\.key.major) == [5, 6, 7])
        try test.reopen()
        #expect(try test.delete(4, [key(7), key(12)]) == [true, true])
        try send([.sample(12, sentAt: 9, visibleAt: 9), .sample(13, sentAt: 9, visibleAt: 9)])
        #expect(try test.receive(4, now: 20, hiddenUntil: 30).messages.map(\.key.major) == [5, 6, 8, 9, 12, 13])
        #expect(try test.expireMessages(4, before: 9) == 4)
        #expect(try test.receive(4, now: 30, hiddenUntil: 40).messages.map(\.receiveCount) == [2, 2])
        #expect(try test.expireMessages(4, before: 10) == 2)
        #expect(try test.counts(4, now: 100) == QueueCounts(visible: 0, inFlight: 0, delayed: 0))
    }
}
